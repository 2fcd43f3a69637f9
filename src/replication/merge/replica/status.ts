import type { NodeId } from '../../../core/node-id.ts';
import type { NodeStatus } from '../../../host/driver/channel-driver.ts';

/** The status of a `MergeReplica`. */
export interface MergeReplicaStatus extends Omit<NodeStatus, 'admitted'> {
  /** The other replicas. */
  readonly peers: readonly NodeId[];
  /** How many entries the state holds. A counter has one for each replica that added, or each run without a journal. */
  readonly entries: number;
  /** How many transfers from peers the replica dropped because they exceeded `maxIncomingBytes`. */
  readonly droppedTransfers: number;
}
