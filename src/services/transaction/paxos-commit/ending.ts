import type { NodeId } from '../../../base/core/node-id.js';
import type { CommitDecision, HeuristicOutcome } from '../commit/participant.js';
import {
  awaitAnswer,
  awaitLeader,
  forget,
  openTransaction,
  output,
  sendAtOnce,
  sendDurably,
  write,
  type PaxosCommit,
} from './context.js';
import type { End, Ended, Forget, Roles } from './messages.js';
import { abortRecord, remembers, replay, type Transaction } from './state.js';

/** The decision is known on this node: answers the calls that wait for it here. */
export function learn(pc: PaxosCommit, known: Transaction, decision: CommitDecision): void {
  if (known.decision !== null) return;
  const { name: transaction, roles, asked, work } = known;
  known.decision = decision;
  known.attempt = null;
  known.asked = false;
  if (asked) output(pc, { type: 'decided', transaction, decision });
  const isOver = work === 'ended' || (work === 'idle' && decision === 'committed'); // then it has committed before
  if (isOver || !roles.participants.includes(pc.id)) return finish(pc, known, null);
  known.work = 'ending';
  output(pc, { type: 'end', transaction, decision });
}

/**
 * Has the node that was asked to commit remember an abort, unless it knows the decision already. An acceptor that misses
 * the abort may still hold a yes from each participant, and gets those chosen once the others have forgotten it. No work
 * is left to commit by then, but a retry would answer `committed`.
 */
export function rememberAbort(pc: PaxosCommit, name: string, { leader }: Roles): void {
  const { state } = pc;
  if (leader !== pc.id || state.transactions[name]?.decision || remembers(state, name)) return;
  const record = abortRecord(name);
  write(pc, record);
  replay(state, record);
}

/** Nothing is left to do here. A node that was asked to commit remembers it for programs that ask again after a crash. */
function finish(pc: PaxosCommit, known: Transaction, heuristic: HeuristicOutcome | null): void {
  const { name: transaction, roles, vote } = known;
  const decision = known.decision!;
  known.work = 'ended';
  known.heuristic = heuristic;
  if (vote !== 'yes' && (roles.leader !== pc.id || decision === 'aborted')) return;
  known.recorded = true;
  write(pc, { type: 'ended', transaction, roles, decision, heuristic });
}

/**
 * Tells the participants, but for those that are done, and the node that was asked to commit, whose program waits: no acceptor may
 * forget before it knows. Goes on until all have ended.
 */
export function announce(pc: PaxosCommit, known: Transaction, done: readonly NodeId[]): void {
  const { leader, participants } = known.roles;
  const waiting = new Set([...participants.filter((id) => !done.includes(id)), leader]);
  waiting.delete(pc.id);
  known.owing = [...waiting];
  known.attempts = 0;
  remind(pc, known);
  settle(pc, known);
}

/** Tells those again that have not ended. */
export function remind(pc: PaxosCommit, known: Transaction): void {
  awaitAnswer(pc, known);
  for (const to of known.owing!) tellDecision(pc, known, to);
}

/** Every question about a transaction has the same answer once the decision is known. */
export function tellDecision(pc: PaxosCommit, { name: transaction, roles, decision }: Transaction, to: NodeId): void {
  sendAtOnce(pc, to, { type: 'end', transaction, roles, decision: decision! });
}

/** Another node tells the decision. */
export function answerEnd(pc: PaxosCommit, from: NodeId, message: End): void {
  const { transaction, roles, decision } = message;
  if (decision === 'aborted') rememberAbort(pc, transaction, roles);
  if (pc.state.transactions[transaction] === undefined && !concerns(pc, message)) {
    return sendDurably(pc, from, { type: 'ended', transaction, heuristic: null }); // that it forgot it may not be durable
  }
  const known = openTransaction(pc, transaction, roles);
  if (known === undefined) return;
  learn(pc, known, decision);
  known.informant = from;
  report(pc, known);
}

/**
 * Whether a decision means something to a node that does not know the transaction. It may have work to drop; what it had to commit, it
 * has committed. If it was asked to commit, before a crash, it may be asked again.
 */
function concerns({ id, state }: PaxosCommit, { transaction, roles, decision }: End): boolean {
  if (decision === 'aborted') return roles.participants.includes(id);
  return roles.leader === id && !remembers(state, transaction);
}

/** The participant here has done what was decided. */
export function end(pc: PaxosCommit, transaction: string, heuristic: HeuristicOutcome | null): void {
  const known = pc.state.transactions[transaction];
  if (known?.work !== 'ending') return;
  finish(pc, known, heuristic);
  if (known.owing !== null) noteHeuristic(pc, known, pc.id, heuristic);
  report(pc, known);
  settle(pc, known);
}

/** Tells the node that told the decision, once nothing is left to do here. */
function report(pc: PaxosCommit, known: Transaction): void {
  const { name: transaction, informant, heuristic, recorded, owing } = known;
  if (isBusy(known)) return;
  if (informant !== null) sendDurably(pc, informant, { type: 'ended', transaction, heuristic });
  known.informant = null;
  if (recorded) awaitLeader(pc, known);
  else if (owing === null) forget(pc, known);
}

/** A node has ended a transaction. */
export function countEnded(pc: PaxosCommit, from: NodeId, { transaction, heuristic, asks }: Ended): void {
  if (asks !== undefined) return; // only an introduction
  const known = pc.state.transactions[transaction];
  if (known?.owing?.includes(from) !== true) return;
  known.owing = known.owing.filter((id) => id !== from);
  noteHeuristic(pc, known, from, heuristic);
  settle(pc, known);
}

/** When all have ended, no one will ask for the transaction again, and all may forget it. */
function settle(pc: PaxosCommit, known: Transaction): void {
  const { name: transaction, roles, owing } = known;
  if (owing === null || owing.length > 0 || isBusy(known)) return;
  const others = new Set([...roles.participants, ...pc.options.acceptors]);
  others.delete(pc.id);
  for (const to of others) sendDurably(pc, to, { type: 'forget', transaction, decision: known.decision! });
  forget(pc, known);
}

/** All have ended. */
export function answerForget(pc: PaxosCommit, { transaction, decision }: Forget): void {
  const known = pc.state.transactions[transaction];
  if (known === undefined) return;
  learn(pc, known, decision);
  if (!isBusy(known)) forget(pc, known);
}

/** Whether the participant here has something to do yet. */
function isBusy({ work }: Transaction): boolean {
  return work !== 'idle' && work !== 'ended';
}

function noteHeuristic(
  pc: PaxosCommit,
  { name: transaction, decision }: Transaction,
  participant: NodeId,
  outcome: HeuristicOutcome | null,
): void {
  if (outcome === null) return;
  output(pc, { type: 'heuristic', report: { transaction, participant, decision: decision!, outcome } });
}
