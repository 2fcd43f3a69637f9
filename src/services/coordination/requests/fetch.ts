import { piecesOf, readBody } from '../../../base/core/body.js';
import { wasNotSent } from '../../../base/core/error-meaning.js';
import { InvalidOptionError, isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { reasonOf } from '../../../base/core/reason.js';
import { unavailableError } from '../../../io/client/errors.js';

/** A function that sends HTTP requests: the platform's `fetch`, or a compatible function. */
export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** That of the platform, as it is at each call: programs replace it, for instance in tests. */
const platformFetch: Fetch = (url, init) => fetch(url, init);

/** Whether requests may have only the headers that their server allows (CORS). Compatibility: add no further test. */
export function isInBrowser(): boolean {
  return 'origin' in globalThis;
}

/** What a failure of `fetch`, or of reading its answer, is for a store. */
export function networkError(engine: string, url: string, cause: unknown, signal?: AbortSignal | null): unknown {
  if (signal?.aborted === true) return signal.reason;
  if (cause instanceof QuorateError) return cause;
  const inner = (Object(cause) as Error).cause;
  const why = `${url}: ${reasonOf(inner ?? cause)}`;
  return unavailableError(engine, why, { cause, outcome: wasNotSent(cause, url) ? 'failed' : 'unknown' });
}

/** The error for a server that does not speak HTTP, if a {@link networkError} says so; otherwise the same error. */
export function explainNotHttp(url: string, error: unknown): unknown {
  const { cause } = Object(error) as { readonly cause?: { readonly cause?: unknown } };
  const { code, message } = Object(cause?.cause) as { readonly code?: unknown; readonly message?: unknown };
  // From Node.js 24 on, the parser's error has no code.
  const isNotHttp = code === 'HPE_INVALID_CONSTANT' || String(message).includes('(Expected HTTP/');
  if (!isQuorateError(error, 'unavailable') || !isNotHttp) return error;
  return new QuorateError('wrong-server', `${url} does not answer in HTTP; check the port in endpoints`, { cause });
}

/** @throws InvalidOptionError */
export function checkFetch(fetch: Fetch = platformFetch): Fetch {
  if (typeof fetch === 'function') return fetch;
  throw new InvalidOptionError('fetch', fetch, 'a function like fetch');
}

/** How much of an answer, or of a line of it, is read: more than engines send, and less than a process can hold. */
const MAX_BYTES = 256 * 1024 * 1024;
const REMEDY = 'list fewer keys at once';

/** The whole text of an answer. @throws QuorateError with code `too-large` */
export async function readAnswerText(response: Response, maxBytes = MAX_BYTES): Promise<string> {
  return new TextDecoder().decode(await readBody(response.body, maxBytes, REMEDY));
}

/** The lines of an answer as they arrive, without empty ones. @throws QuorateError with code `too-large` */
export async function* readLines(response: Response, most = MAX_BYTES): AsyncGenerator<string, void, undefined> {
  const decoder = new TextDecoder();
  let begun = '';
  for await (const piece of piecesOf(response.body)) {
    const [first, ...others] = decoder.decode(piece, { stream: true }).split('\n');
    begun += first!;
    for (const next of others) {
      if (begun !== '') yield begun;
      begun = next;
    }
    if (begun.length > most) throw new QuorateError('too-large', `a line has more than ${most} characters; ${REMEDY}`);
  }
  if (begun !== '') yield begun;
}
