import type { Introduction, IntroductionReply } from '../admission.js';
import type { Configuration, Entry } from './entry.js';

export type { Introduction, IntroductionReply };

/**
 * What servers tell each other about their log. `term` is the sender's current term, except in {@link Removed};
 * introductions have none.
 *
 * @group Machine
 */
export type LeaderLogMessage =
  | AppendEntries
  | AppendEntriesReply
  | InstallSnapshot
  | InstallSnapshotReply
  | TimeoutNow
  | ReadIndex
  | ReadIndexReply
  | Introduction
  | IntroductionReply
  | Removed;

/** Replicates entries, tells the commit index, and serves as heartbeat (figure 2, AppendEntries). @group Machine */
export interface AppendEntries {
  readonly type: 'appendEntries';
  readonly term: number;
  readonly prevLogIndex: number;
  readonly prevLogTerm: number;
  readonly entries: readonly Entry[];
  readonly leaderCommit: number;
  /**
   * The number of the heartbeat round that this belongs to, 0 for none. A heartbeat is answered at once and confirms
   * that the sender still leads; without a round and without entries, success needs no answer.
   */
  readonly round: number;
}

/** Answers {@link AppendEntries}. @group Machine */
export type AppendEntriesReply = AppendAccepted | AppendRejected;

/** The receiver's log equals the leader's up to `matchIndex`, and is durable that far. @group Machine */
export interface AppendAccepted {
  readonly type: 'appendEntriesReply';
  readonly success: true;
  readonly term: number;
  readonly matchIndex: number;
  readonly round: number;
}

/**
 * The receiver's log does not contain the previous entry; the hint lets the leader skip a whole term at a time.
 *
 * @group Machine
 */
export interface AppendRejected {
  readonly type: 'appendEntriesReply';
  readonly success: false;
  readonly term: number;
  /** The previous index that was refused. */
  readonly prevLogIndex: number;
  /** The term of the receiver's entry there; 0 when its log is shorter. */
  readonly conflictTerm: number;
  /** The first index that the receiver has of that term; behind its last entry when its log is shorter. */
  readonly conflictIndex: number;
  readonly round: number;
}

/** A piece of a snapshot (figure 13, InstallSnapshot). @group Machine */
export interface InstallSnapshot {
  readonly type: 'installSnapshot';
  readonly term: number;
  readonly lastIncludedIndex: number;
  readonly lastIncludedTerm: number;
  readonly configuration: Configuration;
  readonly offset: number;
  readonly data: Uint8Array;
  readonly done: boolean;
}

/** Answers {@link InstallSnapshot}. @group Machine */
export interface InstallSnapshotReply {
  readonly type: 'installSnapshotReply';
  readonly term: number;
  readonly lastIncludedIndex: number;
  /** How many bytes of it the receiver has. */
  readonly offset: number;
  /** Whether the receiver's state covers `lastIncludedIndex` durably. */
  readonly installed: boolean;
}

/**
 * The leader hands over: the receiver, whose log is complete, campaigns at once (thesis, section 3.10).
 *
 * @group Machine
 */
export interface TimeoutNow {
  readonly type: 'timeoutNow';
  readonly term: number;
}

/**
 * A server that does not lead asks for an index from which its reads are linearizable (thesis, section 6.4).
 *
 * @group Machine
 */
export interface ReadIndex {
  readonly type: 'readIndex';
  readonly term: number;
  /** Distinguishes this run of the sender from earlier runs, whose answers must not confirm this run's reads. */
  readonly incarnation: number;
  /** Numbers the questions of the run. */
  readonly ask: number;
}

/** Answers a {@link ReadIndex}, and so all questions of that run with smaller numbers. @group Machine */
export interface ReadIndexReply {
  readonly type: 'readIndexReply';
  readonly term: number;
  readonly incarnation: number;
  readonly ask: number;
  readonly index: number;
}

/**
 * Tells a server that asks for votes that it is not a member. It may have been removed while it was down.
 *
 * @group Machine
 */
export interface Removed {
  readonly type: 'removed';
  /** The last entry that the sender knows to be committed. As of this entry, the receiver is not a member. */
  readonly index: number;
  /** The term of that entry. */
  readonly term: number;
}
