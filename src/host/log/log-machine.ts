/**
 * The commands and outputs that all replicated logs share. The machine is the consensus protocol without I/O. Its host
 * does the I/O: it submits commands, and acts on the outputs.
 */
import type { NodeId } from '../../core/node-id.ts';
import type { MembershipChange } from './replicated-log.ts';

/**
 * The commands that the host gives the machine of a replicated log, including the host's answers to the machine's
 * requests.
 *
 * @typeParam Entry - what the log consists of
 * @group Machine
 */
export type LogMachineCommand<Entry> =
  /** Replicate payloads, each as one entry, in this order. Answered by `accepted` or `refused` with the same id. */
  | {
      readonly type: 'propose';
      readonly id: number;
      readonly payloads: readonly Uint8Array[];
      /**
       * The id of the last proposal that the host knew to be refused when it took the first of these payloads. If a later
       * one was refused as `overloaded`, so is this one, which would otherwise overtake it.
       */
      readonly lastRefused?: number;
    }
  /** Find an index from which a read is linearizable. Answered by `readable` or `refused` with the same id. */
  | { readonly type: 'read'; readonly id: number }
  /**
   * Change the members. Answered with the same id: by `membersChanged` when the last step of the change is committed,
   * or by `refused` or `lost`.
   */
  | { readonly type: 'changeMembers'; readonly id: number; readonly change: MembershipChange }
  /** Cancel a waiting membership change; one that has begun may still complete. Answered by `lost`. */
  | { readonly type: 'cancelChange'; readonly id: number }
  /** The command to propose first if this node leads a log that never had a command. */
  | { readonly type: 'firstCommand'; readonly data: Uint8Array }
  /** Store the encoded cluster id (`note`) durably, among the journal identities. */
  | { readonly type: 'noteCluster'; readonly note: string }
  /**
   * Lead without waiting for an election timeout, if this node is the only voter. Submit it after the first wake and
   * `firstCommand`.
   */
  | { readonly type: 'leadIfAlone' }
  /**
   * Limit the bytes of entries in one message to a member; a dropped message may have been larger. `batchBytes` is a
   * lower limit for batches and snapshot chunks, which a single entry may exceed.
   */
  | { readonly type: 'limit'; readonly peer: NodeId; readonly maxBytes: number; readonly batchBytes?: number }
  /** The host could not send a message to a member, as when its queue is full. Entries in flight may be lost. */
  | { readonly type: 'unreachable'; readonly peer: NodeId }
  /** Answers `apply`: the state machine has applied everything up to `index`. */
  | { readonly type: 'applied'; readonly index: number }
  /** Answers `readLog` with the requested entries that the journal has; possibly none. */
  | { readonly type: 'logRead'; readonly reader: NodeId; readonly entries: readonly Entry[] }
  /** The host took a snapshot of the state machine at `index` and asks how to store it: answered by `checkpoint`. */
  | { readonly type: 'snapshot'; readonly index: number }
  /** Answers `snapshotNeeded`: the snapshot failed. Given one heartbeat interval after the failure. */
  | { readonly type: 'snapshotNotTaken' }
  /** Answers `checkpoint`: the checkpoint is durable. */
  | { readonly type: 'compacted'; readonly index: number; readonly firstIndex: number };

/**
 * Why the machine of a replicated log refused a request. Except with `timeout`, the request had no effect and will have
 * none.
 *
 * @group Machine
 */
export type Refusal =
  /** Another node leads, or none does. */
  | 'notLeader'
  /** Too many requests are pending. */
  | 'overloaded'
  /** A leadership transfer is in progress. */
  | 'transferring'
  /** Another membership change is in progress. */
  | 'changing'
  /** The change would leave no voter, too many members, a duplicate member, or quorums that do not intersect. */
  | 'invalidChange'
  /** The target of the transfer is not a voter, or no voter answers. */
  | 'noSuccessor'
  /** No new leader is known after an election timeout, but the transfer may still succeed. Proposals resume. */
  | 'timeout';

/**
 * The outputs of the machine of a replicated log: its decisions, and its requests to the host.
 *
 * @typeParam Entry - what the log consists of
 * @typeParam Reason - why the protocol may refuse something
 * @group Machine
 */
export type LogMachineOutput<Entry, Reason extends Refusal = Refusal> =
  /** A proposal, a read or another request was refused; `leader` is the current leader, if known. */
  | { readonly type: 'refused'; readonly id: number; readonly reason: Reason; readonly leader: NodeId | null }
  /** The outcome of this request is unknown: it may have taken effect, fully or partly, or may still do so. */
  | { readonly type: 'lost'; readonly id: number }
  /** A membership change is committed, with its last step at `index`. */
  | { readonly type: 'membersChanged'; readonly id: number; readonly index: number }
  /** A read is linearizable once everything up to `index` is applied. */
  | { readonly type: 'readable'; readonly id: number; readonly index: number }
  /** Apply these committed entries in order, and answer `applied`. Further entries come only after that answer. */
  | { readonly type: 'apply'; readonly entries: readonly Entry[] }
  /** An entry is too large to send to a member. The member gets a snapshot once one covers the entry. */
  | { readonly type: 'tooLarge'; readonly peer: NodeId; readonly index: number }
  /** Take a snapshot now, because a member needs one. Answer `snapshot` or `snapshotNotTaken`. */
  | { readonly type: 'snapshotNeeded' }
  /**
   * Read the records with these indexes from the journal, as many as `maxBytes` allows, at least one. Answer `logRead`.
   */
  | {
      readonly type: 'readLog';
      readonly reader: NodeId;
      readonly from: number;
      readonly to: number;
      readonly maxBytes: number;
    }
  /**
   * The member `by` remembers a different journal for this node, so this node has lost its promises. This node stops
   * taking part.
   */
  | { readonly type: 'denied'; readonly by: NodeId };
