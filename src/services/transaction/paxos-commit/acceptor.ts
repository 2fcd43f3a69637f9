/**
 * The acceptor role of Paxos Commit. Acceptors store the participants' votes, so that the decision survives the failure
 * of the leader. Ballot 0, written as `null`, is the first round, in which each participant proposes its own vote.
 */
import type { NodeId } from '../../../core/node-id.ts';
import { compareBallots, type Ballot } from '../../../paxos/ballot.ts';
import type { Vote } from '../commit/participant.ts';
import { resetTakeoverTimer, openUnlessFinished, sendDurably, write, type PaxosCommit } from './context.ts';
import { sendDecision } from './ending.ts';
import type { Begin, Propose, Roles, Voted } from './messages.ts';
import type { Transaction } from './state.ts';

/**
 * Accepts a participant's vote (Paxos phase 2b of ballot 0). Votes are buffered until all participants have voted, and
 * are then persisted in one write and acknowledged in one message.
 */
export function handleVote(pc: PaxosCommit, from: NodeId, { transaction, roles, vote }: Voted): void {
  const tx = openToAccept(pc, from, transaction, roles);
  const index = roles.participants.indexOf(from);
  if (tx === null || tx.promised !== null || index === -1) return;
  const before = tx.accepted.votes;
  const votes = before[index] === null ? before.map((other, i) => (i === index ? vote : other)) : before;
  if (!isComplete(votes)) {
    tx.accepted = { ballot: null, votes };
    return;
  }
  if (votes !== before) accept(pc, tx, null, votes);
  sendDurably(pc, tx.roles.leader, { type: 'accepted', transaction, ballot: null, votes });
}

/** Answers a leader's new ballot with a promise (Paxos phase 1b), which covers the votes of all participants. */
export function handleBegin(pc: PaxosCommit, from: NodeId, { transaction, roles, ballot }: Begin): void {
  const tx = openToAccept(pc, from, transaction, roles);
  if (tx === null || rejectIfStale(pc, from, tx, ballot)) return;
  if (compareBallots(ballot, tx.promised) > 0) persistPromise(pc, tx, ballot);
  sendDurably(pc, from, { type: 'promise', transaction, ballot, accepted: tx.accepted });
}

/** Accepts the votes that a leader proposes in a ballot above 0 (Paxos phase 2b). */
export function handlePropose(pc: PaxosCommit, from: NodeId, { transaction, roles, ballot, votes }: Propose): void {
  const tx = openToAccept(pc, from, transaction, roles);
  if (tx === null || votes.length !== tx.roles.participants.length) return;
  if (rejectIfStale(pc, from, tx, ballot)) return;
  if (compareBallots(ballot, tx.accepted.ballot) > 0) accept(pc, tx, ballot, votes);
  sendDurably(pc, from, { type: 'accepted', transaction, ballot, votes });
}

/** Persists a promise. A proposer also persists its own ballot this way, so that it never reuses the ballot. */
export function persistPromise(pc: PaxosCommit, tx: Transaction, ballot: Ballot): void {
  tx.promised = ballot;
  persist(pc, tx);
}

/** Accepting a ballot also promises it, so no lower ballot is accepted afterwards. */
function accept(pc: PaxosCommit, tx: Transaction, ballot: Ballot | null, votes: readonly Vote[]): void {
  tx.promised = ballot;
  tx.accepted = { ballot, votes };
  persist(pc, tx);
}

function persist(pc: PaxosCommit, tx: Transaction): void {
  const { name: transaction, roles, promised, accepted } = tx;
  tx.recorded = true;
  write(pc, { type: 'accepted', transaction, roles, promised, accepted });
}

/**
 * Opens the transaction for a request to the local acceptor. Returns `null` if the request is ignored, or has been
 * answered with the decision.
 */
function openToAccept(pc: PaxosCommit, from: NodeId, name: string, roles: Roles): Transaction | null {
  if (!pc.options.acceptors.includes(pc.id)) return null;
  const tx = openUnlessFinished(pc, from, name, roles);
  if (tx === undefined) return null;
  if (tx.decision === null) {
    resetTakeoverTimer(pc, tx);
    return tx;
  }
  sendDecision(pc, tx, from);
  return null;
}

/**
 * Rejects a ballot below the promised one. Otherwise, if the ballot is another node's, this node stops leading the
 * transaction.
 */
function rejectIfStale(pc: PaxosCommit, from: NodeId, tx: Transaction, ballot: Ballot): boolean {
  const { name: transaction, promised } = tx;
  if (promised !== null && compareBallots(ballot, promised) < 0) {
    sendDurably(pc, from, { type: 'refused', transaction, ballot, promised });
    return true;
  }
  if (from !== pc.id) {
    tx.attempt = null;
    resetTakeoverTimer(pc, tx);
  }
  return false;
}

function isComplete(votes: readonly (Vote | null)[]): votes is readonly Vote[] {
  return !votes.includes(null);
}
