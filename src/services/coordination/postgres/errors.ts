import { wasNotSent } from '../../../base/core/error-meaning.js';
import { isQuorateError, QuorateError, type Outcome } from '../../../base/core/errors.js';
import { causesOf, reasonOf } from '../../../base/core/reason.js';

/** What an error of PostgreSQL, or of what connects to it, is for a store. */
interface Kind {
  /** Codes of PostgreSQL (SQLSTATE) or of its driver. */
  readonly codes: RegExp;
  readonly code: string;
  readonly outcome: Outcome;
  readonly remedy: string;
}

const KINDS: readonly Kind[] = [
  { codes: /^(28|42501)/, code: 'unauthorized', outcome: 'failed', remedy: 'check user, password and privileges' },
  {
    codes: /^(3D|3F|42|PROTOCOL_ERROR)/,
    code: 'wrong-server',
    outcome: 'failed',
    remedy: 'check that the url leads to PostgreSQL and to the right database',
  },
  {
    codes: /^22/, // only keys can be beyond what a database takes
    code: 'invalid-key',
    outcome: 'failed',
    remedy: 'use a database with the encoding UTF8, or other keys',
  },
  {
    codes: /^25006/,
    code: 'unavailable',
    outcome: 'failed',
    remedy: 'connect to the primary, for instance with ?target_session_attrs=read-write',
  },
  {
    codes: /^(53|57P03|55P03|57014)/,
    code: 'unavailable',
    outcome: 'failed',
    remedy: 'try again later',
  },
];

const NOT_SENT: Omit<Kind, 'codes'> = { code: 'unavailable', outcome: 'failed', remedy: 'try again later' };
const UNKNOWN: Omit<Kind, 'codes'> = { code: 'unavailable', outcome: 'unknown', remedy: 'read before you write again' };

/** The code of an error of PostgreSQL or of Node.js, also inside the error of an ORM; `''` when it has none. */
export function codeOf(error: unknown): string {
  const codes = [error, ...causesOf(error)].map((cause) => (Object(cause) as { readonly code?: unknown }).code);
  return codes.find((code) => typeof code === 'string') ?? '';
}

/** Whether the server gave up a statement because of others at the same time: it can be sent again. */
export function isCollision(error: unknown): boolean {
  return /^(40001|40P01|23505|42P06|42P07)$/.test(codeOf(error));
}

/** An error as stores have it. */
export function storeError(cause: unknown): QuorateError {
  if (isQuorateError(cause)) return cause;
  const kind = KINDS.find(({ codes }) => codes.test(codeOf(cause)));
  const { code, outcome, remedy } = kind ?? (wasNotSent(cause) ? NOT_SENT : UNKNOWN);
  return new QuorateError(code, `PostgreSQL: ${reasonOf(cause)}; ${remedy}`, { cause, outcome });
}
