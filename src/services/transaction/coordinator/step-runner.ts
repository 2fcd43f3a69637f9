/**
 * Runs one step of a saga until it succeeds or fails permanently. After each attempt it updates the step's `effect`, an
 * estimate of whether the step has taken effect, which later decides whether to compensate it. Times named `...AgeMs`
 * count from the transaction's creation.
 */
import { isQuorateError, QuorateError, TimeoutError, type Outcome } from '../../../core/errors.ts';
import { afterEffects, isUsersOwn } from '../../../core/outcome.ts';
import {
  runObserved,
  sleepInBackground,
  unlessAborted,
  waitAtMost,
  withAnySignal,
  withTimeout,
} from '../../../core/waiting/index.ts';
import { fullReasonOf } from '../../../engines/sql/errors.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { callOf, kindOf, markCall, operationOf, type JointWork } from '../branch.ts';
import { BEGIN } from '../records.ts';
import { holdsLocks, isBugInStep } from './abort-causes.ts';
import { Children } from './children.ts';
import { EarlyCompensations, type CompensationHost } from './early-compensations.ts';
import { checkResponse, effectOfError, isNonRetryable } from './errors.ts';
import type { StepBeginRecord } from './history.ts';
import { ClaimLostError, NotCommittedError, type SagaLedger } from './ledger.ts';
import type { CoordinatorSettings } from './options.ts';
import type { Backoff } from './paused-steps.ts';
import { encodeResult } from './results.ts';
import type { AnySaga, StepContext } from './saga.ts';
import {
  requestedDelayMs,
  createStepContext,
  GRACE_MS,
  greaterEffect,
  hasTimeout,
  MAX_IN_MEMORY_WAIT_MS,
  isPivot,
  isInterruptible,
  mayHaveHappened,
  stepBackoffMs,
  type Effect,
  type ExecutedStep,
} from './step.ts';
import { traceStep } from './traced.ts';
import type { Waits } from './waits.ts';

/** The parts of an `Execution` that the step runner uses. */
export interface StepRunnerHost extends CompensationHost {
  /** Whether another attempt may begin. */
  mayAttempt(): boolean;
  /** Whether the transaction has aborted, and no longer waits for its running steps. */
  isAbandoned(): boolean;
  readonly waits: Waits;
  /** Stops counting a step as running until its backoff, or else its child, has ended. */
  pause(step: ExecutedStep, backoff?: Backoff): Promise<void>;
  /** Whether the saga function is waiting for exactly one step. */
  awaitsSingleStep(): boolean;
  /** Releases the claim on the transaction until its next attempt, once no other step is running. */
  retryLater(attempts: number, problem: string, isFinal?: boolean): void;
  /** Reports that a step succeeded. `value` is its encoded result. */
  onStepDone(step: ExecutedStep, value: string): void;
  onStepFailed(step: ExecutedStep, error: unknown): void;
}

/** Runs the steps of a saga, with retries and timeouts. */
export class StepRunner {
  readonly #definition: AnySaga;
  readonly #ledger: SagaLedger;
  readonly #settings: CoordinatorSettings;
  readonly #host: StepRunnerHost;
  readonly #compensations: EarlyCompensations;
  /** Aborts when an event cancels the step. */
  readonly #cancellations = new Map<ExecutedStep, AbortSignal>();
  #children: Children | undefined;

  constructor(definition: AnySaga, ledger: SagaLedger, settings: CoordinatorSettings, host: StepRunnerHost) {
    this.#definition = definition;
    this.#ledger = ledger;
    this.#settings = settings;
    this.#host = host;
    this.#compensations = new EarlyCompensations(definition, ledger, settings, host);
  }

