/** The server side of the administrative calls: cluster status, membership changes, leadership transfer and backups. */
import { MalformedError, QuorateError } from '../../../core/errors.ts';
import { checkNodeId, type NodeId } from '../../../core/node-id.ts';
import { NotLeaderError } from '../../../host/log/log-errors.ts';
import type { MembershipChange, MembershipRequest } from '../../../host/log/replicated-log.ts';
import { parseCapacity, type Capacity } from '../capacity.ts';
import type { Peers } from '../peers.ts';
import type { ReplicaNode } from '../replica.ts';
import { toClusterStatus, type ClusterStatus, type LeaderStatus } from './status.ts';

/** An administrative request, usually sent to the leader. */
export type ClusterRequest =
  | { readonly $cluster: 'status'; readonly withCapacity?: boolean }
  /** Asks for a member's resource usage. The leader sends it to the other members. */
  | { readonly $cluster: 'capacity' }
  | { readonly $cluster: 'change'; readonly change: MembershipRequest; readonly force: boolean }
  /**
   * Transfers leadership. Without `to`, any leader other than `from` satisfies the request, which makes it idempotent.
   */
  | { readonly $cluster: 'transfer'; readonly from: NodeId; readonly to: NodeId | null }
  /** Makes the receiving member the leader without an election (primary-backup only). */
  | { readonly $cluster: 'promote'; readonly force: boolean }
  | { readonly $cluster: 'backup'; readonly step: unknown };

/** Answers one request of a client that is taking a backup. `step` is untrusted, so the function must validate it. */
export type ServeBackup = (step: unknown, node: ReplicaNode, signal: AbortSignal | undefined) => Promise<unknown>;

/** The dependencies for answering administrative requests. */
export interface ClusterParts {
  readonly node: ReplicaNode;
  readonly peers: Peers;
  /** The node's status, including the problems of the state. */
  readonly status: () => LeaderStatus;
  /** Present only on a member with a file journal. */
  readonly serveBackup: ServeBackup | undefined;
}

/** Whether a body is meant as a {@link ClusterRequest}. Its other fields are checked where they are used. */
export function isClusterRequest(body: unknown): body is ClusterRequest {
  return typeof (Object(body) as Partial<ClusterRequest>).$cluster === 'string';
}

/** Answers an administrative request. @throws NotLeaderError */
export async function handleClusterRequest(
  { node, peers, status, serveBackup }: ClusterParts,
  request: ClusterRequest,
  signal: AbortSignal | undefined,
): Promise<unknown> {
  if (request.$cluster === 'promote') return promote(node, request.force, signal);
  if (request.$cluster === 'capacity') return status().capacity;
  const { id, leader } = node.status();
  if (leader !== id) throw new NotLeaderError(leader);
  switch (request.$cluster) {
    case 'status':
      return request.withCapacity === true ? statusWithCapacity(status(), peers) : toClusterStatus(status());
    case 'change':
      await node.changeMembers(request.change as MembershipChange, { force: request.force, signal });
      return null;
    case 'transfer': {
      const to = request.to === null ? null : checkNodeId('to', request.to);
      // This leader already satisfies the request, for example when a completed transfer is retried.
      if (to === null ? request.from !== id : to === id) return id;
      if (node.transferLeadership !== undefined) return node.transferLeadership(to, { signal });
      throw new QuorateError(
        'not-supported',
        `the protocol of ${id} cannot hand leadership over; restart ${id} instead`,
      );
    }
    case 'backup':
      if (serveBackup !== undefined) return serveBackup(request.step, node, signal);
      throw new QuorateError('not-supported', `${id} was not opened with a directory; back up its journal yourself`);
    default:
      throw new MalformedError('unknown request; the client may have a newer version: upgrade the members');
  }
}

/** How long the leader waits for a member's capacity. */
const CAPACITY_TIMEOUT_MS = 500;

/** Adds the capacity of each member. Omits members that are down, or too old to report it. */
async function statusWithCapacity(leaderStatus: LeaderStatus, peers: Peers): Promise<ClusterStatus> {
  const status = toClusterStatus(leaderStatus);
  if (!leaderStatus.capacity?.length) return status;
  const ask = (member: NodeId): Promise<Capacity[]> =>
    peers.ask(member, { $cluster: 'capacity' }, { timeoutMs: CAPACITY_TIMEOUT_MS }).then(parseCapacity, () => []);
  const others = await Promise.all(peers.reachable(peers.others).map(ask));
  return { ...status, capacity: [leaderStatus.capacity, ...others].flat() };
}

/** Makes this member the leader without an election. Throws unless the protocol is primary-backup. */
function promote(
  node: ReplicaNode & { promote?(options: object): unknown },
  force: boolean,
  signal: AbortSignal | undefined,
): unknown {
  if (node.promote !== undefined) return node.promote({ force, signal });
  throw new QuorateError('not-supported', 'this protocol elects its leader; start a majority of the members');
}

/** The `permission-denied` error for clients on extra transports, such as browsers, which may only use the state. */
export function notAnOperatorError(): QuorateError {
  const remedy = 'connect to the addresses at which the members reach each other';
  return new QuorateError('permission-denied', `clients on this transport cannot operate the cluster; ${remedy}`);
}
