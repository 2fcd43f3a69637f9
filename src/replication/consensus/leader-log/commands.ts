import type { NodeId } from '../../../base/core/node-id.js';
import type { LogMachineCommand, LogMachineOutput } from '../../log/log-machine.js';

export type { Refusal } from '../../log/log-machine.js';
import type { Configuration, Entry, LeaderLogRecord, Member } from './entry.js';

/**
 * Binds a proposal to those before it: it is refused unless it follows them directly, in the same term.
 *
 * @group Machine
 */
export interface ProposalOrder {
  readonly term: number;
  /** The id of the proposal before it; 0 for the first one. */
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
  /** As `propose`, in primary order. */
  | {
      readonly type: 'proposeInOrder';
      readonly id: number;
      readonly payloads: readonly Uint8Array[];
      readonly order: ProposalOrder;
    }
  /**
   * Hand leadership over to a voter, `null` for the one that is best prepared. Answered by `transferred` or `refused`
   * with the same id.
   */
  | { readonly type: 'transfer'; readonly id: number; readonly to: NodeId | null }
  /** Begin an empty log with these voters, as each of them does. The host guarantees that this server never lost a journal. */
  | { readonly type: 'found'; readonly voters: readonly Member[] }
  /** Forget the leader, so that this server gives its vote before an election timeout has passed. */
  | { readonly type: 'forgetLeader' }
  /** The host could not reach a peer: what was on the way to it may be lost. */
  | { readonly type: 'unreachable'; readonly peer: NodeId }
  /** The host could not bring a piece of a snapshot to a peer: it is sent again after a heartbeat. */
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
  /** Answers `receiveSnapshot`: the piece was taken in; the next one begins at `offset`. */
  | { readonly type: 'snapshotReceived'; readonly index: number; readonly offset: number }
  /** The received snapshot is durable and the state machine restored from it. */
  | { readonly type: 'installed'; readonly index: number }
  /** Taking the snapshot in failed; it begins again when the leader next sends it. */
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
  /** A configuration has come into force, or is in force again: its members may have to be reached from here on. */
  | { readonly type: 'configuration'; readonly configuration: Configuration }
  /** The role, the term or the leader changed. */
  | { readonly type: 'role'; readonly role: Role; readonly term: number; readonly leader: NodeId | null }
  /** Store the snapshot that the host took at `index` as a checkpoint. Answer `compacted`, or nothing if it failed. */
  | {
      readonly type: 'checkpoint';
      readonly index: number;
      readonly term: number;
      readonly configuration: Configuration;
      /** Entries from here on are to stay in the journal. */
      readonly firstIndex: number;
      readonly carry: readonly LeaderLogRecord[];
    }
  /** Read a piece of the checkpoint at `index`. Answer `snapshotRead`. */
  | {
      readonly type: 'readSnapshot';
      readonly to: NodeId;
      readonly index: number;
      readonly offset: number;
      readonly maxBytes: number;
    }
  /**
   * Take in a piece of a snapshot from the leader; offset 0 begins anew. Answer `snapshotReceived`; after the last
   * piece, once it is durable with `carry` and restored, `installed`.
   */
  | {
      readonly type: 'receiveSnapshot';
      readonly index: number;
      readonly term: number;
      readonly configuration: Configuration;
      readonly offset: number;
      readonly data: Uint8Array;
      readonly done: boolean;
      readonly carry: readonly LeaderLogRecord[];
    }
  /** Another member says that this server was removed. It takes part again if a leader turns to it after all. */
  | { readonly type: 'removed' }
  /** Stop taking in the snapshot at `index`: the log overtook it. */
  | { readonly type: 'abandonSnapshot'; readonly index: number };
