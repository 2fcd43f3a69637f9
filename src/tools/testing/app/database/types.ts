import type { Database } from '../../../../engines/sql/database.ts';
import type { AnyState } from '../../../../replication/state/define.ts';
import type { RunningApp } from '../../../../services/app/app.ts';
import type { TestApp, TestAppOptions, TestHost } from '../test-app.ts';

/** A `PGlite` from `@electric-sql/pglite`. */
export interface PgliteHandle {
  /** Resolves once the database has started. */
  readonly waitReady: Promise<void>;
  /** Whether the database is closed. */
  readonly closed: boolean;
  /** Whether a transaction is open. */
  isInTransaction(): boolean;
  /** Runs messages of the wire protocol. */
  execProtocolRawStream(
    message: Uint8Array,
    options: { syncToFs: boolean; onRawData: (bytes: Uint8Array) => void },
  ): Promise<void>;
}

/** A database from `node:sqlite`, `better-sqlite3` or `libsql`. */
export interface TestSqliteHandle {
  /** Whether a transaction is open. */
  readonly inTransaction?: boolean;
  /** Whether a transaction is open, under the name that `node:sqlite` uses. */
  readonly isTransaction?: boolean;
  /** Prepares a statement. */
  prepare(text: string): unknown;
  /** Runs statements. */
  exec(text: string): unknown;
}

/** A process or client of a test app that has a database. */
export interface DatabaseTestHost extends TestHost {
  /* eslint-disable @typescript-eslint/ban-ts-comment -- only a doc comment reaches the declaration file */
  /**
   * The process's connections to the database, for an ORM. It has `query`, `connect` and `end` of a `pg` pool, also on
   * SQLite. Cursors, COPY and notifications are not supported.
   *
   * @ts-ignore without `@types/pg`, the type is `any` */
  readonly pool: import('pg').Pool; // eslint-disable-line @typescript-eslint/consistent-type-imports -- pg is optional
  /* eslint-enable @typescript-eslint/ban-ts-comment */
}

/** Options of {@link openTestApp} with a database. */
export interface DatabaseTestAppOptions extends Omit<TestAppOptions, 'state'> {
  /**
   * A migrated in-process database, which stays open. PGlite also needs the package `pg`. Closing the test app restores
   * the rows and sequences that it found, so add the rows of one test after opening it.
   *
   * Faults also make your statements and commits fail, or take effect and lose their response. A lost connection rolls
   * back its open transaction.
   *
   * Rows that you add before `openTestApp` stay, and their default timestamps come from the real clock. Several tests
   * can share one database, one after another.
   */
  readonly database: PgliteHandle | TestSqliteHandle;
}

/**
 * A {@link TestApp} on a database. `isolate` also cuts a process off from the database, while `partition` affects only
 * the hosts' transports. `leader` rejects with code `not-supported`.
 */
export interface DatabaseTestApp<Result = unknown> extends TestApp<AnyState, Result> {
  /** Opens an app on the database. It never crashes, runs no sagas, and closes with the test. */
  client(): RunningApp & { readonly database: Database } & DatabaseTestHost;
  /** Runs `work` in a process, as if a request had arrived there. See `runOn` of {@link TestApp}. */
  runOn<Value>(
    id: TestHost['id'],
    work: (app: RunningApp & { readonly database: Database }, started: Result) => Value | PromiseLike<Value>,
  ): Promise<Value>;
}
