/** The in-memory state of a saga step, and helpers for running steps. */
import { InvalidOptionError } from '../../../core/errors.ts';
import { backOffMs } from '../../../core/waiting/index.ts';
import { decideRetry } from '../../../core/waiting/retry-decision.ts';
import type { Branch, RecallingBranch } from '../branch.ts';
import type { ChildCall } from './children.ts';
import type { FunctionStepOptions, RetryOptions, StepContext } from './saga.ts';

/**
 * How likely a step is to have taken effect, in ascending order. `refused`: the service rejected it; it is still
 * compensated, since it may have done other work first. `possible`: it failed with an inconclusive error. `unanswered`:
 * it was interrupted, or its response was lost.
 */
const EFFECTS = ['none', 'refused', 'possible', 'unanswered', 'done'] as const;
export type Effect = (typeof EFFECTS)[number];

/** The combined effect of two attempts. */
export function greaterEffect(left: Effect, right: Effect): Effect {
  return EFFECTS.indexOf(left) > EFFECTS.indexOf(right) ? left : right;
}

export function mayHaveHappened(effect: Effect): boolean {
  return effect !== 'none' && effect !== 'refused';
}

/**
 * What a step requires when its transaction ends: a confirmation, a compensation (`cancel`), or no abort at all
 * (`pivot`). It is stored, because a later version of the saga may no longer contain the step.
 */
export type StepTrait = 'confirm' | 'cancel' | 'pivot';

/** The retry state of a step. */
export interface StepProgress {
  /** How many attempts have failed or were lost. */
  attempts: number;
  effect: Effect;
  /** The reason for the last failed attempt. */
  problem?: string;
  /** The transaction age at which the next attempt may begin. */
  retryAtAgeMs?: number;
  /**
   * The transaction age at which the step times out. Reset to `null` on timeout, so that a retry after a pivot gets a
   * full timeout.
   */
  untilAgeMs?: number | null | undefined;
}

/** A step that the saga function has called. */
export interface ExecutedStep extends StepProgress {
  readonly name: string;
  /** The storage key: the step's name and occurrence number, so that adding other steps does not change it. */
  readonly label: string;
  readonly branch: Branch<unknown> & Partial<RecallingBranch<unknown>>;
  readonly options: FunctionStepOptions<unknown>;
  readonly traits: readonly StepTrait[];
  /**
   * Whether the step was recorded with a different `BranchKind`. If so, `branch` is a stub without `confirm` or
   * `cancel`, and must not run.
   */
  readonly hasOtherKind: boolean;
  /** The last step whose outcome the saga function received before it called this step. */
  readonly cause: ExecutedStep | undefined;
  /** Set for a call of `step.child`. */
  child?: ChildCall | undefined;
  hasOutcome: boolean;
  /** Whether the step has failed without a refusal, a timeout or a cancellation. */
  isUnexpectedFailure?: boolean;
  result?: unknown;
  /** The position, in its queue, of the event that a `step.event` call has consumed, or that has cancelled the step. */
  slot?: number | undefined;
}

/** The step, followed by its chain of `cause` steps. */
export function causesOf(step: ExecutedStep | undefined): ExecutedStep[] {
  const causes: ExecutedStep[] = [];
  for (let cause = step; cause !== undefined; { cause } = cause) causes.push(cause);
  return causes;
}

export function hasTimeout({ options: { timeoutMs = Infinity } }: ExecutedStep): boolean {
  return timeoutMs < Infinity;
}

/** Whether the saga may stop waiting for the step while it still runs. */
export function isInterruptible(step: ExecutedStep): boolean {
  return hasTimeout(step) || step.options.cancelOn !== undefined;
}

export function isPivot({ traits }: ExecutedStep): boolean {
  return traits.includes('pivot');
}

export function traitsOf(branch: Branch<unknown>, { pivot }: FunctionStepOptions<unknown>): StepTrait[] {
  const traits = (['confirm', 'cancel'] as const).filter((operation) => branch[operation] !== undefined);
  return pivot === true ? [...traits, 'pivot'] : traits;
}

/** @throws InvalidOptionError */
export function checkStepName(name: string, subject = 'a step'): void {
  if (typeof name === 'string' && /^[^~\s](.*\S)?$/s.test(name) && name.length <= 100) return;
  const allowed = 'a string of 1 to 100 characters, without ~ and without a space at either end';
  throw new InvalidOptionError(`the name of ${subject}`, name, allowed);
}

/** Wraps a step function in a branch, or returns a given branch unchanged. @throws InvalidOptionError */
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

/**
 * Builds the context for a call of a step, including its idempotency key.
 *
 * @param operation - `confirm`, `cancel`, or `''` for the step's own work
 */
export function createStepContext(
  transaction: string,
  label: string,
  operation: string,
  signal: AbortSignal,
): StepContext {
  return { transaction, branch: label, key: `${transaction}/${label}${operation && `/${operation}`}`, signal };
}

/**
 * Delays up to this length are waited out in memory. For longer delays, the transaction is released to free its slot.
 */
export const MAX_IN_MEMORY_WAIT_MS = 1000;

/** How long a saga waits for a pivot, a step whose signal was aborted, or a compensation, before it moves on. */
export const GRACE_MS = 5000;

/** The delay that an error requests with `retryAfterMs`, or 0. */
export function requestedDelayMs(error: unknown): number {
  return decideRetry(error, 1, { backoffMs: 0, maxBackoffMs: 0, pausesMs: [0] }).backoffMs;
}

/** The backoff after `attempts` failed attempts. */
export function stepBackoffMs(attempts: number, options: RetryOptions, random: () => number): number {
  return backOffMs({ backoffMs: options.firstPauseMs, maxBackoffMs: options.maxPauseMs }, attempts, random);
}

/** The result or error that a step delivers to the saga function. */
export type Delivery = { readonly value: unknown } | { readonly thrown: unknown };
