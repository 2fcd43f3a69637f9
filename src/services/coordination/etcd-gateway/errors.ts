/** Creates the errors of the etcd gateway, and maps the store's errors to etcd's gRPC status codes and messages. */
import { meaningOf } from '../../../core/error-meaning.ts';
import { QuorateError } from '../../../core/errors.ts';

/** Creates the `malformed` error for an invalid request. */
export function malformed(message: string): QuorateError {
  return new QuorateError('malformed', `etcdserver: ${message}`);
}

/** The server lacks a feature. The client receives the given gRPC status and the unchanged message. */
class NotServedError extends QuorateError {
  readonly status: number;

  constructor(status: number, message: string) {
    super('not-supported', message);
    this.status = status;
  }
}

/** Creates an error with gRPC status 12 (UNIMPLEMENTED). */
export function unimplemented(what: string, remedy: string): QuorateError {
  return new NotServedError(12, `quorate does not implement ${what} of etcd's API; ${remedy}`);
}

/**
 * Creates the error for a login to a server without a token, with gRPC status 9 (FAILED_PRECONDITION). etcd clients
 * recognize this exact message, and continue without authenticating.
 */
export function noAuthentication(): QuorateError {
  return new NotServedError(9, 'etcdserver: authentication is not enabled');
}

/** An error in the form that etcd clients receive. */
export interface EtcdRefusal {
  /** A gRPC status code. */
  readonly code: number;
  readonly text: string;
}

/** etcd's message for each of our error codes. etcd clients match these strings exactly. */
const etcdMessages = new Map([
  ['too-large', 'etcdserver: request is too large'],
  ['duplicate-key', 'etcdserver: duplicate key given in txn request'],
  ['no-such-key', 'etcdserver: key not found'],
  ['session-lost', 'etcdserver: requested lease not found'],
  ['lease-exists', 'etcdserver: lease already exists'],
  ['store-full', 'etcdserver: mvcc: database space exceeded'],
  ['compacted', 'etcdserver: mvcc: required revision has been compacted'],
  ['future-revision', 'etcdserver: mvcc: required revision is a future revision'],
]);

/**
 * The gRPC status codes of errors whose messages are sent unchanged: 3 is INVALID_ARGUMENT, 7 PERMISSION_DENIED, 11
 * OUT_OF_RANGE and 16 UNAUTHENTICATED.
 */
const statuses = new Map([
  ['malformed', 3],
  ['wrong-host', 7],
  ['cross-site', 7],
  ['out-of-range', 11],
  ['unauthorized', 16],
]);

/**
 * Converts the error of a rejected request to etcd's status code and message. Returns `undefined` for other errors,
 * such as an outage of the store.
 */
export function toEtcdRefusal(error: unknown): EtcdRefusal | undefined {
  if (error instanceof NotServedError) return { code: error.status, text: error.message };
  const { code: name = '', message = '' } = Object(error) as Partial<QuorateError>;
  const [text, code] = [etcdMessages.get(name), statuses.get(name)];
  if (text !== undefined) return { code: meaningOf(error).grpc, text };
  return code === undefined ? undefined : { code, text: message };
}
