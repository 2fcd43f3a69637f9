import type { NodeId } from '../../../base/core/node-id.js';
import type { Ballot } from '../ballot.js';
import type { Attempt, Change, Result } from './changes.js';
import { output, type Context } from './context.js';
import { NOTHING_ACCEPTED, type Accepted, type RegisterItems } from './messages.js';
import { getOwn } from './value.js';

/** What a proposer asks all members, and repeats to those that do not answer. @group Machine */
export type Question = {
  readonly [Type in 'read' | 'prepare' | 'accept']: { readonly type: Type; readonly item: RegisterItems[Type] };
}['read' | 'prepare' | 'accept'];

/** The proposer's state for a register with pending operations. @group Machine */
export interface Round {
  /** What waits for the next round. */
  queue: Change[];
  /** What this round is for. It stays together until it is decided; empty between two rounds. */
  batch: Change[];
  /**
   * What came of the batch under each ballot under which it was proposed. Any of these proposals may have been accepted by
   * somebody, and taken on by another proposer.
   */
  attempts: readonly Attempt[];
  /** What to tell if the present proposal is accepted. */
  results: readonly Result[];
  /** `null` while nothing is asked: before the first question, and after a refusal until it is time to try again. */
  question: Question | null;
  /** Who has answered the question. */
  votes: Record<NodeId, boolean>;
  /** Of what was reported in answer to the question, what was accepted under the highest ballot ... */
  found: Accepted;
  /** ... and who reported it. */
  holders: Record<NodeId, boolean>;
  /** Whether somebody who accepted needs to know what was applied: see `undecided` of what it answers. */
  mustStay: boolean;
  /** How often it began anew after refusals. */
  refusals: number;
  /** Whether the question was asked before the last time when questions were repeated. */
  isOld: boolean;
}

/**
 * What a proposer knows of a register after its last phase 2, so that it can go on without phase 1 (section 2.2.1).
 *
 * @group Machine
 */
export interface FastPath {
  /** What was promised together with the acceptance; `null` for a register that was deleted. */
  readonly ballot: Ballot | null;
  /** What was accepted. */
  readonly found: Accepted;
  /** Who accepted it, and thereby promised. */
  readonly votes: Record<NodeId, boolean>;
  /** As in the {@link Round} that led to it. */
  mustStay: boolean;
}

/** Takes a change in hand. It goes out at the end of the turn, together with others of that register. */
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

/** The batch is decided: tells what came of each change, and lets the next round begin. */
export function finish(registers: Context, key: string, round: Round, results: readonly Result[]): void {
  round.batch.forEach(({ id }, i) => {
    const { value, failure, cause } = results[i]!;
    if (id === 0) return; // nobody waits
    if (failure === null) output(registers, { type: 'done', id, value });
    else if (failure === 'superseded') output(registers, { type: 'unknown', id, reason: failure });
    else output(registers, { type: 'failed', id, reason: failure, cause });
  });
  endRound(registers, key, round);
}

/** Why a change is given up that was never decided. */
type Surrender = 'timeout' | 'exhausted' | 'full';

/** Nothing of the batch can be proposed. */
export function fail(registers: Context, key: string, round: Round, reason: Surrender): void {
  for (const change of round.batch) giveUp(registers, change, reason, isProposed(round));
  endRound(registers, key, round);
}

/** Whether somebody may have accepted the batch, or may yet. */
export function isProposed({ attempts, question }: Round): boolean {
  return attempts.length > 0 || question?.type === 'accept';
}

/**
 * Tells whoever waits for a change that nothing more will be said of it. Once it was proposed nobody knows whether it takes
 * effect: another proposer may take it on at any time.
 */
export function giveUp(registers: Context, change: Change, reason: Surrender, wasProposed: boolean): void {
  const { id } = change;
  if (id === 0) return;
  change.id = 0;
  output(registers, wasProposed ? { type: 'unknown', id, reason } : { type: 'failed', id, reason, cause: null });
}

/** Makes room for the next round, if anything waits for one. */
export function endRound({ state, turn }: Context, key: string, round: Round): void {
  state.pending -= round.batch.length;
  if (round.refusals > 0) delete state.timers[retryTimer(key)];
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
  turn.ready.push(key);
}

/** The name of the timer after which a refused round goes on. */
export function retryTimer(key: string): string {
  return `${RETRY}${key}`;
}

/** What the names of such timers begin with. */
export const RETRY = 'retry ';
