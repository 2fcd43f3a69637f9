import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { asRefusal, unavailableError } from '../../../io/client/errors.js';
import { SessionLostError } from '../errors.js';
import { parseObject } from '../recipes/json.js';

/** int64 as etcd writes it in JSON. What is zero, false or empty is absent. */
type Int64 = string;

/** Begins each answer of etcd. */
export interface Header {
  readonly cluster_id?: Int64;
  readonly revision?: Int64;
}

/** An entry. */
export interface KeyValue {
  /** In base64, as the value. */
  readonly key: string;
  readonly value?: string;
  readonly mod_revision: Int64;
}

/** The answer to a range, also inside a transaction. */
export interface RangeAnswer {
  readonly header: Header;
  readonly kvs?: readonly KeyValue[];
  readonly more?: boolean;
  readonly count?: Int64;
}

/** The answer to a transaction. */
export interface TxnAnswer {
  readonly header: Header;
  readonly succeeded?: boolean;
  readonly responses?: readonly {
    readonly response_range?: RangeAnswer;
    readonly response_delete_range?: { readonly deleted?: Int64 };
  }[];
}

/** What a watch sends. */
export interface WatchAnswer {
  readonly header: Header;
  readonly canceled?: boolean;
  readonly cancel_reason?: string;
  readonly events?: readonly { readonly type?: 'DELETE'; readonly kv: KeyValue }[];
}

/** The codes of gRPC that say more than that there is no answer. */
const CODES = { InvalidArgument: 3, NotFound: 5, PermissionDenied: 7, OutOfRange: 11, Unauthenticated: 16 };
/** Those after which nothing has happened, though they mean that the server cannot answer. */
const REFUSALS: readonly number[] = [8, 9, 11, 12];
/** Only etcd's words tell these apart from other failures with the same code. */
const HANDLED = [
  ['compacted', 'compacted'],
  ['future revision', 'future-revision'],
  ['authentication is not enabled', 'auth-disabled'],
] as const;

/**
 * Reads an answer of etcd.
 *
 * @param url - who answered, for messages
 * @param decode - gets the answer; what it throws for lack of a field says that this is not etcd
 * @throws QuorateError for a failure that the answer tells of, and with code `wrong-server`
 */
export function readAnswer<Answer, Result>(
  text: string,
  status: number,
  url: string,
  decode: (answer: Answer) => Result,
): Result {
  const answer = parseObject(text) as Record<string, unknown> | null;
  const result = Object(answer?.['result'] ?? answer) as { readonly header?: unknown };
  const failure = failureOf(answer);
  if (failure !== null) {
    const [, refusal] = HANDLED.find(([words]) => failure.message.includes(words)) ?? [];
    throw asRefusal(refusal, etcdError(failure.code, failure.message, url));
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

/** The error for a refusal that is not JSON: of a proxy, or of etcd before the request has reached its gateway. */
function httpError(text: string, status: number, url: string): QuorateError {
  const words = text.slice(0, 200).replace(/\s+/g, ' ').trim();
  const answer = `status ${status}${words && `: ${words}`}`;
  const refusal = (code: string, remedy: string): QuorateError =>
    new QuorateError(code, `${url} refuses the request with ${answer}; ${remedy}`);
  if (words.includes('CommonName'))
    return refusal('unauthorized', 'use a client certificate without a common name, with username and password');
  if ([401, 403, 407].includes(status)) return refusal('unauthorized', 'check the credentials that it asks for');
  if (status === 413) return refusal('too-large', 'store less in one key');
  if (status === 408 || status === 429) return refusal('unavailable', 'try again later');
  return status >= 500 ? unavailableError('etcd', `${url} answers with ${answer}`) : wrongServerError(url, answer);
}

/** Versions have it at the top, with or without `error`, or inside of `error` when an answer is a stream. */
function failureOf(answer: Record<string, unknown> | null): { readonly code: number; readonly message: string } | null {
  const inner = answer?.['error'];
  const { code, grpc_code, message } = Object(typeof inner === 'object' ? inner : answer) as Record<string, unknown>;
  const number = code ?? grpc_code;
  return typeof number === 'number' && typeof message === 'string' ? { code: number, message } : null;
}

/** The error for a code of gRPC. */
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
    const outcome = url.endsWith('/txn') ? 'unknown' : 'failed'; // etcd applies the write that fills it, and reports this
    return new QuorateError('unavailable', `etcd is full: ${message}; ${remedy}`, { cause, outcome });
  }
  if (code === CODES.InvalidArgument) return new QuorateError('not-supported', `etcd refuses the request: ${message}`);
  return unavailableError('etcd', message, { outcome: REFUSALS.includes(code) ? 'failed' : 'unknown' });
}

/** Why etcd did not begin a watch: `rpc error: code = PermissionDenied desc = ...`. */
export function refusedWatchError(reason: string): QuorateError {
  const [, name = '', message = reason] = /code = (\w+) desc = (.*)/.exec(reason) ?? [];
  return etcdError(CODES[name as keyof typeof CODES] ?? 0, message);
}
