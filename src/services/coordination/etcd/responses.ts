/** The JSON responses of etcd, and the conversion of its failures to `QuorateError`s. */
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { tagServerError, unavailableError } from '../../../engines/client/errors.ts';
import { SessionLostError } from '../errors.ts';
import { parseObject } from '../recipes/json.ts';

/** An int64 in etcd's JSON encoding. Fields that are zero, false or empty are omitted. */
type Int64 = string;

/** The header of every etcd response. */
export interface Header {
  readonly cluster_id?: Int64;
  readonly revision?: Int64;
}

/** A key-value pair in etcd's format. */
export interface KeyValue {
  /** Base64-encoded, like the value. */
  readonly key: string;
  readonly value?: string;
  readonly mod_revision: Int64;
}

/** The response to a range request, standalone or inside a transaction. */
export interface RangeAnswer {
  readonly header: Header;
  readonly kvs?: readonly KeyValue[];
  readonly more?: boolean;
  readonly count?: Int64;
}

/** The response to a transaction. */
export interface TxnAnswer {
  readonly header: Header;
  readonly succeeded?: boolean;
  readonly responses?: readonly {
    readonly response_range?: RangeAnswer;
    readonly response_delete_range?: { readonly deleted?: Int64 };
  }[];
}

/** A message of a watch stream. */
export interface WatchAnswer {
  readonly header: Header;
  readonly canceled?: boolean;
  readonly cancel_reason?: string;
  readonly events?: readonly { readonly type?: 'DELETE'; readonly kv: KeyValue }[];
}

/** The gRPC codes that mean something more specific than "unavailable". */
const CODES = { InvalidArgument: 3, NotFound: 5, PermissionDenied: 7, OutOfRange: 11, Unauthenticated: 16 };
/**
 * The gRPC codes that are reported as `unavailable` but guarantee that the request had no effect: ResourceExhausted,
 * FailedPrecondition, OutOfRange and Unimplemented.
 */
const NO_EFFECT_CODES: readonly number[] = [8, 9, 11, 12];
/**
 * Pairs of a phrase in etcd's error message and the tag that the resulting error gets. These failures share their gRPC
 * code with others, so callers recognize them by the tag.
 */
const TAGGED_MESSAGES = [
  ['compacted', 'compacted'],
  ['future revision', 'future-revision'],
  ['authentication is not enabled', 'auth-disabled'],
] as const;

/**
 * Parses an etcd response.
 *
 * @param url - the request URL, for error messages
 * @param decode - extracts the result; if it throws because a field is missing, the server is not etcd
 * @throws QuorateError for a failure that the response reports, or with code `wrong-server`
 */
export function readAnswer<Answer, Result>(
  text: string,
  status: number,
  url: string,
  decode: (answer: Answer) => Result,
): Result {
  const answer = parseObject(text) as Record<string, unknown> | null;
  const result = Object(answer?.['result'] ?? answer) as { readonly header?: unknown };
  const failure = parseFailure(answer);
  if (failure !== null) {
    const [, tag] = TAGGED_MESSAGES.find(([phrase]) => failure.message.includes(phrase)) ?? [];
    throw tagServerError(tag, etcdError(failure.code, failure.message, url));
  }
  if (status >= 400) throw httpError(text, status, url);
  try {
    if (typeof result.header === 'object') return decode(result as Answer);
  } catch (error) {
    if (isQuorateError(error)) throw error;
  }
  throw wrongServerError(url, `status ${status}`);
}

function wrongServerError(url: string, answer: string): QuorateError {
  const remedy = 'check the endpoints: they must name etcd 3.4 or newer, with https if the server has TLS';
  return new QuorateError('wrong-server', `${url} does not answer like etcd (${answer}); ${remedy}`);
}

/**
 * Builds the error for a non-JSON failure, which comes from a proxy, or from etcd before the request reaches its
 * gateway.
 */
function httpError(text: string, status: number, url: string): QuorateError {
  const excerpt = text.slice(0, 200).replace(/\s+/g, ' ').trim();
  const answer = `status ${status}${excerpt && `: ${excerpt}`}`;
  const refusal = (code: string, remedy: string): QuorateError =>
    new QuorateError(code, `${url} refuses the request with ${answer}; ${remedy}`);
  if (excerpt.includes('CommonName'))
    return refusal('unauthorized', 'use a client certificate without a common name, with username and password');
  if ([401, 403, 407].includes(status)) return refusal('unauthorized', 'check the credentials that it asks for');
  if (status === 413) return refusal('too-large', 'store less in one key');
  if (status === 408 || status === 429) return refusal('unavailable', 'try again later');
  return status >= 500 ? unavailableError('etcd', `${url} answers with ${answer}`) : wrongServerError(url, answer);
}

/**
 * Extracts the error code and message. They are at the top level (with or without `error`, depending on the version),
 * or nested in `error` in a stream.
 */
function parseFailure(
  answer: Record<string, unknown> | null,
): { readonly code: number; readonly message: string } | null {
  const inner = answer?.['error'];
  const { code, grpc_code, message } = Object(typeof inner === 'object' ? inner : answer) as Record<string, unknown>;
  const grpcCode = code ?? grpc_code;
  return typeof grpcCode === 'number' && typeof message === 'string' ? { code: grpcCode, message } : null;
}

/** Maps a gRPC code and message to an error. */
function etcdError(code: number, message: string, url = ''): QuorateError {
  if (code === CODES.NotFound && message.includes('lease')) return new SessionLostError('etcd has ended it');
  if (message.includes('larger than max') || message.includes('too large')) {
    return new QuorateError('too-large', `etcd refuses the request: ${message}; store less in one key`);
  }
  const isAboutUser = code === CODES.InvalidArgument && /user name|user ID|password|auth/.test(message);
  const isOldToken = message.includes('revision in header is old');
  if (isAboutUser || isOldToken || code === CODES.PermissionDenied || code === CODES.Unauthenticated) {
    const remedy = 'check username and password, and the roles of the user';
    return new QuorateError('unauthorized', `etcd refuses the request: ${message}; ${remedy}`);
  }
  if (message.includes('database space exceeded')) {
    const remedy = 'compact and defragment it, then run etcdctl alarm disarm';
    const cause = new QuorateError('store-full', message);
    // Etcd applies the write that exceeds its quota, yet reports this error.
    const outcome = url.endsWith('/txn') ? 'unknown' : 'failed';
    return new QuorateError('unavailable', `etcd is full: ${message}; ${remedy}`, { cause, outcome });
  }
  if (code === CODES.InvalidArgument) return new QuorateError('not-supported', `etcd refuses the request: ${message}`);
  return unavailableError('etcd', message, { outcome: NO_EFFECT_CODES.includes(code) ? 'failed' : 'unknown' });
}

/** Parses the reason why etcd rejected a watch, such as `rpc error: code = PermissionDenied desc = ...`. */
export function refusedWatchError(reason: string): QuorateError {
  const [, name = '', message = reason] = /code = (\w+) desc = (.*)/.exec(reason) ?? [];
  return etcdError(CODES[name as keyof typeof CODES] ?? 0, message);
}
