/**
 * Determines whether a SQL statement has ended the current transaction: first from the statement's text or error, and
 * if that is inconclusive, by probing the server.
 */
import type { SqlDialect } from './database.ts';
import { hasCode } from './errors.ts';
import type { Query } from './query.ts';

/** Spaces, brackets and comments before the first word of a statement. MySQL runs a comment that begins with `!`. */
const LEADING_TRIVIA = String.raw`(?:[\s(;]|(?:--|#)[^\n]*\n|/\*(?!!)(?:[^*]|\*(?!/))*\*/)*`;

const startsWith = (words: string): RegExp => new RegExp(String.raw`^${LEADING_TRIVIA}(?:${words})\b`, 'i');

const DATA = startsWith('SELECT|INSERT|UPDATE|DELETE|REPLACE|MERGE|WITH|VALUES|SAVEPOINT');
const HARMLESS_IN_MYSQL = startsWith(String.raw`SHOW|DO|RELEASE|SET(?![^]*(?:autocommit|password|statement))`);
const COMMITS_IN_MYSQL = /* @__PURE__ */ startsWith(
  'CREATE|ALTER|DROP|RENAME|TRUNCATE|GRANT|REVOKE|LOCK|ANALYZE|OPTIMIZE|FLUSH',
);
const LOCKS_TABLES = /* @__PURE__ */ startsWith('LOCK|FLUSH');
const CONTROL = {
  begin: startsWith(String.raw`BEGIN(?!\s+NOT\b)|START\s+TRANSACTION`),
  commit: startsWith('COMMIT|END'),
  rollback: startsWith(String.raw`ABORT|ROLLBACK(?!(?:\s+\w+)?\s+TO\b)`),
} as const;

/** Whether a statement reads or writes rows. */
export const isDataStatement = (text: string): boolean => DATA.test(text);

/** Whether MariaDB and MySQL commit implicitly before running a statement, even if the statement then fails. */
export const commitsImplicitly = (text: string): boolean => COMMITS_IN_MYSQL.test(text);

/** Whether a statement of MariaDB or MySQL may take locks that the next transaction would release. */
export const locksTables = (text: string): boolean => LOCKS_TABLES.test(text);

/**
 * Classifies a statement that begins, commits or rolls back a transaction. Returns `undefined` for other statements.
 */
export function transactionControlOf(text: string): keyof typeof CONTROL | undefined {
  return (['begin', 'commit', 'rollback'] as const).find((kind) => CONTROL[kind].test(text));
}

/** Whether a successful statement may have ended its transaction. Only {@link isInTransaction} can tell for sure. */
export function mayEndTransaction(dialect: SqlDialect, text: string): boolean {
  const isMultiStatement = /;\s*\S/.test(text);
  if (!isMultiStatement && isDataStatement(text)) return false;
  if (dialect === 'mysql') return isMultiStatement || !HARMLESS_IN_MYSQL.test(text);
  return /\b(COMMIT|END|ROLLBACK|ABORT|PREPARE)\b/i.test(text);
}

/** Whether an error has ended its transaction; `undefined` if the server must be asked. */
export function endsTransaction(dialect: SqlDialect, error: unknown): boolean | undefined {
  if (dialect === 'postgres') return false; // PostgreSQL itself rejects all statements until a rollback to a savepoint
  if (dialect === 'sqlite') return undefined;
  if (hasCode(error, 1213, 1614)) return true; // deadlocks, after which an XA branch still counts as open
  return hasCode(error, 1062) ? false : undefined; // a duplicate key
}

/**
 * Functions that detect an open transaction. Each runs a statement that fails only inside a transaction, or only
 * outside.
 */
const PROBES: Readonly<Record<SqlDialect, (query: Query) => Promise<boolean>>> = {
  async postgres(query) {
    if (await failsWith(query('SAVEPOINT quorate_probe'), (error) => hasCode(error, '25P01'))) return false;
    await query('RELEASE SAVEPOINT quorate_probe');
    return true;
  },
  mysql: (query) => failsWith(query('SET TRANSACTION READ WRITE'), (error) => hasCode(error, 1568)),
  async sqlite(query) {
    if (await failsWith(query('BEGIN'), (error) => /within a transaction/.test(String(error)))) return true;
    await query('ROLLBACK');
    return false;
  },
};

/** Asks the server whether a transaction is open on a connection. */
export const isInTransaction = (dialect: SqlDialect, query: Query): Promise<boolean> => PROBES[dialect](query);

async function failsWith(statement: Promise<unknown>, isExpected: (error: unknown) => boolean): Promise<boolean> {
  try {
    await statement;
    return false;
  } catch (error) {
    if (isExpected(error)) return true;
    throw error;
  }
}

/** What the statements of a connection have done so far. Changes in an open transaction end with the connection. */
export type StatementEffect = 'none' | 'uncommitted' | 'possible';

const SELECT = startsWith('SELECT');

/** `INTO`, or a call of any function but the standard aggregates. A function may write. */
const MAY_WRITE =
  /\bINTO\b|\b(?!(?:count|sum|min|max|avg|coalesce|select|from|join|where|on|and|or|not|in|any|exists)\b)\w+["`]?\s*\(/i;

/** The effect of a connection's statements after one more. It is `possible` unless the text rules that out. */
export function effectAfter(dialect: SqlDialect, before: StatementEffect, text: string): StatementEffect {
  if (before === 'possible' || /;\s*\S/.test(text)) return 'possible';
  if (SELECT.test(text) && !MAY_WRITE.test(text)) return before;
  const control = transactionControlOf(text);
  if (control === 'rollback') return 'none';
  if (before === 'none') return control === 'begin' ? 'uncommitted' : 'possible';
  return mayEndTransaction(dialect, text) ? 'possible' : before;
}
