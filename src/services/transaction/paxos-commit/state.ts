/** The state of a Paxos Commit node, and its conversion to and from journal records. */
import type { NodeId } from '../../../core/node-id.ts';
import { seedRandom, streamOf, type RandomState } from '../../../core/random.ts';
import { compareBallots, type Ballot } from '../../../paxos/ballot.ts';
import { emptyHistory, findInHistory, historyEntries, type CommitHistory } from '../commit/commit-history.ts';
import { mayHaveForgotten, outcomeOf, recordOutcome, recordWitnessed, type Witnessed } from '../commit/outcomes.ts';
import type { CommitDecision, HeuristicOutcome, Vote } from '../commit/participant.ts';
import type { WaitingTransaction } from '../commit/protocol.ts';
import type { Accepted, PaxosCommitMessage, PaxosCommitRecord, Roles } from './messages.ts';

/** One ballot of a leader: an attempt to learn the chosen votes, or to have votes chosen. */
export interface Attempt {
  /** The ballot; `null` for ballot 0, in which the participants propose. */
  readonly ballot: Ballot | null;
  /** What acceptors had accepted when they promised the ballot. */
  readonly promises: Record<NodeId, Accepted>;
  /** The proposed votes; `null` until they are determined. */
  votes: readonly Vote[] | null;
  /** The acceptors that have accepted. */
  readonly acceptors: NodeId[];
  /** In ballot 0: the earliest time at which another node may take over. */
  unrivalledUntil?: number;
}

/** The state of the local participant's work. Also `idle` if this node is not a participant. */
export type Work = 'idle' | 'preparing' | 'prepared' | 'ending' | 'ended';

/** A node's state for one transaction. */
export interface Transaction {
  readonly name: string;
  readonly roles: Roles;
  /** Whether the journal has records of the transaction, so that forgetting it must also be recorded. */
  recorded: boolean;

  work: Work;
  /** The local participant's vote. `null` before it votes, and after a `no`, which need not be stored. */
  vote: Vote | null;
  /** The acceptors to send the vote to. */
  voteTo: readonly NodeId[];
  heuristic: HeuristicOutcome | null;
  /** The node that sent the decision. It gets an acknowledgement when the local participant has finished. */
  informant: NodeId | null;

  /** The highest ballot that this node has promised as an acceptor, or started as a leader. */
  promised: Ballot | null;
  accepted: Accepted;

  /** Whether a local caller is waiting for the decision. */
  asked: boolean;
  /** This node's current attempt as leader, until there is a decision. */
  attempt: Attempt | null;
  /** How often this node has resent its current request or the decision. */
  attempts: number;
  /** The highest competing ballot that an acceptor has reported in a refusal. */
  outbid: Ballot | null;
  /** The acceptors that have answered from a different journal than `roles` lists. */
  replaced?: readonly NodeId[];
  decision: CommitDecision | null;
  /** Whether this node has counted the votes of ballot 0, which no late acceptor can repeat. */
  isFirstBallot?: boolean;
  /** The nodes that have not yet acknowledged the decision that this node announced. */
  owing: NodeId[] | null;
}

/** The state of a `PaxosCommitMachine`: plain data. */
export interface PaxosCommitState {
  /** The open transactions, by name. */
  readonly transactions: Record<string, Transaction>;
  /** The number of entries in `transactions`, cached because counting is slow. */
  openCount: number;
  /** The most recent transactions that this node was asked to commit, and that were committed and have ended. */
  remembered: CommitHistory<true>;
  /** The most recent transactions that this node was asked to commit, and that the acceptors aborted. */
  aborted?: CommitHistory<true>;
  /** @internal The most recent outcomes that this node learned as a participant or an acceptor. */
  witnessed?: CommitHistory<Witnessed>;
  /** @internal Whether a peer has said that it may have evicted outcomes from its history. */
  hasForgetfulPeer?: boolean;
  /** The time of each transaction's next timer, by transaction name. */
  readonly timers: Record<string, number>;
  /** The earliest time at which a timer can be due. */
  wakeAt: number;
  /** Nodes that are out of reach, as far as the transport knows. */
  away: readonly NodeId[];
  /** The number of journal writes since the node started. `storedCount` says how many of them are durable. */
  writeCount: number;
  storedCount: number;
  /** Messages from this node to itself that wait until earlier writes are durable. */
  readonly toSelf: { readonly message: PaxosCommitMessage; readonly after: number }[];
  /** The random state that decides which node takes over first. */
  readonly random: RandomState;
  /** On an acceptor: the identity of its journal. */
  journal?: number;
  /** The last known journal of each acceptor, and when to ask them again. Not stored. */
  journals?: { readonly known: Record<NodeId, number>; askAt: number };
}

