import { QuorateError } from '../../../core/errors.ts';
import { asInterruption } from '../../../core/interruption.ts';
import { onDeadline, waitAtMost } from '../../../core/waiting/index.ts';
import { fullReasonOf } from '../../../engines/sql/errors.ts';
import { storableReason } from '../../../engines/sql/table.ts';
import { kindOf } from '../branch.ts';
import { ABORT, CONTINUES } from '../records.ts';
import type { StepRecord, TransactionHistory } from '../store/store.ts';
import { isLocking, unexpectedAbortError } from './abort-causes.ts';
import { parentOf, tellParent } from './child-records.ts';
import { childRecordNames } from './children.ts';
import { continueAsNew, type Continuation } from './continuation.ts';
import type { DeferredCreation } from './deferred-creation.ts';
import { StepErrorCodec } from './error-codec.ts';
import { isNonRetryable, storedError } from './errors.ts';
import type { ExecutionEnd, RunOutcome } from './execution-end.ts';
import { Execution } from './execution.ts';
import { finishSteps, type FinishResult } from './finish.ts';
import { ClaimLostError, SagaLedger, NotCommittedError } from './ledger.ts';
import type { CoordinatorSettings } from './options.ts';
import { valueOf, type StoredResult } from './results.ts';
import { RunSchedule, type RetrySchedule } from './run-schedule.ts';
import type { AnySaga } from './saga.ts';
import { GRACE_MS, MAX_IN_MEMORY_WAIT_MS, type ExecutedStep } from './step.ts';
import { traceRun } from './traced.ts';
import {
  isInDoubt,
  needsCancel,
  needsConfirm,
  needsEarlyCancel,
  missingHandlerProblems,
  missingHandlerMessage,
  uncompensatableSteps,
  type StepsToFinish,
} from './unfinished-steps.ts';
import { reportUnreadEvents } from './unread-events.ts';
import { unrecordedSteps } from './unrecorded.ts';
import { collectVotes, isHeld, withdrawVotes } from './votes.ts';

/**
 * Advances a claimed transaction as far as possible: runs its function, records the decision, and then confirms or
 * undoes its steps. A pivot is a step that cannot be undone. A held step keeps its database transaction open until the
 * decision.
 */
export class SagaRun {
  readonly #definition: AnySaga;
  readonly #settings: CoordinatorSettings;
  readonly #ledger: SagaLedger;
  readonly #creation: DeferredCreation | null;
  readonly #input: string;
  readonly #parent: TransactionHistory['parent'];
  /** The abort reason or result that was stored with an earlier decision. */
  readonly #output: string | null;
  readonly #schedule: RunSchedule;
  readonly #claimedAtAgeMs: number;
  readonly #stopped = new AbortController();
  #execution: Execution;
  #wasNotified = false;
  #isCheckingAbort = false;

  /** @param creation - for a transaction that is not in the store yet */
  constructor(
    definition: AnySaga,
    history: TransactionHistory,
    settings: CoordinatorSettings,
    creation: DeferredCreation | null,
  ) {
    this.#definition = definition;
    this.#settings = settings;
    this.#creation = creation;
    this.#ledger = new SagaLedger(history, settings, creation, definition.options);
    this.#input = this.#ledger.history.run.input ?? history.input;
    this.#parent = parentOf(history.input);
    this.#output = history.output;
    this.#claimedAtAgeMs = history.ageMs;
    this.#schedule = new RunSchedule(definition.options, this.#ledger, settings.random, () => this.#execution);
    this.#execution = new Execution(definition, this.#ledger, settings);
  }

  /** Aborts the running steps without compensating. The transaction resumes later, in any process. */
  stop(): void {
    this.#stopped.abort(asInterruption(new QuorateError('interrupted', 'the coordinator is closing')));
    this.#execution.interrupt({ type: 'stop' });
  }

  /** Stores the transaction if its creation is still deferred, so that it is visible during a slow first step. */
  createEarly(): void {
    void this.#creation?.createEarly();
  }

