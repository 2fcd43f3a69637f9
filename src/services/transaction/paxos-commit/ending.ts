/**
 * The last phase of Paxos Commit: announcing the decision, carrying it out, and forgetting the transaction.
 *
 * It uses three fields of `Transaction`:
 * - `owing`: the nodes that have not acknowledged the decision
 * - `informant`: the node that sent the decision, and awaits this node's acknowledgement
 * - `asked`: whether a local caller is waiting for the decision
 */
import type { NodeId } from '../../../core/node-id.ts';
import type { CommitDecision, HeuristicOutcome } from '../commit/participant.ts';
import {
  answerCaller,
  setRetryTimer,
  resetTakeoverTimer,
  forget,
  openTransaction,
  output,
  sendImmediately,
  sendDurably,
  write,
  type PaxosCommit,
} from './context.ts';
import type { End, Ended, Forget, Roles } from './messages.ts';
import { abortRecord, hasRememberedDecision, paxosOutcome, replay, type Transaction } from './state.ts';

/** Records the decision, answers a waiting caller, and has the local participant carry it out. */
export function learnDecision(pc: PaxosCommit, tx: Transaction, decision: CommitDecision): void {
  if (tx.decision !== null) return;
  const { name: transaction, roles, asked: hasCaller, work } = tx;
  tx.decision = decision;
  tx.attempt = null;
  tx.asked = false;
  if (hasCaller) answerCaller(pc, transaction);
  // A commit needed this participant's vote, so if it has no work (`idle`), it has already finished and forgotten the
  // transaction.
  const hasFinishedWork = work === 'ended' || (work === 'idle' && decision === 'committed');
  if (hasFinishedWork || !roles.participants.includes(pc.id)) return finish(pc, tx, null);
  tx.work = 'ending';
  output(pc, { type: 'end', transaction, decision });
}

/**
 * Persists an abort on the original leader, unless that node already knows the decision.
 *
 * An acceptor that misses the abort may still hold a yes from each participant. Once the other nodes have forgotten the
 * transaction, it could get those votes chosen in a new ballot. Without this record, a caller that retries would then
 * be told `committed`, although all the work was rolled back.
 */
export function rememberAbort(pc: PaxosCommit, name: string, { leader }: Roles): void {
  const { state } = pc;
  if (leader !== pc.id || paxosOutcome(state, name) !== undefined) return;
  const record = abortRecord(name);
  write(pc, record);
  replay(state, record);
}

/**
 * Marks the local work as ended. Every voter persists the decision, even a read-only voter, which would otherwise take
 * over after a restart. The original leader also persists a commit, for callers that retry after a crash.
 */
function finish(pc: PaxosCommit, tx: Transaction, heuristic: HeuristicOutcome | null): void {
  const { name: transaction, roles, vote } = tx;
  const decision = tx.decision!;
  tx.work = 'ended';
  tx.heuristic = heuristic;
  if (vote === null && (roles.leader !== pc.id || decision === 'aborted')) return;
  tx.recorded = true;
  write(pc, { type: 'ended', transaction, roles, decision, heuristic });
}

/**
 * Sends the decision, until acknowledged, to the participants not in `done` and to the original leader. The leader's
 * caller is waiting, so no acceptor may forget the transaction before the leader knows.
 */
export function announce(pc: PaxosCommit, tx: Transaction, done: readonly NodeId[]): void {
  const { leader, participants } = tx.roles;
  const waiting = new Set([...participants.filter((id) => !done.includes(id)), leader]);
  waiting.delete(pc.id);
  tx.owing = [...waiting];
  tx.attempts = 0;
  resendDecision(pc, tx);
  forgetIfAcknowledged(pc, tx);
}

/** Ends a transaction whose votes are lost as the operator has chosen, on all nodes. */
export function onOperatorDecision(pc: PaxosCommit, transaction: string, decision: CommitDecision): void {
  const tx = pc.state.transactions[transaction];
  if (tx?.decision !== null) return;
  learnDecision(pc, tx, decision);
  announce(pc, tx, []);
}

/** Resends the decision to the nodes that have not acknowledged it. */
export function resendDecision(pc: PaxosCommit, tx: Transaction): void {
  setRetryTimer(pc, tx);
  for (const to of tx.owing!) sendDecision(pc, tx, to);
}

