/**
 * How a CASPaxos proposer retries. It restarts a refused round after a back-off, resends unanswered requests, and times
 * out changes. A round is the attempt to decide one batch of changes to a register.
 */
import type { NodeId } from '../../core/node-id.ts';
import { nextRandom } from '../../core/random.ts';
import { backOffMs, exponentialMs } from '../../core/waiting/index.ts';
import { compareBallots } from '../ballot.ts';
import type { Change } from './changes.ts';
import { send, type Context } from './context.ts';
import { claimPriority, expireContenders } from './fairness.ts';
import { contentOf, type Refusal } from './messages.ts';
import { prepare, roundOf } from './proposer.ts';
import { endRound, abandon, isProposed, RETRY_PREFIX, retryTimer, type Round } from './round.ts';
import { observe } from './state.ts';
import { getOwn } from './value.ts';

/** The maximum number of times that the back-off doubles. */
const MAX_DOUBLINGS = 6;

/**
 * Handles a refusal: an acceptor has promised a higher ballot. Unless a quorum still agrees, the round restarts above
 * that ballot. It restarts with phase 1, because another proposer may have changed the value. A random back-off keeps
 * two proposers from preempting each other forever.
 */
export function handleRefused(context: Context, from: NodeId, refusal: Refusal): void {
  if (refusal.acceptsPatches === false) return resendWhole(context, from, refusal);
  const { state, options, now } = context;
  const round = roundOf(context, refusal);
  observe(state, refusal.promised);
  const timer = retryTimer(refusal.key);
  if (round === undefined || state.timers[timer] !== undefined) return;
  if (isLatePrepare(round, refusal)) return;
  const backOff = { backoffMs: options.backoffMs, maxBackoffMs: exponentialMs(options.backoffMs, MAX_DOUBLINGS) };
  round.refusals++;
  // Proposers that take turns pause for a claim, so a long back-off would only leave the register idle.
  const attempt = round.takesTurns && claimPriority(context, round) > 0 ? 1 : round.refusals;
  const delayMs = backOffMs(backOff, attempt, () => nextRandom(state.random));
  // Round up to whole milliseconds, so that rounds that were refused together are retried in batches.
  state.timers[timer] = Math.ceil(now + delayMs);
}

/** Resends the latest proposal in full, to a member that could not apply its delta-encoded form (see `patches.ts`). */
function resendWhole(context: Context, to: NodeId, { key }: Refusal): void {
  const request = getOwn(context.state.rounds, key)?.question;
  if (request?.type === 'accept') return send(context, to, 'accept', request.item);
  const last = getOwn(context.state.fastPaths, key);
  if (last !== undefined)
    send(context, to, 'accept', { key, ballot: last.found.accepted!, ...contentOf(last.found), next: last.ballot });
}

/**
 * Whether a rejection can be ignored, because it answers a delayed `prepare` that arrived after this round's `accept`.
 * The acceptor has then promised exactly the proposal's `next` ballot. Other ballots of this node are real conflicts:
 * garbage-collecting another register can raise the acceptor's default promise (`floor`) to one of them.
 */
function isLatePrepare({ question: request }: Round, { promised }: Refusal): boolean {
  return request?.type === 'accept' && compareBallots(promised, request.item.next) === 0;
}

/** Restarts the refused rounds whose back-off has ended. */
export function retry(context: Context): void {
  const { state, now } = context;
  for (const [name, at] of Object.entries(state.timers)) {
    if (!name.startsWith(RETRY_PREFIX) || at > now) continue;
    const key = name.slice(RETRY_PREFIX.length);
    delete state.timers[name];
    prepare(context, key, state.rounds[key]!);
  }
}

/**
 * Resends requests that have been unanswered for a full `repeatMs`, and times out overdue changes. `isOld` marks a
 * request that was already pending at the previous call.
 */
export function resendPending(context: Context): void {
  const { state, options, now } = context;
  state.timers.repeat = Infinity;
  expireContenders(context);
  for (const [key, round] of Object.entries(state.rounds)) {
    if (expire(context, key, round)) continue;
    if (round.isOld) resendRequest(context, round);
    round.isOld = true;
  }
  if (Object.keys(state.rounds).length > 0) state.timers.repeat = now + options.repeatMs;
}

function resendRequest(context: Context, { question: request, votes }: Round): void {
  if (request === null) return;
  for (const member of context.options.members) {
    if (votes[member] !== undefined) continue;
    delete context.state.patchCredit?.[member];
    send(context, member, request.type, request.item);
  }
}

/**
 * Times out the overdue changes, and returns whether the whole round has ended. Changes that were never proposed are
 * removed, so that they cannot take effect. Proposed changes stay in their batch, which may have been accepted whole.
 */
function expire(context: Context, key: string, round: Round): boolean {
  const { now } = context;
  const isLate = ({ deadline }: Change): boolean => deadline <= now;
  const { batch, queue } = round;
  const wasProposed = isProposed(round);
  for (const change of [...queue, ...batch].filter(isLate)) {
    abandon(context, change, 'timeout', wasProposed && batch.includes(change));
  }
  retainChanges(context, round, 'queue', (change) => !isLate(change));
  if (!wasProposed) retainChanges(context, round, 'batch', (change) => !isLate(change));
  if (!round.batch.every(isLate)) return false;
  endRound(context, key, round); // also for a round that never started, which is removed if its queue is empty
  return true;
}

function retainChanges(
  { state }: Context,
  round: Round,
  list: 'queue' | 'batch',
  shouldKeep: (change: Change) => boolean,
): void {
  const { length } = round[list];
  round[list] = round[list].filter(shouldKeep);
  state.pending -= length - round[list].length;
}