  /** The names of the records that this run must be notified of: the awaited events, and an operator's abort. */
  get wakeOn(): readonly string[] {
    const { wakeOn } = this.#execution.waits;
    // Only long runs poll for an abort. A short run detects the abort at its next write, which saves a query.
    return this.#mayBeAborted && this.#isLongRunning ? [...wakeOn, ABORT] : wakeOn;
  }

  get #isLongRunning(): boolean {
    return this.#ledger.ageMs - this.#claimedAtAgeMs >= Math.min(this.#settings.pollMs, MAX_IN_MEMORY_WAIT_MS);
  }

  get #mayBeAborted(): boolean {
    return this.#ledger.state === 'open' && this.#ledger.history.abortReason === undefined;
  }

  /** Signals that a record in `wakeOn` may have been stored. */
  notify(): void {
    this.#wasNotified = true;
    this.#execution.waits.notify();
    if (!this.#isCheckingAbort) void this.#stopIfAborted();
  }

  async #stopIfAborted(): Promise<void> {
    if (!this.#mayBeAborted) return;
    this.#isCheckingAbort = true;
    await this.#ledger.writesSettled;
    const isAborted = await this.#ledger.checkAborted().catch(() => false); // the next poll notifies again
    this.#isCheckingAbort = false;
    if (isAborted) this.#execution.interrupt({ type: 'lost' });
  }

  /**
   * Waits for the store writes in flight, and then stops the run if an operator has aborted the transaction. A step
   * starts only after its begin record is written, so no new step starts once this resolves after an abort.
   */
  async flushAndStopIfAborted(): Promise<void> {
    await this.#ledger.writesSettled;
    await this.#stopIfAborted();
  }

  /**
   * Runs the transaction until it ends, must wait, or loses its lease. Never rejects.
   *
   * @param traceparent - the trace context of a transaction that this process has just started
   */
  run(traceparent?: string): Promise<RunOutcome> {
    return traceRun(this.#definition.name, this.#ledger, traceparent, () => this.#runOrHandOver());
  }

  async #runOrHandOver(): Promise<RunOutcome> {
    const ledger = this.#ledger;
    try {
      return await this.#run().catch((error: unknown) => this.#rerunIfNotCommitted(error));
    } catch (error) {
      await ledger.commitOpenStep();
      if (!(error instanceof ClaimLostError)) return { type: 'failed', error };
    }
    await this.#execution.endSteps(GRACE_MS);
    const isAborted = await ledger.handOver(this.#schedule.createSuspensionRecords(0));
    this.#execution.isAbandoned = isAborted;
    if (isAborted) return { type: 'waits', dueInMs: 0, problem: null };
    return ledger.storeFailure === null ? { type: 'lost' } : this.#onStoreFailure(ledger.storeFailure.error);
  }

  /** Handles a write that failed after all retries. If the error is permanent, the transaction needs attention. */
  async #onStoreFailure(error: unknown): Promise<RunOutcome> {
    const failed = { type: 'failed', error } as const;
    if (!isNonRetryable(error)) return failed;
    const problem = `the store refuses to save the transaction: ${fullReasonOf(error)}`;
    const change = this.#schedule.retry(this.#ledger.attempts + 1, storableReason(problem));
    const suspended = { type: 'waits', dueInMs: change.dueInMs, problem } as const;
    return this.#ledger.writeWithoutResults(change).then(
      () => suspended,
      () => failed,
    );
  }

  /** Schedules a rerun from the stored history if the last step's result was delivered but did not commit. */
  #rerunIfNotCommitted(error: unknown): Promise<RunOutcome> {
    if (!(error instanceof NotCommittedError)) throw error;
    return this.#retryLater(this.#ledger.attempts + 1, null);
  }

  async #run(): Promise<RunOutcome> {
    const ledger = this.#ledger;
    const { lostClaims, abortReason, labels } = ledger.history;
    if (abortReason !== undefined && ledger.state === 'open' && labels.length === 0)
      // An operator requested the abort before `continueAsNew` began this run.
      return this.#abort(new QuorateError('aborted-by-operator', abortReason));
    if (lostClaims >= this.#definition.options.attentionAfter) {
      const problem = `${lostClaims} claims in a row were lost: the process that runs the transaction keeps dying, or cannot reach the store within leaseMs`;
      return this.#retryLater(ledger.attempts + lostClaims, problem);
    }
    const isOutOfTime = ledger.state === 'open' && this.#schedule.remainingMs <= 0;
    if (ledger.state !== 'aborting' && (!isOutOfTime || ledger.history.hasOpenPivot)) return this.#execute();
    // The transaction is aborting or has timed out. Replay its function without running steps, to find out which
    // steps have begun.
    const end = await this.#execution.replayOnly(this.#inputValue);
    if (end !== null && end.type !== 'returned') return this.#handleEnd(end);
    if (ledger.state === 'aborting')
      return this.#finish('aborted', this.#output ?? '{}', { hasReturned: end !== null });
    if (end !== null) return this.#commit(end.output);
    if (!this.#execution.isAtPivot) return this.#abort(this.#timeoutError(), { wasReplayed: true });
    // A pivot may have happened and cannot be undone, so finish it despite the timeout.
    this.#execution = new Execution(this.#definition, ledger, this.#settings);
    if (this.#stopped.signal.aborted) this.stop();
    return this.#execute();
  }

  get #inputValue(): unknown {
    return valueOf(JSON.parse(this.#input) as StoredResult);
  }

  async #execute(): Promise<RunOutcome> {
    const [execution, { clock }] = [this.#execution, this.#settings];
    let cancel = onDeadline(clock, this.#schedule.canTimeOut ? this.#schedule.remainingMs : Infinity, () => {
      cancel = onDeadline(clock, GRACE_MS, () => execution.isAtPivot || execution.interrupt({ type: 'overdue' }));
      execution.expire();
    });
    const end = await execution.run(this.#inputValue);
    cancel();
    return this.#handleEnd(end);
  }

  /** Commits, aborts or releases the transaction, depending on how the execution ended. */
  async #handleEnd(end: ExecutionEnd): Promise<RunOutcome> {
    const [execution, ledger] = [this.#execution, this.#ledger];
    switch (end.type) {
      case 'returned':
        return this.#commit(end.output);
      case 'overdue':
        return this.#abort(this.#timeoutError());
      case 'threw': {
        if (ledger.state === 'open' && execution.isAtPivot)
          await waitAtMost({ clock: this.#settings.clock, timeoutMs: GRACE_MS }, execution.untilIdle()); // the pivot's result determines the decision
        if (ledger.state === 'open') return this.#abort(end.error);
        await execution.untilIdle();
        ledger.lastError = end.error;
        const problem = `the transaction can no longer abort, but its function threw: ${fullReasonOf(end.error)}`;
        const { done } = await this.#finishEarly();
        return this.#release({ ...this.#schedule.retry(ledger.attempts + 1, problem), steps: done });
      }
      case 'retry-later': {
        await execution.untilIdle();
        const attempts = Math.max(end.attempts, this.#schedule.maxOfPendingSteps('attempts'));
        const needsAttention = end.isFinal === true || attempts >= this.#definition.options.attentionAfter;
        const retryAfterMs = Math.ceil(this.#schedule.maxOfPendingSteps('retryAtAgeMs') - ledger.ageMs);
        const change = this.#schedule.retry(attempts, needsAttention ? end.problem : null, retryAfterMs);
        return end.isFinal === true ? this.#release(change) : this.#suspend(change);
      }
      case 'wait':
        return this.#suspend(
          { attempts: 0, problem: null, dueInMs: this.#schedule.capAtTimeout(Infinity) },
          { isWaiting: true },
        );
      case 'stop':
        if (ledger.state === 'open' && execution.isAtPivot && execution.steps.some(isHeld))
          await waitAtMost({ clock: this.#settings.clock, timeoutMs: GRACE_MS }, execution.untilIdle()); // the held branches need the pivot's result
        await execution.endSteps(GRACE_MS);
        return this.#releaseOnShutdown(
          Math.max(ledger.attempts, this.#schedule.maxOfPendingSteps('attempts')),
          (await this.#finishEarly()).done,
        );
      case 'lost':
        throw new ClaimLostError('a write failed');
    }
  }

  async #commit(output: string): Promise<RunOutcome> {
    const ledger = this.#ledger;
    const { steps } = this.#execution;
    const due = steps.filter((step) => needsConfirm(step) || needsCancel(step, { isCommit: true }));
    const hasNothingToFinish =
      due.length +
        uncompensatableSteps(steps, null, { hasReturned: true }).length +
        missingHandlerProblems(this.#stepsToFinish, { isCommit: true }).length ===
      0;
    // A child stores its decision before it tells its parent.
    const tellsParent = this.#parent !== undefined && this.#execution.continuation === undefined;
    if (hasNothingToFinish && !tellsParent)
      return this.#finish('committed', this.#output ?? output, { hasReturned: true });
    if (ledger.state !== 'open') {
      await ledger.flush();
      return this.#finish('committed', this.#output ?? output, { hasReturned: true });
    }
    try {
      if (steps.some(isHeld)) await collectVotes(ledger.id, steps);
    } catch (error) {
      return this.#abort(error);
    }
    // If only prepared (XA) branches remain, store the result with the decision. The final write then need not be
    // durable: losing it only repeats their idempotent confirmations.
    const isTwoPhase = !tellsParent && due.every(({ branch }) => kindOf(branch) === 'XA');
    await ledger.write({ state: 'committing', ...((isTwoPhase || tellsParent) && { output }), attempts: 0 });
    return this.#finish('committed', output, { hasReturned: true, isDurable: !isTwoPhase });
  }

  async #abort(error: unknown, { wasReplayed = false } = {}): Promise<RunOutcome> {
    const [execution, ledger] = [this.#execution, this.#ledger];
    const thrown = StepErrorCodec.of(this.#definition).storeIfListed(error);
    const output = JSON.stringify({
      error: { ...storedError(error), ...(thrown && { thrown }) },
    } satisfies StoredResult);
    execution.storeLastFailure();
    const mayNeedWork = ({ traits, effect, child }: ExecutedStep): boolean =>
      child !== undefined || (traits.length > 0 && effect !== 'none');
    if (ledger.isResumed || this.#parent !== undefined || execution.steps.some(mayNeedWork) || ledger.isWriting)
      await ledger.write({ state: 'aborting', output, attempts: 0 });
    const unexpected = unexpectedAbortError(this.#definition, ledger.id, error, execution.steps);
    if (unexpected !== undefined) this.#settings.report.aborted(ledger.id, unexpected.message, unexpected);
    await execution.endSteps(GRACE_MS);
    execution.isAbandoned = true;
    // If an earlier owner stored no records, it may have run further steps after a step whose result only its branch
    // stores. Retry, so that the next replay recalls that result and finds the steps to compensate.
    const needsRecall = ({ branch, hasOutcome }: ExecutedStep): boolean => branch.recall !== undefined && !hasOutcome;
    if (!wasReplayed && ledger.history.mayHaveUnrecordedSteps && execution.steps.some(needsRecall))
      return this.#retryLater(0, null);
    return this.#finish('aborted', output, { hasReturned: false });
  }

  /** Releases an aborting transaction until its children have ended. */
  async #awaitChildren(running: readonly ExecutedStep[]): Promise<RunOutcome> {
    const held = this.#execution.steps.filter((step) => isHeld(step) && needsCancel(step, { isCommit: false }));
    const { done } = await finishSteps(
      { cancel: held, confirm: [], uncompensatable: [] },
      this.#ledger,
      this.#finishSettings,
    );
    const change = { attempts: 0, problem: null, dueInMs: this.#schedule.untilChildCheck, steps: done };
    return this.#release(change, childRecordNames(running, this.#ledger.token));
  }

  get #finishSettings(): Parameters<typeof finishSteps>[2] {
    const { name: saga, options } = this.#definition;
    return { saga, options, signal: this.#stopped.signal, ...this.#settings };
  }

  get #stepsToFinish(): StepsToFinish {
    return {
      steps: this.#execution.steps,
      uncalledLabels: this.#execution.uncalledLabels,
      history: this.#ledger.history,
    };
  }

  /** Runs the confirmations and compensations, and then ends the transaction or schedules a retry. */
  async #finish(
    state: 'committed' | 'aborted',
    output: string,
    { hasReturned, isDurable = true }: { readonly hasReturned: boolean; readonly isDurable?: boolean },
  ): Promise<RunOutcome> {
    const [ledger, stepsToFinish, isCommit] = [this.#ledger, this.#stepsToFinish, state === 'committed'];
    const { steps } = stepsToFinish;
    const running = isCommit ? [] : await this.#execution.runner.children.abortAll(steps);
    if (running.length > 0) return this.#awaitChildren(running);
    const reason = isCommit ? null : ((JSON.parse(output) as StoredResult).error ?? {});
    const plan = {
      cancel: steps.filter((step) => needsCancel(step, { isCommit })).reverse(),
      confirm: isCommit ? steps.filter(needsConfirm) : [],
      uncompensatable: uncompensatableSteps(steps, reason, { hasReturned }),
      keepsOrder: !isCommit,
    };
    const finished = await finishSteps(plan, ledger, this.#finishSettings);
    if (this.#stopped.signal.aborted) return this.#releaseOnShutdown(ledger.attempts, finished.done);
    const unrecorded =
      !isCommit && ledger.history.mayHaveUnrecordedSteps && ledger.history.run.number === 1
        ? await this.#findUnrecorded(finished.problems)
        : [];
    const missingHandlers = missingHandlerProblems(stepsToFinish, { isCommit });
    missingHandlers.push(...unrecorded.map((label) => missingHandlerMessage(label, 'cancel', { isDone: true })));
    const problems = [...finished.problems, ...missingHandlers];
    const { continuation } = this.#execution;
    if (problems.length === 0 && isCommit && continuation !== undefined) return this.#continue(continuation, finished);
    if (problems.length === 0) {
      const isUnknown = !isCommit && steps.some((step) => isInDoubt(step) && !plan.uncompensatable.includes(step));
      const leavesEffects =
        !isCommit && steps.some(({ branch, effect }) => branch.cancel === undefined && effect !== 'none');
      const marks = isUnknown ? { isUnknown } : leavesEffects && { leavesEffects };
      const stored = marks ? JSON.stringify({ ...(JSON.parse(output) as StoredResult), ...marks }) : output;
      const parent = this.#parent;
      if (parent) await ledger.callStore(() => tellParent(this.#settings.store, parent, { state, output: stored }));
      await ledger.write({ state, output: stored, problem: null }, isDurable);
      if (!isCommit || this.#mayHaveEvents) await reportUnreadEvents(ledger.id, this.#execution.waits, this.#settings);
      return { type: 'ended', state, output: stored };
    }
    const change = this.#schedule.finishRetry({
      ...finished,
      problems,
      isFinal: finished.isFinal || missingHandlers.length > 0,
    });
    const continues = isCommit && continuation !== undefined ? [{ name: CONTINUES, value: '' }] : [];
    return this.#release({ ...change, steps: [...finished.done, ...continues] });
  }

  /**
   * Whether to check for unread events when the saga ends. Most sagas are short and use no events, so they skip that
   * read.
   */
  get #mayHaveEvents(): boolean {
    return this.#isLongRunning || this.#wasNotified || this.#execution.waits.involvesEvents;
  }

  async #continue(continuation: Continuation, finished: FinishResult): Promise<RunOutcome> {
    try {
      await continueAsNew(this.#settings.store, this.#ledger, this.#definition, continuation);
      return { type: 'waits', dueInMs: 0, problem: null };
    } catch (error) {
      if (error instanceof ClaimLostError || error instanceof NotCommittedError) throw error;
      const problems = [`its history cannot be replaced: ${fullReasonOf(error)}`];
      return this.#release({
        ...this.#schedule.finishRetry({ ...finished, problems, isFinal: isNonRetryable(error) }),
        steps: finished.done,
      });
    }
  }

  /**
   * Before the claim is released, compensates failed steps, and confirms completed steps after a pivot.
   */
  async #finishEarly({ isWaiting = false } = {}): Promise<FinishResult> {
    const [ledger, { steps, isAtPivot }] = [this.#ledger, this.#execution];
    if (ledger.state === 'open' && !isAtPivot) withdrawVotes(ledger.id, steps);
    // Confirm early only if the step holds locks, or the saga is waiting for a sleep or an event.
    // Otherwise wait for the end, because a confirmation may use the result of a later step.
    const isDue = (step: ExecutedStep): boolean => needsConfirm(step) && (isLocking(kindOf(step.branch)) || isWaiting);
    const confirm = ledger.state === 'committing' ? steps.filter(isDue) : [];
    const cancel = steps.filter(needsEarlyCancel);
    if (confirm.length + cancel.length > 0) await ledger.flush(); // store their outcomes first
    return finishSteps({ cancel, confirm, uncompensatable: [] }, ledger, this.#finishSettings);
  }

  /**
   * Finds completed steps that are recorded only in a `BranchFence` table.
   *
   * @param problems - receives a message if such a table cannot be read
   */
  #findUnrecorded(problems: string[]): Promise<string[]> {
    return unrecordedSteps(this.#ledger.id, this.#stepsToFinish, this.#settings.store).catch((error: unknown) => {
      problems.push(`reading its steps from a fence fails: ${fullReasonOf(error)}`);
      return [];
    });
  }

  /** Releases the claim until the next attempt. */
  #retryLater(attempts: number, problem: string | null): Promise<RunOutcome> {
    return this.#release(this.#schedule.retry(attempts, problem));
  }

  /** Releases the claim. The transaction is due again no later than the end of a wait or the next retry. */
  async #suspend(change: RetrySchedule, { isWaiting = false } = {}): Promise<RunOutcome> {
    const finished = await this.#finishEarly({ isWaiting });
    if (
      this.#stopped.signal.aborted &&
      (this.#ledger.state === 'committing' || this.#execution.steps.some(needsEarlyCancel))
    )
      return this.#releaseOnShutdown(change.attempts, finished.done);
    const retry = finished.problems.length > 0 ? this.#schedule.finishRetry(finished) : change;
    const { waits } = this.#execution;
    const dueInMs = Math.min(
      change.dueInMs,
      retry.dueInMs,
      waits.dueInMs,
      this.#schedule.untilStepIsDue,
      this.#schedule.untilChildCheck,
    );
    const [attempts, problem] = [Math.max(change.attempts, retry.attempts), change.problem ?? retry.problem];
    return this.#release({ attempts, problem, dueInMs, steps: finished.done }, waits.wakeOn);
  }

  async #release(change: RetrySchedule, events: readonly string[] = []): Promise<RunOutcome> {
    const { attempts, problem, steps = [] } = change;
    const stored = {
      ...change,
      problem: problem && storableReason(problem),
      steps: [...this.#schedule.createSuspensionRecords(attempts), ...steps],
    };
    const dueInMs = await this.#ledger.releaseClaim(stored, events);
    return { type: 'waits', dueInMs, problem, cause: this.#ledger.lastError };
  }

  async #releaseOnShutdown(attempts: number, done: readonly StepRecord[] = []): Promise<RunOutcome> {
    await this.#ledger.write({
      dueInMs: 0,
      attempts,
      steps: [...this.#schedule.createSuspensionRecords(attempts), ...done],
    });
    return { type: 'left' };
  }

  #timeoutError(): QuorateError {
    const inFlight = this.#execution.steps
      .filter(({ effect, hasOutcome, problem }) => !hasOutcome && (effect !== 'none' || problem !== undefined))
      .map(({ label, problem }) => problem ?? `${label} was under way`);
    const message = `the transaction had not ended within ${this.#ledger.timeoutMs} ms`;
    return new QuorateError('time-limit', [message, ...inFlight].join('; '));
  }
}
