import { isQuorateError, MalformedError, QuorateError } from '../../../base/core/errors.js';
import { causesOf, reasonOf } from '../../../base/core/reason.js';
import { RequestError } from '../../../io/requests/request.js';
import { JSON_TYPE } from '../codecs.js';

/** An error as a client gets it. */
export interface ErrorBody {
  readonly code: string;
  readonly message: string;
  readonly outcome: string;
  readonly details?: unknown;
}

/** What a client is told of an error: all of one of this library, and nothing of others. */
export function toldOf(error: unknown): QuorateError {
  if (isQuorateError(error)) return error;
  return new RequestError('internal', 'the server could not answer', { outcome: 'unknown' });
}

/** Writes an error; without its details when they cannot be written. */
export function writeError<T>(error: QuorateError, write: (body: ErrorBody) => T): T {
  const { code, message, outcome } = error;
  const { details } = error as RequestError;
  try {
    return write({ code, message, outcome, ...(details === undefined ? {} : { details }) });
  } catch {
    return write({ code, message, outcome });
  }
}

/** The error that a server has written; `undefined` when it is none. */
export function readError(value: unknown): RequestError | undefined {
  const { code, message, outcome, details } = Object(value) as Readonly<Record<string, unknown>>;
  if (typeof code !== 'string' || typeof message !== 'string') return undefined;
  return new RequestError(code, message, { outcome: outcome === 'failed' ? 'failed' : 'unknown', details });
}

/** Something between has answered, or something else listens there. */
export function foreign({ status }: Response): RequestError {
  const code = status >= 502 && status <= 504 ? 'unavailable' : 'not-rpc';
  return new RequestError(code, `the answer with status ${status} did not come from an RPC server`, {
    outcome: 'unknown',
  });
}

/** What a caller is told when a request fails: why it was given up, if it was; what the server said; or that the connection is lost. */
export function callError(error: unknown, signal: AbortSignal): unknown {
  if (signal.aborted) return signal.reason;
  if (isQuorateError(error)) return error;
  return new QuorateError('connection-lost', `there was no answer: ${reasonOf(causesOf(error).at(-1) ?? error)}`, {
    cause: error,
    outcome: 'unknown',
  });
}

/** The content type of a request or an answer, without parameters: frameworks and proxies add `; charset=utf-8`. */
export function typeOf({ headers }: Request | Response): string | undefined {
  return bare(headers.get('content-type') ?? undefined);
}

/** The content type of an answer: that of the request, unless the client accepts only others. */
export function answerType(request: Request, known: ReadonlyMap<string, unknown>): string {
  const own = typeOf(request) ?? JSON_TYPE;
  const accepted = (request.headers.get('accept') ?? '*/*').split(',').map((range) => bare(range)!);
  const isOwn = accepted.some((range) => range === own || range === '*/*' || range === 'application/*');
  const found = (isOwn ? [own, ...accepted] : accepted).find((type) => known.has(type));
  return found ?? (known.has(own) ? own : JSON_TYPE);
}

function bare(type: string | undefined): string | undefined {
  return type?.split(';', 1)[0]!.trim().toLowerCase();
}

/** The header field with the time that the caller gives, in milliseconds. */
export const TIMEOUT = 'timeout-ms';

/** The longest time that it can say, 115 days. Without the field there is no limit. */
export const MAX_TIMEOUT = 9_999_999_999;

/** How much time a caller gives, in milliseconds. @throws MalformedError */
export function parseTimeout(text: string | null): number {
  if (text === null) return Infinity;
  if (/^\d{1,10}$/.test(text)) return Number(text);
  throw new MalformedError(`${TIMEOUT} must be a whole number of milliseconds`);
}
