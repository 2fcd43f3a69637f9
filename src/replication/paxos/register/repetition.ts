import type { NodeId } from '../../../base/core/node-id.js';
import { nextRandom } from '../../../base/core/random.js';
import { backOffMs, doubled } from '../../../base/waiting/index.js';
import type { Change } from './changes.js';
import { send, type Context } from './context.js';
import type { Refusal } from './messages.js';
import { prepare, roundOf } from './proposer.js';
import { endRound, giveUp, isProposed, RETRY, retryTimer, type Round } from './round.js';
import { observe } from './state.js';

/** After how many refusals the time to wait grows no more. */
const MAX_DOUBLINGS = 6;

/**
 * A member has promised a higher ballot to another proposer. Unless a quorum agrees all the same, the round begins anew above
 * it, with phase 1, since the other may have changed the value; after a random time, so that two proposers do not refuse each
 * other for ever.
 */
export function handleRefused(registers: Context, _from: NodeId, refusal: Refusal): void {
  const { state, options, now } = registers;
  const round = roundOf(registers, refusal);
  observe(state, refusal.promised);
  const timer = retryTimer(refusal.key);
  if (round === undefined || state.timers[timer] !== undefined) return;
  if (refusal.promised.proposer === options.id) return; // an old question came late, when a newer one had been answered
  const backOff = { backoffMs: options.backoffMs, maxBackoffMs: doubled(options.backoffMs, MAX_DOUBLINGS) };
  const pauseMs = backOffMs(backOff, ++round.refusals, () => nextRandom(state.random));
  // In whole milliseconds, so that many that were refused together go on together.
  state.timers[timer] = Math.ceil(now + pauseMs);
}

/** Goes on with refused rounds whose time has come. */
export function retry(registers: Context): void {
  const { state, now } = registers;
  for (const [name, at] of Object.entries(state.timers)) {
    if (!name.startsWith(RETRY) || at > now) continue;
    const key = name.slice(RETRY.length);
    delete state.timers[name];
    prepare(registers, key, state.rounds[key]!);
  }
}

/** Repeats questions to those who have not answered for long, and gives up what has waited too long. */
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
 * Gives up changes whose deadline has come; returns whether the whole round is over. Those that were not proposed are taken
 * out, so that they never take effect; the others stay with their batch, which may have been accepted as a whole.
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
  endRound(registers, key, round); // also when it had not begun: then it is forgotten if nothing waits
  return true;
}

function keep({ state }: Context, round: Round, list: 'queue' | 'batch', fits: (change: Change) => boolean): void {
  const { length } = round[list];
  round[list] = round[list].filter(fits);
  state.pending -= length - round[list].length;
}
