/** Maps errors from PostgreSQL, its driver or a pooler to an error code, an outcome and a remedy. */
import { wasNotSent } from '../../core/error-meaning.ts';
import { isQuorateError, QuorateError, type Outcome } from '../../core/errors.ts';
import { causesOf, reasonOf } from '../../core/reason.ts';
import { UnconfirmedError } from '../client/errors.ts';

/** A pattern for a class of errors, with the code, outcome and remedy to report for it. */
interface ErrorRule {
  /** Codes of PostgreSQL (SQLSTATE) or of its driver. */
  readonly codes: RegExp;
  /** A pattern that the message must match, if the code alone is ambiguous. */
  readonly messagePattern?: RegExp;
  readonly code: string;
  readonly outcome: Outcome;
  readonly remedy: string;
}

const NO_REPLICA_IDENTITY: ErrorRule = {
  codes: /^55000/,
  messagePattern: /repli/i,
  code: 'not-supported',
  outcome: 'failed',
  remedy: 'as the owner of the table store, run ALTER TABLE on it with REPLICA IDENTITY FULL',
};

/** The SQLSTATE that connection poolers, such as PgBouncer, use for all of their errors. */
const POOLER_CODE = /^08P01/;

const POOLER_LOGIN: ErrorRule = {
  codes: POOLER_CODE,
  messagePattern: /authentication failed|no such user|login rejected|SSL required/i,
  code: 'unauthorized',
  outcome: 'failed',
  remedy: 'check user, password and tls',
};

const RULES: readonly ErrorRule[] = [
  NO_REPLICA_IDENTITY,
  POOLER_LOGIN,
  {
    codes: POOLER_CODE,
    messagePattern: /no such database/,
    code: 'wrong-server',
    outcome: 'failed',
    remedy: 'check the database in the url',
  },
  {
    codes: POOLER_CODE,
    messagePattern: /no more connections|query_wait_timeout/,
    code: 'unavailable',
    outcome: 'failed',
    remedy: 'try again later',
  },
  { codes: /^SSL_NOT_SUPPORTED/, code: 'not-supported', outcome: 'failed', remedy: 'set ssl = on on the server' },
  { codes: /^(28|42501)/, code: 'unauthorized', outcome: 'failed', remedy: 'check user, password and privileges' },
  {
    codes: /^(42P07|42710|42723|42703)/,
    code: 'wrong-server',
    outcome: 'failed',
    remedy:
      'the schema has a table or function of another program with a name that quorate needs, so choose another schema',
  },
  {
    codes: /^(3D|3F|42|PROTOCOL_ERROR)/,
    code: 'wrong-server',
    outcome: 'failed',
    remedy: 'check that the url leads to PostgreSQL and to the right database',
  },
  {
    codes: /^22/, // only keys can contain data that the database rejects
    code: 'invalid-key',
    outcome: 'failed',
    remedy: 'use a database with the encoding UTF8, or other keys',
  },
  {
    codes: /^25006/,
    code: 'unavailable',
    outcome: 'failed',
    remedy: 'connect to the primary, or name all hosts in the url',
  },
  {
    codes: /^(5[345]|57P03|57014)/,
    code: 'unavailable',
    outcome: 'failed',
    remedy: 'try again later',
  },
];

const NOT_SENT: Omit<ErrorRule, 'codes'> = { code: 'unavailable', outcome: 'failed', remedy: 'try again later' };
const UNKNOWN: Omit<ErrorRule, 'codes'> = {
  code: 'unavailable',
  outcome: 'unknown',
  remedy: 'read before you write again',
};

/** The code of a PostgreSQL or Node.js error, even if an ORM has wrapped it; `''` if there is none. */
function codeOf(error: unknown): string {
  const codes = [error, ...causesOf(error)].map((cause) => (Object(cause) as { readonly code?: unknown }).code);
  return codes.find((code) => typeof code === 'string') ?? '';
}

const MAX_NAME_RACES = 5;

/** Whether a statement failed because of a concurrent statement, and can be retried. */
export function isCollision(error: unknown, failures = 1): boolean {
  // An "already exists" error usually means that another process is creating the same objects. If it keeps recurring,
  // the name is really taken, so stop retrying.
  if (/^(42P06|42P07|42710)$/.test(codeOf(error))) return failures <= MAX_NAME_RACES;
  return /^(40001|40P01|23505)$/.test(codeOf(error));
}

/** Whether the error comes from a standby or a read-only primary. */
export function isReadOnly(error: unknown): boolean {
  return codeOf(error) === '25006';
}

/** Whether the tables are missing or need a migration. */
export function needsSchemaSetup(error: unknown): boolean {
  return /^(3F000|42P01|42883)$/.test(codeOf(error)) || matchesRule(error, NO_REPLICA_IDENTITY);
}

function matchesRule(error: unknown, { codes, messagePattern }: ErrorRule): boolean {
  return (
    codes.test(codeOf(error)) &&
    (messagePattern === undefined || causesOf(error).some(({ message }) => messagePattern.test(message)))
  );
}

/** Gives an error of PostgreSQL, its driver or a pooler its code, outcome and remedy. */
export function postgresError(cause: unknown): QuorateError {
  if (isQuorateError(cause)) return cause;
  const rule = RULES.find((each) => matchesRule(cause, each));
  const { code, outcome, remedy } = rule ?? (wasNotSent(cause) ? NOT_SENT : UNKNOWN);
  return new QuorateError(code, `PostgreSQL: ${reasonOf(cause)}; ${remedy}`, { cause, outcome });
}

export const isRefusedByPooler = (error: unknown): boolean => matchesRule(error, POOLER_LOGIN);

/** Whether a notice reports that the server acknowledged a commit without confirmation from a standby. */
export const isUnconfirmedNotice = ({ routine }: { readonly routine?: unknown }): boolean =>
  routine === 'SyncRepWaitForLSN';

export const unconfirmedError = (): QuorateError =>
  new UnconfirmedError('PostgreSQL: the wait for the synchronous standby was cancelled; read before you write again');
