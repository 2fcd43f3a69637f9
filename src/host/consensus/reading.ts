/**
 * The state of linearizable reads. The leader confirms a read once a quorum answers a later round of heartbeats, or at
 * once while it holds a lease. Other nodes ask the leader to confirm their reads.
 */
import type { NodeId } from '../../core/node-id.ts';

/**
 * The pending reads of a replicated log's machine, and the leader's read lease.
 *
 * @group Machine
 */
export interface ReadingState {
  leader: NodeId | null;
  /** When a leader was last heard from; `-Infinity` if not since this node started. */
  leaderContact: number;
  /** On leaders: the last heartbeat round. */
  round: number;
  /** On leaders: the reads that wait for a heartbeat round. */
  reads: PendingRead[];
  /** On leaders that read by lease: the heartbeat rounds that no quorum has answered yet, in ascending order. */
  rounds: SentRound[];
  /** On leaders that read by lease: when the lease ends. No other node can lead before then. */
  leaseUntil: number;
  /** On nodes that do not lead: the reads that wait for the leader's confirmation. */
  asked: AskedRead[];
  /** How many read requests this node has sent to a leader since it started. */
  askCount: number;
  /** When this node last sent a read request to the leader. */
  askedAt: number;
  /** @internal Identifies this run in read requests if the option `incarnation` is not set. */
  defaultIncarnation?: number;
}

/** A read that waits to be confirmed. */
export interface PendingRead {
  /** For a local read, its id. For a read of another node, the number of that node's latest request. */
  id: number;
  /** The node that requested the read; `null` for this node. */
  readonly from: NodeId | null;
  /** The incarnation of the node that asked. */
  readonly incarnation: number;
  /** The commit index when the read arrived; 0 until the leader knows that index. */
  index: number;
  /** The heartbeat round that confirms the read; 0 until that round starts. */
  round: number;
}

/** A heartbeat round and when it was sent. */
export interface SentRound {
  readonly round: number;
  readonly at: number;
}

/** A read on a node that is not the leader. */
export interface AskedRead {
  readonly id: number;
  /** The leader at the time when the read arrived. */
  readonly leader: NodeId;
  /** The number of the request to the leader that will confirm this read; 0 until the request is sent. */
  ask: number;
}

/** The parts of a machine that the rules for reads use, and the current time. */
export interface ReadContext {
  readonly options: {
    readonly id: NodeId;
    readonly incarnation: number;
    readonly maxPendingReads: number;
    readonly heartbeatIntervalMs: number;
    readonly electionTimeoutMs: number;
    readonly leaseReads: boolean;
    readonly maxClockDrift: number;
  };
  readonly state: ReadingState;
  readonly now: number;
}
