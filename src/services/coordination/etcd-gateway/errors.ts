import { meaningOf } from '../../../base/core/error-meaning.js';
import { QuorateError } from '../../../base/core/errors.js';

/** The request is wrong. Code `malformed`. */
export function malformed(message: string): QuorateError {
  return new QuorateError('malformed', `etcdserver: ${message}`);
}

/** The server lacks a feature. It reaches the client with this status of gRPC, and with its message as it is. */
class NotServedError extends QuorateError {
  readonly status: number;

  constructor(status: number, message: string) {
    super('not-supported', message);
    this.status = status;
  }
}

export function unimplemented(what: string, remedy: string): QuorateError {
  return new NotServedError(12, `quorate does not implement ${what} of etcd's API; ${remedy}`);
}

/** With these words, a client that has a password goes on without it. */
export function noAuthentication(): QuorateError {
  return new NotServedError(9, 'etcdserver: authentication is not enabled');
}

/** An error in the form that etcd clients receive. */
export interface Refusal {
  /** A gRPC status code. */
  readonly code: number;
  readonly text: string;
}

/** What etcd says, by our codes. Its clients compare these texts. */
const etcdTexts = new Map([
  ['too-large', 'etcdserver: request is too large'],
  ['duplicate-key', 'etcdserver: duplicate key given in txn request'],
  ['no-such-key', 'etcdserver: key not found'],
  ['session-lost', 'etcdserver: requested lease not found'],
  ['lease-exists', 'etcdserver: lease already exists'],
  ['store-full', 'etcdserver: mvcc: database space exceeded'],
  ['compacted', 'etcdserver: mvcc: required revision has been compacted'],
  ['future-revision', 'etcdserver: mvcc: required revision is a future revision'],
]);

/** The statuses of the errors whose messages are sent as they are. */
const statuses = new Map([
  ['malformed', 3],
  ['wrong-host', 7],
  ['cross-site', 7],
  ['out-of-range', 11],
  ['unauthorized', 16],
]);

/** What to answer for an error that says no to a request; `undefined` for one that says that the store cannot answer. */
export function refusalOf(error: unknown): Refusal | undefined {
  if (error instanceof NotServedError) return { code: error.status, text: error.message };
  const { code: name = '', message = '' } = Object(error) as Partial<QuorateError>;
  const [text, code] = [etcdTexts.get(name), statuses.get(name)];
  if (text !== undefined) return { code: meaningOf(error).grpc, text };
  return code === undefined ? undefined : { code, text: message };
}
