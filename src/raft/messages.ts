/**
 * The messages of Raft's leader election. Figures refer to the Raft paper, and "thesis" to Diego Ongaro's dissertation.
 */
import type { LeaderLogMessage } from './leader-log/messages.ts';

/**
 * What Raft servers send each other. `term` is the sender's current term, except in {@link PreVote} and `Removed`;
 * introductions, which announce a journal's identity, have no term.
 *
 * @group Machine
 */
export type RaftMessage = PreVote | PreVoteReply | RequestVote | RequestVoteReply | LeaderLogMessage;

/** The messages of elections. */
export type VoteMessage = PreVote | PreVoteReply | RequestVote | RequestVoteReply;

/**
 * Asks whether the receiver would vote for the sender. Changes nothing at the receiver (thesis, section 9.6).
 *
 * @group Machine
 */
export interface PreVote {
  readonly type: 'preVote';
  /** The term that the sender would campaign in; its current term is one less. */
  readonly term: number;
  readonly lastLogIndex: number;
  readonly lastLogTerm: number;
}

/** Answers a {@link PreVote}. @group Machine */
export interface PreVoteReply {
  readonly type: 'preVoteReply';
  readonly term: number;
  /** The `term` of the pre-vote request that this answers. */
  readonly campaignTerm: number;
  readonly granted: boolean;
}

/** Asks for a vote (figure 2, RequestVote). @group Machine */
export interface RequestVote {
  readonly type: 'requestVote';
  readonly term: number;
  readonly lastLogIndex: number;
  readonly lastLogTerm: number;
  /**
   * Whether the leader asked for this campaign. If so, the receiver does not refuse its vote just because it knows a
   * leader (thesis, section 4.2.3).
   */
  readonly transfer: boolean;
}

/** Answers a {@link RequestVote}. @group Machine */
export interface RequestVoteReply {
  readonly type: 'requestVoteReply';
  readonly term: number;
  readonly voteGranted: boolean;
}
