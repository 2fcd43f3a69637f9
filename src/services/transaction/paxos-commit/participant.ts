import type { NodeId } from '../../../base/core/node-id.js';
import type { Vote } from '../commit/participant.js';
import {
  addTransaction,
  awaitLeader,
  openTransaction,
  output,
  sendAtOnce,
  sendDurably,
  write,
  type PaxosCommit,
} from './context.js';
import { learn, tellDecision } from './ending.js';
import type { Prepare } from './messages.js';
import type { Transaction } from './state.js';

/** The leader asks for the vote of the participant here. */
export function answerPrepare(pc: PaxosCommit, from: NodeId, { transaction, roles, acceptors }: Prepare): void {
  if (!roles.participants.includes(pc.id)) return;
  const known = openTransaction(pc, transaction, roles);
  if (known === undefined) return; // a "no" that it did not remember could become a "yes"
  if (known.decision !== null) return tellDecision(pc, known, from);
  awaitLeader(pc, known);
  known.voteTo = acceptors;
  if (known.vote !== null) return sendVote(pc, known, known.vote);
  if (known.work !== 'idle') return;
  known.work = 'preparing';
  output(pc, { type: 'prepare', transaction });
}

/**
 * The participant here has voted. Yes is final once it is durable. No is final at once: the participant lets its work go, and never
 * votes yes for it again. So the transaction cannot be committed, and no acceptor need know.
 */
export function vote(pc: PaxosCommit, transaction: string, voted: Vote): void {
  const known = pc.state.transactions[transaction];
  if (known?.work !== 'preparing') return; // it was aborted meanwhile
  if (voted === 'no') {
    learn(pc, known, 'aborted');
    return sendAtOnce(pc, known.roles.leader, { type: 'vote', transaction, roles: known.roles, vote: 'no' });
  }
  known.vote = voted;
  known.work = voted === 'yes' ? 'prepared' : 'ended';
  known.recorded = true;
  write(pc, { type: 'voted', transaction, roles: known.roles, vote: voted });
  sendVote(pc, known, voted);
}

/** Phase 2a of ballot 0. */
function sendVote(pc: PaxosCommit, { name, roles, voteTo }: Transaction, voted: Vote): void {
  for (const acceptor of voteTo) sendDurably(pc, acceptor, { type: 'vote', transaction: name, roles, vote: voted });
}

/** The participant here had this transaction prepared when the node started. One for which it had not voted is aborted. */
export function recover(pc: PaxosCommit, transaction: string): void {
  const alone = { leader: pc.id, participants: [pc.id] };
  const known = pc.state.transactions[transaction] ?? addTransaction(pc, transaction, alone);
  if (known.vote === null) learn(pc, known, 'aborted');
}
