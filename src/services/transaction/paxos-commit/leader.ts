/**
 * The leader role of Paxos Commit. In a transaction's state, `asked` means that a local caller awaits the decision,
 * `outbid` is the highest competing ballot, and `owing` lists the nodes that have not acknowledged the decision. No
 * other node takes over before `unrivalledUntil`.
 */
import type { NodeId } from '../../../core/node-id.ts';
import { ballotAbove, compareBallots } from '../../../paxos/ballot.ts';
import { majoritySize } from '../../../quorum/majority.ts';
import type { Vote } from '../commit/participant.ts';
import { persistPromise } from './acceptor.ts';
import {
  answerCaller,
  setRetryTimer,
  resetTakeoverTimer,
  openTransaction,
  output,
  sendImmediately,
  sendDurably,
  type PaxosCommit,
} from './context.ts';
import { announce, learnDecision, rememberAbort } from './ending.ts';
import { hasQuorum, ballotAfterLoss, checkJournal, currentJournals } from './journals.ts';
import type { Accepted, AcceptedReply, PromiseReply, Refused } from './messages.ts';
import { paxosOutcome, type Attempt, type Transaction } from './state.ts';

/** Handles a local request to commit. This node becomes the leader, unless the transaction already has one. */
export function commit(pc: PaxosCommit, transaction: string, participants: readonly NodeId[]): void {
  if (paxosOutcome(pc.state, transaction) !== undefined) return answerCaller(pc, transaction);
  const tx = pc.state.transactions[transaction];
  if (tx !== undefined) {
    tx.asked = true;
    return;
  }
  const created = openTransaction(pc, transaction, { leader: pc.id, participants, ...currentJournals(pc) });
  if (created === undefined) return output(pc, { type: 'refused', transaction, limit: pc.options.maxTransactions });
  created.asked = true;
  created.attempt = { ballot: null, promises: {}, votes: null, acceptors: [] };
  if (created.roles.journals !== undefined) created.attempt.unrivalledUntil = pc.now + pc.options.leaderTimeoutMs;
  sendRequests(pc, created);
}

/** Handles the retry timer: resends the requests, or starts a new ballot after `prepareTimeoutMs`. */
export function retryAttempt(pc: PaxosCommit, tx: Transaction): void {
  const { retryMs, prepareTimeoutMs } = pc.options;
  tx.attempts++;
  if (tx.attempt?.ballot === null && tx.attempts * retryMs >= prepareTimeoutMs) beginBallot(pc, tx);
  else sendRequests(pc, tx);
}

/**
 * Starts a new ballot because the leader or a participant is silent. The ballot is persisted before it is sent, so this
 * node cannot reuse it after a restart.
 */
export function beginBallot(pc: PaxosCommit, tx: Transaction): void {
  const ballot = ballotAbove(pc.id, tx.promised, tx.outbid, ballotAfterLoss(pc, tx));
  if (ballot === null) return resetTakeoverTimer(pc, tx);
  tx.attempt = { ballot, promises: {}, votes: null, acceptors: [] };
  tx.attempts = 0;
  persistPromise(pc, tx, ballot);
  sendRequests(pc, tx);
}

/** Sends the requests for the attempt's current phase. */
function sendRequests(pc: PaxosCommit, tx: Transaction): void {
  const { name: transaction, roles, attempts } = tx;
  const { ballot, votes } = tx.attempt!;
  const { acceptors } = pc.options;
  setRetryTimer(pc, tx);
  if (ballot === null) {
    const voteTo = attempts === 0 ? nearestMajority(pc, tx) : acceptors;
    for (const to of roles.participants)
      sendImmediately(pc, to, { type: 'prepare', transaction, roles, acceptors: voteTo });
  } else if (votes === null) {
    for (const to of acceptors) sendDurably(pc, to, { type: 'begin', transaction, roles, ballot });
  } else {
    for (const to of acceptors) sendImmediately(pc, to, { type: 'propose', transaction, roles, ballot, votes });
  }
}

/**
 * Picks a minimal majority of acceptors. Prefers reachable acceptors (those not in `state.away`), especially this node
 * and the participants, which need fewer messages.
 */
