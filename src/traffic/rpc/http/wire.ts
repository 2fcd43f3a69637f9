import { readBody } from '../../../base/core/body.js';
import type { Clock } from '../../../base/core/clock.js';
import type { Codec } from '../../../base/core/codec.js';
import { httpStatusOf, wasNotSent } from '../../../base/core/error-meaning.js';
import { isQuorateError, MalformedError, QuorateError } from '../../../base/core/errors.js';
import { wellFormed } from '../../../base/core/key.js';
import { causesOf, parseWaitMs, reasonOf, retryAfterOf } from '../../../base/core/reason.js';
import { warnOnce } from '../../../base/core/report.js';
import { parseRetryAfter } from '../../../base/core/system.js';
import { RequestError } from '../../../io/requests/request.js';
import { ERROR_FIELD, parseErrorField } from '../../http/failed-calls.js';
import { COMMON_CODECS, JSON_TYPE } from '../codecs.js';
import { afterEffect } from '../errors.js';

/** An error as a client gets it. */
export interface ErrorBody {
  readonly code: string;
  readonly message: string;
  readonly outcome: string;
  readonly details?: unknown;
  readonly retryAfterMs: number | undefined;
}

/** Writes an error; without its details when they cannot be written. */
export function writeError<T>(error: QuorateError, write: (body: ErrorBody) => T): T {
  const { code, outcome, details } = error as RequestError;
  const message = wellFormed(error.message); // it may quote a text that was cut
  const body = { code, message, outcome, retryAfterMs: retryAfterOf(error) };
  try {
    return write({ ...body, details });
  } catch (cause) {
    warnOnce('details', 'not-encodable', () => `the error ${code} was sent without its details: ${reasonOf(cause)}`);
    return write(body);
  }
}

/** The error that a server has written; `undefined` when it is none. */
export function readError(value: unknown): RequestError | undefined {
  const { code, message, outcome, details, retryAfterMs } = Object(value) as Readonly<Record<string, unknown>>;
  if (typeof code !== 'string' || typeof message !== 'string') return undefined;
  if (outcome !== 'failed' && outcome !== 'unknown') return undefined;
  return new RequestError(code, message, { outcome, details, retryAfterMs: parseWaitMs(retryAfterMs) });
}

/**
 * The error in an answer that is not a success. Only an RPC server can say that a call had no effect, and only of the
 * attempt that it saw. Earlier versions send no {@link ERROR_FIELD}, and pages of other origins cannot read it: without
 * it, the status must be one that a gateway would not make up.
 */
export async function errorOf(response: Response, clock: Clock): Promise<unknown> {
  const { status, headers, redirected } = response;
  const error = await bodyOf(response).then(readError, () => undefined);
  if (error === undefined) return foreign(response, clock);
  const named = parseErrorField(headers.get(ERROR_FIELD));
  if (named === undefined && status >= 500 && status !== httpStatusOf(error)) return foreign(response, clock);
  const isSure = named === undefined ? status !== 502 && status !== 504 : named.outcome === 'failed';
  return isSure && !redirected ? error : afterEffect(error);
}

/** As large as an error can be over TCP. */
const MAX_ERROR_BYTES = 8 << 20;

/** The value in the body of an error, if it has a type that errors can have. */
async function bodyOf(response: Response): Promise<unknown> {
  const codec = COMMON_CODECS.get(typeOf(response) ?? '');
  return codec?.decode(await readBody(response.body, MAX_ERROR_BYTES, 'send smaller details'));
}

/** What the statuses of gateways mean. None proves that the server saw nothing: some answer 413 for a large output. */
const FOREIGN_CODES: Readonly<Record<number, string>> = {
  413: 'too-large',
  429: 'rate-limited',
  502: 'unavailable',
  503: 'unavailable',
  504: 'unavailable',
};

/** Something between has answered, or something else listens there. Frees the connection. */
export function foreign({ status, headers, body }: Response, clock: Clock): RequestError {
  body?.cancel().catch(() => {}); // it rejects if the body is being read
  const message = `the answer with status ${status} did not come from an RPC server`;
  const retryAfterMs = parseRetryAfter(headers.get('retry-after') ?? '', clock);
  return new RequestError(FOREIGN_CODES[status] ?? 'not-rpc', message, { outcome: 'unknown', retryAfterMs });
}

/** What a caller is told when a request fails: why it was given up, if it was; what the server said; or that the connection is lost. */
export function callError(error: unknown, signal: AbortSignal): unknown {
  if (signal.aborted) return signal.reason;
  if (isQuorateError(error)) return error;
  return new QuorateError('connection-lost', `there was no answer: ${reasonOf(causesOf(error).at(-1) ?? error)}`, {
    cause: error,
    outcome: wasNotSent(error) ? 'failed' : 'unknown',
  });
}

/** The content type of a request or an answer, without parameters: frameworks and proxies add `; charset=utf-8`. */
export function typeOf({ headers }: Request | Response): string | undefined {
  return bare(headers.get('content-type') ?? undefined);
}

/** A parameter of the content type: the value is `null`. In Protobuf, no bytes would be a message with all defaults. */
const NO_VALUE = '; value=null';

/** A value as a body with its content type. @throws what the codec throws */
export function writeValue(value: unknown, type: string, codec: Codec): { type: string; bytes: Uint8Array } {
  const isMissing = (value === undefined || value === null) && !COMMON_CODECS.has(type);
  return isMissing ? { type: type + NO_VALUE, bytes: new Uint8Array(0) } : { type, bytes: codec.encode(value ?? null) };
}

/** Whether {@link writeValue} has written `null` for a codec that cannot hold it. */
export function hasNoValue({ headers }: Request | Response): boolean {
  return headers.get('content-type')?.includes(NO_VALUE) === true;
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
export function parseTimeout(text: string | null, field = TIMEOUT): number {
  if (text === null) return Infinity;
  if (/^\d{1,10}$/.test(text)) return Number(text);
  throw new MalformedError(`${field} must be a whole number of milliseconds`);
}
