/**
 * The interface between the consensus machine, which does no I/O, and its host, the node that owns the journal, the
 * transport and the application's state machine.
 */
import type { NodeId } from '../../core/node-id.ts';
import type { LogMachineCommand, LogMachineOutput } from '../../host/log/log-machine.ts';

export type { Refusal } from '../../host/log/log-machine.ts';
import type { Configuration, Entry, LeaderLogRecord, Member } from './entry.ts';

/**
 * An ordering condition for a proposal: the machine refuses the proposal unless it directly follows the previous
 * proposal in the same term.
 *
 * @group Machine
 */
export interface ProposalOrder {
  readonly term: number;
  /** The id of the previous proposal; 0 for the first proposal. */
  readonly after: number;
}

/**
 * The commands that the host gives the machine of a replicated log, including the host's answers to the machine's
 * requests.
 *
 * @group Machine
 */
export type LeaderLogCommand =
  | LogMachineCommand<Entry>
  /** Like `propose`, but refused unless the proposal directly follows the one that `order` names. */
  | {
      readonly type: 'proposeInOrder';
      readonly id: number;
      readonly payloads: readonly Uint8Array[];
      readonly order: ProposalOrder;
    }
  /**
   * Transfer leadership to a voter; `null` picks the best prepared voter. Answered by `transferred` or `refused` with
   * the same id.
   */
  | { readonly type: 'transfer'; readonly id: number; readonly to: NodeId | null }
  /**
   * Bootstrap ("found") a cluster: start an empty log with these voters. Each voter does the same. The host guarantees
   * that this server never lost a journal.
   */
  | { readonly type: 'found'; readonly voters: readonly Member[] }
  /** Forget the leader, so that this server gives its vote before an election timeout has passed. */
  | { readonly type: 'forgetLeader' }
  /** The host could not deliver a snapshot chunk to a peer. The chunk is resent after a heartbeat. */
  | { readonly type: 'snapshotFailed'; readonly peer: NodeId }
  /** Answers `readSnapshot`; `data` is null when the journal has no checkpoint at `index` any more. */
  | {
      readonly type: 'snapshotRead';
      readonly to: NodeId;
      readonly index: number;
      readonly offset: number;
      readonly data: Uint8Array | null;
      readonly done: boolean;
    }
  /** Answers `receiveSnapshot`: the chunk was received, and the next chunk begins at `offset`. */
  | { readonly type: 'snapshotReceived'; readonly index: number; readonly offset: number }
  /** The received snapshot is durable and the state machine restored from it. */
  | { readonly type: 'installed'; readonly index: number }
  /** Receiving the snapshot failed. The transfer starts again when the leader next sends the snapshot. */
  | { readonly type: 'installFailed'; readonly index: number };

/** The outputs of the machine of a replicated log: its decisions, and its requests to the host. @group Machine */
export type LeaderLogOutput<Role extends string = string> =
  | LogMachineOutput<Entry>
  /** A proposal is in the log: its payloads have `index` and the indexes that follow, in `term`. Not yet committed. */
  | { readonly type: 'accepted'; readonly id: number; readonly index: number; readonly term: number }
  /** Proposals are accepted again, after some were refused as `overloaded`. */
  | { readonly type: 'drained' }
  /** Leadership was transferred to the intended server. */
  | { readonly type: 'transferred'; readonly id: number; readonly leader: NodeId }
  /** A configuration is now in force, possibly an earlier one again. The host may have to connect to its members. */
  | { readonly type: 'configuration'; readonly configuration: Configuration }
  /** The role, the term or the leader changed. */
  | { readonly type: 'role'; readonly role: Role; readonly term: number; readonly leader: NodeId | null }
  /**
   * Store the snapshot that the host took at `index` as a checkpoint, together with `carry`. That replaces the records
   * other than entries that were written before this output; later records must be kept. Answer `compacted`, or nothing
   * if it failed.
   */
  | {
      readonly type: 'checkpoint';
      readonly index: number;
      readonly term: number;
      readonly configuration: Configuration;
      /** The index of the first entry to keep in the journal. */
      readonly firstIndex: number;
      readonly carry: readonly LeaderLogRecord[];
    }
  /** Read a chunk of the checkpoint at `index`. Answer `snapshotRead`. */
  | {
      readonly type: 'readSnapshot';
      readonly to: NodeId;
      readonly index: number;
      readonly offset: number;
      readonly maxBytes: number;
    }
  /**
   * Receive a chunk of the leader's snapshot; offset 0 starts over. Answer `snapshotReceived`. After the last chunk,
   * store the snapshot like a `checkpoint`, restore the state machine from it, and answer `installed`.
   */
  | {
      readonly type: 'receiveSnapshot';
      readonly index: number;
      readonly term: number;
      readonly configuration: Configuration;
      readonly offset: number;
      readonly data: Uint8Array;
      readonly done: boolean;
      /**
       * Above all stored entries: the snapshot replaces the whole log, even entries after `index`. New entries then
       * continue at `index + 1`. The machine always sets this field.
       */
      readonly firstIndex?: number;
      readonly carry: readonly LeaderLogRecord[];
    }
  /** Another member says that this server was removed. The server takes part again if a leader contacts it. */
  | { readonly type: 'removed' }
  /** Stop receiving the snapshot at `index`: the log has already passed that index. */
  | { readonly type: 'abandonSnapshot'; readonly index: number };
