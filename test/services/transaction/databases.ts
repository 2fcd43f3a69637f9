import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { beforeAll, describe } from 'vitest';
import {
  mysqlDatabase,
  postgresDatabase,
  sqliteDatabase,
  type Database,
  type SqlDialect,
} from '../../../src/entries/transaction.ts';
import { budget } from '../../support/budget.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startMariadb } from '../../support/servers/mariadb.ts';
import { startMysql } from '../../support/servers/mysql.ts';
import { startPostgres } from '../../support/servers/postgres.ts';
import type { EngineServer } from '../../support/servers/server.ts';

const drivers = { mysqlDatabase, postgresDatabase, sqliteDatabase };

/** The databases that are tested. MariaDB and MySQL share the dialect `mysql`. */
export type DatabaseName = SqlDialect | 'mariadb';

/** A database server or SQLite file shared by the tests of one file. */
export interface DatabaseHost {
  readonly name: DatabaseName;
  readonly dialect: SqlDialect;
  /**
   * Opens a separate pool, as another process would.
   *
   * @param wrappers - the database wrappers to use, for tests that run against a built package
   */
  open(wrappers?: typeof drivers): Database;
  /** The database URL, as passed on the command line. */
  readonly address: string;
  /** The server; `null` for SQLite. */
  readonly server: (EngineServer & { readonly port: number }) | null;
  /** Closes all pools and stops the server. */
  stop(): Promise<void>;
}

/**
 * The fixture that {@link onDatabases} passes to tests. `name` and `dialect` are available immediately; the rest is set
 * before the first test.
 */
export type DatabaseFixture = DatabaseHost & { readonly database: Database };

function sqliteHost(isDurable: boolean): DatabaseHost {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-sqlite-'));
  const handles: { close(): void }[] = [];
  return {
    name: 'sqlite',
    dialect: 'sqlite',
    address: `sqlite:${join(folder, 'test.db')}`,
    server: null,
    open(wrappers = drivers) {
      const handle = new DatabaseSync(join(folder, 'test.db'));
      handle.exec('PRAGMA journal_mode = WAL');
      handle.exec(`PRAGMA synchronous = ${isDurable ? 'FULL' : 'OFF'}`);
      handles.push(handle);
      return wrappers.sqliteDatabase(handle);
    },
    async stop() {
      for (const handle of handles) handle.close();
      rmSync(folder, { recursive: true });
    },
  };
}

async function postgresHost(isDurable: boolean): Promise<DatabaseHost> {
  const server = await startPostgres(isDurable);
  const pools: pg.Pool[] = [];
  return {
    name: 'postgres',
    dialect: 'postgres',
    address: `postgres://postgres@127.0.0.1:${server.port}/postgres`,
    server,
    open(wrappers = drivers) {
      const pool = new pg.Pool({ host: '127.0.0.1', port: server.port, user: 'postgres', max: 8 });
      pool.on('error', () => {}); // connections end with the server
      pools.push(pool);
      return wrappers.postgresDatabase(pool);
    },
    async stop() {
      await Promise.all(pools.map((pool) => pool.end()));
      await server.stop();
    },
  };
}

async function mysqlHost(name: 'mariadb' | 'mysql', isDurable: boolean): Promise<DatabaseHost> {
  const server = await (name === 'mysql' ? startMysql : startMariadb)(isDurable);
  const pools: ReturnType<typeof createPool>[] = [];
  return {
    name,
    dialect: 'mysql',
    address: `mysql://root@127.0.0.1:${server.port}/test`,
    server,
    open(wrappers = drivers) {
      const options = { host: '127.0.0.1', port: server.port, user: 'root', database: 'test', connectionLimit: 8 };
      const pool = createPool(options);
      pools.push(pool);
      return wrappers.mysqlDatabase(pool);
    },
    async stop() {
      await Promise.all(pools.map((pool) => pool.end()));
      await server.stop();
    },
  };
}

const hosts: Readonly<Record<DatabaseName, (isDurable: boolean) => DatabaseHost | Promise<DatabaseHost>>> = {
  sqlite: sqliteHost,
  postgres: postgresHost,
  mariadb: (isDurable) => mysqlHost('mariadb', isDurable),
  mysql: (isDurable) => mysqlHost('mysql', isDurable),
};

/** SQLite and the installed servers, restricted to `TEST_DATABASES` if that is set. */
const availableDatabases = (Object.keys(hosts) as DatabaseName[])
  .filter((name) => name === 'sqlite' || isInstalled(name))
  .filter((name) => process.env['TEST_DATABASES']?.split(',').includes(name) ?? true);

const dialectOf = (name: DatabaseName): SqlDialect => (name === 'mariadb' ? 'mysql' : name);

/** The dialects available on this machine: SQLite, plus the installed servers. */
export const availableDialects: readonly SqlDialect[] = [...new Set(availableDatabases.map(dialectOf))];

/**
 * Starts a database. For the `mysql` dialect, MariaDB is used if installed. Commits are synced to disk only with
 * `isDurable`.
 */
export async function startDatabase(dialect: SqlDialect, { isDurable = false } = {}): Promise<DatabaseHost> {
  return hosts[availableDatabases.find((name) => dialectOf(name) === dialect) ?? dialect](isDurable);
}

/** The available dialects other than SQLite. */
export const availableServers = availableDialects.filter((dialect) => dialect !== 'sqlite');

/** All servers, for tests of behaviour that differs between MySQL and MariaDB. */
export const ALL_SERVERS: readonly DatabaseName[] = ['postgres', 'mariadb', 'mysql'];

/** MySQL is slow to start and gets the same statements as MariaDB, so most tests use it only in thorough runs. */
const DEFAULT_SERVERS = budget<readonly DatabaseName[]>(['postgres', 'mariadb'], ALL_SERVERS);

/** The first start of a server also creates its files, which takes MySQL a minute on a busy machine. */
const FIRST_START_MS = 240_000;

type Tests = (fixture: DatabaseFixture) => void;

/** Runs the same tests on a fresh instance of each named database that is installed. */
export function onDatabases(names: readonly DatabaseName[], title: string, tests: Tests): void {
  for (const name of names) {
    describe.runIf(availableDatabases.includes(name))(`${title} on ${name}`, () => {
      const fixture = { name, dialect: dialectOf(name) } as DatabaseFixture;
      beforeAll(async () => {
        const host = await hosts[name](false);
        Object.assign(fixture, host, { database: host.open() });
        return () => host.stop();
      }, FIRST_START_MS);
      tests(fixture);
    });
  }
}

/**
 * Runs tests on SQLite, which needs no server. Cases that also apply to servers live in `*-cases.ts` files, which the
 * system tests run too.
 */
export function onSqlite(title: string, tests: Tests): void {
  onDatabases(['sqlite'], title, tests);
}

/** Runs tests on each database server. Use it in system tests only. */
export function onEachServer(title: string, tests: Tests): void {
  onDatabases(DEFAULT_SERVERS, title, tests);
}

/** Runs tests on SQLite and each server. Use it in system tests that start processes or wait in real time. */
export function onEachDatabase(title: string, tests: Tests, dialects = availableDialects): void {
  const names = ['sqlite' as const, ...DEFAULT_SERVERS].filter((name) => dialects.includes(dialectOf(name)));
  onDatabases(names, title, tests);
}
