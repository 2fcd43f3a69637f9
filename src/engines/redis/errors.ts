import { isTemporary } from '../../core/error-meaning.ts';
import { isQuorateError, QuorateError, type Outcome } from '../../core/errors.ts';
import { reasonOf } from '../../core/reason.ts';

/** Patterns of error messages, each with its code and remedy. All other errors count as temporary. */
const ERROR_PATTERNS: readonly (readonly [RegExp, string, string])[] = [
  [/^(NOAUTH|WRONGPASS|DENIED|ERR AUTH|ERR invalid password)/, 'unauthorized', 'check user and password'],
  [/^NOPERM|^ERR (The user executing the script|ACL failure)/, 'unauthorized', 'give the user this permission'],
  [/^CROSSSLOT|^ERR SELECT is not allowed/, 'wrong-server', 'use redis+cluster:// for a cluster, without a database'],
  [/^ERR This instance has cluster support disabled/, 'wrong-server', 'use redis:// for a single server'],
  [/^(ERR .*)?WRONGTYPE/, 'wrong-server', 'another program uses these keys; choose another prefix for the keys'],
  [/^ERR (DB index|invalid DB index)/, 'wrong-server', 'check the database in the url'],
  [
    /^ERR unknown (sub)?command|^ERR Protocol error|RESP type|reply type byte/i,
    'wrong-server',
    'check that the url leads to Redis, and begins with redis+sentinel:// only for sentinels',
  ],
  [/wrong version number|packet length too long/, 'wrong-server', 'check that the server has TLS on this port'],
  [/certificate/i, 'unavailable', 'check ca, cert and servername of the option tls'],
  [/^READONLY/, 'unavailable', 'connect to the primary'],
  [/^OOM/, 'unavailable', 'free memory, or raise maxmemory'],
  [/^NOREPLICAS/, 'unavailable', 'bring the replicas back, or lower min-replicas-to-write'],
  [/^ERR max number of clients/, 'unavailable', 'close connections, or raise maxclients'],
];

/** Errors that a script may raise after it has already written. Redis does not roll back. */
const MID_SCRIPT_ERROR = /^(ERR|WRONGTYPE|NOPERM) .*\bscript: /;

/**
 * Wraps a Redis or driver error with a code and a remedy.
 *
 * @param outcome - the outcome to report if there was no reply
 */
export function redisError(error: unknown, outcome: Outcome): QuorateError {
  if (isQuorateError(error)) return error;
  // Strip the command's arguments, which the client attaches and the server may echo: they can include the password.
  const reason = reasonOf(error).replace(/, with args beginning with.*/s, '');
  const cause = 'command' in Object(error) ? new Error(reason) : error;
  const [, code, remedy] = ERROR_PATTERNS.find(([pattern]) => pattern.test(reason)) ?? [
    null,
    'unavailable',
    'try again later',
  ];
  // An upper-case first word, such as `ERR`, marks an error reply: the server received the command and rejected it.
  const hadNoEffect = /^[A-Z]+ /.test(reason) && !MID_SCRIPT_ERROR.test(reason);
  return new QuorateError(code, `Redis: ${reason}; ${remedy}`, { cause, outcome: hadNoEffect ? 'failed' : outcome });
}

/** The original server or client message of an error from {@link redisError}. */
export function rawMessageOf(error: unknown): string {
  return isQuorateError(error) && error.cause !== undefined ? reasonOf(error.cause) : reasonOf(error);
}

/**
 * Combines the errors of several servers. If any error is temporary, the result is `unavailable`, so the caller may
 * retry.
 * @param summary - such as `no sentinel answers`
 */
export function allFailedError(summary: string, errors: readonly unknown[]): unknown {
  if (!errors.some(isTemporary)) return errors[0];
  const reasons = [...new Set(errors.map(rawMessageOf))].join('; ');
  return new QuorateError('unavailable', `Redis: ${summary}: ${reasons}`, { cause: errors[0], outcome: 'failed' });
}