/**
 * The placeholder transaction name in messages and records that concern no open transaction. Stored format: it
 * includes a random part, so that no real transaction has this name.
 */
export const NO_TRANSACTION = '(journal-9c41e7b05d3a)';

/** The record that stores the identity of a journal. */
export function identityRecord(journal: number): PaxosCommitRecord {
  return { type: 'forgotten', transaction: NO_TRANSACTION, isCommitted: false, journal };
}

/** The record that stores `hasForgetfulPeer`. */
export const FORGETFUL_RECORD: PaxosCommitRecord = {
  type: 'forgotten',
  transaction: NO_TRANSACTION,
  isCommitted: false,
  forgetful: true,
};

/** The record that remembers an abort. Stored format: it is a `forgotten` record. */
export function abortRecord(aborted: string): PaxosCommitRecord {
  return { type: 'forgotten', transaction: NO_TRANSACTION, isCommitted: false, aborted };
}

/** The state of a node whose journal is empty. */
export function initialState(id: NodeId): PaxosCommitState {
  return {
    transactions: {},
    openCount: 0,
    remembered: emptyHistory(),
    timers: {},
    wakeAt: -Infinity,
    away: [],
    writeCount: 0,
    storedCount: 0,
    toSelf: [],
    random: seedRandom(0, streamOf(id)),
  };
}

/** Creates the initial state of a transaction. */
export function newTransaction(name: string, roles: Roles): Transaction {
  return {
    name,
    roles,
    recorded: false,
    work: 'idle',
    vote: null,
    voteTo: [],
    heuristic: null,
    informant: null,
    promised: null,
    accepted: { ballot: null, votes: roles.participants.map(() => null) },
    asked: false,
    attempt: null,
    attempts: 0,
    outbid: null,
    decision: null,
    owing: null,
  };
}

/** Applies one journal record to the state, in place. */
export function replay(state: PaxosCommitState, record: PaxosCommitRecord): void {
  const { transactions, timers } = state;
  const name = record.transaction;
  if (record.type === 'forgotten' && record.journal !== undefined) return void (state.journal = record.journal);
  if (record.type === 'forgotten' && record.forgetful === true) return void (state.hasForgetfulPeer = true);
  if (record.type === 'forgotten' && record.aborted !== undefined)
    return recordOutcome(state, record.aborted, 'aborted');
  if (record.type === 'forgotten') return forget(state, record);
  if (transactions[name] === undefined) state.openCount++;
  const tx = (transactions[name] ??= newTransaction(name, record.roles));
  tx.recorded = true;
  timers[name] = -Infinity;
  if (record.type === 'voted') {
    tx.vote = record.vote;
    if (tx.work !== 'ended') tx.work = record.vote === 'yes' ? 'prepared' : 'ended';
  } else if (record.type === 'accepted') {
    // A checkpoint may be newer than the records that follow it.
    if (compareBallots(record.promised, tx.promised) < 0) return;
    tx.promised = record.promised;
    tx.accepted = record.accepted;
  } else {
    tx.work = 'ended';
    tx.decision = record.decision;
    tx.heuristic = record.heuristic;
  }
}

