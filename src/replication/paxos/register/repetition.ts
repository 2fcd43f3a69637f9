import type { NodeId } from '../../../base/core/node-id.js';
import { nextRandom } from '../../../base/core/random.js';
import { backOffMs, doubled } from '../../../base/waiting/index.js';
import { compareBallots } from '../ballot.js';
import type { Change } from './changes.js';
import { send, type Context } from './context.js';
import type { Refusal } from './messages.js';
import { prepare, roundOf } from './proposer.js';
import { endRound, giveUp, isProposed, RETRY, retryTimer, type Round } from './round.js';
import { observe } from './state.js';

/** The maximum number of times that the back-off doubles. */
const MAX_DOUBLINGS = 6;

/**
 * Handles a refusal: an acceptor has promised a higher ballot. Unless a quorum still agrees, the round restarts above
 * that ballot. It restarts with phase 1, because another proposer may have changed the value. A random back-off keeps
 * two proposers from preempting each other forever.
 */
export function handleRefused(registers: Context, _from: NodeId, refusal: Refusal): void {
  const { state, options, now } = registers;
  const round = roundOf(registers, refusal);
  observe(state, refusal.promised);
  const timer = retryTimer(refusal.key);
  if (round === undefined || state.timers[timer] !== undefined) return;
  if (isOvertakenPrepare(round, refusal)) return;
  const backOff = { backoffMs: options.backoffMs, maxBackoffMs: doubled(options.backoffMs, MAX_DOUBLINGS) };
  const pauseMs = backOffMs(backOff, ++round.refusals, () => nextRandom(state.random));
  // Round up to whole milliseconds, so that rounds that were refused together are retried in batches.
  state.timers[timer] = Math.ceil(now + pauseMs);
}

/**
 * Whether the acceptor refused a late prepare because it has already accepted this round's proposal. Any other ballot
 * of this node does block the round: removing another register can raise the acceptor's `floor` to such a ballot.
 */
function isOvertakenPrepare({ question }: Round, { promised }: Refusal): boolean {
  return question?.type === 'accept' && compareBallots(promised, question.item.next) === 0;
}

/** Restarts the refused rounds whose back-off has ended. */
export function retry(registers: Context): void {
  const { state, now } = registers;
  for (const [name, at] of Object.entries(state.timers)) {
    if (!name.startsWith(RETRY) || at > now) continue;
    const key = name.slice(RETRY.length);
    delete state.timers[name];
    prepare(registers, key, state.rounds[key]!);
  }
}

/** Resends requests that have been unanswered for a full `repeatMs`, and times out overdue changes. */
export function repeat(registers: Context): void {
  const { state, options, now } = registers;
  state.timers.repeat = Infinity;
  for (const [key, round] of Object.entries(state.rounds)) {
    if (expire(registers, key, round)) continue;
    if (round.isOld) repeatQuestion(registers, round);
    round.isOld = true;
  }
  if (Object.keys(state.rounds).length > 0) state.timers.repeat = now + options.repeatMs;
}

function repeatQuestion(registers: Context, { question, votes }: Round): void {
  if (question === null) return;
  for (const member of registers.options.members) {
    if (votes[member] === undefined) send(registers, member, question.type, question.item);
  }
}

/**
 * Times out the overdue changes, and returns whether the whole round has ended. Changes that were never proposed are
 * removed, so that they cannot take effect. Proposed changes stay in their batch, which may have been accepted whole.
 */
function expire(registers: Context, key: string, round: Round): boolean {
  const { now } = registers;
  const isLate = ({ deadline }: Change): boolean => deadline <= now;
  const { batch, queue } = round;
  const wasProposed = isProposed(round);
  for (const change of [...queue, ...batch].filter(isLate)) {
    giveUp(registers, change, 'timeout', wasProposed && batch.includes(change));
  }
  keep(registers, round, 'queue', (change) => !isLate(change));
  if (!wasProposed) keep(registers, round, 'batch', (change) => !isLate(change));
  if (!round.batch.every(isLate)) return false;
  endRound(registers, key, round); // also for a round that never started, which is removed if its queue is empty
  return true;
}

function keep({ state }: Context, round: Round, list: 'queue' | 'batch', fits: (change: Change) => boolean): void {
  const { length } = round[list];
  round[list] = round[list].filter(fits);
  state.pending -= length - round[list].length;
}
