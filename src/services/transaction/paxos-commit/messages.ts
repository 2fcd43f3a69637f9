/** The messages and journal records of Paxos Commit. Phase numbers are those of classic Paxos. */
import type { NodeId } from '../../../core/node-id.ts';
import type { Ballot } from '../../../paxos/ballot.ts';
import type { CommitDecision, HeuristicOutcome, Vote } from '../commit/participant.ts';

/** The leader and participants of a transaction. */
export interface Roles {
  /** The node that was asked to commit. It learns what is chosen in ballot 0. */
  readonly leader: NodeId;
  readonly participants: readonly NodeId[];
  /** The identities of the acceptors' journals when the transaction began, in order of their ids; `null` if unknown. */
  readonly journals?: readonly (number | null)[];
}

/**
 * The votes that an acceptor has accepted in one ballot, in the order of the participants. A `ballot` of `null` is
 * ballot 0, in which each participant proposes its own vote, so a vote may be missing.
 */
export interface Accepted {
  readonly ballot: Ballot | null;
  readonly votes: readonly (Vote | null)[];
}

interface TransactionMessage {
  readonly transaction: string;
  /** The identity of the sender's journal, if the sender is an acceptor. */
  readonly journal?: number;
  /** Set if the sender, or a node that it has heard from, may have evicted outcomes from its history. */
  readonly forgetful?: boolean;
}

/** A message that may reach a node that does not know the transaction yet. */
interface WithRoles extends TransactionMessage {
  readonly roles: Roles;
}

/** The leader asks a participant to prepare and vote. */
export interface Prepare extends WithRoles {
  readonly type: 'prepare';
  /** The acceptors to send the vote to: a majority at first, and all acceptors when the leader asks again. */
  readonly acceptors: readonly NodeId[];
}

/**
 * Phase 2a of ballot 0, from a participant to an acceptor. A `no` goes to the leader: it needs no acceptor to abort.
 */
export interface Voted extends WithRoles {
  readonly type: 'vote';
  readonly vote: Vote;
}

/** Phase 1a, for the votes of all participants at once. */
export interface Begin extends WithRoles {
  readonly type: 'begin';
  readonly ballot: Ballot;
}

/** Phase 1b: the acceptor promises to take part in no lower ballot, and reports the votes that it has accepted. */
export interface PromiseReply extends TransactionMessage {
  readonly type: 'promise';
  readonly ballot: Ballot;
  readonly accepted: Accepted;
}

/** Phase 2a of a higher ballot. */
export interface Propose extends WithRoles {
  readonly type: 'propose';
  readonly ballot: Ballot;
  readonly votes: readonly Vote[];
}

/** Phase 2b, for the votes of all participants at once. */
export interface AcceptedReply extends TransactionMessage {
  readonly type: 'accepted';
  readonly ballot: Ballot | null;
  readonly votes: readonly Vote[];
}

/** An acceptor's refusal of a ballot that is lower than the ballot that it has promised. */
export interface Refused extends TransactionMessage {
  readonly type: 'refused';
  readonly ballot: Ballot;
  readonly promised: Ballot;
}

/** The decision. */
export interface End extends WithRoles {
  readonly type: 'end';
  readonly decision: CommitDecision;
}

/** The acknowledgement of {@link End}: the sender has finished its work. */
export interface Ended extends TransactionMessage {
  readonly type: 'ended';
  readonly heuristic: HeuristicOutcome | null;
  /** Set only in a message that exchanges journal identities: whether the sender requests the receiver's identity. */
  readonly asks?: boolean;
}

/** All nodes have ended the transaction, so it can be forgotten. */
export interface Forget extends TransactionMessage {
  readonly type: 'forget';
  readonly decision: CommitDecision;
}

/** What the nodes of a `PaxosCommitMachine` send each other. */
export type PaxosCommitMessage =
  | Prepare
  | Voted
  | Begin
  | PromiseReply
  | Propose
  | AcceptedReply
  | Refused
  | End
  | Ended
  | Forget;

/** A journal record of Paxos Commit. */
export type PaxosCommitRecord =
  /** The local participant is prepared. */
  | { readonly type: 'voted'; readonly transaction: string; readonly roles: Roles; readonly vote: Vote }
  /** The local acceptor's durable state. On a node that is not an acceptor, the highest ballot that it has started. */
  | {
      readonly type: 'accepted';
      readonly transaction: string;
      readonly roles: Roles;
      readonly promised: Ballot | null;
      readonly accepted: Accepted;
    }
  /**
   * The local participant has committed or aborted; or the node that was asked to commit knows that the transaction is
   * committed.
   */
  | {
      readonly type: 'ended';
      readonly transaction: string;
      readonly roles: Roles;
      readonly decision: CommitDecision;
      readonly heuristic: HeuristicOutcome | null;
    }
  /**
   * All nodes have ended the transaction. `isCommitted` means that this node was its original leader and remembers the
   * commit.
   */
  | {
      readonly type: 'forgotten';
      readonly transaction: string;
      readonly isCommitted: boolean;
      /** If set, the record only stores the identity of this journal. */
      readonly journal?: number;
      /** If set, the record only stores that the transaction of this name was aborted. */
      readonly aborted?: string;
      /** The outcome that this node remembers as a participant or an acceptor. */
      readonly outcome?: CommitDecision;
      /** Set if `outcome` is a commit that this node does not know at first hand. */
      readonly unproven?: boolean;
      /** If set, the record only stores that a peer may have evicted outcomes from its history. */
      readonly forgetful?: boolean;
    };
