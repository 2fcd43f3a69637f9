import { execFile } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { appendFile, chown, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import postgres from 'postgres';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { until } from '../until.ts';
import { createEmptyDatabase } from './empty-database.ts';
import { findProgram } from './installed.ts';
import { startServer, type EngineServer } from './server.ts';

const run = promisify(execFile);

export type PostgresServer = EngineServer & { readonly port: number };

/** Options for {@link startPostgres}. */
export interface PostgresSetup {
  readonly port?: number;
  /** Starts the server as a standby of the primary on this port. */
  readonly standbyOf?: number;
  /** Whether the server needs a unique system identifier. Otherwise it starts from a cached copy, which is faster. */
  readonly isUnique?: boolean;
  /** Lines of `postgresql.conf`. */
  readonly settings?: readonly string[];
  /** Extra files for the data directory: contents by file name. */
  readonly files?: Readonly<Record<string, string>>;
}

/** The ids of Debian's user `postgres`: the server refuses to run as root. */
export async function postgresUser(): Promise<{ readonly uid?: number; readonly gid?: number }> {
  if (process.getuid?.() !== 0) return {};
  const idOf = async (flag: string): Promise<number> => Number((await run('id', [flag, 'postgres'])).stdout);
  return { uid: await idOf('-u'), gid: await idOf('-g') };
}

/**
 * Starts PostgreSQL for tests, with a database and a user called `postgres`.
 *
 * @param isDurable - whether a commit waits for the disk, as in production
 */
export async function startPostgres(isDurable = false, setup: PostgresSetup = {}): Promise<PostgresServer> {
  const port = setup.port ?? (await freePorts(1))[0]!;
  const runAs = await postgresUser();
  const fsync = `fsync=${isDurable ? 'on' : 'off'}`;
  const server = await startServer({
    command: findProgram('postgres')!,
    args: (folder) => ['-D', `${folder}/data`, '-p', `${port}`, '-h', '127.0.0.1', '-k', folder, '-c', fsync],
    options: runAs,
    stopSignal: 'SIGINT', // fast shutdown, which also closes connections
    killSignal: 'SIGQUIT', // like a crash, but also stops all backend processes
    async prepare(folder) {
      if (runAs.uid !== undefined) await chown(folder, runAs.uid, runAs.gid!);
      const args = ['-D', `${folder}/data`, '-U', 'postgres', '-A', 'trust', '-E', 'UTF8', '--locale=C', '--no-sync'];
      const backupArgs = [
        '-D',
        `${folder}/data`,
        '-d',
        postgresUrl(setup.standbyOf ?? 0),
        '-R',
        '-c',
        'fast',
        '--no-sync',
      ];
      const initdb = realpathSync(findProgram('initdb')!);
      const initialize = () => run(initdb, args, { ...runAs, cwd: folder });
      if (setup.standbyOf !== undefined)
        await run(join(initdb, '../pg_basebackup'), backupArgs, { ...runAs, cwd: folder });
      else if (setup.isUnique === true) await initialize();
      else await createEmptyDatabase('postgres', initialize, `${folder}/data`);
      const settings = ['max_prepared_transactions = 64', ...(setup.settings ?? [])];
      await appendFile(join(folder, 'data/postgresql.conf'), `${settings.join('\n')}\n`);
      for (const [name, text] of Object.entries(setup.files ?? {})) {
        await writeFile(join(folder, 'data', name), text, { mode: 0o600 });
        if (runAs.uid !== undefined) await chown(join(folder, 'data', name), runAs.uid, runAs.gid!);
      }
    },
    async isReady() {
      const sql = postgres({ host: '127.0.0.1', port, user: 'postgres', max: 1 });
      try {
        return (await sql`select 1`).length === 1;
      } finally {
        await sql.end({ timeout: 0 });
      }
    },
  });
  return Object.assign(server, { port });
}

/** The connection URL for one or more local servers. */
export function postgresUrl(ports: number | readonly number[], login = 'postgres'): string {
  return `postgres://${login}@${[ports]
    .flat()
    .map((port) => `127.0.0.1:${port}`)
    .join()}/postgres`;
}

/** Runs statements as the superuser, each in its own transaction. Resolves with the last statement's rows. */
export async function administer(port: number, ...statements: readonly string[]): Promise<Record<string, unknown>[]> {
  const sql = postgres(postgresUrl(port), { max: 1, onnotice: () => {} });
  try {
    let rows: Record<string, unknown>[] = [];
    for (const statement of statements) rows = [...(await sql.unsafe(statement))];
    return rows;
  } finally {
    await sql.end({ timeout: 0 });
  }
}

/** Starts a primary and its standby. */
export async function startReplicated(mode: 'sync' | 'async') {
  const primary = await startPostgres();
  const standby = await startPostgres(false, {
    standbyOf: primary.port,
    settings: ["wal_retrieve_retry_interval = '100ms'"],
  });
  const set = (port: number, setting: string) => administer(port, `ALTER SYSTEM ${setting}`, 'SELECT pg_reload_conf()');
  const untilStandbys = (count: number): Promise<void> =>
    until(
      async () =>
        (
          await administer(
            primary.port,
            `SELECT FROM pg_stat_replication WHERE sync_state = '${mode}' AND state = 'streaming'`,
          )
        ).length === count,
    );
  if (mode === 'sync') await set(primary.port, "SET synchronous_standby_names = '*'");
  await untilStandbys(1);
  return {
    primary,
    standby,
    /** Disconnects the standby from its primary, or reconnects it. */
    async setAway(isDisconnected: boolean): Promise<void> {
      await set(standby.port, `SET primary_conninfo = '${isDisconnected ? '' : postgresUrl(primary.port)}'`);
      await untilStandbys(isDisconnected ? 0 : 1);
    },
    /** Kills the primary, and promotes the standby. */
    async failOver(): Promise<void> {
      primary.process.kill('SIGQUIT');
      await administer(standby.port, 'SELECT pg_promote()');
    },
    stop: async () => void (await Promise.all([standby.stop(), primary.stop()])),
  };
}

/** Starts PgBouncer in transaction pooling mode in front of a server. */
export async function startPgbouncer(serverPort: number): Promise<PostgresServer> {
  const [port] = (await freePorts(1)) as [number];
  const runAs = await postgresUser();
  const lines = [
    ...['[databases]', `postgres = host=127.0.0.1 port=${serverPort} user=postgres`, '[pgbouncer]'],
    ...['listen_addr = 127.0.0.1', `listen_port = ${port}`, 'unix_socket_dir =', 'auth_type = any'],
    ...['pool_mode = transaction', 'default_pool_size = 5'],
  ];
  const pooler = await startServer({
    command: findProgram('pgbouncer')!,
    args: (folder) => [join(folder, 'pgbouncer.ini')],
    options: runAs,
    stopSignal: 'SIGKILL',
    async prepare(folder) {
      if (runAs.uid !== undefined) await chown(folder, runAs.uid, runAs.gid!);
      await writeFile(join(folder, 'pgbouncer.ini'), `${lines.join('\n')}\n`);
    },
    isReady: async () => (await administer(port, 'SELECT 1')).length === 1,
  });
  return Object.assign(pooler, { port });
}
