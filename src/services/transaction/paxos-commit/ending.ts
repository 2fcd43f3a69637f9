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

/** Records the decision, answers a waiting caller, and has the local participant carry it out. */
export function learn(pc: PaxosCommit, known: Transaction, decision: CommitDecision): void {
  if (known.decision !== null) return;
  const { name: transaction, roles, asked, work } = known;
  known.decision = decision;
  known.attempt = null;
  known.asked = false;
  if (asked) output(pc, { type: 'decided', transaction, decision });
  const isOver = work === 'ended' || (work === 'idle' && decision === 'committed'); // an idle participant has already committed
  if (isOver || !roles.participants.includes(pc.id)) return finish(pc, known, null);
  known.work = 'ending';
  output(pc, { type: 'end', transaction, decision });
}

/**
 * Persists an abort on the original leader, unless it already knows the decision. An acceptor that misses the abort may
 * still hold a yes from each participant, and can get those votes chosen once the other nodes have forgotten the
 * transaction. No work is left to commit by then, but a retry would return `committed`.
 */
export function rememberAbort(pc: PaxosCommit, name: string, { leader }: Roles): void {
  const { state } = pc;
  if (leader !== pc.id || state.transactions[name]?.decision || remembers(state, name)) return;
  const record = abortRecord(name);
  write(pc, record);
  replay(state, record);
}

/** Marks the local work as ended. The original leader also persists a commit, for callers that retry after a crash. */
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
 * Sends the decision, until acknowledged, to the participants not in `done` and to the original leader. The leader's
 * caller is waiting, so no acceptor may forget the transaction before the leader knows.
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

/** Resends the decision to the nodes that have not acknowledged it. */
export function remind(pc: PaxosCommit, known: Transaction): void {
  awaitAnswer(pc, known);
  for (const to of known.owing!) tellDecision(pc, known, to);
}

/** Sends the decision, which is the reply to every request once it is known. */
export function tellDecision(pc: PaxosCommit, { name: transaction, roles, decision }: Transaction, to: NodeId): void {
  sendAtOnce(pc, to, { type: 'end', transaction, roles, decision: decision! });
}

/** Handles a decision received from another node. */
export function answerEnd(pc: PaxosCommit, from: NodeId, message: End): void {
  const { transaction, roles, decision } = message;
  if (decision === 'aborted') rememberAbort(pc, transaction, roles);
  if (pc.state.transactions[transaction] === undefined && !concerns(pc, message)) {
    return sendDurably(pc, from, { type: 'ended', transaction, heuristic: null }); // the `forgotten` record may not be durable yet
  }
  const known = openTransaction(pc, transaction, roles);
  if (known === undefined) return;
  learn(pc, known, decision);
  known.informant = from;
  report(pc, known);
}

/**
 * Whether a decision matters to a node that has no record of the transaction. A participant may have work to abort, but
 * has already done any commit. The original leader may have crashed, and its caller may retry.
 */
function concerns({ id, state }: PaxosCommit, { transaction, roles, decision }: End): boolean {
  if (decision === 'aborted') return roles.participants.includes(id);
  return roles.leader === id && !remembers(state, transaction);
}

/** Called when the local participant has carried out the decision. */
export function end(pc: PaxosCommit, transaction: string, heuristic: HeuristicOutcome | null): void {
  const known = pc.state.transactions[transaction];
  if (known?.work !== 'ending') return;
  finish(pc, known, heuristic);
  if (known.owing !== null) noteHeuristic(pc, known, pc.id, heuristic);
  report(pc, known);
  settle(pc, known);
}

/** Acknowledges the decision to its sender, once the local work has ended. */
function report(pc: PaxosCommit, known: Transaction): void {
  const { name: transaction, informant, heuristic, recorded, owing } = known;
  if (isBusy(known)) return;
  if (informant !== null) sendDurably(pc, informant, { type: 'ended', transaction, heuristic });
  known.informant = null;
  if (recorded) awaitLeader(pc, known);
  else if (owing === null) forget(pc, known);
}

/** Handles another node's acknowledgement of the decision. */
export function countEnded(pc: PaxosCommit, from: NodeId, { transaction, heuristic, asks }: Ended): void {
  if (asks !== undefined) return; // the message only carries a journal identity
  const known = pc.state.transactions[transaction];
  if (known?.owing?.includes(from) !== true) return;
  known.owing = known.owing.filter((id) => id !== from);
  noteHeuristic(pc, known, from, heuristic);
  settle(pc, known);
}

/** Once all nodes have acknowledged, none will ask about the transaction again, so tell them all to forget it. */
function settle(pc: PaxosCommit, known: Transaction): void {
  const { name: transaction, roles, owing } = known;
  if (owing === null || owing.length > 0 || isBusy(known)) return;
  const others = new Set([...roles.participants, ...pc.options.acceptors]);
  others.delete(pc.id);
  for (const to of others) sendDurably(pc, to, { type: 'forget', transaction, decision: known.decision! });
  forget(pc, known);
}

/** Handles `forget`, which means that all nodes have ended the transaction. */
export function answerForget(pc: PaxosCommit, { transaction, decision }: Forget): void {
  const known = pc.state.transactions[transaction];
  if (known === undefined) return;
  learn(pc, known, decision);
  if (!isBusy(known)) forget(pc, known);
}

/** Whether the local participant still has work to finish. */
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
