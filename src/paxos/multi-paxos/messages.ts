import type { Introduction, IntroductionReply } from '../../host/consensus/admission.ts';
import type { EntryOrigin } from '../../host/consensus/history.ts';
import type { Ballot } from '../ballot.ts';
import type { LogEntry, Vote } from './entry.ts';

export type { Introduction, IntroductionReply };

/**
 * Phase 1a, for all log indexes from `from` on: asks an acceptor to promise this ballot and to report its votes.
 *
 * @group Machine
 */
export interface Prepare {
  readonly type: 'prepare';
  readonly ballot: Ballot;
  readonly from: number;
  /**
   * Makes this a pre-vote, which changes nothing on the acceptor. A `request` asks whether the acceptor would promise.
   * If so, the acceptor sends the message back as `granted`.
   */
  readonly preVote?: 'request' | 'granted';
}

/** Phase 1b: the sender promises to accept nothing below this ballot, and reports its votes. */
export interface Promised {
  readonly type: 'promised';
  readonly ballot: Ballot;
  /** The log index at which `votes` begins. */
  readonly from: number;
  /**
   * The votes from the index `from` on, in ascending order; indexes without a vote are left out. An entry that is read
   * back from the journal is known to be chosen, and is reported with the promised ballot.
   */
  readonly votes: readonly Vote[];
  /** The log index from which to request the remaining votes; `null` if there are no more. */
  readonly next: number | null;
}

/**
 * Phase 2a, for several log indexes. Without entries, it is a heartbeat or announces the chosen index.
 *
 * @group Machine
 */
export interface Accept {
  readonly type: 'accept';
  readonly ballot: Ballot;
  /** The entries to accept, in ascending order of index, without gaps. */
  readonly entries: readonly LogEntry[];
  /** All entries up to this index are chosen. */
  readonly chosenIndex: number;
  /** The number of the heartbeat round; 0 if this is not a heartbeat. Heartbeats are answered at once. */
  readonly round: number;
  /**
   * The index and ballot of a chosen entry that the leader has compacted, for the receiver to compare with its log.
   *
   * @internal
   */
  readonly origin?: EntryOrigin;
}

/** Phase 2b: an acceptor reports how far it has accepted entries. */
export interface Accepted {
  readonly type: 'accepted';
  readonly ballot: Ballot;
  /** Each entry up to this index is durable, and either accepted in this ballot or known to be chosen. */
  readonly acceptedIndex: number;
  readonly round: number;
}

/** Rejects a ballot that is too low, so that its proposer need not wait for a timeout. */
export interface Refused {
  readonly type: 'refused';
  /** The ballot that was refused. */
  readonly ballot: Ballot;
  /** The ballot that the sender has promised. */
  readonly promised: Ballot;
}

/**
 * Tells a member that the entries it lacks are gone from the sender's journal, so it must fetch the checkpoint.
 *
 * @group Machine
 */
export interface Truncated {
  readonly type: 'truncated';
  readonly ballot: Ballot;
  /** The checkpoint covers the log at least up to this index. */
  readonly snapshotIndex: number;
}

/** Another member asks the leader for an index from which its own reads are linearizable. */
export interface ReadIndex {
  readonly type: 'readIndex';
  /** The sequence number of this request within the sender's incarnation. */
  readonly ask: number;
  /** Changes at each restart of the sender. */
  readonly incarnation: number;
}

/** The leader's answer to a read request. It is valid for all reads that began before the request. */
export interface ReadIndexReply {
  readonly type: 'readIndexReply';
  readonly ask: number;
  readonly incarnation: number;
  readonly index: number;
}

/** The messages that Multi-Paxos nodes exchange. @group Machine */
export type MultiPaxosMessage =
  | Prepare
  | Promised
  | Accept
  | Accepted
  | Refused
  | Truncated
  | ReadIndex
  | ReadIndexReply
  | Introduction
  | IntroductionReply;
