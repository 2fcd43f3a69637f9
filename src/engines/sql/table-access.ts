/**
 * The database access that the SQL engines (the backends of jobs and streams) share: finding and creating their tables,
 * transaction settings, and error translation. A qualifier is the schema prefix of a table name. `TransactionBounds`
 * are the statements that begin, commit (`end`) and roll back (`undo`) a transaction.
 */
import { isTemporary } from '../../core/error-meaning.ts';
import { isQuorateError, QuorateError, type Outcome } from '../../core/errors.ts';
import type { LogOptions } from '../../core/report.ts';
import { unlessAborted, waitAtMost, Lifetime } from '../../core/waiting/index.ts';
import { hasTable } from './create.ts';
import type { Database, SqlDialect, TransactionBounds } from './database.ts';
import { classifySqlError, fullReasonOf, isForbidden, isPermanent, isRefusedLogin } from './errors.ts';
import { checkFormatIn, prepareTables } from './format.ts';
import { listenerOf, type Listen } from './listen.ts';
import { locate, qualifyTables, qualifierIn } from './locate.ts';
import { scopeToCall } from './pool-share.ts';
import { poolOf } from './pools.ts';
import { postgresError } from './postgres-errors.ts';
import { rowsOf, type DriverQuery, type Query } from './query.ts';
import { withOwnTurns } from './sqlite-turns.ts';

/** The server aborts a transaction that is idle for this many seconds, which releases its locks. */
const IDLE_TIMEOUT_S = 3;

/** A PostgreSQL expression that sets the idle timeout for the current transaction. */
export const SET_IDLE_TIMEOUT = `set_config('idle_in_transaction_session_timeout', '${IDLE_TIMEOUT_S}s', true)`;

/** How long a user's transaction waits for a second connection to create the tables. */
const CREATE_TIMEOUT_MS = 10_000;

/**
 * The smallest accepted `max_allowed_packet` for MySQL. A statement holds up to 4 MiB of strings, which may double when
 * encoded, plus names.
 */
const MIN_PACKET_BYTES = 16 * 1024 ** 2;

/** Restores the MySQL session settings that were saved and overridden when the transaction began. */
const RESET_MYSQL =
  'SET SESSION wait_timeout = @quorate_silence, innodb_lock_wait_timeout = @quorate_row_wait, sql_safe_updates = @quorate_safe';

const runInSequence =
  (...statements: readonly string[]) =>
  async (query: Query): Promise<void> => {
    for (const text of statements) await query(text);
  };

const IS_ASYNC_COMMIT = "current_setting('synchronous_commit') = 'off'";

/** The statements that begin and end an engine's transaction. On PostgreSQL, it always waits for the disk. */
const BOUNDS: Readonly<Record<SqlDialect, TransactionBounds | undefined>> = {
  postgres: {
    begin: runInSequence(
      'BEGIN ISOLATION LEVEL READ COMMITTED',
      // JIT compilation takes far longer than running any of our statements.
      `SELECT ${SET_IDLE_TIMEOUT}, set_config('jit', 'off', true),
      CASE WHEN ${IS_ASYNC_COMMIT} THEN set_config('synchronous_commit', 'on', true) END`,
    ),
    end: runInSequence('COMMIT'),
    undo: runInSequence('ROLLBACK'),
  },
  mysql: {
    begin: runInSequence(
      `SET @quorate_silence = @@wait_timeout, @quorate_row_wait = @@innodb_lock_wait_timeout, @quorate_safe = @@sql_safe_updates,
        SESSION wait_timeout = ${IDLE_TIMEOUT_S}, innodb_lock_wait_timeout = 1, sql_safe_updates = 0`,
      'SET TRANSACTION ISOLATION LEVEL READ COMMITTED',
      'START TRANSACTION',
    ),
    end: runInSequence('COMMIT', RESET_MYSQL),
    undo: runInSequence('ROLLBACK', RESET_MYSQL),
  },
  sqlite: undefined,
};

type Work<Session, Result> = (session: Session) => Promise<Result>;

