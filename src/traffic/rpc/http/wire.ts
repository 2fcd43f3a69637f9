/** The wire format of quorate's native RPC protocol over HTTP: error bodies, content types and the timeout header. */
import { readBody } from '../../../core/body.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Codec } from '../../../core/codec.ts';
import { httpStatusOf, wasNotSent } from '../../../core/error-meaning.ts';
import { isQuorateError, MalformedError, QuorateError } from '../../../core/errors.ts';
import { markRefusal, refusalField, withUnknownOutcome } from '../../../core/outcome.ts';
import { causesOf, parseWaitMs, reasonOf, retryAfterOf } from '../../../core/reason.ts';
import type { Warner } from '../../../core/report.ts';
import { parseRetryAfter } from '../../../core/system.ts';
import { RequestError } from '../../../host/requests/request.ts';
import { ERROR_FIELD, parseErrorField } from '../../http/failed-calls.ts';
import { COMMON_CODECS, JSON_TYPE } from '../codecs.ts';

/** The body of an error response. */
export interface ErrorBody {
  readonly code: string;
  readonly message: string;
  readonly outcome: string;
  readonly details?: unknown;
  readonly retryAfterMs: number | undefined;
  /** Set if the outcome is `unknown` although the call was refused. */
  readonly refused?: true;
}

/** Encodes an error. Omits the details if they cannot be encoded. */
export function writeError<T>(error: QuorateError, warner: Warner, write: (body: ErrorBody) => T): T {
  const { code, outcome, details } = error as RequestError;
  const message = error.message.toWellFormed(); // a message that quotes truncated input may contain a lone surrogate
  const body = { code, message, outcome, retryAfterMs: retryAfterOf(error), ...refusalField(error) };
  try {
    return write({ ...body, details });
  } catch (cause) {
    warner.warnOnce(
      'not-encodable',
      'details',
      () => `the error ${code} was sent without its details: ${reasonOf(cause)}`,
    );
    return write(body);
  }
}

/** Parses an {@link ErrorBody}. Returns `undefined` if the value is not one. */
export function readError(value: unknown): RequestError | undefined {
  const { code, message, outcome, details, retryAfterMs, refused } = Object(value) as Readonly<Record<string, unknown>>;
  if (typeof code !== 'string' || typeof message !== 'string') return undefined;
  if (outcome !== 'failed' && outcome !== 'unknown') return undefined;
  return markRefusal(
    new RequestError(code, message, { outcome, details, retryAfterMs: parseWaitMs(retryAfterMs) }),
    refused,
  );
}

/**
 * Builds the error for a failed response. The body's outcome `failed` (no effect) covers only the last attempt, and a
 * proxy may have made others. So it is trusted only if the {@link ERROR_FIELD} header confirms it. If that header is
 * missing, as on cross-origin pages, it is trusted only for statuses that a gateway would not generate.
 */
export async function readErrorResponse(response: Response, clock: Clock): Promise<unknown> {
  const { status, headers, redirected } = response;
  const error = await decodeErrorBody(response).then(readError, () => undefined);
  if (error === undefined) return notRpcError(response, clock);
  const headerError = parseErrorField(headers.get(ERROR_FIELD));
  if (headerError === undefined && status >= 500 && status !== httpStatusOf(error)) return notRpcError(response, clock);
  const isOutcomeReliable =
    headerError === undefined ? status !== 502 && status !== 504 : headerError.outcome === 'failed';
  return isOutcomeReliable && !redirected ? error : withUnknownOutcome(error);
}

/** The size limit for an error body, the same as over TCP. */
const MAX_ERROR_BYTES = 8 << 20;

/** Decodes an error response's body, if it is JSON or MessagePack. */
async function decodeErrorBody(response: Response): Promise<unknown> {
  const codec = COMMON_CODECS.get(contentTypeOf(response) ?? '');
  return codec?.decode(await readBody(response.body, MAX_ERROR_BYTES, 'send smaller details'));
}