/** Drops a transaction that has ended everywhere. */
function forget(
  state: PaxosCommitState,
  { transaction: name, isCommitted, outcome, unproven }: PaxosCommitRecord & { type: 'forgotten' },
): void {
  if (state.transactions[name] !== undefined) state.openCount--;
  delete state.transactions[name];
  delete state.timers[name];
  if (isCommitted) recordOutcome(state, name, 'committed');
  else if (outcome !== undefined) recordWitnessed(state, name, unproven === true ? 'unproven' : outcome);
}

/** Whether the history of finished transactions has an outcome for this transaction. */
export function hasRememberedDecision(state: PaxosCommitState, name: string): boolean {
  return outcomeOf(state, name) !== undefined;
}

/** The outcome of an open or finished transaction, if this node knows it. */
export function paxosOutcome(state: PaxosCommitState, name: string): CommitDecision | undefined {
  return outcomeOf(state, name) ?? state.transactions[name]?.decision ?? undefined;
}

/** Whether this node or a peer may have evicted outcomes, so that a transaction can be decided a second time. */
export function isForgetful(state: PaxosCommitState): boolean {
  return state.hasForgetfulPeer === true || mayHaveForgotten(state);
}

/** Whether an open transaction's commit may be a second decision. A node that has voted would know of a first one. */
export function isUnprovenCommit(state: PaxosCommitState, { decision, vote, isFirstBallot }: Transaction): boolean {
  return decision === 'committed' && vote === null && isFirstBallot !== true && isForgetful(state);
}

/**
 * The outcome to report to a program. An acceptor that was away can take over a transaction that all others have
 * ended and forgotten, and get the other outcome chosen. So among forgetful nodes an abort proves nothing, and a commit
 * must be known at first hand.
 */
export function provenOutcome(state: PaxosCommitState, name: string): CommitDecision | undefined {
  const decision = paxosOutcome(state, name);
  if (decision === undefined) return undefined;
  if (decision === 'aborted') return isForgetful(state) ? undefined : decision;
  const isUnproven = hasRememberedDecision(state, name)
    ? findInHistory(state.witnessed, name) === 'unproven'
    : isUnprovenCommit(state, state.transactions[name]!);
  return isUnproven ? undefined : decision;
}

/** Returns records that rebuild the durable part of the state. */
export function* recordsOf(state: PaxosCommitState): Generator<PaxosCommitRecord> {
  const { transactions, remembered, aborted, witnessed, journal } = state;
  if (journal !== undefined) yield identityRecord(journal);
  if (state.hasForgetfulPeer === true) yield FORGETFUL_RECORD;
  for (const [transaction] of historyEntries(remembered)) {
    yield { type: 'forgotten', transaction, isCommitted: true };
  }
  for (const [transaction] of historyEntries(aborted)) yield abortRecord(transaction);
  for (const [transaction, outcome] of historyEntries(witnessed)) {
    const fields = outcome === 'unproven' ? ({ outcome: 'committed', unproven: true } as const) : { outcome };
    yield { type: 'forgotten', transaction, isCommitted: false, ...fields };
  }
  for (const tx of Object.values(transactions)) {
    const { name: transaction, roles, recorded, work, vote, promised, accepted, decision, heuristic } = tx;
    if (!recorded) continue;
    yield { type: 'accepted', transaction, roles, promised, accepted };
    if (vote !== null) yield { type: 'voted', transaction, roles, vote };
    if (work === 'ended' && decision !== null) yield { type: 'ended', transaction, roles, decision, heuristic };
  }
}

/** The transactions that wait for other nodes. All acceptors are listed, though a majority is enough to continue. */
export function* waitingTransactions(
  state: PaxosCommitState,
  acceptors: readonly NodeId[],
): Generator<WaitingTransaction> {
  for (const { name: transaction, work, decision, attempt, owing } of Object.values(state.transactions)) {
    if (attempt !== null || owing !== null) yield { transaction, role: 'coordinator', waitsFor: owing ?? acceptors };
    if (work === 'prepared' && decision === null) yield { transaction, role: 'participant', waitsFor: acceptors };
  }
}
