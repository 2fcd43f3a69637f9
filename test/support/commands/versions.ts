/** Runs tests with other versions of servers and drivers, which it installs in a temporary folder. */
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Argument, Command } from 'commander';
import { testFiles } from '../suites.ts';
import { unpackFromSuite } from './debian-suite.ts';

interface Version {
  /** Installs the version, and returns the environment variables that select it. */
  readonly install: (folder: string) => NodeJS.ProcessEnv;
  /** Filters for vitest. */
  readonly tests: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

const run = (program: string, args: readonly string[], env = {}): unknown =>
  execFileSync(program, args, { stdio: 'inherit', env: { ...process.env, ...env } });

const firstInPath = (folder: string) => ({ PATH: `${folder}${delimiter}${process.env['PATH']}` });
const replacing = (name: string, url: string) => ({ TEST_PACKAGES: new URLSearchParams({ [name]: url }).toString() });

const server = (spec: string) => (folder: string) => {
  run('micromamba', ['create', '-qy', '-p', join(folder, 'env'), '--override-channels', '-c', 'conda-forge', spec]);
  return firstInPath(join(folder, 'env/bin'));
};

const debian = (suite: string, packages: string) => (folder: string) =>
  firstInPath(unpackFromSuite(folder, suite, packages.split(' ')).join(delimiter));

const driver = (spec: string, name: string) => (folder: string) => {
  run('npm', ['install', '--prefix', folder, '--no-audit', '--no-fund', spec]);
  return replacing(name, pathToFileURL(createRequire(join(folder, 'index.js')).resolve(name)).href);
};

const APP = 'test/services/app/servers.';
const SQLITE = ['engines/sql/sqlite-drivers.'];
const conformance = (engine: string) =>
  ['jobs', 'stream', 'coordination'].map((part) => `${part}/${engine}/conformance.`);
const SQL = [...conformance('sql'), 'engines/sql/on-servers.', 'transaction/on-servers.'];
const REDIS = [...conformance('redis'), 'redis/redis.system.', APP];

const NATS = [...testFiles('test/services/coordination/nats'), ...testFiles('test/services/stream/nats')].filter(
  (file) => file.endsWith('.system.test.ts'),
);
const NATS_CLUSTER = ['stream/nats/cluster.long.'];
const ETCD = ['coordination/etcd/', 'etcd-server/twin.', 'etcd-gateway/twin.'];
const MARIADB =
  'mariadb-server-core mariadb-client-core libc6 libstdc++6 libgcc-s1 libaio1t64 libssl3t64 liburing2 libnuma1';

/** The drivers are from the oldest releases that `peerDependencies` allows. Valkey's package has a `redis-server`. */
const VERSIONS: Readonly<Record<string, Version>> = {
  'postgresql-18': { install: server('postgresql=18'), tests: [...SQL, APP], env: { TEST_DATABASES: 'postgres' } },
  'mysql-9': {
    install: server('mysql-server=9'),
    tests: SQL,
    env: { TEST_DATABASES: 'mysql', TEST_BUDGET: 'thorough' },
  },
  'redis-8': { install: server('redis-server=8'), tests: REDIS },
  'valkey-9': { install: server('valkey-server=9'), tests: REDIS },
  'nats-2.10': { install: debian('trixie', 'nats-server'), tests: [...NATS, ...NATS_CLUSTER] },
  'nats-current': { install: debian('forky', 'nats-server'), tests: NATS },
  'nats-current-cluster': { install: debian('forky', 'nats-server'), tests: NATS_CLUSTER },
  'etcd-current': { install: debian('forky', 'etcd-server etcd-client'), tests: ETCD },
  'mariadb-11': {
    install: debian('trixie', MARIADB),
    tests: [...SQL, 'stream/sql/transactions.'],
    env: { TEST_DATABASES: 'mariadb' },
  },
  'postgres-4.0': { install: driver('postgres@4.0.0', 'postgres'), tests: [APP] },
  'mysql2-3.0': { install: driver('mysql2@3.0.0', 'mysql2/promise'), tests: SQL, env: { TEST_DATABASES: 'mariadb' } },
  'ioredis-5': { install: driver('ioredis@5.11.1', 'ioredis'), tests: REDIS },
  'libsql-0.4': { install: driver('libsql@0.4.7', 'libsql'), tests: SQLITE },
  'better-sqlite3-12': { install: driver('better-sqlite3@12.11.1', 'better-sqlite3'), tests: SQLITE },
};

function testVersion(name: string, only?: readonly string[]): boolean {
  console.log(`== ${name}`);
  const { install, tests, env } = VERSIONS[name]!;
  const folder = mkdtempSync(join(tmpdir(), 'quorate-version-'));
  chmodSync(folder, 0o755); // under root, PostgreSQL runs as another user
  try {
    run('node', ['node_modules/vitest/vitest.mjs', 'run', ...(only ?? tests)], {
      TEST_SUITE: 'all',
      ...env,
      ...install(folder),
    });
    return true;
  } catch (error) {
    console.error((error as Error).message);
    return false;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

const names = Object.keys(VERSIONS);
const program = new Command('npm run test:versions --')
  .addArgument(new Argument('[versions...]', 'what to test with; all by default').choices(names))
  .option('--tests <files...>', 'run these tests instead of the usual ones')
  .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2))
  .parse();
const { tests } = program.opts<{ tests?: string[] }>();
const failed = (program.args.length > 0 ? program.args : names).filter((name) => !testVersion(name, tests));
for (const name of failed) console.log(`Failed: ${name}`);
process.exitCode = failed.length === 0 ? 0 : 1;
