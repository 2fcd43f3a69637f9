import { isQuorateError } from '../../base/core/errors.js';
import { causesOf, reasonOf } from '../../base/core/reason.js';

/**
 * What an error of a database means for a transaction. `conflict`: it was rolled back for the sake of another one, and can be run again.
 * `duplicate`: a row with this key is there. `missing`: a table or a column is missing. `lost`: the connection is gone, or leads to a
 * server that takes no writes, as after a failover. `other`: the statement is wrong, or a rule of the database forbids it.
 */
export type SqlFault = 'conflict' | 'duplicate' | 'missing' | 'lost' | 'other';

interface DriverError {
  /** SQLSTATE for PostgreSQL; a name for SQLite, MySQL and sockets. */
  readonly code?: unknown;
  /** The number of the error in MySQL and MariaDB. */
  readonly errno?: unknown;
  /** SQLSTATE for MySQL and MariaDB. */
  readonly sqlState?: unknown;
  /** The number of the error in `node:sqlite`. */
  readonly errcode?: unknown;
  /** What `mysql2` and `mariadb` say of errors after which the connection is gone. */
  readonly fatal?: unknown;
  readonly message?: unknown;
}

const SQL_STATES: Readonly<Record<string, SqlFault>> = {
  '40001': 'conflict',
  '40P01': 'conflict',
  '55P03': 'conflict',
  '23505': 'duplicate',
  '42P01': 'missing',
  '42703': 'missing',
  '25006': 'lost',
  '57P01': 'lost',
  '57P02': 'lost',
  '57P03': 'lost',
};

const MYSQL_NUMBERS: Readonly<Record<number, SqlFault>> = {
  1205: 'conflict',
  1213: 'conflict',
  1020: 'conflict',
  1062: 'duplicate',
  1146: 'missing',
  1054: 'missing',
  1053: 'lost',
  1927: 'lost',
  1792: 'lost',
  1836: 'lost',
};

/** Names that drivers and Node.js give to lost connections. */
const LOST = /^(08|E?CONN|EPIPE|ETIMEDOUT|PROTOCOL_|ER_SOCKET|ER_CMD_CONNECTION_CLOSED|CONNECTION_)/;

/** Drivers without a code for a connection that ended say so in words alone, and so does MySQL on a replica. */
const LOST_WORDS =
  /connection (terminated|ended|closed|is closed|lost)|client (has encountered|was closed)|closed state|read-only option/i;

/** What triggers say of a row that a branch has changed, and may still undo. */
export const LOCKED_BY_BRANCH = 'a distributed transaction has changed this row, and has not ended; try again';

/**
 * An error and the errors that it wraps: an ORM puts that of the driver in `cause`. The list ends with the first error
 * of this package, which has sorted its own cause already.
 */
function layersOf(error: unknown): readonly DriverError[] {
  const causes = causesOf(error);
  const own = causes.findIndex((cause) => isQuorateError(cause));
  return causes.length === 0 ? [Object(error) as DriverError] : causes.slice(0, own + 1 || undefined);
}

/** How many characters of a wrapping error are kept: an ORM quotes the whole statement. */
const MAX_WRAPPER_LENGTH = 300;

/** Why something failed, with the words of the errors that it wraps, such as those of the database. */
export function fullReasonOf(error: unknown): string {
  let text = reasonOf(error);
  for (const cause of layersOf(error).slice(1)) {
    const words = reasonOf(cause);
    if (!text.includes(words)) text = `${text.slice(0, MAX_WRAPPER_LENGTH).trimEnd()}: ${words}`;
  }
  return text;
}

/** Finds out what an error of a driver means. */
export function faultOf(error: unknown): SqlFault {
  const faults = layersOf(error).map(ownFaultOf);
  return faults.find((fault) => fault !== 'other') ?? 'other';
}

function ownFaultOf({ code, errno, errcode, fatal, message }: DriverError): SqlFault {
  const text = typeof message === 'string' ? message : '';
  if (typeof code === 'string') {
    if (code.startsWith('SQLITE_') || code === 'ERR_SQLITE_ERROR') return sqliteFault(code, errcode, text);
    const fault = SQL_STATES[code];
    if (fault !== undefined) return fault;
  }
  if (typeof errno === 'number' && errno in MYSQL_NUMBERS) return MYSQL_NUMBERS[errno]!;
  if (fatal === true || (typeof code === 'string' && LOST.test(code)) || LOST_WORDS.test(text)) return 'lost';
  return 'other';
}

/**
 * SQLSTATE for what would fail again: values that do not fit, keys, checks and what triggers refuse, and statements that are wrong, or name what is
 * not there or not allowed.
 */
