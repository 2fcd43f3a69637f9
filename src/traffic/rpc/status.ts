/** Converts between this library's errors and the statuses of gRPC and Connect. */
import { isBytes } from '../../core/bytes.ts';
import { tryOrUndefined } from '../../core/callback-results.ts';
import { meaningOf } from '../../core/error-meaning.ts';
import type { QuorateError } from '../../core/errors.ts';
import { isDefiniteRefusal, markRefusal, refusalField } from '../../core/outcome.ts';
import { parseWaitMs, retryAfterOf } from '../../core/reason.ts';
import { decoder } from '../../core/utf8.ts';
import { RequestError } from '../../host/requests/request.ts';
import { json } from './json.ts';
import { messageCodec } from './protobuf/messages.ts';

/** A Protobuf message among the details of a status, such as a `google.rpc.BadRequest`. */
export interface StatusDetail {
  /** The full name of its type, such as `google.rpc.BadRequest`. */
  readonly type: string;
  /** The encoded message. */
  readonly value: Uint8Array;
}

/** The final status of a gRPC or Connect call. */
export interface GrpcStatus {
  /** The gRPC status code, from 0 to 16. */
  readonly code: number;
  readonly message: string;
  readonly details: readonly StatusDetail[];
}

/** Indexed by gRPC status code: the Connect name, and the error code to use if the status carries no quorate code. */
export const STATUSES: readonly (readonly [name: string, code: string])[] = [
  ['ok', 'ok'],
  ['canceled', 'cancelled'],
  ['unknown', 'failed'],
  ['invalid_argument', 'invalid-input'],
  ['deadline_exceeded', 'timeout'],
  ['not_found', 'not-found'],
  ['already_exists', 'already-exists'],
  ['permission_denied', 'permission-denied'],
  ['resource_exhausted', 'overloaded'],
  ['failed_precondition', 'failed-precondition'],
  ['aborted', 'conflict'],
  ['out_of_range', 'out-of-range'],
  ['unimplemented', 'unknown-method'],
  ['internal', 'internal'],
  ['unavailable', 'unavailable'],
  ['data_loss', 'data-loss'],
  ['unauthenticated', 'unauthenticated'],
];

const [UNKNOWN, FAILED_PRECONDITION] = [2, 9];

/** Error codes for which gRPC servers conventionally use a different status than this library's error table. */
const CONVENTIONAL_STATUSES = /* @__PURE__ */ new Map([
  ['too-large', 8],
  ['unsupported-type', 12],
  ['malformed', 13],
  ['closed', 14],
]);

const [ERROR_INFO, RETRY_INFO, DOMAIN] = ['google.rpc.ErrorInfo', 'google.rpc.RetryInfo', 'quorate'];

/**
 * The maximum length of the method path that is echoed in an error. A longer path names no real method, and is
 * truncated because Node.js closes the connection if a status is too large to send.
 */
const MAX_PATH_LENGTH = 256;

interface ErrorInfo {
  readonly reason?: string;
  readonly domain?: string;
  readonly metadata?: readonly { readonly key?: string; readonly value?: string }[];
}

const errorInfo = /* @__PURE__ */ messageCodec<ErrorInfo>({
  reason: [1, 'string'],
  domain: [2, 'string'],
  metadata: [3, { key: [1, 'string'], value: [2, 'string'] }, 'repeated'],
});

interface RetryInfo {
  readonly delay?: { readonly seconds?: number | bigint; readonly nanos?: number };
}

const retryInfo = /* @__PURE__ */ messageCodec<RetryInfo>({
  delay: [1, { seconds: [1, 'int64'], nanos: [2, 'int32'] }],
});

/**
 * The status for an error. Its code, outcome and details travel in an `ErrorInfo`, and its `retryAfterMs` in a
 * `RetryInfo`. Details of the form `{ protobuf: StatusDetail[] }` are sent as Protobuf messages.
 *
 * @param path - `service/method` as the caller named it
 * @param maxDetailBytes - larger details are left out, and the message says so
 */