/** The database connections that an engine uses. */
export interface Connections extends LogOptions {
  readonly database: Database;
  /** The same pool, configured for the user's statements. Set if `database` suits only internal statements. */
  readonly forUser?: Database;
  readonly listen: Listen | undefined;
  /** The schema of the tables, if their prefix has none. @defaultValue what `locate` finds */
  readonly schema?: string | undefined;
  /** The qualifier of the tables, once it is known. Engines on the same connections share it, such as streams and their store. */
  qualifier?: string;
  readonly close?: () => Promise<void>;
}

/** Wraps a user's pool. Closing the engine leaves the pool open. */
export function borrowConnections(database: Database, { log }: LogOptions = {}): Connections {
  return {
    database,
    log,
    listen: database.dialect === 'postgres' ? listenerOf(poolOf(database), database.clock) : undefined,
  };
}

/** The tables of an engine. */
interface Tables<Session> {
  /** What the tables store, for error messages, such as `jobs`. */
  readonly what: string;
  readonly schema: readonly string[];
  /** The table that `schema` creates last. */
  readonly lastTable: string;
  /** Wraps the creation of missing tables in the engine's own checks. */
  readonly aroundCreation?: ((create: () => Promise<void>, qualifier: string) => Promise<void>) | undefined;
  readonly sessionOf: (query: DriverQuery, qualifier: string) => Session;
}

/** Runs an engine's SQL sessions. Creates missing tables first, and translates database errors into engine errors. */
export class TableAccess<Session> {
  readonly database: Database;
  readonly schema: readonly string[];
  readonly #tables: Tables<Session>;
  readonly #connections: Connections;
  readonly #bounds: TransactionBounds | undefined;
  #prepared: Promise<void> | undefined;
  #hasTables = false;
  /**
   * Whether statements can run without an explicit transaction. This needs READ COMMITTED as the default isolation
   * level: at stricter levels, waiting for a row lock ends in a serialization failure. It also needs `synchronous_commit`,
   * which only a transaction can turn on.
   */
  #canAutocommit = false;
  readonly #lifetime: Lifetime;

  constructor(connections: Connections, tables: Tables<Session>) {
    const { database } = connections;
    this.#connections = connections;
    this.database = withOwnTurns(database);
    this.schema = tables.schema;
    this.#tables = tables;
    this.#lifetime = new Lifetime(`the engine of the ${tables.what}`);
    this.#bounds = BOUNDS[database.dialect];
  }

