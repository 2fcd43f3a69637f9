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

/** Handles the leader's request for the local participant's vote. */
export function answerPrepare(pc: PaxosCommit, from: NodeId, { transaction, roles, acceptors }: Prepare): void {
  if (!roles.participants.includes(pc.id)) return;
  const known = openTransaction(pc, transaction, roles);
  if (known === undefined) return; // do not vote: an unrecorded "no" could later become a "yes"
  if (known.decision !== null) return tellDecision(pc, known, from);
  awaitLeader(pc, known);
  known.voteTo = acceptors;
  if (known.vote !== null) return sendVote(pc, known, known.vote);
  if (known.work !== 'idle') return;
  known.work = 'preparing';
  output(pc, { type: 'prepare', transaction });
}

/**
 * Handles the local participant's vote. Yes is final once it is durable. No is final at once, because the participant
 * discards its work and can never vote yes, so no acceptor needs to know.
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

/** Handles a transaction that the local participant had prepared at startup. Aborts it if no vote was recorded. */
export function recover(pc: PaxosCommit, transaction: string): void {
  const alone = { leader: pc.id, participants: [pc.id] };
  const known = pc.state.transactions[transaction] ?? addTransaction(pc, transaction, alone);
  if (known.vote === null) learn(pc, known, 'aborted');
}