export function statusOf(error: QuorateError, path: string, maxDetailBytes = Infinity): GrpcStatus {
  // Convert to strings, because JavaScript handlers can put any value in these fields.
  const [code, message] = [String(error.code), String(error.message)];
  const { text, messages, isLeftOut } = writeDetails((error as RequestError).details, maxDetailBytes);
  const fields = {
    code,
    outcome: error.outcome,
    method: path.slice(0, MAX_PATH_LENGTH),
    ...(refusalField(error).refused && { refused: 'true' }),
    ...(text !== undefined && { details: text }),
  };
  const metadata = Object.entries(fields).map(([key, value]) => ({ key, value }));
  const reason = code.toUpperCase().replace(/[^A-Z0-9]/g, '_');
  const details = [...messages, { type: ERROR_INFO, value: errorInfo.encode({ reason, domain: DOMAIN, metadata }) }];
  const ms = retryAfterOf(error);
  if (ms !== undefined) {
    const delay = { seconds: Math.floor(ms / 1000), nanos: Math.floor((ms % 1000) * 1e6) };
    details.push({ type: RETRY_INFO, value: retryInfo.encode({ delay }) });
  }
  const prefix = isLeftOut ? '(the details of this error could not be sent) ' : '';
  return { code: grpcCodeOf(error), message: prefix + message.toWellFormed(), details };
}

/**
 * The gRPC status code for an error. A refusal with a custom code maps to FAILED_PRECONDITION, like 422 over
 * HTTP.
 */
function grpcCodeOf(error: QuorateError): number {
  const number = CONVENTIONAL_STATUSES.get(error.code) ?? meaningOf(error).grpc;
  return number === UNKNOWN && isDefiniteRefusal(error) ? FAILED_PRECONDITION : number;
}

interface WrittenDetails {
  readonly text?: string;
  readonly messages: readonly StatusDetail[];
  readonly isLeftOut?: true;
}

function writeDetails(details: unknown, maxBytes: number): WrittenDetails {
  if (details === undefined) return { messages: [] };
  const { protobuf } = Object(details) as { readonly protobuf?: unknown };
  if (Array.isArray(protobuf) && protobuf.every(isDetail)) {
    const size = protobuf.reduce((sum, { type, value }) => sum + type.length + value.length + 32, 0);
    return size <= maxBytes ? { messages: protobuf } : { messages: [], isLeftOut: true };
  }
  const bytes = tryOrUndefined(() => json.encode(details));
  if (bytes === undefined || bytes.length > maxBytes) return { messages: [], isLeftOut: true };
  return { text: decoder.decode(bytes), messages: [] };
}

function isDetail(detail: unknown): detail is StatusDetail {
  const { type, value } = Object(detail) as Partial<StatusDetail>;
  return typeof type === 'string' && isBytes(value);
}

/**
 * Converts a non-OK status to an error. The outcome is `failed` only if a quorate server says so for this same method,
 * because other servers often forward a nested call's status with all its details.
 */
export function errorOfStatus({ code: number, message, details: all }: GrpcStatus, path: string): RequestError {
  const quorateInfo = all.map(quorateInfoOf).findLast((fields) => fields !== undefined);
  const retryAfterMs = all.map(delayOf).find((ms) => ms !== undefined);
  const protobuf = all.filter((detail) => quorateInfoOf(detail) === undefined && detail.type !== RETRY_INFO);
  const text = quorateInfo?.get('details');
  const details = text === undefined ? undefined : tryOrUndefined((): unknown => JSON.parse(text));
  const [name, defaultCode] = STATUSES[number > 0 && number < STATUSES.length ? number : UNKNOWN]!;
  const ownInfo = quorateInfo?.get('method') === path ? quorateInfo : undefined;
  // Previous release: a server of 1.1.0 tells `grpcClient` the outcome `failed` together with `refused`.
  const isPassedOn = ownInfo?.get('refused') === 'true';
  const errorCode = quorateInfo?.get('code') ?? defaultCode;
  const error = new RequestError(errorCode, message || `the server answered ${name.toUpperCase()}`, {
    outcome: ownInfo?.get('outcome') === 'failed' && !isPassedOn ? 'failed' : 'unknown',
    details: details ?? (protobuf.length > 0 ? { protobuf } : undefined),
    retryAfterMs,
  });
  return markRefusal(error, isPassedOn);
}

function quorateInfoOf({ type, value }: StatusDetail): ReadonlyMap<string | undefined, string | undefined> | undefined {
  const info = type === ERROR_INFO ? tryOrUndefined(() => errorInfo.decode(value)) : undefined;
  return info?.domain === DOMAIN ? new Map(info.metadata?.map((entry) => [entry.key, entry.value])) : undefined;
}

function delayOf({ type, value }: StatusDetail): number | undefined {
  const delay = type === RETRY_INFO ? tryOrUndefined(() => retryInfo.decode(value))?.delay : undefined;
  return delay && parseWaitMs(Number(delay.seconds ?? 0) * 1000 + (delay.nanos ?? 0) / 1e6);
}
