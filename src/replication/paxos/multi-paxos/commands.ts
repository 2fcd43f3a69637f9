import type { NodeId } from '../../../base/core/node-id.js';
import type { LogMachineCommand, LogMachineOutput, Refusal } from '../../log/log-machine.js';
import type { Membership } from '../../log/membership.js';
import type { Ballot } from '../ballot.js';
import type { LogEntry, MultiPaxosRecord } from './entry.js';

/**
 * The commands that the host gives a Multi-Paxos machine, including the host's answers to the machine's requests.
 *
 * @group Machine
 */
export type MultiPaxosCommand =
  | LogMachineCommand<LogEntry>
  /** Answers `fetchCheckpoint`: it is durable here, and the state machine restored from it. */
  | { readonly type: 'installed'; readonly index: number; readonly membership: Membership }
  /** Answers `fetchCheckpoint`: it could not be had. The leader will say again what it lacks. */
  | { readonly type: 'installFailed' };

/** Why a request was refused. It had no effect and will have none. @group Machine */
export type MultiPaxosRefusal = Exclude<Refusal, 'transferring' | 'noSuccessor' | 'timeout'>;

/** The current role of a node. Every node is also an acceptor and a learner. */
export type MultiPaxosRole = 'follower' | 'candidate' | 'leader';

/** The outputs of a Multi-Paxos machine: its decisions, and its requests to the host. @group Machine */
export type MultiPaxosOutput =
  | LogMachineOutput<LogEntry, MultiPaxosRefusal>
  /** A proposal has its places: `index` and those that follow, proposed in `ballot`. Not yet chosen. */
  | { readonly type: 'accepted'; readonly id: number; readonly index: number; readonly ballot: Ballot }
  /** These are the members from here on: they have to be reached. */
  | { readonly type: 'membership'; readonly membership: Membership }
  /** Store the snapshot that the host took as a checkpoint. Answered by `compacted`, or by nothing if it failed. */
  | ({ readonly type: 'checkpoint' } & Checkpoint)
  /**
   * Get the checkpoint of another member, which covers `index` at least, make it the own one, and restore the state machine
   * from it. Answered by `installed` or `installFailed`; nothing is to be applied until then.
   */
  | ({ readonly type: 'fetchCheckpoint'; readonly from: NodeId; readonly index: number } & Kept)
  /** The role or the leader changed. */
  | {
      readonly type: 'role';
      readonly role: MultiPaxosRole;
      readonly ballot: Ballot | null;
      readonly leader: NodeId | null;
    };

/** What the journal is to keep besides a checkpoint. @group Machine */
export interface Kept {
  /** The number of the first vote that stays. */
  readonly keepFrom: number;
  readonly carry: readonly MultiPaxosRecord[];
}

/** How a snapshot is stored. @group Machine */
export interface Checkpoint extends Kept {
  readonly header: SnapshotHeader;
}

/** What a checkpoint begins with. @group Machine */
export interface SnapshotHeader {
  /** The last place that it covers. */
  readonly index: number;
  /** The first place of which the journal keeps a vote; at most `index + 1`. */
  readonly firstIndex: number;
  /** How many votes were cast before the first that is kept. */
  readonly voteCount: number;
  /** The members, as of `index`. */
  readonly membership: Membership;
}
