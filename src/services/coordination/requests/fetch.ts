/**
 * HTTP helpers for the etcd and Consul clients: they classify network errors, and read response bodies up to a size
 * limit.
 */
import { readChunks, readBody } from '../../../core/body.ts';
import { wasNotSent } from '../../../core/error-meaning.ts';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import { unavailableError } from '../../../engines/client/errors.ts';

/** A function that sends HTTP requests: the platform's `fetch`, or a compatible function. */
export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** Whether this code runs in a browser, where CORS restricts the request headers. */
export function isInBrowser(): boolean {
  return 'origin' in globalThis;
}

/** Converts a failure of `fetch`, or of reading its response, to a store error. */
export function networkError(engine: string, url: string, cause: unknown, signal?: AbortSignal | null): unknown {
  if (signal?.aborted === true) return signal.reason;
  if (cause instanceof QuorateError) return cause;
  const inner = (Object(cause) as Error).cause;
  const why = `${url}: ${reasonOf(inner ?? cause)}`;
  return unavailableError(engine, why, { cause, outcome: wasNotSent(cause, url) ? 'failed' : 'unknown' });
}

/**
 * Converts a {@link networkError} to `wrong-server` if the server does not speak HTTP. Returns other errors unchanged.
 */
export function explainNotHttp(url: string, error: unknown): unknown {
  const { cause } = Object(error) as { readonly cause?: { readonly cause?: unknown } };
  const { message } = Object(cause?.cause) as { readonly message?: unknown };
  const isNotHttp = String(message).includes('(Expected HTTP/'); // the parser's error has no code
  if (!isQuorateError(error, 'unavailable') || !isNotHttp) return error;
  return new QuorateError('wrong-server', `${url} does not answer in HTTP; check the port in endpoints`, { cause });
}

/** The size limit of a response or a response line: more than engines send, and less than a process can hold. */
const MAX_BYTES = 256 * 1024 * 1024;
const TOO_LARGE_REMEDY = 'list fewer keys at once';

/** Reads a response body as a string. @throws QuorateError with code `too-large` */
export async function readAnswerText(response: Response, maxBytes = MAX_BYTES): Promise<string> {
  return new TextDecoder().decode(await readBody(response.body, maxBytes, TOO_LARGE_REMEDY));
}

/** Yields the non-empty lines of a response as they arrive. @throws QuorateError with code `too-large` */
export async function* readLines(response: Response, maxLength = MAX_BYTES): AsyncGenerator<string, void, undefined> {
  const decoder = new TextDecoder();
  let partialLine = '';
  for await (const chunk of readChunks(response.body)) {
    const [first, ...others] = decoder.decode(chunk, { stream: true }).split('\n');
    partialLine += first!;
    for (const next of others) {
      if (partialLine !== '') yield partialLine;
      partialLine = next;
    }
    if (partialLine.length > maxLength)
      throw new QuorateError('too-large', `a line has more than ${maxLength} characters; ${TOO_LARGE_REMEDY}`);
  }
  if (partialLine !== '') yield partialLine;
}