/** Sends the decision, which is the reply to every request once it is known. */
export function sendDecision(pc: PaxosCommit, { name: transaction, roles, decision }: Transaction, to: NodeId): void {
  sendImmediately(pc, to, { type: 'end', transaction, roles, decision: decision! });
}

/** Handles a decision received from another node. */
export function handleEnd(pc: PaxosCommit, from: NodeId, message: End): void {
  const { transaction, roles, decision } = message;
  if (decision === 'aborted') rememberAbort(pc, transaction, roles);
  if (pc.state.transactions[transaction] === undefined && !isRelevant(pc, message)) {
    // The transaction was already forgotten here. Acknowledge only once that journal record is durable.
    return sendDurably(pc, from, { type: 'ended', transaction, heuristic: null });
  }
  const tx = openTransaction(pc, transaction, roles);
  if (tx === undefined) return;
  learnDecision(pc, tx, decision);
  tx.informant = from;
  acknowledge(pc, tx);
}

/**
 * Whether a decision matters to a node that has no record of the transaction. An abort matters to a participant, which
 * may have unprepared work to discard. A commit matters to the original leader, which may have crashed and must still
 * answer a caller that retries. A participant without a record has already carried out any commit.
 */
function isRelevant({ id, state }: PaxosCommit, { transaction, roles, decision }: End): boolean {
  if (decision === 'aborted') return roles.participants.includes(id);
  return roles.leader === id && !hasRememberedDecision(state, transaction);
}

/** Called when the local participant has carried out the decision. */
export function onLocalWorkEnded(pc: PaxosCommit, transaction: string, heuristic: HeuristicOutcome | null): void {
  const tx = pc.state.transactions[transaction];
  if (tx?.work !== 'ending') return;
  finish(pc, tx, heuristic);
  if (tx.owing !== null) reportHeuristic(pc, tx, pc.id, heuristic);
  acknowledge(pc, tx);
  forgetIfAcknowledged(pc, tx);
}

/** Acknowledges the decision to its sender, once the local work has ended. */
function acknowledge(pc: PaxosCommit, tx: Transaction): void {
  const { name: transaction, informant, heuristic, recorded, owing: unacknowledged } = tx;
  if (hasLocalWork(tx)) return;
  if (informant !== null) sendDurably(pc, informant, { type: 'ended', transaction, heuristic });
  tx.informant = null;
  if (recorded) resetTakeoverTimer(pc, tx);
  else if (unacknowledged === null) forget(pc, tx);
}

/** Handles another node's acknowledgement of the decision. */
export function handleEnded(pc: PaxosCommit, from: NodeId, { transaction, heuristic, asks }: Ended): void {
  // An `ended` message with the `asks` field is not an acknowledgement: it only exchanges journal identities.
  if (asks !== undefined) return;
  const tx = pc.state.transactions[transaction];
  if (tx?.owing?.includes(from) !== true) return;
  tx.owing = tx.owing.filter((id) => id !== from);
  reportHeuristic(pc, tx, from, heuristic);
  forgetIfAcknowledged(pc, tx);
}

/** Once all nodes have acknowledged, none will ask about the transaction again, so tell them all to forget it. */
function forgetIfAcknowledged(pc: PaxosCommit, tx: Transaction): void {
  const { name: transaction, roles, owing: unacknowledged } = tx;
  if (unacknowledged === null || unacknowledged.length > 0 || hasLocalWork(tx)) return;
  const others = new Set([...roles.participants, ...pc.options.acceptors]);
  others.delete(pc.id);
  for (const to of others) sendDurably(pc, to, { type: 'forget', transaction, decision: tx.decision! });
  forget(pc, tx);
}

/** Handles `forget`, which means that all nodes have ended the transaction. */
export function handleForget(pc: PaxosCommit, { transaction, decision }: Forget): void {
  const tx = pc.state.transactions[transaction];
  if (tx === undefined) return;
  learnDecision(pc, tx, decision);
  if (!hasLocalWork(tx)) forget(pc, tx);
}

/** Whether the local participant still has work to finish. */
function hasLocalWork({ work }: Transaction): boolean {
  return work !== 'idle' && work !== 'ended';
}

function reportHeuristic(
  pc: PaxosCommit,
  { name: transaction, decision }: Transaction,
  participant: NodeId,
  outcome: HeuristicOutcome | null,
): void {
  if (outcome === null) return;
  output(pc, { type: 'heuristic', report: { transaction, participant, decision: decision!, outcome } });
}
