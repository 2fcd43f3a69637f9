import type { Cancel, Clock } from '../../../core/clock.ts';
import { InvalidOptionError, isQuorateError, QuorateError, TimeoutError } from '../../../core/errors.ts';
import { checkNodeId, type NodeId } from '../../../core/node-id.ts';
import { withUnknownOutcome } from '../../../core/outcome.ts';
import { checkSignal, retryTemporary } from '../../../core/waiting/index.ts';
import type { ChangeMembersOptions, MembershipRequest } from '../../../host/log/replicated-log.ts';
import { checkCallOptions, type CallOptions } from '../../../host/requests/call-options.ts';
import { withAttempts, type Attempts } from '../../../host/sessions/attempts.ts';
import type { LeaderRoute } from '../../../host/sessions/leader-route.ts';
import { isWorthRepeating } from '../../../host/sessions/retrying-call.ts';
import { notRunError } from '../call-result.ts';
import { every } from '../every.ts';
import type { ClusterRequest } from './service.ts';
import type { ClusterStatus } from './status.ts';

/**
 * Administrative calls, available on any member or client. Each call finds the leader, and rejects with code `timeout`
 * if no leader answers within `callTimeoutMs`. Calls from clients on an extra transport (see `Replica.serve`) reject
 * with code `permission-denied`.
 */
export interface ClusterCalls {
  /** Returns the leader, the progress of each member, and any problems. */
  clusterStatus(this: void, options?: CallOptions): Promise<ClusterStatus>;
  /**
   * Adds, removes or moves members, and resolves once that is done: `changeMembers({ type: 'remove', member: 'c' })`.
   * To add a member, first start it with `join: true`. The new member votes once it has caught up, which may take
   * longer than `callTimeoutMs`.
   *
   * @throws QuorateError with code `no-live-majority` when the voters that answer would not form a majority, unless
   * `force` is set; `timeout` when a new voter does not answer. After outcome `unknown` it is safe to repeat the call
   */
  changeMembers(this: void, change: MembershipRequest, options?: ChangeMembersOptions): Promise<void>;
  /**
   * Transfers leadership, and resolves with the id of the new leader.
   *
   * @param to - a voter; by default, the responding voter with the longest log
   * @throws QuorateError with code `no-successor` when `to` does not answer, or no voter can take over; `not-supported`
   * on Multi-Paxos
   */
  transferLeadership(this: void, to?: NodeId | null, options?: CallOptions): Promise<NodeId>;
}

/** The route and retry settings for administrative calls. */
export interface OperatorRoute {
  readonly route: Pick<LeaderRoute, 'ask' | 'problems'>;
  readonly clock: Clock;
  readonly random: () => number;
  readonly callTimeoutMs: number;
}

/** How long the leader may work on one request, in milliseconds: a new member may have gigabytes to fetch. */
const REQUEST_TIMEOUT_MS = 3_600_000;

/** How often a pending change is sent again, in case the request or its answer was lost. In milliseconds. */
const RESEND_MS = 3000;

const BACKOFF = { backoffMs: 20, maxBackoffMs: 500 };

/** Creates the administrative calls on a route. */
export function clusterCalls(operator: OperatorRoute): ClusterCalls {
  const status = (signal: AbortSignal | undefined, withCapacity = false): Promise<ClusterStatus> =>
    askLeader(operator, { $cluster: 'status', withCapacity }, signal) as Promise<ClusterStatus>;
  return {
    async clusterStatus(options) {
      checkCallOptions('clusterStatus', options);
      return status(options?.signal, true);
    },
    async changeMembers(change, options = {}) {
      checkCallOptions('changeMembers', options, 'signal force');
      const { force = false, signal } = options;
      if (typeof force !== 'boolean') throw new InvalidOptionError('force', force, 'true or false');
      await askLeader(operator, { $cluster: 'change', change, force }, signal);
    },
    async transferLeadership(to = null, options) {
      checkCallOptions('transferLeadership', options);
      if (to !== null) checkNodeId('to', to);
      const { leader: from } = await status(options?.signal);
      return (await askLeader(operator, { $cluster: 'transfer', from, to }, options?.signal)) as NodeId;
    },
  };
}

/** Picks the administrative calls from a member or client, so that a wrapper can expose them. */
export function pickClusterCalls({ clusterStatus, changeMembers, transferLeadership }: ClusterCalls): ClusterCalls {
  return { clusterStatus, changeMembers, transferLeadership };
}

/** Retries an idempotent request until a leader completes or refuses it. */
export async function askLeader(
  { route, clock, random, callTimeoutMs }: OperatorRoute,
  request: ClusterRequest,
  signal: AbortSignal | undefined,
): Promise<unknown> {
  checkSignal(signal)?.throwIfAborted();
  const isChange = request.$cluster === 'change' || request.$cluster === 'transfer';
  const timeoutMs = request.$cluster === 'status' ? undefined : REQUEST_TIMEOUT_MS;
  let wasResent = false;
  const ask = (attempts: Attempts): Promise<unknown> => {
    let stopResending: Cancel | undefined;
    // A change may run for an hour, so its timeout is too long to detect a lost request. Resend it periodically
    // instead.
    if (isChange)
      attempts.onSent = (resend) => {
        stopResending?.();
        stopResending = every(clock, RESEND_MS, async () => {
          wasResent = true;
          resend();
        });
      };
    return route.ask(request, signal, timeoutMs, true, attempts).finally(() => stopResending?.());
  };
  const deadline = clock.now() + callTimeoutMs;
  let mayBeDone = false;
  const mayRetry = (error: unknown): boolean => {
    mayBeDone ||= isChange && isQuorateError(error) && error.outcome === 'unknown';
    // After a resend, the error may be the reply to the duplicate, while the original request still takes effect.
    mayBeDone ||= wasResent && isTransient(error);
    return isTransient(error) && clock.now() < deadline;
  };
  const retry = (attempts: Attempts): Promise<unknown> =>
    retryTemporary({ ...BACKOFF, clock, random, signal }, () => ask(attempts), mayRetry);
  return withAttempts(retry).catch((cause: unknown) => {
    if (!isQuorateError(cause) || cause === signal?.reason) throw cause;
    const outcome = mayBeDone ? 'unknown' : 'failed';
    if (!isTransient(cause) || cause.code === 'change-in-progress') {
      throw mayBeDone ? withUnknownOutcome(cause) : notRunError(cause);
    }
    const reason = [...route.problems, `The last attempt failed: ${cause.message}`].join('. ');
    throw new QuorateError('timeout', `no leader answered within ${callTimeoutMs} ms. ${reason}`, { cause, outcome });
  });
}

/** Whether to retry. A timeout reported by the leader is final: it means that a new member did not answer. */
function isTransient(error: unknown): boolean {
  return isQuorateError(error, 'timeout') ? error instanceof TimeoutError : isWorthRepeating(error);
}