const PERMANENT_STATES = /^(22...|23...|3D000|3F000|42...|44000|45000|P0001)$/;

/** A prepared statement or a cursor that a pooler between has given to another client; and a limit of a user in MySQL. */
const TEMPORARY: readonly unknown[] = ['42P03', '42P05', 1203, 1226];

/** What MySQL and MariaDB give no SQLSTATE of its own: a CHECK that failed, and a column that must have a value. */
const PERMANENT_NUMBERS: readonly unknown[] = [3819, 1364];

/** What SQLite refuses: wrong statements, files that may only be read, values that do not fit, and changes against rules. */
const SQLITE_PERMANENT = /^SQLITE_(ERROR|READONLY|PERM|AUTH|MISMATCH|TOOBIG|RANGE|CONSTRAINT.*)$/;
const SQLITE_PERMANENT_NUMBERS: readonly number[] = [1, 3, 8, 18, 19, 20, 23, 25];

/** Whether the same statement would fail again until people change something. */
export function isPermanent(error: unknown): boolean {
  if (faultOf(error) === 'conflict') return false; // triggers of branches use such errors too
  return layersOf(error).some(failsAgain);
}

function failsAgain({ code, errno, errcode, sqlState, message }: DriverError): boolean {
  if (typeof code === 'string' && (code.startsWith('SQLITE_') || code === 'ERR_SQLITE_ERROR')) {
    if (/within a transaction|no transaction is active/.test(String(message))) return false; // another statement left it so
    return SQLITE_PERMANENT.test(code) || SQLITE_PERMANENT_NUMBERS.includes(Number(errcode) & 0xff);
  }
  if (TEMPORARY.includes(code) || TEMPORARY.includes(errno)) return false;
  return PERMANENT_NUMBERS.includes(errno) || PERMANENT_STATES.test(String(sqlState ?? code));
}

/** Whether the server refused the login. Another one may succeed: passwords are changed while transactions are open. */
export function isRefusedLogin(error: unknown): boolean {
  return layersOf(error).some(({ code, sqlState }) => /^28...$/.test(String(sqlState ?? code)));
}

/** Whether the user of a database lacks a permission. */
export function isForbidden(error: unknown): boolean {
  return layersOf(error).some(({ code, errno, errcode }) => {
    const isSqlite = code === 'SQLITE_READONLY' || (code === 'ERR_SQLITE_ERROR' && errcode === 8);
    return isSqlite || code === '42501' || errno === 1142 || errno === 1143;
  });
}

/** Whether a statement gave up waiting for a row in PostgreSQL, MariaDB or MySQL. */
export function isLockTimeout(error: unknown): boolean {
  return layersOf(error).some(({ code, errno }) => code === '55P03' || errno === 1205);
}

/** Whether a trigger refused to change a row that a branch may still undo. */
export function isLockedByBranch(error: unknown): boolean {
  return layersOf(error).some(({ message }) => String(message).includes(LOCKED_BY_BRANCH));
}

/**
 * What an error of a statement about a prepared transaction means. `absent`: it is not there, or is still with the
 * connection that prepared it. `not-now`: another connection is ending it, or the server prepares none. `full`: too
 * many are prepared.
 */
export type PreparedFault = 'absent' | 'not-now' | 'full' | 'exists' | 'rolled-back';

/** By SQLSTATE for PostgreSQL, and by number for MariaDB and MySQL. */
const PREPARED_FAULTS: Readonly<Record<string, PreparedFault>> = {
  '42704': 'absent',
  '55000': 'not-now',
  '53200': 'full',
  1397: 'absent',
  1399: 'absent',
  1402: 'rolled-back',
  1440: 'exists',
};

/** Finds out what an error of a statement about a prepared transaction means; `undefined` for any other error. */
export function preparedFaultOf(error: unknown): PreparedFault | undefined {
  const faults = layersOf(error).map(({ code, errno }) => PREPARED_FAULTS[String(errno ?? code)]);
  return faults.find((fault) => fault !== undefined);
}

function sqliteFault(code: string, errcode: unknown, message: string): SqlFault {
  const primary = typeof errcode === 'number' ? errcode & 0xff : -1;
  if (/^SQLITE_(BUSY|LOCKED)/.test(code) || primary === 5 || primary === 6) return 'conflict';
  if (message.includes(LOCKED_BY_BRANCH)) return 'conflict';
  if (/UNIQUE constraint failed/.test(message)) return 'duplicate';
  if (/no such (table|column)|has no column named/.test(message)) return 'missing';
  return 'other';
}
