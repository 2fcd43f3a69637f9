import { storableReason } from '../../../engines/sql/table.ts';
import { storableStack } from '../../engine-client/stack.ts';
import { SUSPENSION } from '../records.ts';
import type { StepRecord } from '../store/store.ts';
import type { Execution } from './execution.ts';
import type { FinishResult } from './finish.ts';
import type { SuspensionRecord } from './history.ts';
import type { ClaimRelease, SagaLedger } from './ledger.ts';
import type { RetryOptions } from './saga.ts';
import { hasTimeout, stepBackoffMs, type ExecutedStep, type StepProgress } from './step.ts';

/** A change that releases the claim and schedules the next attempt. */
export type RetrySchedule = ClaimRelease & { readonly attempts: number; readonly problem: string | null };

/** How often a waiting parent asks the store about its children. */
const CHILD_CHECK_MS = 3_600_000;

/** Computes when a released transaction is due again, and the progress that its next owner needs. */
export class RunSchedule {
  /** The time that was left until the saga's timeout when this run began. */
  readonly remainingMs: number;
  readonly #options: RetryOptions;
  readonly #ledger: SagaLedger;
  readonly #random: () => number;
  readonly #execution: () => Execution;

  constructor(options: RetryOptions, ledger: SagaLedger, random: () => number, execution: () => Execution) {
    this.remainingMs = ledger.timeoutMs - ledger.ageMs;
    this.#options = options;
    this.#ledger = ledger;
    this.#random = random;
    this.#execution = execution;
  }

  /**
   * Caps a retry delay at the time left until the saga's timeout. There is no cap if the timeout had already passed
   * when this run began, because the saga evidently cannot abort.
   */
  capAtTimeout(delayMs: number): number {
    if (!this.canTimeOut) return delayMs;
    return Math.min(delayMs, Math.max(this.#ledger.timeoutMs - this.#ledger.ageMs, 0));
  }

  get canTimeOut(): boolean {
    return this.#ledger.state === 'open' && this.remainingMs > 0;
  }

  /**
   * Schedules the next attempt. A transaction that needs attention backs off as if at least `attentionAfter` attempts
   * had failed.
   */
  retry(attempts: number, problem: string | null, retryAfterMs = 0): RetrySchedule {
    const options = this.#options;
    const backoffAttempts = problem === null ? Math.max(attempts, 1) : Math.max(attempts, options.attentionAfter);
    const dueInMs = this.capAtTimeout(Math.max(stepBackoffMs(backoffAttempts, options, this.#random), retryAfterMs));
    return { attempts, problem, dueInMs: this.#ledger.observeBackoff(dueInMs) };
  }

  /** Schedules the retry of steps that could not be confirmed or compensated. */
  finishRetry(finished: FinishResult): RetrySchedule {
    const attempts = this.#ledger.attempts + 1;
    const needsAttention = finished.isFinal || attempts >= this.#options.attentionAfter;
    return this.retry(attempts, needsAttention ? finished.problems.join('. ') : null, finished.retryAfterMs);
  }

  /** The suspension record, which passes the progress of unfinished steps to the next claim. */
  createSuspensionRecords(attempts: number): StepRecord[] {
    const { token, history, hasProgress, ageMs, timeoutMs, lastError } = this.#ledger;
    if (history.isStalled && !hasProgress) return [];
    const open = this.#execution().steps.filter(({ hasOutcome, child }) => !hasOutcome && child === undefined);
    const sagaTimeoutMs = (history.timeoutMs ?? timeoutMs) === timeoutMs ? undefined : timeoutMs;
    // A claim that only woke up during a backoff has seen no error, and keeps the stored stack.
    const stack = attempts === 0 ? '' : lastError === undefined ? history.stack : (storableStack(lastError) ?? '');
    const suspension: SuspensionRecord = {
      attempts,
      sagaTimeoutMs,
      childCheckAgeMs: this.#childCheckAgeMs,
      stack: stack === history.stack ? undefined : stack,
      steps: open.map((step) => [step.label, storedProgress(step, ageMs)]),
    };
    return [{ name: `${SUSPENSION}${token}`, value: JSON.stringify(suspension) }];
  }

  /** See `childCheckAgeMs` of `SuspensionRecord`; `undefined` if no child is open. */
  get #childCheckAgeMs(): number | undefined {
    const { history, ageMs, isChildCheckDue } = this.#ledger;
    if (!this.#execution().steps.some(({ hasOutcome, child }) => !hasOutcome && child !== undefined)) return undefined;
    return (isChildCheckDue ? undefined : history.childCheckAgeMs) ?? Math.floor(ageMs) + CHILD_CHECK_MS;
  }

  get untilChildCheck(): number {
    return Math.max(Math.ceil((this.#childCheckAgeMs ?? Infinity) - this.#ledger.ageMs), 0) + 1000; // the age is an estimate
  }

  /** The time until an unfinished step times out, or is due for a retry while a parallel step or wait is open. */
  get untilStepIsDue(): number {
    const [{ steps, waits }, { ageMs }] = [this.#execution(), this.#ledger];
    const open = this.#ledger.state === 'aborting' ? [] : steps.filter(({ hasOutcome }) => !hasOutcome);
    const dueOf = (step: ExecutedStep): number => {
      const { untilAgeMs, retryAtAgeMs = 0 } = step;
      const isRetried = (hasTimeout(step) || !waits.isEmpty || open.length > 1) && retryAtAgeMs > ageMs;
      return Math.min((hasTimeout(step) ? untilAgeMs : null) ?? Infinity, isRetried ? retryAtAgeMs : Infinity);
    };
    return Math.max(Math.ceil(Math.min(...open.map(dueOf)) - ageMs), 0);
  }

  /** The maximum of `field` over the steps without an outcome. */
  maxOfPendingSteps(field: 'attempts' | 'retryAtAgeMs'): number {
    return this.#execution().steps.reduce((max, step) => Math.max(max, step.hasOutcome ? 0 : (step[field] ?? 0)), 0);
  }
}

/**
 * A step's progress for the suspension record. Includes the backoff, because a parallel wait may wake the transaction
 * before it ends.
 */
function storedProgress(
  { attempts, effect, problem, untilAgeMs, retryAtAgeMs = 0 }: StepProgress,
  ageMs: number,
): StepProgress {
  if (problem === undefined || retryAtAgeMs <= ageMs) return { attempts, effect, untilAgeMs };
  return { attempts, effect, problem: storableReason(problem), retryAtAgeMs, untilAgeMs };
}
