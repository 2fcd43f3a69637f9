/**
 * The interface between the Multi-Paxos machine, which does no I/O, and its host, which owns the journal, the transport
 * and the state machine.
 */
import type { NodeId } from '../../core/node-id.ts';
import type { TermHistory } from '../../host/consensus/history.ts';
import type { LogMachineCommand, LogMachineOutput, Refusal } from '../../host/log/log-machine.ts';
import type { Membership } from '../../host/log/membership.ts';
import type { Ballot } from '../ballot.ts';
import type { LogEntry, MultiPaxosRecord } from './entry.ts';

/**
 * The commands that the host gives a Multi-Paxos machine, including the host's answers to the machine's requests.
 *
 * @group Machine
 */
export type MultiPaxosCommand =
  | LogMachineCommand<LogEntry>
  /** Answers `fetchCheckpoint`: the checkpoint is durable here, and the state machine was restored from it. */
  | { readonly type: 'installed'; readonly index: number; readonly membership: Membership }
  /** Answers `fetchCheckpoint`: the fetch failed. The leader will again tell this node what it lacks. */
  | { readonly type: 'installFailed' };

/** Why a request was refused. The request had no effect and will have none. @group Machine */
export type MultiPaxosRefusal = Exclude<Refusal, 'transferring' | 'noSuccessor' | 'timeout'>;

/** The current role of a node. Every node is also an acceptor and a learner. */
export type MultiPaxosRole = 'follower' | 'candidate' | 'leader';

/** The outputs of a Multi-Paxos machine: its decisions, and its requests to the host. @group Machine */
export type MultiPaxosOutput =
  | LogMachineOutput<LogEntry, MultiPaxosRefusal>
  /** A proposal got `index` and the following log indexes, in `ballot`. It is not chosen yet. */
  | { readonly type: 'accepted'; readonly id: number; readonly index: number; readonly ballot: Ballot }
  /** The new membership. The host must be able to reach these members. */
  | { readonly type: 'membership'; readonly membership: Membership }
  /** Store the snapshot that the host took as a checkpoint. Answered by `compacted`, or by nothing if it failed. */
  | ({ readonly type: 'checkpoint' } & Checkpoint)
  /**
   * Fetch another member's checkpoint that covers at least `index`, store it, and restore the state machine from it.
   * Answer `installed` or `installFailed`, and apply nothing until then. `carry` replaces only the records written
   * before this output. The machine keeps writing during the download, and those records must survive.
   */
  | ({ readonly type: 'fetchCheckpoint'; readonly from: NodeId; readonly index: number } & Kept)
  /** The role or the leader changed. */
  | {
      readonly type: 'role';
      readonly role: MultiPaxosRole;
      readonly ballot: Ballot | null;
      readonly leader: NodeId | null;
    };

/** The records that the journal must keep along with a checkpoint. @group Machine */
export interface Kept {
  /** The number of the first vote to keep. */
  readonly keepFrom: number;
  /** Replaces the records other than votes that were written before this output. Later records must be kept. */
  readonly carry: readonly MultiPaxosRecord[];
}

/** How a snapshot is stored. @group Machine */
export interface Checkpoint extends Kept {
  readonly header: SnapshotHeader;
}

/** The metadata at the start of a checkpoint. @group Machine */
export interface SnapshotHeader {
  /** The last log index that the checkpoint covers. */
  readonly index: number;
  /** The first log index for which the journal keeps a vote; at most `index + 1`. */
  readonly firstIndex: number;
  /** How many votes were cast before the first vote that is kept. */
  readonly voteCount: number;
  /** The members, as of `index`. */
  readonly membership: Membership;
  /** The latest terms that the snapshot covers. @internal */
  readonly history?: TermHistory;
}
