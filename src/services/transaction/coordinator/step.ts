import { InvalidOptionError } from '../../../base/core/errors.js';
import { backOffMs } from '../../../base/waiting/index.js';
import { verdictOf } from '../../../base/waiting/verdict.js';
import type { Branch, RecallingBranch } from '../branch.js';
import type { FunctionStepOptions, SagaOptions, StepContext } from './saga.js';

/**
 * What is known of the effect of a step, from the least to the most. `refused`: the other side said no; the step is
 * still undone if it has an undo, since it may have done other work first. `possible`: it failed, and the error does not
 * tell. `unanswered`: it was cut off, or its answer was lost.
 */
const EFFECTS = ['none', 'refused', 'possible', 'unanswered', 'done'] as const;
export type Effect = (typeof EFFECTS)[number];

/** The effect of two attempts together. */
export function greaterEffect(one: Effect, other: Effect): Effect {
  return EFFECTS.indexOf(one) > EFFECTS.indexOf(other) ? one : other;
}

export function mayHaveHappened(effect: Effect): boolean {
  return effect !== 'none' && effect !== 'refused';
}

/** What the end of a transaction must respect of a step. It is stored, since a later release may not have the step. */
export type Duty = 'confirm' | 'cancel' | 'pivot';

/** How far a step has come. */
export interface Progress {
  /** How many attempts have failed or were lost. */
  attempts: number;
  effect: Effect;
  /** The reason for the last failed attempt. */
  problem?: string;
  /** The age of the transaction before which there is no further attempt. */
  retryAtAgeMs?: number;
  /** The age at which it times out. `null` once it has: if it must be retried after a pivot, it gets its time again. */
  untilAgeMs?: number | null | undefined;
}

/** A step that the function of a transaction has called. */
export interface ExecutedStep extends Progress {
  readonly name: string;
  /** Its name and count, by which it is stored: so other steps can be added. */
  readonly label: string;
  readonly branch: Branch<unknown> & Partial<RecallingBranch<unknown>>;
  readonly options: FunctionStepOptions<unknown>;
  readonly duties: readonly Duty[];
  /** Whether it began as another kind of branch. Then `branch` has nothing to end it with, and must not run. */
  readonly hasOtherKind: boolean;
  /** The step whose outcome the function got last before it called this one. */
  readonly cause: ExecutedStep | undefined;
  hasOutcome: boolean;
  result?: unknown;
  /** Whether the function answered its outcome with another call. */
  hasFollower: boolean;
  /** See `Outcome.slot`. */
  slot?: number | undefined;
}

/** A step, the one that led to it, and so on. */
export function causesOf(step: ExecutedStep | undefined): ExecutedStep[] {
  const causes: ExecutedStep[] = [];
  for (let cause = step; cause !== undefined; { cause } = cause) causes.push(cause);
  return causes;
}

export function hasTimeout({ options: { timeoutMs = Infinity } }: ExecutedStep): boolean {
  return timeoutMs < Infinity;
}

export function isPivot({ duties }: ExecutedStep): boolean {
  return duties.includes('pivot');
}

export function dutiesOf(branch: Branch<unknown>, { pivot }: FunctionStepOptions<unknown>): Duty[] {
  const duties = (['confirm', 'cancel'] as const).filter((operation) => branch[operation] !== undefined);
  return pivot === true ? [...duties, 'pivot'] : duties;
}

/** @throws InvalidOptionError */
export function checkStepName(name: string, what = 'a step'): void {
  if (typeof name === 'string' && /^[^~\s](.*\S)?$/s.test(name) && name.length <= 100) return;
  const allowed = 'a string of 1 to 100 characters, without ~ and without a space at either end';
  throw new InvalidOptionError(`the name of ${what}`, name, allowed);
}

/** A step that is a function, or a branch as it is. @throws InvalidOptionError */
export function branchOf(
  action: unknown,
  { undo }: FunctionStepOptions<unknown>,
  resultOf: () => unknown,
): Branch<unknown> {
  if (typeof action === 'function') {
    const run = action as Branch<unknown>['run'];
    return undo === undefined ? { run } : { run, cancel: (context) => undo(resultOf(), context as StepContext) };
  }
  if (typeof (Object(action) as Partial<Branch<unknown>>).run === 'function') return action as Branch<unknown>;
  throw new InvalidOptionError('a step', action, 'a function, or a branch with run, confirm or cancel');
}

/** @param operation - `''` for the work of the step itself */
export function contextOf(transaction: string, label: string, operation: string, signal: AbortSignal): StepContext {
  return { transaction, branch: label, key: `${transaction}/${label}${operation && `/${operation}`}`, signal };
}

/** Pauses up to this length are waited for in memory; for longer ones the transaction gives its place to others. */
export const HELD_PAUSE_MS = 1000;

/** The pause that an error asks for with `retryAfterMs`, or 0. */
export function askedMsOf(error: unknown): number {
  return verdictOf(error, 1, { backoffMs: 0, maxBackoffMs: 0, pausesMs: [0] }).pauseMs;
}

/** The pause after so many failed attempts. */
export function pauseMsAfter(attempts: number, options: Required<SagaOptions>, random: () => number): number {
  return backOffMs({ backoffMs: options.firstPauseMs, maxBackoffMs: options.maxPauseMs }, attempts, random);
}
