import type { NodeId } from '../../../core/node-id.ts';
import { rosterOf } from '../../../host/cluster/joining.ts';
import type { MemberProblem } from '../../../host/log/problems.ts';
import type { ReplicatedLogStatus } from '../../../host/log/replicated-log.ts';
import type { Capacity } from '../capacity.ts';

/** The status of a cluster, as its leader sees it. */
export interface ClusterStatus {
  readonly leader: NodeId;
  readonly members: readonly MemberStatus[];
  /** Problems that keep members from working; empty when there are none. */
  readonly problems: readonly MemberProblem[];
  /** The quotas, heap and disk of each member that answers. @defaultValue missing if none reports any */
  readonly capacity?: readonly Capacity[];
}

/** The status of a member, as the leader sees it. */
export interface MemberStatus {
  readonly id: NodeId;
  readonly address: string | null;
  readonly voter: boolean;
  /** How many entries of the log the member lacks. */
  readonly lag: number;
  /** Milliseconds since the leader last heard from this member. */
  readonly silentMs: number;
}

/** The status of a leader. Some protocols also report the progress of its peers. */
export type LeaderStatus = ReplicatedLogStatus & {
  readonly peers?: readonly Pick<MemberStatus, 'id' | 'lag' | 'silentMs'>[];
  readonly capacity?: readonly Capacity[];
};

/** Derives the cluster status from the leader's status. */
export function toClusterStatus(status: LeaderStatus): ClusterStatus {
  const { id: leader, peers = [] } = status;
  const { members: listed, problems } = rosterOf(status);
  const members = listed.map((member): MemberStatus => {
    const { lag = 0, silentMs = 0 } = peers.find((peer) => peer.id === member.id) ?? {};
    return { ...member, lag, silentMs: Math.round(silentMs) };
  });
  return { leader, members, problems };
}
