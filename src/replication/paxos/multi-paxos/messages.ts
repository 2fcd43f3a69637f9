import type { Introduction, IntroductionReply } from '../../consensus/admission.js';
import type { Ballot } from '../ballot.js';
import type { LogEntry, Vote } from './entry.js';

export type { Introduction, IntroductionReply };

/**
 * Phase 1a, for all places from `from` on at once: promise this ballot, and say what you accepted there.
 *
 * @group Machine
 */
export interface Prepare {
  readonly type: 'prepare';
  readonly ballot: Ballot;
  readonly from: number;
}

/** Phase 1b: nothing below the ballot will be accepted here any more. @group Machine */
export interface Promised {
  readonly type: 'promised';
  readonly ballot: Ballot;
  /** Where the votes begin. */
  readonly from: number;
  /**
   * The votes from there on, ascending by place; empty places have none. What is known to be chosen has the ballot that is
   * promised, since no vote can count for more.
   */
  readonly votes: readonly Vote[];
  /** Where the next question is to begin; `null` when these were all. */
  readonly next: number | null;
}

/** Phase 2a, for several places; without entries a heartbeat, or the news of what is chosen. @group Machine */
export interface Accept {
  readonly type: 'accept';
  readonly ballot: Ballot;
  /** Ascending by place, without gaps. */
  readonly entries: readonly LogEntry[];
  /** Everything up to here is chosen. */
  readonly chosenIndex: number;
  /** The number of the heartbeat round; 0 if this is not a heartbeat. Heartbeats are answered at once. */
  readonly round: number;
}

/** Phase 2b. @group Machine */
export interface Accepted {
  readonly type: 'accepted';
  readonly ballot: Ballot;
  /** For each place up to here: accepted in this ballot, or known to be chosen. Durable. */
  readonly acceptedIndex: number;
  readonly round: number;
}

/** The answer to a ballot that is too low, so that its proposer need not wait to find out. @group Machine */
export interface Refused {
  readonly type: 'refused';
  /** The one that was refused. */
  readonly ballot: Ballot;
  /** The one that was promised. */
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
  /** What the checkpoint covers at least. */
  readonly snapshotIndex: number;
}

/** Another member asks the leader for an index from which its own reads are linearizable. @group Machine */
export interface ReadIndex {
  readonly type: 'readIndex';
  /** Numbers the questions of a run. */
  readonly ask: number;
  /** Distinguishes the runs of the member that asks. */
  readonly incarnation: number;
}

/** The leader's answer: good for all reads that began before the question. @group Machine */
export interface ReadIndexReply {
  readonly type: 'readIndexReply';
  readonly ask: number;
  readonly incarnation: number;
  readonly index: number;
}

/** What the nodes of Multi-Paxos tell each other. @group Machine */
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
