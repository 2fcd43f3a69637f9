import type { Machine } from '../../../core/machine.ts';
import type { NodeId } from '../../../core/node-id.ts';
import type { CommitDecision, HeuristicOutcome, Vote } from './participant.ts';

/** The input from a `CommitNode` to its protocol machine: requests, and answers to the machine's outputs. */
export type CommitCommand =
  /**
   * A program wants a transaction committed. The answer is `decided` or `refused`, even if it is already in progress or
   * has ended. The participants are distinct and in ascending order, at least one.
   */
  | {
      readonly type: 'commit';
      readonly transaction: string;
      /**
       * A random number that distinguishes this attempt from other attempts at the same transaction, even across
       * restarts.
       */
      readonly attempt: number;
      readonly participants: readonly NodeId[];
    }
  /** What the local participant answered to `prepare`. */
  | { readonly type: 'voted'; readonly transaction: string; readonly vote: Vote }
  /** The local participant has done what `end` asked; `heuristic` if it had ended by other means. */
  | { readonly type: 'ended'; readonly transaction: string; readonly heuristic: HeuristicOutcome | null }
  /** The decision log has this decision, which may differ from the one that was proposed. */
  | (DecisionRecord & { readonly type: 'recorded' })
  /** The operator's choice replaces a decision that was lost with a journal. Only the built-in protocols get this. */
  | { readonly type: 'settled'; readonly transaction: string; readonly decision: CommitDecision }
  /** The local participant had this transaction prepared when the node opened. Comes before all other inputs. */
  | { readonly type: 'found'; readonly transaction: string };

/** A request from a protocol machine to its `CommitNode`. */
export type CommitOutput =
  /** The local participant must prepare and vote. */
  | { readonly type: 'prepare'; readonly transaction: string }
  /**
   * The local participant must commit or abort. The node waits for any `prepare` in progress, whose vote comes first.
   */
  | { readonly type: 'end'; readonly transaction: string; readonly decision: CommitDecision }
  /** The answer to `commit`: this is durable, and will happen everywhere. */
  | { readonly type: 'decided'; readonly transaction: string; readonly decision: CommitDecision }
  /** The answer to `commit`: the transaction was not started, because too many are open. */
  | { readonly type: 'refused'; readonly transaction: string; readonly limit: number }
  /** The decision log must record this decision, unless it already has one. The answer is `recorded`. */
  | (DecisionRecord & { readonly type: 'record' })
  /** All participants have committed, so that no node will ask the decision log. */
  | { readonly type: 'forget'; readonly transaction: string }
  /** A participant did not do what was decided. */
  | { readonly type: 'heuristic'; readonly report: HeuristicReport };

/**
 * Extra outputs of the built-in machines, which report that records of a transaction are missing. The loss of a journal
 * is detected through a random id that is stored in it.
 */
export type MissingRecords =
  /** The answer to `commit` if the attempt has ended, but an earlier one may have ended differently and been forgotten. */
  | { readonly type: 'unproven'; readonly transaction: string }
  /** The decision is lost. If an operator has settled the transaction on this node, the answer is `settled`. */
  | { readonly type: 'undecidable'; readonly transaction: string }
  | { readonly type: 'journalLost'; readonly transaction: string; readonly acceptor: NodeId }
  /** This coordinator began the transaction with a different journal, so it cannot answer the participant. */
  | { readonly type: 'decisionLost'; readonly transaction: string; readonly participant: NodeId }
  /** This coordinator began the transaction with a decision log, and cannot answer the participant without that log. */
  | { readonly type: 'logMissing'; readonly transaction: string; readonly participant: NodeId };

/** Reports a participant whose outcome differs from the transaction's decision. An operator must repair the data. */
export interface HeuristicReport {
  readonly transaction: string;
  readonly participant: NodeId;
  /** What was decided. */
  readonly decision: CommitDecision;
  /** What the participant did. */
  readonly outcome: HeuristicOutcome;
}

/** A failing operation that a `CommitNode` keeps retrying. */
export interface CommitProblem {
  /** The affected transaction; `null` if all are affected. */
  readonly transaction: string | null;
  /** What fails, and why. */
  readonly message: string;
}

