import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNodeId, type NodeId } from '../../../core/node-id.ts';
import { askLeader, type OperatorRoute } from '../../../host/cluster/ask-leader.ts';
import type { ChangeMembersOptions, MembershipRequest } from '../../../host/log/replicated-log.ts';
import { checkCallOptions, type CallOptions } from '../../../host/requests/call-options.ts';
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