/**
 * The error codes for gateway statuses. None proves that the call never ran: some gateways send 413 for a large
 * response.
 */
const GATEWAY_CODES: Readonly<Record<number, string>> = {
  413: 'too-large',
  429: 'rate-limited',
  502: 'unavailable',
  503: 'unavailable',
  504: 'unavailable',
};

/** The error for a response from a proxy or a non-RPC server. Also cancels the body, to free the connection. */
export function notRpcError({ status, headers, body }: Response, clock: Clock): RequestError {
  body?.cancel().catch(() => {}); // it rejects if the body is being read
  const message = `the answer with status ${status} did not come from an RPC server`;
  const retryAfterMs = parseRetryAfter(headers.get('retry-after') ?? '', clock);
  return new RequestError(GATEWAY_CODES[status] ?? 'not-rpc', message, { outcome: 'unknown', retryAfterMs });
}

/** Maps a failed request to the caller's error: the abort reason, the server's error, or else `connection-lost`. */
export function callError(error: unknown, signal: AbortSignal): unknown {
  if (signal.aborted) return signal.reason;
  if (isQuorateError(error)) return error;
  return new QuorateError('connection-lost', `there was no answer: ${reasonOf(causesOf(error).at(-1) ?? error)}`, {
    cause: error,
    outcome: wasNotSent(error) ? 'failed' : 'unknown',
  });
}

/** The content type of a request or an answer, without parameters: frameworks and proxies add `; charset=utf-8`. */
export function contentTypeOf({ headers }: Request | Response): string | undefined {
  return withoutParameters(headers.get('content-type') ?? undefined);
}

/**
 * A content type parameter that marks the value as `null`. In Protobuf, an empty body would mean a message with default
 * values.
 */
const NO_VALUE = '; value=null';

/**
 * A content type parameter with which `httpClient` announces that it reads parsed outputs. Unlike a header, it passes
 * the allow lists of gateways and of CORS policies.
 */
export const READS_PARSED = '; quorate=parsed';

/** Encodes a value as a body with its content type. @throws any error from the codec */
export function writeValue(value: unknown, type: string, codec: Codec): { type: string; bytes: Uint8Array } {
  const isMissing = (value === undefined || value === null) && !COMMON_CODECS.has(type);
  return isMissing ? { type: type + NO_VALUE, bytes: new Uint8Array(0) } : { type, bytes: codec.encode(value ?? null) };
}

/** Whether {@link writeValue} has written `null` for a codec that cannot hold it. */
export function hasNoValue({ headers }: Request | Response): boolean {
  return headers.get('content-type')?.includes(NO_VALUE) === true;
}

/** Chooses the response's content type: the request's, unless `Accept` excludes it. */
export function answerType(request: Request, supported: ReadonlyMap<string, unknown>): string {
  const requestType = contentTypeOf(request) ?? JSON_TYPE;
  const accepted = (request.headers.get('accept') ?? '*/*').split(',').map((range) => withoutParameters(range)!);
  const acceptsRequestType = accepted.some(
    (range) => range === requestType || range === '*/*' || range === 'application/*',
  );
  const match = (acceptsRequestType ? [requestType, ...accepted] : accepted).find((type) => supported.has(type));
  return match ?? (supported.has(requestType) ? requestType : JSON_TYPE);
}

function withoutParameters(type: string | undefined): string | undefined {
  return type?.split(';', 1)[0]!.trim().toLowerCase();
}

/** The header with the caller's timeout, in milliseconds. */
export const TIMEOUT_HEADER = 'timeout-ms';

/** The largest value of the timeout header, 115 days. Without the header there is no timeout. */
export const MAX_TIMEOUT = 9_999_999_999;

/** Parses a timeout header into milliseconds. @throws MalformedError */
export function parseTimeout(text: string | null, field = TIMEOUT_HEADER): number {
  if (text === null) return Infinity;
  if (/^\d{1,10}$/.test(text)) return Number(text);
  throw new MalformedError(`${field} must be a whole number of milliseconds`);
}