/** What a protocol knows of the transactions on a node. */
export interface CommitStatus {
  /** How many transactions this node coordinates that have not yet ended on all participants. */
  readonly coordinating: number;
  /** The transactions that are prepared here and whose decision is not known here: they keep their locks. */
  readonly inDoubt: readonly string[];
  /** The transactions that wait for other nodes. Custom protocols may omit this field. */
  readonly waiting?: readonly WaitingTransaction[];
}

/** A transaction that is blocked on a node until other nodes answer. */
export interface WaitingTransaction {
  readonly transaction: string;
  /**
   * `coordinator`: the node waits for votes, or for others to finish the transaction. `participant`: the node waits for
   * the decision, and keeps its locks.
   */
  readonly role: 'coordinator' | 'participant';
  readonly waitsFor: readonly NodeId[];
}

/**
 * An atomic commit protocol, for the `protocol` option of a `CommitNode`.
 *
 * @typeParam Message - what nodes send each other
 * @typeParam Write - the records of its journal: plain data
 * @typeParam State - plain data
 */
export interface CommitProtocol<Message, Write, State> {
  /** The protocol's name. It names the transport channel and the journal group, unless the option `group` is set. */
  readonly name: string;
  /** The state of a node that has never run. */
  initialState(id: NodeId): State;
  /** Applies a journal record to a state. */
  replay(state: State, record: Write): void;
  /**
   * Creates a machine that resumes from `state` and changes it in place.
   *
   * @param identity - a random number from the `CommitNode`, with which the protocol may mark a new journal
   */
  create(id: NodeId, state: State, identity?: number): Machine<Message, CommitCommand, CommitOutput, Write, State>;
  /** Parses an untrusted value into a new message. Returns `undefined` if it is not a valid message. */
  parseMessage(value: unknown): Message | undefined;
  /** Parses a value from a journal. Returns `undefined` if it is not a valid record. */
  parseRecord(value: unknown): Write | undefined;
  /**
   * Returns records that rebuild the durable part of the state. From time to time, the node replaces the journal's
   * contents with these records.
   */
  recordsOf(state: State): Iterable<Write>;
  /** Summarizes a state as a status. */
  status(state: State): CommitStatus;
  /** The outcome of a transaction, if the state has it. It need not be durable yet. */
  outcome?(state: State, transaction: string): CommitDecision | undefined;
  /** Where decisions are recorded, if the machine emits `record` outputs. */
  readonly decisions?: DecisionLog;
  /** The acceptors. All nodes must have the same list. @internal */
  readonly acceptors?: readonly NodeId[];
}

/** Any {@link CommitProtocol}. */
export type AnyCommitProtocol = CommitProtocol<unknown, unknown, unknown>;

/** How a transaction ends, as a {@link DecisionLog} keeps it. */
export interface DecisionRecord {
  readonly transaction: string;
  /** Distinguishes this attempt from other attempts at the same transaction. */
  readonly attempt: number;
  readonly decision: CommitDecision;
  /** The nodes that must receive the decision. */
  readonly participants: readonly NodeId[];
}

/**
 * A shared log of decisions that lets one coordinator take over from another. The first record of a transaction wins.
 * Use `replicatedDecisions`, or implement it on a database that all coordinators can reach.
 */
export interface DecisionLog {
  /**
   * Records a decision unless the transaction already has one, and resolves with the winning decision. May be called
   * again.
   */
  record(decision: DecisionRecord): Promise<DecisionRecord>;
  /** Called once all participants have committed. The decision stays known for a while, for programs that ask again. */
  forget(transaction: string): Promise<void>;
  /** The transactions that were committed, but perhaps not by all participants yet. */
  unfinished(): Promise<readonly DecisionRecord[]>;
}

/** Builds a node's status from its waiting transactions. */
export function statusOf(transactions: Iterable<WaitingTransaction>): CommitStatus {
  const waiting = [...transactions];
  const inDoubt = waiting.filter(({ role }) => role === 'participant').map(({ transaction }) => transaction);
  return { coordinating: waiting.length - inDoubt.length, inDoubt, waiting };
}
