/**
 * A round is a CASPaxos proposer's attempt to decide one batch of changes to one register. This file has a round's
 * state, and the functions that queue changes and report their outcome.
 */
import type { NodeId } from '../../core/node-id.ts';
import { compareBallots, type Ballot } from '../ballot.ts';
import type { Attempt, Change, Result } from './changes.ts';
import { output, type Context } from './context.ts';
import { NOTHING_ACCEPTED, type Accepted, type RegisterItems } from './messages.ts';
import { getOwn } from './value.ts';

/** A request that a proposer sends to all members, and resends to members that do not reply. */
export type Question = {
  readonly [Type in 'read' | 'prepare' | 'accept']: { readonly type: Type; readonly item: RegisterItems[Type] };
}['read' | 'prepare' | 'accept'];

/** The proposer's state for a register with pending operations. */
export interface Round {
  /** The changes that wait for the next round. */
  queue: Change[];
  /** The changes of this round. They stay together until they are decided. Empty between rounds. */
  batch: Change[];
  /**
   * The results of the batch, for each ballot in which it was proposed. An acceptor may have accepted any of these
   * proposals, and another proposer may have adopted it.
   */
  attempts: readonly Attempt[];
  /** The results to report if the current proposal is chosen. */
  results: readonly Result[];
  /** The current request; `null` until the round starts. */
  question: Question | null;
  /** The members that have granted the current request. */
  votes: Record<NodeId, boolean>;
  /** The value with the highest ballot among the acceptors' reports. */
  found: Accepted;
  /**
   * This node's own accepted value. The request names its ballot, so acceptors with the same value need not send it.
   *
   * @internal
   */
  known?: Accepted;
  /** The members that reported `found`. */
  holders: Record<NodeId, boolean>;
  /** @internal Whether an acceptor has answered this round's read with no accepted value. */
  hasEmptyReport?: boolean;
  /**
   * Set if a quorum's reports were not enough to answer a batch of reads. The reads can then also be answered from the
   * proposals that this node accepts. `oldest` is the highest ballot in the reports; lower ballots are ignored.
   * `proposal` is the latest proposal that this node has accepted since.
   *
   * @internal
   */
  watch?: { readonly oldest: Ballot | null; proposal?: RegisterItems['accept'] };
  /** Whether an acceptor replied with `undecided`, so that the register must not be garbage-collected yet. */
  mustStay: boolean;
  /** How many times this round has backed off after a refusal. */
  refusals: number;
  /** @internal Whether this round has paused for another proposer. */
  isPaused?: boolean;
  /** @internal Whether another proposer has claimed priority while this node had changes, so that it pauses too. */
  takesTurns?: boolean;
  /** Whether the request was sent before the last tick of the `repeat` timer. If so, the next tick resends it. */
  isOld: boolean;
}

/**
 * A proposer's cached result of its last phase 2 for a register. The next change can then skip phase 1 (CASPaxos paper,
 * section 2.2.1).
 *
 * @group Machine
 */
export interface FastPath {
  /** The next ballot, which the acceptors promised with their votes; `null` if the register was deleted. */
  readonly ballot: Ballot | null;
  /** The chosen value and its ballot. */
  readonly found: Accepted;
  /** The members that accepted `found`, and thereby promised `ballot`. */
  readonly votes: Record<NodeId, boolean>;
  /** Whether the register must not be garbage-collected yet: see {@link Round}. */
  mustStay: boolean;
}

/**
 * Queues a change for the register's next round. Rounds start after the current batch of inputs, so that concurrent
 * changes share a round.
 */
export function submit({ state, options, turn, now }: Context, key: string, change: Change): void {
  let round = getOwn(state.rounds, key);
  if (round === undefined) state.rounds[key] = round = newRound();
  round.queue.push(change);
  state.pending++;
  if (state.timers.repeat === Infinity) state.timers.repeat = now + options.repeatMs;
  turn.ready.push(key);
}

function newRound(): Round {
  return {
    queue: [],
    batch: [],
    attempts: [],
    results: [],
    question: null,
    votes: {},
    found: NOTHING_ACCEPTED,
    holders: {},
    mustStay: false,
    refusals: 0,
    isOld: false,
  };
}

/** Reports the result of each change in a decided batch, and ends the round. */
export function finish(context: Context, key: string, round: Round, results: readonly Result[]): void {
  round.batch.forEach(({ id }, i) => {
    const { value, failure, cause } = results[i]!;
    if (id === 0) return; // no caller is waiting
    if (failure === null) output(context, { type: 'done', id, value });
    else if (failure === 'superseded') output(context, { type: 'unknown', id, reason: failure });
    else output(context, { type: 'failed', id, reason: failure, cause });
  });
  endRound(context, key, round);
}

/**
 * Answers waiting reads from the proposals that this node accepts. Without this, reads could starve: a busy proposer
 * with lower latency to a quorum would preempt each of this node's rounds.
 *
 * A proposer uses a proposal's `next` ballot only after that proposal is chosen. So a proposal in that ballot proves
 * that the previous value was chosen, and the reads can return that value.
 */
export function finishWatchingReads(context: Context, accepted: RegisterItems['accept']): void {
  const { key, ballot } = accepted;
  const round = getOwn(context.state.rounds, key);
  if (round?.watch === undefined || compareBallots(ballot, round.watch.oldest) < 0) return;
  const previous = round.watch.proposal;
  round.watch.proposal = accepted;
  if (previous === undefined || compareBallots(previous.next, ballot) !== 0) return;
  const results = round.batch.map(() => ({ value: previous.value, failure: null, cause: null }));
  finish(context, key, round, results);
}

/** The reasons for abandoning an undecided change. */
type AbandonReason = 'timeout' | 'exhausted' | 'full';

/** Abandons every change in the batch, and ends the round. */
export function fail(context: Context, key: string, round: Round, reason: AbandonReason): void {
  for (const change of round.batch) abandon(context, change, reason, isProposed(round));
  endRound(context, key, round);
}

/** Whether an acceptor may have accepted the batch, or may still do so. */
export function isProposed({ attempts, question }: Round): boolean {
  return attempts.length > 0 || question?.type === 'accept';
}

/**
 * Reports to the caller that a change is abandoned. If the change was proposed, its outcome is unknown: another
 * proposer may adopt it at any time.
 */
export function abandon(context: Context, change: Change, reason: AbandonReason, wasProposed: boolean): void {
  const { id } = change;
  if (id === 0) return;
  change.id = 0;
  output(context, wasProposed ? { type: 'unknown', id, reason } : { type: 'failed', id, reason, cause: null });
}

/** Ends a round. Resets the state for the next round if changes are queued, and removes the state otherwise. */
export function endRound({ state, turn }: Context, key: string, round: Round): void {
  state.pending -= round.batch.length;
  if (round.refusals > 0 || round.isPaused) delete state.timers[retryTimer(key)];
  if (round.queue.length === 0) {
    delete state.rounds[key];
    return;
  }
  round.batch = [];
  round.attempts = [];
  round.results = [];
  round.question = null;
  round.votes = {};
  round.refusals = 0;
  delete round.watch;
  delete round.isPaused;
  delete round.hasEmptyReport;
  turn.ready.push(key);
}

/** The name of the timer that restarts a refused or paused round. */
export function retryTimer(key: string): string {
  return `${RETRY_PREFIX}${key}`;
}

/** The prefix of the names of retry timers. */
export const RETRY_PREFIX = 'retry ';
