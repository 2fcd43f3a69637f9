/** The participant role of Paxos Commit: prepares the local resource, and sends its vote to the acceptors. */
import type { NodeId } from '../../../core/node-id.ts';
import type { Vote } from '../commit/participant.ts';
import {
  addTransaction,
  resetTakeoverTimer,
  openUnlessFinished,
  output,
  sendImmediately,
  sendDurably,
  write,
  type PaxosCommit,
} from './context.ts';
import { learnDecision, sendDecision } from './ending.ts';
import type { Prepare } from './messages.ts';
import type { Transaction } from './state.ts';

/** Handles the leader's request for the local participant's vote. */
export function handlePrepare(pc: PaxosCommit, from: NodeId, { transaction, roles, acceptors }: Prepare): void {
  if (!roles.participants.includes(pc.id)) return;
  const tx = openUnlessFinished(pc, from, transaction, roles);
  if (tx === undefined) return; // do not vote: an unrecorded "no" could later become a "yes"
  if (tx.decision !== null) return sendDecision(pc, tx, from);
  resetTakeoverTimer(pc, tx);
  tx.voteTo = acceptors;
  if (tx.vote !== null) return sendVote(pc, tx, tx.vote);
  if (tx.work !== 'idle') return;
  tx.work = 'preparing';
  output(pc, { type: 'prepare', transaction });
}

/**
 * Handles the local participant's vote. Yes is final once it is durable. No is final at once, because the participant
 * discards its work and can never vote yes, so no acceptor needs to know.
 */
export function onLocalVote(pc: PaxosCommit, transaction: string, localVote: Vote): void {
  const tx = pc.state.transactions[transaction];
  if (tx?.work !== 'preparing') return; // it was aborted meanwhile
  if (localVote === 'no') {
    learnDecision(pc, tx, 'aborted');
    return sendImmediately(pc, tx.roles.leader, { type: 'vote', transaction, roles: tx.roles, vote: 'no' });
  }
  tx.vote = localVote;
  tx.work = localVote === 'yes' ? 'prepared' : 'ended';
  tx.recorded = true;
  write(pc, { type: 'voted', transaction, roles: tx.roles, vote: localVote });
  sendVote(pc, tx, localVote);
}

/** Proposes the local participant's vote to the acceptors (Paxos phase 2a of ballot 0). */
function sendVote(pc: PaxosCommit, { name, roles, voteTo }: Transaction, localVote: Vote): void {
  for (const acceptor of voteTo) sendDurably(pc, acceptor, { type: 'vote', transaction: name, roles, vote: localVote });
}

/** Handles a transaction that the local participant had prepared at startup. Aborts it if no vote was recorded. */
export function recover(pc: PaxosCommit, transaction: string): void {
  const localRoles = { leader: pc.id, participants: [pc.id] };
  const tx = pc.state.transactions[transaction] ?? addTransaction(pc, transaction, localRoles);
  if (tx.vote === null) learnDecision(pc, tx, 'aborted');
}
