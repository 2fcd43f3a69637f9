/** The errors that the etcd gRPC server sends to its clients. */
import { meaningOf } from '../../../core/error-meaning.ts';
import { isQuorateError, type Outcome } from '../../../core/errors.ts';
import { RequestError } from '../../../host/requests/request.ts';
import { STATUSES } from '../../../traffic/rpc/status.ts';
import { toEtcdRefusal } from '../etcd-gateway/errors.ts';

/** The gRPC status code for a bad request. */
export const INVALID_ARGUMENT = 3;
const RESOURCE_EXHAUSTED = 8;
const UNAVAILABLE = 14;
export const UNAUTHENTICATED = 16;

export const NO_LEADER = 'etcdserver: no leader';

/** An error that reaches the client with exactly this status and text. */
export class EtcdError extends RequestError {
  constructor(status: number, text: string, outcome: Outcome = 'failed') {
    // Use the error code that the gRPC server translates back to this status.
    super(STATUSES[status]![1], text, { outcome });
  }
}

export function noLeaderError(): EtcdError {
  return new EtcdError(UNAVAILABLE, NO_LEADER);
}

export function stoppedError(): EtcdError {
  return new EtcdError(UNAVAILABLE, 'etcdserver: server stopped');
}

/**
 * Converts an error to etcd's status and message. Clients treat some messages, such as `no leader`, as proof that a
 * write failed, and resend it. So every error with an unknown outcome gets etcd's timeout message.
 */
export function toEtcdError(error: unknown): unknown {
  if (error instanceof EtcdError || !isQuorateError(error)) return error;
  if (error.outcome === 'unknown' || error.code === 'timeout')
    return new EtcdError(UNAVAILABLE, 'etcdserver: request timed out', error.outcome);
  const refusal = toEtcdRefusal(error);
  if (refusal !== undefined) return new EtcdError(refusal.code, refusal.text);
  if (error.code === 'not-leader') return noLeaderError();
  if (error.code === 'overloaded') return new EtcdError(RESOURCE_EXHAUSTED, 'etcdserver: too many requests');
  return meaningOf(error).kind === 'stopped' ? stoppedError() : new EtcdError(UNAVAILABLE, error.message);
}
