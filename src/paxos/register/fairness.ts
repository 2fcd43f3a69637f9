/**
 * Fairness among the proposers of one register. A proposer that changes a register back to back skips phase 1, and so
 * would outbid every other proposer between its two phases. Therefore a proposer that keeps losing states in
 * its prepare request how long its changes have waited, and proposers with younger changes pause until it has
 * proposed. A pause only delays requests, so safety does not depend on it.
 */
import type { NodeId } from '../../core/node-id.ts';
import { exponentialMs } from '../../core/waiting/index.ts';
import type { Context } from './context.ts';
import { retryTimer, type Round } from './round.ts';
import { getOwn } from './value.ts';

/**
 * How long changes wait before they claim priority. Each turn costs a phase 1, so a busy proposer keeps the register for
 * about this long.
 */
function turnMs({ backoffMs, changeTimeoutMs }: Context['options']): number {
  return Math.min(10 * backoffMs, changeTimeoutMs / 20);
}

/** The longest pause: twice the longest backoff of the other proposer. */
function maxPauseMs({ backoffMs }: Context['options']): number {
  return exponentialMs(backoffMs, 7);
}

/** When the oldest operation of the round's batch was submitted. */
function waitingSince({ options }: Context, { batch }: Round): number {
  return batch[0]!.deadline - options.changeTimeoutMs;
}

/**
 * The `waitedMs` of the round's next prepare request; 0 if it claims no priority. Reads claim none, because they can be
 * answered from the proposals of a busy node. Nor does a round after its first refusal, which a backoff often resolves.
 */
export function claimPriority(context: Context, round: Round): number {
  const isContended = round.refusals > 1 || round.isPaused === true;
  if (!isContended || !round.batch.some(({ kind }) => kind === 'change' || kind === 'delete')) return 0;
  const waitedMs = Math.max(Math.floor(context.now - waitingSince(context, round)), 0);
  // A claim that has not helped for this long is hopeless, and would only hold up the nodes that pause.
  return waitedMs >= turnMs(context.options) && waitedMs <= 2 * maxPauseMs(context.options) ? waitedMs : 0;
}

/**
 * Records another proposer's claim, even if its ballot is too low: a distant proposer's ballots are out of date on
 * arrival until this node pauses. Twice `waitedMs` covers that proposer's next backoff and round trip.
 */
export function noteContender({ state, options, now }: Context, id: NodeId, key: string, waitedMs: number): void {
  const round = getOwn(state.rounds, key);
  if (id === options.id || (round === undefined && getOwn(state.fastPaths, key) === undefined)) return;
  if (round !== undefined) round.takesTurns = true;
  const known = getOwn((state.contenders ??= {}), key);
  const since = now - waitedMs;
  if (known !== undefined && known.id !== id && known.until > now && known.since <= since) return;
  const pauseMs = Math.min(2 * waitedMs, maxPauseMs(options));
  state.contenders[key] = { id, since, until: now + pauseMs };
}

/** Pauses the round, if another proposer has older changes. Returns whether the round must wait for its retry timer. */
export function pauseForContender(context: Context, key: string, round: Round): boolean {
  const { state, now } = context;
  const contender = getOwn(state.contenders ?? {}, key);
  if (contender === undefined || contender.until <= now || contender.since >= waitingSince(context, round))
    return false;
  state.timers[retryTimer(key)] = contender.until;
  round.isPaused = true;
  return true;
}

/** Ends the pause for a proposer whose proposal this node has accepted. */
export function releaseContender({ state, now }: Context, id: NodeId, key: string): void {
  if (getOwn(state.contenders ?? {}, key)?.id !== id) return;
  delete state.contenders![key];
  if (state.timers[retryTimer(key)] !== undefined) state.timers[retryTimer(key)] = now;
}

/** Forgets the claims of proposers that did not propose in time. */
export function expireContenders({ state: { contenders = {} }, now }: Context): void {
  for (const [key, { until }] of Object.entries(contenders)) if (until <= now) delete contenders[key];
}
