/** Converts Consul's error responses to `QuorateError`s. */
import { QuorateError } from '../../../core/errors.ts';
import { tagServerError, unavailableError } from '../../../engines/client/errors.ts';
import { SessionLostError } from '../errors.ts';

/**
 * Classifies an error by its message. The status is no help: Consul sends most errors with 500, and transaction errors
 * with 409.
 */
export function errorFromMessage(message: string): QuorateError | null {
  const why = `Consul refuses the request: ${message}`;
  if (/permission denied|acl not found/i.test(message)) return unauthorizedError(why);
  if (/invalid session "/i.test(message)) return new SessionLostError('Consul has ended it');
  if (/too large|exceeds \d+ byte limit/i.test(message)) return tooLargeError(why);
  if (/invalid session ttl/i.test(message)) return new QuorateError('not-supported', `${why}; choose another ttlMs`);
  const rejection = (): QuorateError => unavailableError('Consul', message, { outcome: 'failed' });
  if (/missing node registration/i.test(message)) return tagServerError('unknown-node', rejection());
  return /rate limit exceeded|no known consul servers/i.test(message) ? rejection() : null;
}

/** Maps an unexpected HTTP status to an error. Unrecognized statuses count as temporary, because proxies send many. */
export function errorFromStatus(status: number, text: string, url: string): QuorateError {
  const message = truncate(text);
  const why = `Consul refuses the request: ${message}`;
  if (status === 401 || status === 403) return unauthorizedError(why);
  if (status === 413) return tooLargeError(why);
  if (status < 400 || status === 404 || status === 405 || /HTTPS (server|port)/.test(message))
    return wrongServerError(status, text, url);
  if (status === 400) return new QuorateError('not-supported', why);
  const outcome = status === 429 ? 'failed' : 'unknown';
  return errorFromMessage(message) ?? unavailableError('Consul', `${url} (status ${status}): ${message}`, { outcome });
}

/** The error for a response that did not come from Consul. */
export function wrongServerError(status: number, text: string, url: string): QuorateError {
  const answer = `status ${status}: ${JSON.stringify(truncate(text))}`;
  const remedy = 'check the endpoints: they must name the HTTP API of an agent, by default at port 8500';
  return new QuorateError('wrong-server', `${url} does not answer like Consul (${answer}); ${remedy}`);
}

function unauthorizedError(why: string): QuorateError {
  return new QuorateError('unauthorized', `${why}; check the token, and what its policies allow`);
}

function tooLargeError(why: string): QuorateError {
  return new QuorateError('too-large', `${why}; store less in one key`);
}

function truncate(text: string): string {
  return text.trim().slice(0, 300);
}
