/** Runs each command in its own SQLite transaction, which also stores the command's index and result. */
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { deserialize, serialize } from 'node:v8';
import { isPromise } from '../../../../core/callback-results.ts';
import { crc32 } from '../../../../core/crc32.ts';
import { isError } from '../../../../core/reason.ts';
import { foreignStateError, RESULT_NOT_STORED } from '../../../../host/log/on-disk.ts';
import type { CommittedCommand } from '../../../../host/log/state-machine.ts';
import { loadSqlite, refuseIgnoredStatements, refuseNondeterminism } from './guards.ts';

/**
 * What a proposal to a {@link SqliteStateMachine} resolves with: the `value` that `apply` returned, or the message of
 * the `error` that it threw. A command with an error has changed nothing.
 */
export type SqliteResult<Value> =
  | { readonly value: Value; readonly error?: undefined }
  | { readonly error: string; readonly value?: undefined };

/** The table of results, with a checksum of each command. Its highest index is the applied index, so its last row is never deleted. */
export const RESULTS = '_quorate_results';

export const SCHEMA = `CREATE TABLE IF NOT EXISTS ${RESULTS} (log_index INTEGER PRIMARY KEY, checksum INTEGER, result BLOB)`;

/** How many old results are deleted at a time: more than a batch adds. */
const DISCARD_ROWS = 2000;

/** SQLite's codes for errors that depend only on the data: ERROR, LOCKED, TOOBIG, CONSTRAINT, MISMATCH, AUTH, RANGE. */
const DETERMINISTIC_CODES = [1, 6, 18, 19, 20, 23, 25];

/** The pragmas that a command may run with an argument. Others would change the connection, which is not replicated. */
const PRAGMAS =
  /^(user_version|application_id|defer_foreign_keys|quick_check|foreign_key_(check|list)|(table|index)_(x?info|list))$/i;

/** The pragmas that SQLite's full-text and R-tree tables read. */
const READ_ONLY_PRAGMAS = /^(data_version|page_size)$/i;

const SQLITE_AUTH = 23;

/** A full-text index contradicts its content table. A user's statements can cause that, on every member alike. */
const SQLITE_CORRUPT_VTAB = 267;

const NOT_AUTHORIZED_HINT =
  'a command cannot use BEGIN, COMMIT, ROLLBACK, ATTACH, temporary tables, most pragmas, or names that begin with _quorate_';

/**
 * Owns the connection that writes. Commands do not share a transaction, because members split the log into different
 * batches, and a deferred constraint or `ON CONFLICT ROLLBACK` affects a whole transaction.
 */
export class CommandRunner<Value> {
  readonly #db: DatabaseSync;
  readonly #apply: (db: DatabaseSync, command: Uint8Array) => Value;
  readonly #dateConnection: DatabaseSync;
  readonly #statements = new Map<string, StatementSync>();
  /** Whose SQL the connection runs now. */
  #caller: 'runner' | 'command' | 'nobody' = 'nobody';

  constructor(db: DatabaseSync, apply: (db: DatabaseSync, command: Uint8Array) => Value) {
    this.#db = db;
    this.#apply = apply;
    // With these settings, a commit has no fsync. A power failure may lose the last commits, which the journal has.
    db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 0; ${SCHEMA}`);
    db.exec('CREATE TEMP TABLE _quorate_rowid (unused)');
    this.#dateConnection = refuseNondeterminism(db);
    refuseIgnoredStatements(db);
    const { SQLITE_OK, SQLITE_DENY } = loadSqlite().constants;
    db.setAuthorizer((action, first, second, database) => {
      const isAllowed = this.#caller === 'command' && db.isTransaction && mayRun(action, first, second, database);
      return isAllowed || this.#caller === 'runner' ? SQLITE_OK : SQLITE_DENY;
    });
  }

  close(): void {
    for (const db of [this.#db, this.#dateConnection]) if (db.isOpen) db.close();
  }

  appliedIndex(): number {
    return Number(this.#query(`SELECT max(log_index) AS last FROM ${RESULTS}`)?.['last']);
  }

  /** @throws QuorateError with code `journal-mismatch` if another command was applied at this index */
  resultOf(index: number, command: Uint8Array): SqliteResult<Value> {
    const row = this.#query(`SELECT checksum, result FROM ${RESULTS} WHERE log_index = ?`, index);
    if (row !== undefined && row['checksum'] !== crc32(command))
      throw foreignStateError(this.appliedIndex(), `its command at index ${index} is not the journal's`);
    const bytes = row?.['result'];
    return (bytes instanceof Uint8Array ? deserialize(bytes) : RESULT_NOT_STORED) as SqliteResult<Value>;
  }

