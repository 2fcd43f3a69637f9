/** The interfaces between a log's host and `host/cluster`, which joins a cluster and forwards membership changes. */
import type { NodeId } from '../../core/node-id.ts';
import type { ReadyOptions } from './ready.ts';
import type { ChangeMembersOptions, MembershipRequest, ReplicatedLog } from './replicated-log.ts';

/** The host's side. Its calls are never forwarded. */
export interface HostedMembers {
  readonly node: Pick<ReplicatedLog, 'read' | 'status'>;
  /** Whether the node is an initial member that still waits for the others. */
  isBootstrapping(): boolean;
  /** Resolves after a linearizable read. */
  confirmLeadership(signal: AbortSignal | undefined): Promise<void>;
  change(request: MembershipRequest, options: ChangeMembersOptions): Promise<void>;
  ready(options?: ReadyOptions): Promise<void>;
}

/** The cluster's side. */
export interface ClusterLink {
  /** Called once, when the node runs. */
  attach(host: HostedMembers): void;
  leaderChanged(leader: NodeId | null): void;
  /** The node's `ready`. A joining node also waits until it votes. */
  ready(options?: ReadyOptions): Promise<void>;
  /** Asks the leader for a membership change, and waits through elections. */
  changeMembers(change: MembershipRequest, options?: ChangeMembersOptions): Promise<void>;
  close(): Promise<void>;
}