  get children(): Children {
    return (this.#children ??= new Children(this.#ledger, this.#settings, {
      ...this.#host,
      begin: (step, beginRecord) => (this.#begin(step, beginRecord), this.#ledger.flush()),
      childEnding: (label) => this.#host.waits.inbox.childEnding(label),
    }));
  }

  /** Call when a step gets a stored outcome, or a failure that will be stored. */
  noteOutcome(step: ExecutedStep): void {
    this.#compensations.addIfFailed(step);
  }

  startCompensations(): void {
    this.#compensations.startDue();
  }

  /**
   * Retries a step until it has an outcome or must stop.
   *
   * @param beginRecord - stored before the step, or within the step's database transaction
   * @throws ClaimLostError; NotCommittedError
   */
  async run(step: ExecutedStep, beginRecord: StepBeginRecord): Promise<void> {
    const [ledger, host] = [this.#ledger, this.#host];
    const { maxAttempts = Infinity } = step.options;
    // An attempt interrupted by a crash may have succeeded, so one extra attempt is allowed to find out.
    if (step.attempts > maxAttempts && step.effect === 'unanswered' && ledger.state === 'open') {
      const message = `${step.attempts} attempts have failed or were interrupted, for example by a crash`;
      step.isUnexpectedFailure = true;
      return host.onStepFailed(step, new QuorateError('failed', message, { outcome: 'unknown' }));
    }
    if (!host.mayAttempt()) return;
    const failed = step.child && this.children.hasBegun(step) ? [] : this.#compensations.dueBefore(step);
    if (failed.length > 0 && !(await this.#compensateBefore(step, failed))) return;
    if (step.child !== undefined) return this.children.run(step, beginRecord);
    if (step.options.cancelOn === undefined) return this.#runAttempts(step, beginRecord);
    const cancellation = new AbortController();
    this.#cancellations.set(step, cancellation.signal);
    await host.waits.watchForCancellation(step, ({ name, slot }) => {
      cancellation.abort(Object.assign(cancellationError(step, name), { slot }));
      host.waits.paused.resume(step);
    });
    await this.#runAttempts(step, { ...beginRecord, cancelOn: step.options.cancelOn });
    host.waits.stopWatching(step);
  }

  async #runAttempts(step: ExecutedStep, beginRecord: StepBeginRecord): Promise<void> {
    const [ledger, host] = [this.#ledger, this.#host];
    if (hasTimeout(step)) this.#setDeadline(step);
    const backoffLeftMs = Math.min((step.retryAtAgeMs ?? 0) - ledger.ageMs, this.#remainingMs(step));
    if (backoffLeftMs > 0) await this.#backOff(step, backoffLeftMs);
    if (this.#isCancelled(step)) return this.#failStopped(step);
    // Set if the step can share one database transaction with the coordinator's own records.
    const jointWork = isPivot(step) || isInterruptible(step) ? null : ledger.jointWorkOf(step.branch);
    if (jointWork === null || ledger.isResumed)
      this.#begin(step, { ...beginRecord, untilAgeMs: step.untilAgeMs ?? undefined });
    else if (step.cause !== undefined) ledger.forceStateWrite();
    await ledger.flush();
    while (host.mayAttempt()) {
      if (this.#isStopped(step)) return this.#failStopped(step);
      const previousEffect = step.effect;
      const context = this.#createContext(step);
      if (previousEffect === 'none' && !ledger.history.mayHaveUnrecordedSteps) markCall(context, { isFirst: true });
      step.effect = 'unanswered';
      try {
        const traced = { saga: this.#definition.name, step: step.name, operation: 'run' } as const;
        return await traceStep(ledger, traced, () => this.#attempt(step, beginRecord, jointWork, context));
      } catch (error) {
        if (error instanceof ClaimLostError || error instanceof NotCommittedError) throw error;
        if (host.signal.aborted) return; // the abort may be the only cause of the error
        if (!(await this.#prepareRetry(step, error, previousEffect))) return;
      }
    }
  }

  /** Handles a failed attempt. Resolves with `true` after the backoff, or with `false` if there is no retry. */
  async #prepareRetry(step: ExecutedStep, error: unknown, previousEffect: Effect): Promise<boolean> {
    const [ledger, { maxAttempts = Infinity }] = [this.#ledger, step.options];
    if (error === this.#cancellations.get(step)?.reason && this.#isCancelled(step)) return true;
    const isDeclaredFinal = step.options.isFinal?.(error) === true;
    const isRefusal = isDeclaredFinal || isNonRetryable(error);
    const effect = greaterEffect(effectOfError(error, isRefusal), leastEffectOf(step, error));
    // If the service rejected this attempt, it probably also rejected an earlier attempt whose response was lost.
    // That is not certain enough for a step that cannot be undone, so the effect is only lowered to `possible`.
    step.effect = greaterEffect(isRefusal && previousEffect === 'unanswered' ? 'possible' : previousEffect, effect);
    if (!isRefusal && this.#isStopped(step)) return (this.#failStopped(step), false);
    ledger.lastError = error;
    step.problem = `${step.label} fails: ${fullReasonOf(error)}`;
    const isBug = isRefusal && !isDeclaredFinal && isBugInStep(this.#definition, error);
    const hasAttemptsLeft = ++step.attempts < maxAttempts;
    if (isBug && hasAttemptsLeft && !holdsLocks({ steps: this.#host.steps, history: ledger.history })) {
      await ledger.ensureCreated();
      this.#host.retryLater(step.attempts, `${step.problem}; fix the step, or abort the transaction`, true);
      return false;
    }
    if (!hasAttemptsLeft || isRefusal) {
      step.isUnexpectedFailure = !isRefusal || isBug;
      this.#host.onStepFailed(step, afterEffects(isPassedOn(step, error), error));
      return false;
    }
    await ledger.ensureCreated(); // store the transaction, so that retries resume after a crash
    const retryAfterMs = requestedDelayMs(error);
    const delayMs = Math.min(Math.max(this.#backoffMs(step.attempts), retryAfterMs), this.#remainingMs(step));
    ledger.observeBackoff(delayMs, error);
    step.retryAtAgeMs = ledger.ageMs + (delayMs > MAX_IN_MEMORY_WAIT_MS ? delayMs : retryAfterMs);
    await this.#backOff(step, delayMs, { isStuck: step.attempts >= this.#definition.options.attentionAfter });
    return true;
  }

  /** @returns whether `step` may run */
  async #compensateBefore(step: ExecutedStep, failed: readonly ExecutedStep[]): Promise<boolean> {
    const failure = await this.#compensations.runBefore(step, failed);
    if (failure !== undefined)
      this.#host.retryLater(this.#ledger.attempts + 1, failure.problems.join('. '), failure.isFinal);
    return failure === undefined && this.#host.mayAttempt();
  }

  #setDeadline(step: ExecutedStep): void {
    const { history, ageMs } = this.#ledger;
    const { untilAgeMs = history.beginRecordOf(step.label)?.untilAgeMs } = step;
    step.untilAgeMs = untilAgeMs ?? Math.ceil(ageMs + step.options.timeoutMs!);
  }

  #remainingMs(step: ExecutedStep): number {
    return hasTimeout(step) ? step.untilAgeMs! - this.#ledger.ageMs : Infinity;
  }

  #isCancelled(step: ExecutedStep): boolean {
    return this.#cancellations.get(step)?.aborted === true;
  }

  /** Whether the step was cancelled or has timed out. */
  #isStopped(step: ExecutedStep): boolean {
    return this.#remainingMs(step) <= 0 || this.#isCancelled(step);
  }

  #failStopped(step: ExecutedStep): void {
    const { label, options, effect, problem } = step;
    const outcome = mayHaveHappened(effect) ? 'unknown' : 'failed';
    const cancellation = this.#cancellations.get(step)?.reason as Cancellation | undefined;
    step.slot = cancellation?.slot;
    if (cancellation)
      return this.#host.onStepFailed(step, cancellationError(step, cancellation.details.event, outcome));
    const cause = problem === undefined ? {} : { cause: new Error(problem) };
    step.untilAgeMs = null;
    this.#host.onStepFailed(step, new TimeoutError(`the step ${label}`, options.timeoutMs!, { outcome, ...cause }));
  }

  /** Calls a step, and stops waiting for it at its deadline, or soon after its cancellation. */
  #runWithDeadline(step: ExecutedStep, context: StepContext): unknown {
    if (!isInterruptible(step)) return step.branch.run(context);
    const limit = { clock: this.#settings.clock, timeoutMs: this.#remainingMs(step), what: `the step ${step.label}` };
    const cancellation = this.#cancellations.get(step);
    const running = withTimeout({ ...limit, letsProcessExit: true }, (timeout) =>
      withAnySignal([context.signal, timeout, cancellation], async (signal) => {
        const timedContext = { ...context, signal };
        if (callOf(context).isFirst === true) markCall(timedContext, { isFirst: true });
        const result = await step.branch.run(timedContext);
        const gaveUpAfter = timeout.aborted ? 'timeout' : this.#isCancelled(step) && 'cancellation';
        if (gaveUpAfter) step.result = result;
        if (gaveUpAfter && step.hasOutcome) await this.#compensations.onLateSuccess(step, gaveUpAfter);
        return result;
      }),
    );
    return unlessAborted(running, cancellation).catch(async (error: unknown) => {
      // Let the step stop first, so that its compensation finds all of its work.
      if (this.#isCancelled(step))
        await waitAtMost({ clock: limit.clock, timeoutMs: GRACE_MS }, running).catch(() => {});
      throw error;
    });
  }

  #begin(step: ExecutedStep, beginRecord: StepBeginRecord): void {
    if (this.#ledger.history.beginRecordOf(step.label) === undefined) this.#ledger.add(BEGIN + step.label, beginRecord);
    this.#ledger.forceStateWrite();
  }

  async #backOff(step: ExecutedStep, delayMs: number, { isStuck = false } = {}): Promise<void> {
    if (!this.#isCancelled(step)) await this.#host.pause(step, { untilAgeMs: this.#ledger.ageMs + delayMs, isStuck });
    if (!this.#host.mayAttempt()) return;
    this.#ledger.forceStateWrite(); // the transaction may have been aborted during the backoff
    await this.#ledger.flush();
  }

  async #attempt(
    step: ExecutedStep,
    beginRecord: StepBeginRecord,
    jointWork: JointWork | null,
    context: StepContext,
  ): Promise<void> {
    if (jointWork !== null) {
      try {
        return await this.#runInSharedTransaction(step, beginRecord, jointWork, context);
      } catch (error) {
        if (!isQuorateError(error, 'commit-unknown')) throw error;
        callOf(context).isFirst = false;
        await this.#ledger.ensureCreated(error);
        this.#begin(step, beginRecord);
        await this.#ledger.flush();
      }
    }
    const activity = () => ({
      code: `the step ${step.label} of ${this.#definition.name}`,
      item: `the saga ${context.transaction}`,
    });
    const run = async (): Promise<string> =>
      this.#encode(step, await runObserved(this.#settings.clock, activity, () => this.#runWithDeadline(step, context)));
    const value = await run().catch((error: unknown) => {
      // The attempt in the shared transaction above may have committed, even though this retry failed.
      if (jointWork === null || isNonRetryable(error)) throw error;
      throw new QuorateError('commit-unknown', fullReasonOf(error), { cause: error, outcome: 'unknown' });
    });
    this.#host.onStepDone(step, value);
    if (this.#host.isAbandoned()) await this.#compensations.onLateSuccess(step, 'abort');
  }

  /**
   * Runs a step in the same database transaction as the coordinator's records before and after it. The saga function
   * may receive the result before COMMIT.
   */
  #runInSharedTransaction(
    step: ExecutedStep,
    beginRecord: StepBeginRecord,
    jointWork: JointWork,
    context: StepContext,
  ): Promise<void> {
    const [ledger, host] = [this.#ledger, this.#host];
    return new Promise((resolve, reject) => {
      let value: string | null = null;
      let isDelivered = false;
      const beforeCommit = async (query: Query, result: unknown): Promise<void> => {
        if (isDelivered) throw new NotCommittedError('the database rolled the transaction back because of a conflict');
        value = this.#encode(step, result);
        // Normally the result is delivered before COMMIT, so that the next record can share this database transaction.
        // Commit first instead if other work may need this step's locks, or after a crash or a failed COMMIT.
        if (!host.awaitsSingleStep() || !host.mayAttempt() || ledger.isResumed || ledger.isWriting)
          return ledger.writeIn(query, { steps: [{ name: BEGIN + step.label, value: JSON.stringify(beginRecord) }] });
        isDelivered = true;
        const written = ledger.keepOpen(query, committed);
        resolve(host.onStepDone(step, value));
        return written;
      };
      const committed = jointWork.run(context, beforeCommit).then(() => {
        ledger.onStepCommitted();
        if (!isDelivered) resolve(host.onStepDone(step, value!));
      });
      committed.catch(reject);
    });
  }

  /** Asks the branch, if it supports `recall`, whether a step without an outcome took effect. */
  async recall(step: ExecutedStep): Promise<void> {
    for (let attempt = 1; step.branch.recall !== undefined; attempt++) {
      try {
        const recalled = await step.branch.recall(this.#createContext(step));
        // An earlier release may have run a different kind of step under this name, which this branch cannot recall. So
        // trust an answer of "no effect" only if this step has all the stored traits (confirm, cancel, pivot).
        const isSameKind =
          this.#ledger.history.traitsOf(step.label)?.every((trait) => step.traits.includes(trait)) ?? true;
        if (recalled !== null) this.#host.onStepDone(step, this.#encode(step, recalled[0]));
        else if (isSameKind) step.effect = 'none';
        return;
      } catch (error) {
        const problem = `could not find out whether ${step.label} was done: ${fullReasonOf(error)}`;
        const retryAfterMs = requestedDelayMs(error);
        step.retryAtAgeMs = this.#ledger.ageMs + retryAfterMs;
        if (attempt === 3 || retryAfterMs > 0 || isNonRetryable(error))
          return this.#host.retryLater(this.#ledger.attempts + 1, problem, isNonRetryable(error));
        await sleepInBackground(this.#settings.clock, this.#ledger.observeBackoff(this.#backoffMs(attempt), error));
      }
    }
  }

  #encode({ name }: ExecutedStep, result: unknown): string {
    checkResponse(result, this.#settings.clock);
    return encodeResult(name, result);
  }

  #backoffMs(attempts: number): number {
    return stepBackoffMs(attempts, this.#definition.options, this.#settings.random);
  }

  #createContext({ label }: ExecutedStep): StepContext {
    return createStepContext(this.#ledger.id, label, '', this.#host.signal);
  }
}

type Cancellation = QuorateError & { readonly details: { readonly event: string }; readonly slot?: number };

function cancellationError({ label }: ExecutedStep, event: string, outcome: Outcome = 'unknown'): Cancellation {
  const error = new QuorateError('cancelled', `the step ${label} was cancelled by the event ${event}`, { outcome });
  return Object.assign(error, { details: { event } });
}

/** The least effect that a failed attempt is assumed to have had. */
function leastEffectOf(step: ExecutedStep, error: unknown): Effect {
  return isPassedOn(step, error) || operationOf(step.branch, 'cancel')?.isAlwaysCalled ? 'refused' : 'none';
}

/**
 * Whether the error describes only the last call of a user's step, which may have made others. Built-in branches are
 * atomic. After `id-reused`, a compensation would undo the work of another transaction.
 */
function isPassedOn({ branch }: ExecutedStep, error: unknown): boolean {
  return kindOf(branch) === undefined && !isUsersOwn(error) && !isQuorateError(error, 'id-reused');
}
