/**
 * The replication messages that Raft, Zab and primary-backup share. Figures refer to the Raft paper, and "thesis" to
 * Diego Ongaro's dissertation.
 */
import type { Introduction, IntroductionReply } from '../../host/consensus/admission.ts';
import type { Configuration, Entry } from './entry.ts';

export type { Introduction, IntroductionReply };

/**
 * The messages that servers exchange about their log. `term` is the sender's current term, except in {@link Removed};
 * introductions, which announce a journal's identity, have no term.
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

/** Replicates entries, carries the commit index, and serves as a heartbeat (figure 2, AppendEntries). */
export interface AppendEntries {
  readonly type: 'appendEntries';
  readonly term: number;
  readonly prevLogIndex: number;
  readonly prevLogTerm: number;
  readonly entries: readonly Entry[];
  readonly leaderCommit: number;
  /**
   * The number of the heartbeat round; 0 if this is not a heartbeat. A heartbeat is answered at once, which confirms
   * that the sender still leads. A message with neither a round nor entries needs no answer if it is accepted.
   */
  readonly round: number;
}

/** Answers {@link AppendEntries}. */
export type AppendEntriesReply = AppendAccepted | AppendRejected;

/** The follower's log equals the leader's up to `matchIndex`, and is durable up to that index. */
export interface AppendAccepted {
  readonly type: 'appendEntriesReply';
  readonly success: true;
  readonly term: number;
  readonly matchIndex: number;
  readonly round: number;
  /** The last applied index. Only the preferred member of a failback sends it, in replies to heartbeats. @internal */
  readonly appliedIndex?: number | undefined;
}

/**
 * The follower's log does not contain the previous entry. The conflict fields let the leader skip a whole term at a
 * time.
 *
 * @group Machine
 */
export interface AppendRejected {
  readonly type: 'appendEntriesReply';
  readonly success: false;
  readonly term: number;
  /** The `prevLogIndex` of the rejected append. */
  readonly prevLogIndex: number;
  /** The term of the follower's entry at `prevLogIndex`; 0 if its log is too short. */
  readonly conflictTerm: number;
  /** The follower's first index in `conflictTerm`; one past its last entry if its log is too short. */
  readonly conflictIndex: number;
  readonly round: number;
}

/** A chunk of a snapshot (figure 13, InstallSnapshot). */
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

/** Answers {@link InstallSnapshot}. */
export interface InstallSnapshotReply {
  readonly type: 'installSnapshotReply';
  readonly term: number;
  readonly lastIncludedIndex: number;
  /** How many bytes of the snapshot the follower has. */
  readonly offset: number;
  /** Whether the follower has durably stored its state up to `lastIncludedIndex`. */
  readonly installed: boolean;
  /**
   * Says that the follower keeps chunks that arrive early, so that several may be in flight. Previous release: a leader
   * sends one chunk at a time without it.
   */
  readonly pipelined?: true;
}

/**
 * Transfers leadership: the receiver, whose log is complete, starts an election at once (thesis, section 3.10).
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
  /** Changes at each restart of the sender, so that replies to an earlier incarnation cannot confirm current reads. */
  readonly incarnation: number;
  /** The sequence number of this request within the sender's incarnation. */
  readonly ask: number;
}

/** Answers a {@link ReadIndex}, and also all earlier requests of the same incarnation. */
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
  /** The term of the entry at `index`. */
  readonly term: number;
}

/** Whether a message is an AppendEntries or InstallSnapshot request. */
export function isReplication(message: LeaderLogMessage): message is AppendEntries | InstallSnapshot {
  return message.type === 'appendEntries' || message.type === 'installSnapshot';
}
