import type { NodeId } from '../../../base/core/node-id.js';
import type { MemberProblem } from '../../log/problems.js';
import type { ReplicatedLogStatus } from '../../log/replicated-log.js';

/** How a cluster is, as its leader sees it. */
export interface ClusterStatus {
  readonly leader: NodeId;
  readonly members: readonly MemberStatus[];
  /** What keeps members from their work; empty when all is well. */
  readonly problems: readonly MemberProblem[];
}

/** How a member is, as the leader sees it. */
export interface MemberStatus {
  readonly id: NodeId;
  readonly address: string | null;
  readonly voter: boolean;
  /** How many entries of the log it lacks. */
  readonly lag: number;
  /** How long the leader has heard nothing of it, in milliseconds. */
  readonly silentMs: number;
}

/** The status of a leader. Some logs know how the other members are. */
export type LeaderStatus = ReplicatedLogStatus & {
  readonly peers?: readonly Pick<MemberStatus, 'id' | 'lag' | 'silentMs'>[];
};

/** What the status of a leader says of its cluster. */
export function clusterStatusOf(status: LeaderStatus): ClusterStatus {
  const { id: leader, members: voters, addresses, peers = [], problems = [] } = status;
  const members = Object.entries(addresses).map(([id, address]): MemberStatus => {
    const { lag = 0, silentMs = 0 } = peers.find((peer) => peer.id === id) ?? {};
    return { id, address, voter: voters.includes(id), lag, silentMs: Math.round(silentMs) };
  });
  return { leader, members, problems };
}
