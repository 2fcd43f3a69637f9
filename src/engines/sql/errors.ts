/** Classifies the errors of PostgreSQL, MySQL, MariaDB and SQLite, whichever driver or ORM reports them. */
import { isQuorateError } from '../../core/errors.ts';
import { causesOf, reasonOf } from '../../core/reason.ts';
import { isRefusedByPooler } from './postgres-errors.ts';

/**
 * The meaning of a database error for a transaction.
 *
 * - `conflict`: the transaction was rolled back in favor of another, and can be retried.
 * - `duplicate`: the key, table or column already exists.
 * - `missing`: a table or column does not exist.
 * - `lost`: the connection is lost, or its server is read-only, as after a failover.
 * - `other`: the statement is invalid, or violates a database rule.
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
  /** Set by `mysql2` and `mariadb` if the error has closed the connection. */
  readonly fatal?: unknown;
  /** The PostgreSQL source routine that raised the error. Errors from a pooler have none. */
  readonly routine?: unknown;
  readonly severity?: unknown;
  readonly message?: unknown;
}

/** The meanings of PostgreSQL's SQLSTATE codes. */
const SQL_STATES: Readonly<Record<string, SqlFault>> = {
  '40001': 'conflict',
  '40P01': 'conflict',
  '55P03': 'conflict',
  '23505': 'duplicate',
  '42P07': 'duplicate',
  '42701': 'duplicate',
  '42710': 'duplicate',
  '42P01': 'missing',
  '42703': 'missing',
  '25006': 'lost',
  '25P03': 'lost',
  '25P04': 'lost',
  '57P01': 'lost',
  '57P02': 'lost',
  '57P03': 'lost',
  '57P04': 'lost',
  '57P05': 'lost',
};

/** The meanings of MySQL and MariaDB error numbers. */
const MYSQL_NUMBERS: Readonly<Record<number, SqlFault>> = {
  1205: 'conflict',
  1213: 'conflict',
  1020: 'conflict',
  1614: 'conflict',
  3572: 'conflict',
  1050: 'duplicate',
  1060: 'duplicate',
  1062: 'duplicate',
  1146: 'missing',
  1054: 'missing',
  1053: 'lost',
  1927: 'lost',
  1792: 'lost',
  1836: 'lost',
  4031: 'lost',
};

/** The error codes that drivers and Node.js use for a lost connection. */
const LOST_CODES = /^(08|E?CONN|EPIPE|ETIMEDOUT|PROTOCOL_|ER_SOCKET|ER_CMD_CONNECTION_CLOSED|CONNECTION_)/;

/**
 * Connection errors from `pg` and `mysql2` that have no code. Anchored, because user data may appear later in a
 * message. A `query_timeout` from `pg` also counts as a lost connection, because the statement keeps running, and
 * ROLLBACK may never be sent.
 */
