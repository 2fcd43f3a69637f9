import { InvalidOptionError, isQuorateError, QuorateError, reasonOf } from '../../core/index.js';
import { unavailableError } from '../errors.js';

/** What sends requests: `fetch` of the platform, or one like it. */
export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** That of the platform, as it is at each call: programs replace it, for instance in tests. */
const platformFetch: Fetch = (url, init) => fetch(url, init);

/** Codes of Node.js for requests that never left: there was no connection, or no trust in it. Other platforms have none. */
const NOT_SENT =
  /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|E(HOST|NET)UNREACH|UND_ERR_CONNECT_TIMEOUT|ERR_(TLS|SSL)_.*|.*CERT.*)$/;

/** What a failure of `fetch`, or of reading its answer, is for a store. */
export function networkError(engine: string, url: string, cause: unknown, signal?: AbortSignal | null): unknown {
  if (signal?.aborted === true) return signal.reason;
  if (cause instanceof QuorateError) return cause;
  const inner = (cause as { readonly cause?: { readonly code?: unknown } }).cause;
  const wasSent = !NOT_SENT.test(String(inner?.code));
  const why = `${url}: ${reasonOf(inner ?? cause)}`;
  return unavailableError(engine, why, { cause, outcome: wasSent ? 'unknown' : 'failed' });
}

/** The error for a server that does not speak HTTP, if a {@link networkError} says so; otherwise the same error. */
export function explainNotHttp(url: string, error: unknown): unknown {
  const { cause } = Object(error) as { readonly cause?: { readonly cause?: { readonly code?: unknown } } };
  if (!isQuorateError(error, 'unavailable') || cause?.cause?.code !== 'HPE_INVALID_CONSTANT') return error;
  return new QuorateError('wrong-server', `${url} does not answer in HTTP; check the port in endpoints`, { cause });
}

/** @throws InvalidOptionError */
export function checkFetch(fetch: Fetch = platformFetch): Fetch {
  if (typeof fetch === 'function') return fetch;
  throw new InvalidOptionError('fetch', fetch, 'a function like fetch');
}