  /** Deletes some of the results up to `index`, which must be below the applied index. Returns whether any were left. */
  discardResults(index: number): boolean {
    const oldest = `SELECT log_index FROM ${RESULTS} WHERE log_index <= ? LIMIT ${DISCARD_ROWS}`;
    return this.#query(`DELETE FROM ${RESULTS} WHERE log_index IN (${oldest}) RETURNING 1`, index) !== undefined;
  }

  /** How many pages the WAL holds. */
  walPages(): number {
    return Number(this.#query('PRAGMA wal_checkpoint(NOOP)')?.['log']);
  }

  /** Raises the applied index, and stores the result of the command there. */
  record(index: number, checksum: number | null = null, result: Uint8Array | null = null): void {
    this.#query(`INSERT INTO ${RESULTS} VALUES (?, ?, ?)`, index, checksum, result);
  }

  /** @throws an error that other members may not get */
  run({ index, data }: CommittedCommand): SqliteResult<Value> {
    this.#query('BEGIN IMMEDIATE');
    try {
      // Resets `last_insert_rowid()` and `changes()`, which would otherwise differ on a member that has restarted.
      this.#query('REPLACE INTO _quorate_rowid (rowid) VALUES (0)');
      const result = { value: this.#callApply(data) };
      this.record(index, crc32(data), serialize(result));
      this.#query('COMMIT');
      return result;
    } catch (error) {
      if (this.#db.isTransaction) this.#query('ROLLBACK');
      if (isLocal(error)) throw error;
      const result = { error: messageOf(error) };
      this.record(index, crc32(data), serialize(result));
      return result;
    }
  }

  #callApply(command: Uint8Array): Value {
    this.#caller = 'command';
    try {
      const value = this.#apply(this.#db, command);
      if (isPromise(value)) {
        value.then(null, () => {}); // the proposer gets the error below
        throw new TypeError('apply must not be async');
      }
      if (!this.#db.isTransaction) throw new Error('a statement has rolled back the command');
      return value;
    } finally {
      this.#caller = 'nobody';
    }
  }

  #query(sql: string, ...values: (number | Uint8Array | null)[]): Record<string, unknown> | undefined {
    this.#caller = 'runner';
    try {
      // `all` runs the statement to its end, and so reports the errors of an implicit commit.
      return this.#statements.getOrInsertComputed(sql, () => this.#db.prepare(sql)).all(...values)[0];
    } finally {
      this.#caller = 'nobody';
    }
  }
}

/** Whether a command may do this. It must not end its transaction, or use anything that differs between members. */
function mayRun(action: number, first: string | null, second: string | null, database: string | null): boolean {
  const { constants } = loadSqlite();
  switch (action) {
    case constants.SQLITE_TRANSACTION:
    case constants.SQLITE_ATTACH:
      return false;
    case constants.SQLITE_ANALYZE:
      return true;
    case constants.SQLITE_PRAGMA:
      return PRAGMAS.test(first!) || (second === null && READ_ONLY_PRAGMAS.test(first!));
    default:
      if (action === constants.SQLITE_INSERT && database === 'temp') return false;
      return ![first, second].some((name) => name?.toLowerCase().startsWith('_quorate_'));
  }
}

function messageOf(error: unknown): string {
  if (!isError(error)) return String(error);
  const isDenied = (error as { errcode?: unknown }).errcode === SQLITE_AUTH;
  return isDenied ? `${error.message}: ${NOT_AUTHORIZED_HINT}` : error.message;
}

/** Whether an error, or one of its causes, comes from this server's disk, memory or locks. */
function isLocal(error: unknown, depth = 0): boolean {
  if (!isError(error) || depth > 8) return false;
  const { errcode, syscall } = error as { errcode?: unknown; syscall?: unknown };
  if (errcode === SQLITE_CORRUPT_VTAB) return false;
  if (typeof errcode === 'number' && !DETERMINISTIC_CODES.includes(errcode & 0xff)) return true;
  return syscall !== undefined || isLocal(error.cause, depth + 1);
}
