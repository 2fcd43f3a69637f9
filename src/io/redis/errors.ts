import { isTemporary } from '../../base/core/error-meaning.js';
import { isQuorateError, QuorateError, type Outcome } from '../../base/core/errors.js';
import { reasonOf } from '../../base/core/reason.js';

/** Patterns of error messages, each with its code and remedy. All other errors count as temporary. */
const KINDS: readonly (readonly [RegExp, string, string])[] = [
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

/** Errors that a script may meet after it has written something. Redis undoes nothing. */
const IN_SCRIPT = /^(ERR|WRONGTYPE|NOPERM) .*\bscript: /;

/** Gives an error of Redis or its driver a code and a remedy. @param outcome - of a call that had no answer */
export function redisError(error: unknown, outcome: Outcome): QuorateError {
  if (isQuorateError(error)) return error;
  // The client adds the arguments of the command, and the server may repeat them. Those of a login have the password.
  const reason = reasonOf(error).replace(/, with args beginning with.*/s, '');
  const cause = 'command' in Object(error) ? new Error(reason) : error;
  const [, code, remedy] = KINDS.find(([pattern]) => pattern.test(reason)) ?? [null, 'unavailable', 'try again later'];
  const isRefusal = /^[A-Z]+ /.test(reason) && !IN_SCRIPT.test(reason);
  return new QuorateError(code, `Redis: ${reason}; ${remedy}`, { cause, outcome: isRefusal ? 'failed' : outcome });
}

/** The words of the server or the client in an error of {@link redisError}. */
export function wordsOf(error: unknown): string {
  return isQuorateError(error) && error.cause !== undefined ? reasonOf(error.cause) : reasonOf(error);
}

/** One error for servers that have all failed. It is final only if each of theirs is. @param what - such as `no sentinel answers` */
export function allFailed(what: string, errors: readonly unknown[]): unknown {
  if (!errors.some(isTemporary)) return errors[0];
  const reasons = [...new Set(errors.map(wordsOf))].join('; ');
  return new QuorateError('unavailable', `Redis: ${what}: ${reasons}`, { cause: errors[0], outcome: 'failed' });
}