  /** Creates the tables that are missing, even if that was done before. */
  async createTables(): Promise<void> {
    this.#lifetime.requireOpen();
    this.#prepared = this.#prepare();
    return this.#runWithTables(
      undefined,
      () => 'failed',
      () => Promise.resolve(),
    );
  }

  /** Runs read-only statements. */
  read<Result>(
    signal: AbortSignal | undefined,
    work: Work<Session, Result>,
    outcomeIfLost: Outcome = 'failed',
  ): Promise<Result> {
    const database = scopeToCall(this.database, signal);
    return this.#runWithTables(
      signal,
      () => outcomeIfLost,
      () => database.retryConflicts(() => database.connection(this.#withSession(signal, work))),
    );
  }

  /** Runs PostgreSQL statements in autocommit mode, so that a frozen process holds no lock. */
  autocommit<Result>(signal: AbortSignal | undefined, work: Work<Session, Result>): Promise<Result> {
    const database = scopeToCall(this.database, signal);
    let outcome: Outcome = 'failed';
    const run = this.#withSession(signal, (session) => ((outcome = 'unknown'), work(session)));
    return this.#runWithTables(
      signal,
      () => outcome,
      () =>
        this.#canAutocommit
          ? database.retryConflicts(() => database.connection(run))
          : database.transaction(run, this.#bounds),
    );
  }

  /** Runs a transaction at READ COMMITTED. `work` runs again after a deadlock. */
  transaction<Result>(
    signal: AbortSignal | undefined,
    work: Work<Session, Result>,
    outcomeIfLost: Outcome = 'failed',
  ): Promise<Result> {
    const database = scopeToCall(this.database, signal);
    return this.#runWithTables(
      signal,
      () => outcomeIfLost,
      () => database.transaction(this.#withSession(signal, work), this.#bounds),
    );
  }

  /**
   * Runs statements in the user's transaction. Errors are not translated, because the user may need them to retry it.
   */
  async inUserTransaction<Result>(
    query: DriverQuery,
    signal: AbortSignal | undefined,
    work: Work<Session, Result>,
  ): Promise<Result> {
    const { dialect, clock } = this.database;
    this.#lifetime.requireOpen();
    if (!this.#hasTables) await this.#findTables(async (text, values = []) => rowsOf(await query(text, [...values])));
    // Create the missing tables on a second connection. The wait is limited, because the user may hold the pool's last
    // connection. SQLite is skipped, because the user's transaction is its only writer.
    if (!this.#hasTables && dialect !== 'sqlite')
      await waitAtMost({ clock, signal, timeoutMs: CREATE_TIMEOUT_MS }, this.createTables());
    signal?.throwIfAborted();
    if (this.#hasTables) return work(this.#tables.sessionOf(query, this.#qualifier));
    const message = `the tables of the ${this.#tables.what} are missing, and cannot be created during your transaction`;
    throw new QuorateError('missing-table', `${message}; call createTables() first, or run the statements in schema`);
  }

  close(): void {
    void this.#lifetime.close();
  }

  #withSession<Result>(
    signal: AbortSignal | undefined,
    work: Work<Session, Result>,
  ): (query: Query) => Promise<Result> {
    return async (query) => {
      signal?.throwIfAborted(); // the signal may have aborted during the wait for a connection
      return work(this.#tables.sessionOf(query, this.#qualifier));
    };
  }

  get #qualifier(): string {
    return this.#connections.qualifier ?? '';
  }

  async #locate(query: Query): Promise<string> {
    const [{ schema }, { lastTable }] = [this.#connections, this.#tables];
    if (schema !== undefined && !lastTable.includes('.')) return qualifierIn(this.database.dialect, schema);
    return this.#connections.qualifier ?? (await locate(this.database, query, lastTable)).qualifier;
  }

  /** Looks up the tables from within the user's transaction. */
  async #findTables(query: Query): Promise<void> {
    const { dialect } = this.database;
    // If the transaction is switched to a tenant, a connection of the pool may still find the tables.
    const qualifier = await this.#locate(query).catch((error: unknown) =>
      isQuorateError(error, 'invalid-option') ? undefined : Promise.reject(error as Error),
    );
    if (qualifier === undefined) return;
    // Skip the format check on MySQL: reading a row would fix the read snapshot of the user's transaction too early.
    if (dialect !== 'mysql') await checkFormatIn(dialect, query, qualifyTables(this.schema, qualifier));
    if (!(await hasTable(dialect, query, qualifier + this.#tables.lastTable))) return;
    this.#hasTables ||= (this.#connections.qualifier ??= qualifier) === qualifier;
  }

  async #prepare(): Promise<void> {
    const database = scopeToCall(this.database);
    const { what: contentName, aroundCreation = (create) => create() } = this.#tables;
    const qualifier = await database.connection(async (query) => {
      await checkServer(database.dialect, query, contentName);
      const located = await this.#locate(query);
      return (this.#connections.qualifier ??= located);
    });
    const create = (): Promise<void> =>
      prepareTables(database, qualifyTables(this.schema, qualifier), this.#connections);
    await aroundCreation(create, qualifier).catch((cause: unknown) => {
      if (!isForbidden(cause)) throw cause;
      const message = `the tables of the ${contentName} cannot be created: ${fullReasonOf(cause)}`;
      throw new QuorateError(
        'no-permission',
        `${message}; as a user who may create tables, run the statements in ${contentName}.schema`,
        {
          cause,
        },
      );
    });
    this.#hasTables = true;
    if (database.dialect !== 'postgres') return;
    const condition = `current_setting('transaction_isolation') = 'read committed' AND NOT (${IS_ASYNC_COMMIT})`;
    this.#canAutocommit = (await database.connection((query) => selectValue(query, `(${condition})::text`))) === 'true';
  }

  /**
   * Ensures that the tables exist, runs `call`, and translates its errors.
   *
   * @param outcomeIfLost - the outcome to report if the connection is lost during `call`
   */
  async #runWithTables<Result>(
    signal: AbortSignal | undefined,
    outcomeIfLost: () => Outcome,
    call: () => Promise<Result>,
  ): Promise<Result> {
    this.#lifetime.requireOpen();
    signal?.throwIfAborted();
    let hasBegun = false;
    try {
      await unlessAborted((this.#prepared ??= this.#prepare()), signal);
      hasBegun = true;
      return await unlessAborted(call(), signal);
    } catch (error) {
      if (!hasBegun || isQuorateError(error, 'missing-table')) {
        this.#prepared = undefined;
        this.#hasTables = false;
      }
      throw error === signal?.reason ? error : engineError(error, hasBegun ? outcomeIfLost() : 'failed');
    }
  }
}

async function selectValue(query: Query, expression: string): Promise<string> {
  const [row] = await query(`SELECT ${expression}`);
  return String(Object.values(row!)[0]);
}

/**
 * Rejects a server whose encoding or limits cannot handle every valid value. Otherwise a worker would retry an
 * impossible write forever, which blocks its other writes.
 */
async function checkServer(dialect: SqlDialect, query: Query, contentName: string): Promise<void> {
  if (dialect === 'postgres') {
    const encoding = await selectValue(query, "current_setting('server_encoding')");
    if (encoding === 'UTF8' || encoding === 'SQL_ASCII') return;
    throw new QuorateError(
      'wrong-server',
      `the database has the encoding ${encoding}; keep the ${contentName} in a UTF8 database`,
    );
  }
  if (dialect !== 'mysql') return;
  const [row] = await query('SELECT @@max_allowed_packet AS bytes, @@sql_select_limit AS most LIMIT 1');
  const [bytes, rowLimit] = [Number(row!['bytes']), Number(row!['most'])];
  const refuse = (problem: string, remedy: string): QuorateError =>
    new QuorateError('wrong-server', `${problem}; for the ${contentName}, ${remedy}`);
  if (Number.isNaN(bytes))
    throw refuse('the pool returns rows without column names', 'use a pool without rowsAsArray and nestTables');
  if (bytes < MIN_PACKET_BYTES) throw refuse(`max_allowed_packet is ${bytes}`, `set it to ${MIN_PACKET_BYTES} or more`);
  if (rowLimit < 2 ** 31 - 1)
    throw refuse(`sql_select_limit cuts results off after ${rowLimit} rows`, 'set it to DEFAULT');
}

/** Translates a database error. Errors that may be transient get the code `unavailable`. */
export function engineError(error: unknown, outcomeIfLost: Outcome): unknown {
  const transientError = (
    outcome: Outcome,
    message = `the database failed: ${fullReasonOf(error)}; try again`,
  ): unknown => new QuorateError('unavailable', message, { cause: error, outcome });
  if (isQuorateError(error, 'commit-unknown')) return transientError('unknown');
  if (isQuorateError(error, 'database-unavailable')) {
    const { cause, message } = error;
    if (isRefusedLogin(cause)) return new QuorateError('unauthorized', message, { cause });
    if (isPermanent(cause)) return new QuorateError('wrong-server', message, { cause });
    const refusal = postgresError(cause);
    if (outcomeIfLost === 'failed' && !isTemporary(refusal)) return refusal;
    return transientError(outcomeIfLost, message);
  }
  if (classifySqlError(error) === 'conflict') return transientError(outcomeIfLost);
  const isDriverError = !isQuorateError(error) && typeof (Object(error) as { code?: unknown }).code === 'string';
  return isDriverError && !isPermanent(error) ? transientError('unknown') : error;
}
