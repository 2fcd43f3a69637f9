import type { NodeId } from '../../../base/core/node-id.js';
import { majoritySize } from '../../../base/quorum/majority.js';
import { ballotAbove, compareBallots } from '../../../replication/paxos/ballot.js';
import type { Vote } from '../commit/participant.js';
import { promise } from './acceptor.js';
import {
  awaitAnswer,
  awaitLeader,
  openTransaction,
  output,
  sendAtOnce,
  sendDurably,
  type PaxosCommit,
} from './context.js';
import { announce, learn, rememberAbort } from './ending.js';
import { areEnough, ballotAfterLoss, checkJournal, currentJournals } from './journals.js';
import type { Accepted, AcceptedReply, PromiseReply, Refused } from './messages.js';
import { rememberedDecision, type Attempt, type Transaction } from './state.js';

/** Handles a local request to commit. This node becomes the leader, unless the transaction already has one. */
export function commit(pc: PaxosCommit, transaction: string, participants: readonly NodeId[]): void {
  const decision = rememberedDecision(pc.state, transaction);
  if (decision !== undefined) return output(pc, { type: 'decided', transaction, decision });
  const known = pc.state.transactions[transaction];
  if (known !== undefined) {
    if (known.decision !== null) output(pc, { type: 'decided', transaction, decision: known.decision });
    else known.asked = true;
    return;
  }
  const begun = openTransaction(pc, transaction, { leader: pc.id, participants, ...currentJournals(pc) });
  if (begun === undefined) return output(pc, { type: 'refused', transaction, limit: pc.options.maxTransactions });
  begun.asked = true;
  begun.attempt = { ballot: null, promises: {}, votes: null, acceptors: [] };
  if (begun.roles.journals !== undefined) begun.attempt.unrivalledUntil = pc.now + pc.options.leaderTimeoutMs;
  ask(pc, begun);
}

/** Handles the retry timer: resends the requests, or starts a new ballot after `prepareTimeoutMs`. */
export function askAgain(pc: PaxosCommit, known: Transaction): void {
  const { retryMs, prepareTimeoutMs } = pc.options;
  known.attempts++;
  if (known.attempt?.ballot === null && known.attempts * retryMs >= prepareTimeoutMs) begin(pc, known);
  else ask(pc, known);
}

/**
 * Starts a new ballot because the leader or a participant is silent. The ballot is persisted before it is sent, so this
 * node cannot reuse it after a restart.
 */
export function begin(pc: PaxosCommit, known: Transaction): void {
  const ballot = ballotAbove(pc.id, known.promised, known.outbid, ballotAfterLoss(pc, known));
  if (ballot === null) return awaitLeader(pc, known);
  known.attempt = { ballot, promises: {}, votes: null, acceptors: [] };
  known.attempts = 0;
  promise(pc, known, ballot);
  ask(pc, known);
}

/** Sends the requests for the attempt's current phase. */
function ask(pc: PaxosCommit, known: Transaction): void {
  const { name: transaction, roles, attempts } = known;
  const { ballot, votes } = known.attempt!;
  const { acceptors } = pc.options;
  awaitAnswer(pc, known);
  if (ballot === null) {
    const voteTo = attempts === 0 ? nearestMajority(pc, known) : acceptors;
    for (const to of roles.participants) sendAtOnce(pc, to, { type: 'prepare', transaction, roles, acceptors: voteTo });
  } else if (votes === null) {
    for (const to of acceptors) sendDurably(pc, to, { type: 'begin', transaction, roles, ballot });
  } else {
    for (const to of acceptors) sendAtOnce(pc, to, { type: 'propose', transaction, roles, ballot, votes });
  }
}

/**
 * Picks a minimal majority of acceptors. Prefers reachable ones, especially this node and the participants, which need
 * fewer messages.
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
export function countPromise(
  pc: PaxosCommit,
  from: NodeId,
  { transaction, ballot, accepted, journal }: PromiseReply,
): void {
  const known = pc.state.transactions[transaction];
  const attempt = attemptOf(pc, known, from, ballot);
  if (known === undefined || attempt === null || attempt.votes !== null) return;
  if (accepted.votes.length !== known.roles.participants.length) return;
  attempt.promises[from] = accepted;
  checkJournal(pc, known, from, journal);
  if (!areEnough(pc, known, Object.keys(attempt.promises))) return;
  attempt.votes = votesToPropose(Object.values(attempt.promises));
  ask(pc, known);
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
export function countAccepted(
  pc: PaxosCommit,
  from: NodeId,
  { transaction, ballot, votes, journal }: AcceptedReply,
): void {
  const known = pc.state.transactions[transaction];
  const attempt = attemptOf(pc, known, from, ballot);
  if (known === undefined || attempt === null || attempt.acceptors.includes(from)) return;
  if (votes.length !== known.roles.participants.length) return;
  attempt.acceptors.push(from);
  checkJournal(pc, known, from, journal);
  if (!areEnough(pc, known, attempt.acceptors)) return;
  if (votes.includes('no')) rememberAbort(pc, transaction, known.roles);
  learn(pc, known, votes.includes('no') ? 'aborted' : 'committed');
  const done = known.roles.participants.filter((_, i) => votes[i] === 'read-only');
  announce(pc, known, done);
}

/** A participant has voted no: the transaction is aborted, whatever acceptors say. */
export function countNo(pc: PaxosCommit, from: NodeId, transaction: string): void {
  const known = pc.state.transactions[transaction];
  if (known === undefined || known.owing !== null) return;
  learn(pc, known, 'aborted');
  announce(pc, known, [from]);
}

/** Abandons this attempt because another leader has a higher ballot. */
export function yieldTo(pc: PaxosCommit, from: NodeId, { transaction, ballot, promised }: Refused): void {
  const known = pc.state.transactions[transaction];
  if (known === undefined || attemptOf(pc, known, from, ballot) === null) return;
  if (compareBallots(promised, known.outbid) > 0) known.outbid = promised;
  known.attempt = null;
  awaitLeader(pc, known);
}

/** The current attempt, if the reply comes from an acceptor and matches the attempt's ballot. */
function attemptOf(
  { options }: PaxosCommit,
  known: Transaction | undefined,
  from: NodeId,
  ballot: Attempt['ballot'],
): Attempt | null {
  const attempt = known?.attempt ?? null;
  if (attempt === null || compareBallots(attempt.ballot, ballot) !== 0) return null;
  return options.acceptors.includes(from) ? attempt : null;
}