function nearestMajority({ id, options, state }: PaxosCommit, { roles }: Transaction): readonly NodeId[] {
  const distance = (acceptor: NodeId): number => {
    if (state.away.includes(acceptor)) return 3;
    if (acceptor === id) return 0;
    return roles.participants.includes(acceptor) ? 1 : 2;
  };
  const { acceptors } = options;
  return [...acceptors].sort((a, b) => distance(a) - distance(b)).slice(0, majoritySize(acceptors.length));
}

/** Phase 2a: once a majority has promised this ballot, proposes the votes that may already have been chosen. */
export function handlePromise(
  pc: PaxosCommit,
  from: NodeId,
  { transaction, ballot, accepted, journal }: PromiseReply,
): void {
  const tx = pc.state.transactions[transaction];
  const attempt = attemptOf(pc, tx, from, ballot);
  if (tx === undefined || attempt === null || attempt.votes !== null) return;
  if (accepted.votes.length !== tx.roles.participants.length) return;
  attempt.promises[from] = accepted;
  checkJournal(pc, tx, from, journal);
  if (!hasQuorum(pc, tx, Object.keys(attempt.promises))) return;
  const votes = votesToPropose(Object.values(attempt.promises));
  // If a majority has lost its journals, a missing vote may have been chosen all the same.
  if (votes.includes('no') && (tx.replaced?.length ?? 0) >= majoritySize(pc.options.acceptors.length))
    return output(pc, { type: 'undecidable', transaction });
  attempt.votes = votes;
  sendRequests(pc, tx);
}

/**
 * The votes of the highest reported ballot, since they may have been chosen. In ballot 0 only a participant proposes
 * its own vote. If no acceptor in the majority has that vote, it was not chosen, so "no" may be proposed.
 */
export function votesToPropose(promises: readonly Accepted[]): readonly Vote[] {
  const highest = promises.reduce((a, b) => (compareBallots(b.ballot, a.ballot) > 0 ? b : a));
  const voted = promises.filter(({ ballot }) => compareBallots(ballot, highest.ballot) === 0);
  return highest.votes.map((_, i) => voted.find(({ votes }) => votes[i] !== null)?.votes[i] ?? 'no');
}

/** Counts a phase 2b reply. The votes are chosen once a majority has accepted them in one ballot. */
export function handleAccepted(
  pc: PaxosCommit,
  from: NodeId,
  { transaction, ballot, votes, journal }: AcceptedReply,
): void {
  const tx = pc.state.transactions[transaction];
  const attempt = attemptOf(pc, tx, from, ballot);
  if (tx === undefined || attempt === null || attempt.acceptors.includes(from)) return;
  if (votes.length !== tx.roles.participants.length) return;
  attempt.acceptors.push(from);
  checkJournal(pc, tx, from, journal);
  if (!hasQuorum(pc, tx, attempt.acceptors)) return;
  if (ballot === null) tx.isFirstBallot = true;
  if (votes.includes('no')) rememberAbort(pc, transaction, tx.roles);
  learnDecision(pc, tx, votes.includes('no') ? 'aborted' : 'committed');
  // Read-only voters get the decision too. They keep a record until then, and could otherwise take over and abort a
  // transaction that all others have committed and forgotten.
  announce(pc, tx, []);
}

/** A participant has voted no: the transaction is aborted, whatever acceptors say. */
export function handleNoVote(pc: PaxosCommit, from: NodeId, transaction: string): void {
  const tx = pc.state.transactions[transaction];
  if (tx === undefined || tx.owing !== null) return;
  learnDecision(pc, tx, 'aborted');
  announce(pc, tx, [from]);
}

/** Abandons this attempt because another leader has a higher ballot. */
export function handleRefused(pc: PaxosCommit, from: NodeId, { transaction, ballot, promised }: Refused): void {
  const tx = pc.state.transactions[transaction];
  if (tx === undefined || attemptOf(pc, tx, from, ballot) === null) return;
  if (compareBallots(promised, tx.outbid) > 0) tx.outbid = promised;
  tx.attempt = null;
  resetTakeoverTimer(pc, tx);
}

/** The current attempt, if the reply comes from an acceptor and matches the attempt's ballot. */
function attemptOf(
  { options }: PaxosCommit,
  tx: Transaction | undefined,
  from: NodeId,
  ballot: Attempt['ballot'],
): Attempt | null {
  const attempt = tx?.attempt ?? null;
  if (attempt === null || compareBallots(attempt.ballot, ballot) !== 0) return null;
  return options.acceptors.includes(from) ? attempt : null;
}