const LOST_MESSAGES =
  /^(connection (terminated|ended|closed|is closed|lost)|client (has encountered|was closed)|query read timeout$|can't .* closed state$)/i;

/** The MariaDB and MySQL error number for a statement that a server option forbids. */
const OPTION_PREVENTS = 1290;

/**
 * The message that our triggers raise when a row was changed by a branch of a distributed transaction that may still
 * roll back.
 */
export const LOCKED_BY_BRANCH = 'a distributed transaction has changed this row, and has not ended; try again';

/**
 * An error and its chain of causes, since ORMs wrap driver errors. The chain stops at the first `QuorateError`, which
 * has already classified its own cause.
 */
function errorChainOf(error: unknown): readonly DriverError[] {
  const causes = causesOf(error);
  const quorateIndex = causes.findIndex((cause) => isQuorateError(cause));
  const layers = causes.length === 0 ? [Object(error) as DriverError] : causes.slice(0, quorateIndex + 1 || undefined);
  return layers.flatMap((layer) => [layer, ...unwrapPrisma(layer)]);
}

/**
 * Rebuilds the driver's error from a Prisma error, which keeps only the code and message, in its adapter error's
 * `cause`.
 */
function unwrapPrisma(error: object): DriverError[] {
  const { meta } = error as { readonly meta?: { readonly driverAdapterError?: unknown } };
  const { cause } = Object(meta?.driverAdapterError ?? error) as { readonly cause?: unknown };
  const { originalCode: code, originalMessage } = Object(cause) as Readonly<Record<string, unknown>>;
  if (typeof code !== 'string') return [];
  const fields = /^\d{4}$/.test(code) ? { errno: Number(code) } : { code };
  return [Object.assign(new Error(String(originalMessage)), fields)];
}

/** How many characters of a wrapping error are kept: an ORM quotes the whole statement. */
const MAX_WRAPPER_LENGTH = 300;

/** An error's message, followed by the messages of its causes, such as the database's own error. */
export function fullReasonOf(error: unknown): string {
  let text = reasonOf(error);
  for (const cause of errorChainOf(error).slice(1)) {
    const reason = reasonOf(cause);
    if (!text.includes(reason)) text = `${text.slice(0, MAX_WRAPPER_LENGTH).trimEnd()}: ${reason}`;
  }
  return text;
}

/** Classifies a driver error. */
export function classifySqlError(error: unknown): SqlFault {
  const faults = errorChainOf(error).map(classifyDriverError);
  return faults.find((fault) => fault !== 'other') ?? 'other';
}

function classifyDriverError(error: DriverError): SqlFault {
  const { code, errno, fatal, message } = error;
  const text = typeof message === 'string' ? message : '';
  if (isSqliteError(error)) return sqliteFault(error, text);
  if (isParameterMismatch(error)) return 'other';
  const fault = SQL_STATES[String(code)] ?? MYSQL_NUMBERS[Number(errno)];
  if (fault !== undefined) return fault;
  if (errno === OPTION_PREVENTS) return /read-only/.test(text) ? 'lost' : 'other';
  return fatal === true || (typeof code === 'string' ? LOST_CODES.test(code) : LOST_MESSAGES.test(text))
    ? 'lost'
    : 'other';
}

const isSqliteError = ({ code }: DriverError): boolean => /^(SQLITE_|ERR_SQLITE_ERROR$)/.test(String(code));

/**
 * Whether PostgreSQL rejected a statement for a wrong number of parameters. PgBouncer uses the same code for transient
 * errors, but those have no `routine`.
 */
const isParameterMismatch = ({ code, routine, severity }: DriverError): boolean =>
  code === '08P01' && routine !== undefined && severity !== 'FATAL';

/**
 * The SQLSTATEs of permanent errors: invalid values, constraint violations, errors raised by triggers, and statements
 * that are invalid, too large, or refer to missing or forbidden objects.
 */
const PERMANENT_STATES = /^((0A|2[0-37BDF]|3[BDF]|4[245]|54)[\dA-Z]{3}|25001|P000[1-4])$/;

/**
 * Errors that are transient despite their SQLSTATE: a prepared statement or cursor that a pooler gave to another
 * client, a plan cached before a migration, and MySQL resource limits.
 */
const TEMPORARY: readonly unknown[] = ['42P03', '42P05', 'RevalidateCachedQuery', 1203, 1226, 1461];

/** Permanent errors that cannot be recognized by their SQLSTATE. */
const PERMANENT_CODES: readonly unknown[] = [
  ...[1265, 1300, 1364, 1366, 1367, 1369, 1411, 1423, 1525, 1526, 3819, 3854, 3988], // MySQL, MariaDB: invalid values
  ...[1093, 1096, 1111, 1116, 1175, 1191, 1193, 1210, 1221, 1238, 1267, 1270, 1271, 1273], // invalid statements
  ...[1288, 1347, 1348, 1393, 1395, 1442, 1471, 1906, 3065, 3105],
  ...['ER_MISSING_PARAMETER', 'ER_PARAMETER_UNDEFINED', 'UNDEFINED_VALUE', 'MAX_PARAMETERS_EXCEEDED'], // driver errors
  'invalid-option', // a statement or value that SQLite's drivers would misread
];

/** Permanent SQLite errors: invalid statements, read-only files, invalid values and constraint violations. */
const SQLITE_PERMANENT = /^SQLITE_(ERROR|READONLY|PERM|AUTH|MISMATCH|TOOBIG|RANGE|CONSTRAINT.*)$/;
const SQLITE_PERMANENT_NUMBERS: readonly number[] = [1, 3, 8, 18, 19, 20, 23, 25];

/** Whether the statement would keep failing until someone intervenes. */
export function isPermanent(error: unknown): boolean {
  // Our row-locking triggers report retryable conflicts with codes that are otherwise permanent.
  if (classifySqlError(error) === 'conflict') return false;
  return errorChainOf(error).some(isPermanentDriverError);
}

/** Whether a permanent error is caused by the statement's text, the schema or the permissions, and not by the data. */
export function isInvalidStatement(error: unknown): boolean {
  const isInvalid = (layer: DriverError): boolean => {
    const { code, errcode, sqlState = code } = layer;
    if (isSqliteError(layer)) return /^SQLITE_(ERROR|RANGE)$/.test(String(code)) || errcode === 1 || errcode === 25;
    return isParameterMismatch(layer) || /^(0A|3[DF]|42)[\dA-Z]{3}$/.test(String(sqlState));
  };
  return classifySqlError(error) === 'missing' || isForbidden(error) || errorChainOf(error).some(isInvalid);
}

function isPermanentDriverError(error: DriverError): boolean {
  const { code, errno, errcode, sqlState = code, routine } = error;
  if (isSqliteError(error)) {
    if (isSqliteStateError(error)) return false; // an earlier statement caused this state
    return SQLITE_PERMANENT.test(String(code)) || SQLITE_PERMANENT_NUMBERS.includes(Number(errcode) & 0xff);
  }
  if ([code, errno, routine].some((field) => TEMPORARY.includes(field))) return false;
  if (isParameterMismatch(error) || PERMANENT_CODES.includes(errno)) return true;
  return typeof sqlState === 'string' && (PERMANENT_STATES.test(sqlState) || PERMANENT_CODES.includes(code));
}

/**
 * Whether SQLite rejected a nested BEGIN, or a COMMIT or ROLLBACK outside a transaction. It uses one code for all
 * invalid statements, so the message has to be matched.
 */
const isSqliteStateError = ({ message }: DriverError): boolean =>
  /cannot (start a transaction within a transaction|\w+ - no transaction is active)$/.test(String(message));

/** Whether an error has one of these codes: an SQLSTATE of PostgreSQL, or a number of MariaDB and MySQL. */
export function hasCode(error: unknown, ...codes: readonly unknown[]): boolean {
  return errorChainOf(error).some(({ code, errno }) => codes.includes(code) || codes.includes(errno));
}

/**
 * Whether the server rejected the login. A later login may succeed, since passwords can change while transactions are
 * open.
 */
export function isRefusedLogin(error: unknown): boolean {
  if (isRefusedByPooler(error)) return true;
  // Without TLS, an unknown user or wrong password can surface in mysql2 as PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED, before
  // MySQL rejects the login itself.
  return errorChainOf(error).some(({ code, sqlState }) =>
    /^(28...|PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED)$/.test(String(sqlState ?? code)),
  );
}

/** Whether the user of a database lacks a permission. */
export function isForbidden(error: unknown): boolean {
  return errorChainOf(error).some(({ code, errno, errcode }) => {
    const isSqlite = code === 'SQLITE_READONLY' || (code === 'ERR_SQLITE_ERROR' && errcode === 8);
    return isSqlite || code === '42501' || errno === 1142 || errno === 1143;
  });
}

/** Whether a statement timed out waiting for a row lock in PostgreSQL, MariaDB or MySQL. */
export function isLockTimeout(error: unknown): boolean {
  return errorChainOf(error).some(({ code, errno }) => code === '55P03' || errno === 1205);
}

/** Whether a trigger refused to change a row that a transaction branch may still roll back. */
export function isLockedByBranch(error: unknown): boolean {
  return classifySqlError(error) === 'conflict' && fullReasonOf(error).includes(LOCKED_BY_BRANCH);
}

/**
 * Why a statement on a prepared transaction failed.
 *
 * - `absent`: the transaction does not exist, or is still attached to the connection that prepared it.
 * - `not-now`: another connection is finishing it, or prepared transactions are disabled.
 * - `full`: there are too many prepared transactions.
 */
export type PreparedFault = 'absent' | 'not-now' | 'full' | 'exists' | 'rolled-back';

/** Keyed by SQLSTATE for PostgreSQL, and by number for MariaDB and MySQL. */
const PREPARED_FAULTS: Readonly<Record<string, PreparedFault>> = {
  '42704': 'absent',
  '55000': 'not-now',
  '53200': 'full',
  1397: 'absent',
  1399: 'absent',
  1402: 'rolled-back',
  1440: 'exists',
};

/** Classifies an error from a statement on a prepared transaction. Returns `undefined` for unrelated errors. */
export function preparedFaultOf(error: unknown): PreparedFault | undefined {
  const faults = errorChainOf(error).map(({ code, errno }) => PREPARED_FAULTS[String(errno ?? code)]);
  return faults.find((fault) => fault !== undefined);
}

function sqliteFault({ code, errcode }: DriverError, message: string): SqlFault {
  // Drivers report either the name or the number of a result code. The low byte of a number is the primary code.
  const hasResultCode = (names: RegExp, ...numbers: number[]): boolean =>
    names.test(String(code)) || numbers.includes(Number(errcode)) || numbers.includes(Number(errcode) & 0xff);
  if (hasResultCode(/^SQLITE_(BUSY|LOCKED)/, 5, 6)) return 'conflict';
  if (hasResultCode(/^SQLITE_CONSTRAINT_(UNIQUE|PRIMARYKEY|ROWID)$/, 1555, 2067, 2579)) return 'duplicate';
  if (hasResultCode(/^SQLITE_CONSTRAINT/, 19) && message.endsWith(LOCKED_BY_BRANCH)) return 'conflict';
  // Some drivers report only the primary result code. Drivers and ORMs may also add a prefix to the message.
  if (code === 'SQLITE_CONSTRAINT' && /(^|: | - )UNIQUE constraint failed: /.test(message)) return 'duplicate';
  if (!hasResultCode(/^SQLITE_ERROR$/, 1)) return 'other';
  if (/(^|: | - )duplicate column name: /.test(message)) return 'duplicate';
  return /(^|: | - )(no such (table|column): |table \S+ has no column named )/.test(message) ? 'missing' : 'other';
}
