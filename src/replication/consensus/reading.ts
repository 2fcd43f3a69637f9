import type { NodeId } from '../../base/core/node-id.js';

/**
 * What the machine of a replicated log knows of reads, and of the lease by which a leader answers them.
 *
 * @group Machine
 */
export interface ReadingState {
  leader: NodeId | null;
  /** When a leader was last heard from; `-Infinity` for not in this incarnation. */
  leaderContact: number;
  /** On leaders: the last heartbeat round. */
  round: number;
  /** On leaders: reads that wait for a round. */
  reads: PendingRead[];
  /** On leaders that read by lease: the rounds that no quorum has answered yet, ascending. */
  rounds: SentRound[];
  /** On leaders that read by lease: until when nobody else can lead. */
  leaseUntil: number;
  /** On others: reads for which the leader is asked. */
  asked: AskedRead[];
  /** How often a leader was asked in this incarnation. */
  askCount: number;
  /** When it was last asked. */
  askedAt: number;
}

/** A read that waits to be confirmed. @group Machine */
export interface PendingRead {
  /** For a local read, its id. For a read of another node, the number of that node's latest request. */
  id: number;
  /** Who asked; `null` for this node. */
  readonly from: NodeId | null;
  /** The incarnation of the node that asked. */
  readonly incarnation: number;
  /** What was committed when the read came; 0 until the leader knows. */
  index: number;
  /** The heartbeat round that confirms it; 0 until one was started. */
  round: number;
}

/** A heartbeat round and when it was sent. @group Machine */
export interface SentRound {
  readonly round: number;
  readonly at: number;
}

/** A read of a node that does not lead. @group Machine */
export interface AskedRead {
  readonly id: number;
  /** Who led when it came. */
  readonly leader: NodeId;
  /** The number of the question that is to confirm it; 0 until one was sent. */
  ask: number;
}

/** A machine at one moment, as far as reads are concerned. */
export interface Reading {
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
