import { classifySqlError } from './errors.ts';
import type { DriverQuery, Row } from './query.ts';
import {
  argumentsFor,
  countChanges,
  parseStatement,
  returnsRows,
  rowReader,
  type ParsedStatement,
  type PreparedStatement,
} from './sqlite-statement.ts';
import { isDataStatement, transactionControlOf } from './transaction-state.ts';

/*
 * Runs statements on a SQLite handle, with a workaround for libsql.
 *
 * When a prepared statement finds the database busy, libsql leaves it active and offers no way to reset it. The
 * connection can then neither commit nor release its next read lock, which blocks all other processes. So BEGIN and
 * COMMIT use `exec`, which prepares nothing. Any other such statement is finished in read-only mode before the next
 * statement runs.
 */

/** A database from `node:sqlite`, `better-sqlite3` or `libsql`. */
export interface SqliteHandle {
  /** Prepares a statement. */
  prepare(text: string): {
    /** Whether the statement returns rows. `node:sqlite` lacks this field. */
    readonly reader?: boolean;
    /** Runs the statement and returns its rows. */
    all(...values: never[]): unknown;
    /** Runs a statement that returns no rows. */
    run(...values: never[]): unknown;
  };
}

interface CachedStatement {
  readonly parsed: ParsedStatement;
  /** Missing if the statement returns rows. It is then prepared each time, because its columns may change. */
  readonly statement?: PreparedStatement;
}

/** The size of the statement cache. Parsing and preparing a statement can take longer than running it. */
const MAX_PREPARED = 100;

/**
 * Whether an error left its statement active. That happens when libsql, recognized by `rawCode`, finds the database
 * busy.
 */
const staysActive = (error: unknown): boolean => classifySqlError(error) === 'conflict' && 'rawCode' in Object(error);

/** Creates the function that runs statements on a handle. */
export function sqliteQuery(handle: SqliteHandle & { exec?(text: string): unknown }): DriverQuery {
  const prepared = new Map<string, CachedStatement>();
  const readRows = rowReader(handle);
  let unfinished: (() => unknown) | undefined;
  return (text, values) => {
    const control = /^\s*RELEASE\b/i.test(text) ? 'commit' : transactionControlOf(text);
    try {
      if (unfinished) runReadOnly(handle, unfinished);
      unfinished = undefined;
    } catch (error) {
      if (!staysActive(error)) unfinished = undefined;
      else if (control !== 'rollback') throw error;
    }
    const cached = prepared.get(text);
    const parsed = cached?.parsed ?? parseStatement(text);
    if (parsed.text === '') return [];
    if (control !== undefined && handle.exec) return void handle.exec(text);
    const statement: PreparedStatement = cached?.statement ?? handle.prepare(parsed.text);
    const args = argumentsFor(statement, parsed, values);
    const hasRows = cached ? cached.statement === undefined : returnsRows(statement);
    const run = (): unknown => (hasRows ? readRows(statement, args) : summarize(text, countChanges(statement, args)));
    prepared.delete(text); // LRU order: re-added at the end, and only on success
    try {
      const result = run();
      prepared.set(text, hasRows ? { parsed } : { parsed, statement });
      if (prepared.size > MAX_PREPARED) prepared.delete(prepared.keys().next().value!);
      return result;
    } catch (error) {
      // Remember a statement that libsql left active, to finish it before the next statement. Skip those that need an
      // exclusive lock to finish, since every later read would have to wait for that lock.
      const needsLock = control === 'commit' || /^\s*(VACUUM|PRAGMA\s+journal_mode)\b/i.test(text);
      if (staysActive(error) && !needsLock) unfinished = run;
      throw error;
    }
  };
}

/** Counts the changed rows. After a statement such as CREATE, some drivers repeat the count of the previous write. */
function summarize(text: string, changes: number | undefined): object {
  return changes === undefined ? {} : { changes: isDataStatement(text) ? changes : 0 };
}

/** Runs a statement so that it has no effect: a read reaches its end, and a write fails at once. */
function runReadOnly(handle: SqliteHandle, run: () => unknown): void {
  const [before] = handle.prepare('PRAGMA query_only').all() as Row[];
  handle.prepare('PRAGMA query_only = 1').run();
  try {
    run();
  } finally {
    handle.prepare(`PRAGMA query_only = ${Number(before!['query_only'])}`).run();
  }
}
