import type { NodeId } from '../../../base/core/node-id.js';
import { compareBallots, type Ballot } from '../../../replication/paxos/ballot.js';
import type { Vote } from '../commit/participant.js';
import { awaitLeader, openTransaction, sendDurably, write, type PaxosCommit } from './context.js';
import { tellDecision } from './ending.js';
import type { Begin, Propose, Roles, Voted } from './messages.js';
import type { Transaction } from './state.js';

/**
 * Phase 2b of ballot 0. The acceptor answers when it has the votes of all participants: one write and one message for
 * all of them. Until then the votes are neither persisted nor acknowledged.
 */
export function answerVote(pc: PaxosCommit, from: NodeId, { transaction, roles, vote }: Voted): void {
  const known = openToAccept(pc, from, transaction, roles);
  const place = roles.participants.indexOf(from);
  if (known === null || known.promised !== null || place === -1) return;
  const before = known.accepted.votes;
  const votes = before[place] === null ? before.map((other, i) => (i === place ? vote : other)) : before;
  if (!isComplete(votes)) {
    known.accepted = { ballot: null, votes };
    return;
  }
  if (votes !== before) accept(pc, known, null, votes);
  sendDurably(pc, known.roles.leader, { type: 'accepted', transaction, ballot: null, votes });
}

/** Phase 1b, for the votes of all participants at once. */
export function answerBegin(pc: PaxosCommit, from: NodeId, { transaction, roles, ballot }: Begin): void {
  const known = openToAccept(pc, from, transaction, roles);
  if (known === null || isRefused(pc, from, known, ballot)) return;
  if (compareBallots(ballot, known.promised) > 0) promise(pc, known, ballot);
  sendDurably(pc, from, { type: 'promise', transaction, ballot, accepted: known.accepted });
}

/** Phase 2b of a higher ballot. */
export function answerPropose(pc: PaxosCommit, from: NodeId, { transaction, roles, ballot, votes }: Propose): void {
  const known = openToAccept(pc, from, transaction, roles);
  if (known === null || votes.length !== known.roles.participants.length) return;
  if (isRefused(pc, from, known, ballot)) return;
  if (compareBallots(ballot, known.accepted.ballot) > 0) accept(pc, known, ballot, votes);
  sendDurably(pc, from, { type: 'accepted', transaction, ballot, votes });
}

/** Persists a promise. A proposer also persists its own ballot this way, so that it never reuses the ballot. */
export function promise(pc: PaxosCommit, known: Transaction, ballot: Ballot): void {
  known.promised = ballot;
  keep(pc, known);
}

/** Accepting a ballot also promises it, so no lower ballot is accepted afterwards. */
function accept(pc: PaxosCommit, known: Transaction, ballot: Ballot | null, votes: readonly Vote[]): void {
  known.promised = ballot;
  known.accepted = { ballot, votes };
  keep(pc, known);
}

function keep(pc: PaxosCommit, known: Transaction): void {
  const { name: transaction, roles, promised, accepted } = known;
  known.recorded = true;
  write(pc, { type: 'accepted', transaction, roles, promised, accepted });
}

/**
 * Opens the transaction for a request to the local acceptor. Returns `null` if the request is ignored, or has been
 * answered with the decision.
 */
function openToAccept(pc: PaxosCommit, from: NodeId, name: string, roles: Roles): Transaction | null {
  if (!pc.options.acceptors.includes(pc.id)) return null;
  const known = openTransaction(pc, name, roles);
  if (known === undefined) return null;
  if (known.decision === null) {
    awaitLeader(pc, known);
    return known;
  }
  tellDecision(pc, known, from);
  return null;
}

/**
 * Rejects a ballot below the promised one. Otherwise, if the ballot is another node's, this node stops leading the
 * transaction.
 */
function isRefused(pc: PaxosCommit, from: NodeId, known: Transaction, ballot: Ballot): boolean {
  const { name: transaction, promised } = known;
  if (promised !== null && compareBallots(ballot, promised) < 0) {
    sendDurably(pc, from, { type: 'refused', transaction, ballot, promised });
    return true;
  }
  if (from !== pc.id) {
    known.attempt = null;
    awaitLeader(pc, known);
  }
  return false;
}

function isComplete(votes: readonly (Vote | null)[]): votes is readonly Vote[] {
  return !votes.includes(null);
}
