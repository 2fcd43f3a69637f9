import { QuorateError } from '../../../base/core/errors.js';
import { asRefusal, unavailableError } from '../../../io/client/errors.js';
import { SessionLostError } from '../errors.js';

/**
 * Classifies an error by its message. The status is no help: Consul sends most errors with 500, and transaction errors
 * with 409.
 */
export function errorInWords(words: string): QuorateError | null {
  const why = `Consul refuses the request: ${words}`;
  if (/permission denied|acl not found/i.test(words)) return unauthorizedError(why);
  if (/invalid session "/i.test(words)) return new SessionLostError('Consul has ended it');
  if (/too large|exceeds \d+ byte limit/i.test(words)) return tooLargeError(why);
  if (/invalid session ttl/i.test(words)) return new QuorateError('not-supported', `${why}; choose another ttlMs`);
  const turnedAway = (): QuorateError => unavailableError('Consul', words, { outcome: 'failed' });
  if (/missing node registration/i.test(words)) return asRefusal('unknown-node', turnedAway());
  return /rate limit exceeded|no known consul servers/i.test(words) ? turnedAway() : null;
}

/** Maps an unexpected HTTP status to an error. Unrecognized statuses count as temporary, because proxies send many. */
export function refusalOf(status: number, text: string, url: string): QuorateError {
  const words = shortened(text);
  const why = `Consul refuses the request: ${words}`;
  if (status === 401 || status === 403) return unauthorizedError(why);
  if (status === 413) return tooLargeError(why);
  if (status < 400 || status === 404 || status === 405 || /HTTPS (server|port)/.test(words))
    return wrongServerError(status, text, url);
  if (status === 400) return new QuorateError('not-supported', why);
  const outcome = status === 429 ? 'failed' : 'unknown';
  return errorInWords(words) ?? unavailableError('Consul', `${url} (status ${status}): ${words}`, { outcome });
}

/** The error for a response that did not come from Consul. */
export function wrongServerError(status: number, text: string, url: string): QuorateError {
  const answer = `status ${status}: ${JSON.stringify(shortened(text))}`;
  const remedy = 'check the endpoints: they must name the HTTP API of an agent, by default at port 8500';
  return new QuorateError('wrong-server', `${url} does not answer like Consul (${answer}); ${remedy}`);
}

function unauthorizedError(why: string): QuorateError {
  return new QuorateError('unauthorized', `${why}; check the token, and what its policies allow`);
}

function tooLargeError(why: string): QuorateError {
  return new QuorateError('too-large', `${why}; store less in one key`);
}

function shortened(text: string): string {
  return text.trim().slice(0, 300);
}
