import type { Cancel } from '../../../core/clock.ts';
import { QuorateError } from '../../../core/errors.ts';
import { asInterruption } from '../../../core/interruption.ts';
import { onDeadline, sleepInBackground, waitAtMost, observeOrigin } from '../../../core/waiting/index.ts';
import { fullReasonOf } from '../../../engines/sql/errors.ts';
import { holdsLocks, isBugInSaga } from './abort-causes.ts';
import type { Continuation } from './continuation.ts';
import { StepErrorCodec } from './error-codec.ts';
import { setErrorStep, restoredError } from './errors.ts';
import type { ExecutionEnd, Interruption } from './execution-end.ts';
import type { StepBeginRecord, StoredStepOutcome } from './history.ts';
import { ClaimLostError, NotCommittedError, type SagaLedger } from './ledger.ts';
import type { CoordinatorSettings } from './options.ts';
import { OutcomeQueue } from './outcome-queue.ts';
import type { Backoff } from './paused-steps.ts';
import { Replay, REPLAY_MS } from './replay.ts';
import { encodeResult, valueOf, type StoredResult } from './results.ts';
import { createSagaStep, type SagaStepHost, type StepCall } from './saga-step.ts';
import type { AnySaga, FunctionStepOptions } from './saga.ts';
import { StepFactory } from './step-factory.ts';
import { StepRunner } from './step-runner.ts';
import { MAX_IN_MEMORY_WAIT_MS, isPivot, mayHaveHappened, type Delivery, type ExecutedStep } from './step.ts';
import { needsConfirm, needsEarlyCancel } from './unfinished-steps.ts';
import { collectVotes, isHeld } from './votes.ts';
import { findRacedWait, type Wait, type WaitCall } from './wait-call.ts';
import { Waits } from './waits.ts';

/** The default of `maxHoldMs`: how long a step may keep its database transaction open until the saga's decision. */
const HELD_BRANCH_MS = 60_000;

/** A parent with more steps than this stays in memory while it waits for a child, which costs less than a replay. */
const LONG_HISTORY = 20;

const ignore = (): void => {};

/**
 * Runs a saga function once. Stored outcomes are replayed in their original order, then new steps run. After an
 * interruption, pending steps never settle, as if the process had exited. A wait is a sleep or an event. A pivot is a
 * step that cannot be undone.
 */
export class Execution {
  /** The steps in call order. Excludes waits, which have no side effects. */
  readonly steps: ExecutedStep[] = [];
  readonly waits: Waits;
  readonly runner: StepRunner;
  /** Set once the function has called `continueAsNew`, which counts as returning. */
  continuation: Continuation | undefined;
  /** Set once the transaction has aborted. A step that still succeeds afterwards is compensated again. */
  isAbandoned = false;
  readonly #waitSteps = new Map<ExecutedStep, WaitCall>();
  readonly #definition: AnySaga;
  readonly #ledger: SagaLedger;
  readonly #settings: CoordinatorSettings;
  readonly #outcomeQueue: OutcomeQueue;
  readonly #controller = new AbortController();
  readonly #ended = Promise.withResolvers<ExecutionEnd>();
  readonly #stepFactory: StepFactory;
  /** Steps whose outcome has not been delivered to the saga function, with their pending calls. */
  readonly #awaitedSteps = new Map<ExecutedStep, StepCall>();
  readonly #replay: Replay;
  readonly #deliveredFailures: unknown[] = [];
  #runningCount = 0;
  #idleWaiters: (() => void)[] = [];
  #lastOrder: number;
  #lastDelivered: ExecutedStep | undefined;
  /** True if no step was called since the last outcome: the saga function may be awaiting other async work. */
  #mayBeComputing = false;
  /** When a parent began to wait for its children. Each delivered outcome resets it. */
  #waitingSince: number | undefined;
  #cancelReleaseTimer: Cancel = ignore;
  /**
   * Persists the last step failure once the saga function continues. Past the pivot (the point of no return), an
   * uncaught failure must stay unrecorded so that the step is retried.
   */
  #storeFailure: () => void = ignore;
  #cancelFlushTimer: Cancel = ignore;
  #isParallel = false;
  #isReplayOnly = false;
  #hasTimedOut = false;
  #hasThrown = false;
  #output: string | null = null;
  #interruption: Interruption | null = null;
  /** A failing step's request to suspend the saga until its retry. Takes effect once no other step is running. */
  #requestedRetry: Interruption | null = null;
  #hasEnded = false;

  constructor(definition: AnySaga, ledger: SagaLedger, settings: CoordinatorSettings) {
    this.#definition = definition;
    this.#ledger = ledger;
    this.#settings = settings;
    this.#lastOrder = ledger.history.lastOrder;
    this.#stepFactory = new StepFactory(definition, ledger);
    this.#replay = new Replay(ledger.history, settings.clock);
    this.#outcomeQueue = new OutcomeQueue(
      settings.nextTurn,
      () => this.#isParallel,
      this.#checkEnded,
      (order) => this.#replay.awaitMissingCall(order),
    );
    const outcomes = { onStepDone: this.#onStepDone.bind(this), onStepFailed: this.#onStepFailed.bind(this) };
    this.waits = new Waits(ledger, settings, { wake: this.#checkEnded, ...outcomes });
    this.runner = new StepRunner(definition, ledger, settings, {
      signal: this.#controller.signal,
      mayAttempt: () => this.#mayAttempt(),
      hasEnded: () => this.#hasEnded,
      isAbandoned: () => this.isAbandoned,
      track: (work) => this.#track(work),
      waits: this.waits,
      pause: (step, backoff) => this.#pause(step, backoff),
      steps: this.steps,
      awaitsSingleStep: () => this.#awaitedSteps.size === 1,
      retryLater: (attempts, problem, isFinal = false) =>
        this.#requestRetry({ type: 'retry-later', attempts, problem, isFinal }),
      ...outcomes,
    });
  }

  /** Runs the saga function and its unfinished steps. Also waits for steps that the function does not await. */
  run(input: unknown): Promise<ExecutionEnd> {
    if (this.#interruption !== null) return this.#ended.promise;
    const host = { step: this.#callStep, wait: this.#callWait, continueAsNew: this.#continueAsNew };
    const step = createSagaStep(host, this.#ledger.history.version, this.#settings.warner);
    const result = (async () => this.#definition.run(step, input) as unknown)();
    result.then((value) => this.#onReturn(value)).catch((error: unknown) => this.#onThrow(error));
    return this.#ended.promise;
  }

  /**
   * Replays the saga function up to the steps without an outcome, to discover which steps have begun. Runs no step.
   *
   * @returns `null` if the function threw, or is waiting for such a step
   */
  async replayOnly(input: unknown): Promise<ExecutionEnd | null> {
    this.#isReplayOnly = true;
    const { clock } = this.#settings;
    const deadline = clock.now() + REPLAY_MS;
    void this.run(input);
    for (let delayMs = 0; ; delayMs = 20) {
      await this.untilIdle();
      await sleepInBackground(clock, delayMs); // lets the function reach its next step
      const isComplete = this.#isIdle && this.#replay.isComplete;
      if (isComplete || this.#interruption !== null || clock.now() >= deadline) break;
    }
    const hasReturned = this.#output !== null && !this.#awaitsStep && this.#replay.isComplete;
    return this.#interruption ?? (hasReturned ? { type: 'returned', output: this.#output! } : null);
  }

  /** Stops new steps from starting. `retry-later` waits for running steps, and other interruptions override it. */
  interrupt(interruption: Interruption): void {
    // A function that has returned in time commits, however long a compensation takes.
    if (interruption.type === 'overdue' && this.#output !== null && !this.#awaitsStep && this.#replay.isComplete)
      return;
    const overridesRetry = this.#interruption?.type === 'retry-later' && interruption.type !== 'retry-later';
    if (this.#hasEnded || (this.#interruption !== null && !overridesRetry)) return;
    this.#interruption = interruption;
    this.#replay.stopWaiting();
    this.#checkEnded();
  }

  /**
   * Handles the saga's timeout. Running steps without a compensation may finish first, since the function may then
   * return.
   */
  expire(): void {
    this.#hasTimedOut = true;
    const mayBeLast = ({ branch, effect }: ExecutedStep): boolean =>
      branch.cancel === undefined && (effect === 'unanswered' || effect === 'done');
    const hasJustDelivered = !this.#awaitsStep && !this.#outcomeQueue.isIdle;
    if (!hasJustDelivered && ![...this.#awaitedSteps.keys()].some(mayBeLast)) this.#mayAttempt();
  }

  /** Aborts the running steps, and waits up to `limitMs` for them to end. */
  async endSteps(limitMs: number): Promise<void> {
    const message = 'the coordinator has stopped waiting for this step; stop its work';
    this.#controller.abort(asInterruption(new QuorateError('interrupted', message)));
    await waitAtMost({ clock: this.#settings.clock, timeoutMs: limitMs }, this.untilIdle());
  }

  /** Resolves when no step is running and all outcomes have been delivered. */
  async untilIdle(): Promise<void> {
    if (!this.#isIdle) await new Promise<void>((resolve) => this.#idleWaiters.push(resolve));
  }

  /** Whether a step that cannot be undone may have happened. */
  get isAtPivot(): boolean {
    return this.steps.some((step) => isPivot(step) && mayHaveHappened(step.effect));
  }

  /** Steps that have a record, and that the function has not called. */
  get uncalledLabels(): readonly string[] {
    return this.#replay.uncalledLabels;
  }

  /** Suspends the saga for a step's retry, once the parallel steps have got as far as they can. */
  #requestRetry(retry: Interruption): void {
    if (this.#isReplayOnly) this.interrupt(retry);
    else this.#requestedRetry ??= retry;
  }

  get #pendingRetry(): Interruption | null {
    return (
      this.#requestedRetry ?? this.waits.paused.releaseRequest(() => Math.max(MAX_IN_MEMORY_WAIT_MS, this.#holdMs))
    );
  }

  #pause(step: ExecutedStep, backoff: Backoff | undefined): Promise<void> {
    return new Promise((resolve) => {
      if (!this.#hasEnded) this.waits.paused.add(step, backoff, () => (this.#runningCount++, resolve()));
      this.#runningCount--;
      this.#checkEnded();
    });
  }

  /** Whether a step is pending. Waits do not count, because the loser of a race may never end. */
  get #awaitsStep(): boolean {
    return [...this.#awaitedSteps.keys()].some((step) => !this.#waitSteps.has(step));
  }

  get #isIdle(): boolean {
    return this.#runningCount === 0 && this.#outcomeQueue.isIdle;
  }

  /** Ends the execution if the function has returned or was interrupted. */
  readonly #checkEnded = (): void => {
    if (this.#isIdle) for (const resolve of this.#idleWaiters.splice(0)) resolve();
    this.#cancelReleaseTimer();
    if (this.#hasEnded || this.#isReplayOnly) return;
    if (this.waits.mayEndStep && this.#interruption === null) return void this.#track(() => this.waits.checkSteps());
    const hasReturned = this.#output !== null && this.waits.paused.isEmpty;
    if (this.#output !== null) this.waits.clear();
    if (!this.waits.isEmpty || !this.waits.paused.isEmpty) this.#checkWaits();
    if (this.#isIdle) this.#interruption ??= this.#pendingRetry;
    const end = this.#interruption ?? (hasReturned ? ({ type: 'returned', output: this.#output! } as const) : null);
    if (end === null || this.#hasEnded || (!this.#isIdle && (end.type === 'retry-later' || end.type === 'returned')))
      return;
    this.#hasEnded = true;
    this.#cancelFlushTimer();
    this.waits.close();
    const hasContinued = end.type === 'returned' || end.type === 'wait';
    if (hasContinued || !(this.#ledger.state === 'committing' || this.isAtPivot)) this.#storeFailure();
    this.#ended.resolve(end);
  };

  /** Completes a wait that is due. Releases the transaction if only waits remain and none ends soon. */
  #checkWaits(): void {
    const { waits } = this;
    if (!this.#outcomeQueue.isIdle || this.#interruption !== null) return;
    if (waits.mayHaveEnded) return void this.#track(() => waits.endFirst());
    if (!this.#isIdle || waits.dueInMs <= MAX_IN_MEMORY_WAIT_MS || waits.paused.hasBackoff || this.#requestedRetry)
      return;
    const isLongParent = this.steps.length > LONG_HISTORY && !waits.paused.isEmpty;
    if (isLongParent && this.#staysForChild())
      return void (this.#cancelReleaseTimer = onDeadline(
        this.#settings.clock,
        MAX_IN_MEMORY_WAIT_MS,
        this.#checkEnded,
      ));
    // The function may be awaiting async work outside a step, so allow time for that before the release.
    const holdMs = Math.max(this.#mayBeComputing && !isLongParent ? MAX_IN_MEMORY_WAIT_MS : 0, this.#holdMs);
    const release = (): void => void (this.#isIdle && this.interrupt({ type: 'wait' }));
    if (holdMs === 0) this.#interruption = { type: 'wait' };
    else this.#cancelReleaseTimer = onDeadline(this.#settings.clock, holdMs, release);
  }

  #staysForChild(): boolean {
    const [{ clock, maxStayMs }, { state, history }] = [this.#settings, this.#ledger];
    const now = clock.now();
    const waitedMs = now - (this.#waitingSince ??= now);
    const limitMs = maxStayMs?.(this.#definition) ?? 0;
    if (waitedMs < MAX_IN_MEMORY_WAIT_MS) return limitMs > 0 || this.#mayBeComputing;
    // The release finishes these steps, which may hold locks until then.
    const awaitsRelease = (step: ExecutedStep): boolean =>
      (needsEarlyCancel(step) && !history.isFinished('cancel', step.label)) ||
      (state === 'committing' && needsConfirm(step) && !history.isFinished('confirm', step.label));
    return waitedMs < limitMs && this.#holdMs === 0 && !this.steps.some(awaitsRelease);
  }

  /** How long the saga must stay in memory, because only this process can commit its open database transactions. */
  get #holdMs(): number {
    return this.#ledger.state === 'open' && this.steps.some(isHeld) ? HELD_BRANCH_MS : 0;
  }

  #onReturn(value: unknown): void {
    this.#output = encodeResult('the transaction', value);
    if (!this.#awaitsStep) this.#cancelFlushTimer();
    if (!this.#isReplayOnly && !this.#replay.isComplete) void this.#track(() => this.#requireReplay());
    this.#checkEnded();
  }

  readonly #continueAsNew = (input: string): void => {
    this.continuation ??= { input, consumedEvents: this.waits.readRecords() };
    for (const step of this.#waitSteps.keys()) this.#awaitedSteps.delete(step); // their events are for the next run
    this.#onReturn(undefined);
  };

  #onThrow(error: unknown): void {
    if (this.#isReplayOnly) return;
    this.#hasThrown = true;
    const abort = (): void => void (this.#interruption ?? this.interrupt({ type: 'threw', error }));
    if (this.#ledger.state === 'open' && isBugInSaga(this.#definition, error, this.#deliveredFailures))
      this.#onBug(`its function throws: ${fullReasonOf(error)}; deploy a fixed function, or abort it`, error);
    else if (this.#replay.isComplete) this.interrupt({ type: 'threw', error });
    else void this.#track(() => this.#requireReplay().then(abort));
  }

  /** Gives the function time to call its remaining recorded steps, and stops it if it does not. */
  async #requireReplay(): Promise<void> {
    for (let call; (call = this.#replay.awaitMissingCall());) await call;
    this.#onBug(this.#replay.skippedSteps);
  }

  /** If there is a problem, pauses the saga until a retry, or aborts it to release its locks. */
  #onBug(problem: string | undefined, error?: unknown): void {
    if (problem === undefined || this.#interruption !== null) return;
    const ledger = this.#ledger;
    const { history } = ledger;
    const missesPivot = history.hasOpenPivot && !this.isAtPivot;
    if (!this.#isReplayOnly && !missesPivot && holdsLocks({ steps: this.steps, history }))
      return this.interrupt({ type: 'threw', error: error ?? new QuorateError('failed', problem) });
    ledger.lastError = error;
    this.interrupt({ type: 'retry-later', attempts: ledger.attempts + 1, problem, isFinal: true });
  }

  /** Stores the last step failure, which was left unrecorded for a retry, when the transaction aborts instead. */
  storeLastFailure(): void {
    this.#storeFailure();
  }

  #mayAttempt(): boolean {
    if (this.#hasTimedOut && !this.isAtPivot) this.interrupt({ type: 'overdue' });
    return this.#interruption === null && !this.#hasEnded;
  }

  readonly #callStep: SagaStepHost['step'] = (call, name, action, options, child) => {
    const step = Object.assign(this.#createStep(name, action, options), { child });
    this.steps.push(step);
    this.#call(step, call);
  };

  readonly #callWait = (call: StepCall, request: Wait): void => {
    const step = this.#createStep(`${request.name} (${request.type})`, ignore, {});
    this.#waitSteps.set(step, { ...request, step });
    const replaced = this.#ledger.history.beginRecordOf(step.label)?.replaces;
    if (replaced !== undefined)
      for (const earlier of this.#awaitedSteps.keys())
        if (earlier.label === replaced) this.#awaitedSteps.delete(earlier);
    this.#call(step, call);
  };

  #call(step: ExecutedStep, call: StepCall): void {
    observeOrigin(this.#settings.clock, () => `the step ${step.label} of ${this.#definition.name}`);
    this.#awaitedSteps.set(step, call);
    this.#mayBeComputing = false;
    const wait = this.#waitSteps.get(step);
    this.#isParallel ||= this.#awaitedSteps.size > 1 || wait !== undefined;
    const problem = this.#replay.add(step, wait);
    // An abort needs the results of steps, but not the events of a `select`.
    if (problem !== undefined) return this.#isReplayOnly && wait ? undefined : this.#onBug(problem);
    const outcome = this.#ledger.history.outcomeOf(step.label);
    if (outcome === undefined) void this.#begin(step);
    else this.#deliverStored(step, outcome);
  }

  #createStep(name: string, action: unknown, options: FunctionStepOptions<unknown>): ExecutedStep {
    return this.#stepFactory.create(name, action, options, this.#lastDelivered);
  }

  async #begin(step: ExecutedStep): Promise<void> {
    if (this.#interruption !== null || this.#hasEnded) return;
    this.#cancelFlushTimer();
    this.#storeFailure();
    const { cause } = step;
    const isRacing = cause !== undefined && this.#awaitedSteps.keys().next().value!.cause !== cause;
    const beginRecord: StepBeginRecord = {
      ...this.#stepFactory.metadataOf(step),
      ...(isRacing && { after: cause.label }),
    };
    const wait = this.#waitSteps.get(step);
    await this.#track(async () => {
      if (this.#ledger.isResumed || wait !== undefined) await this.#afterStoredOutcomes();
      if (this.#isReplayOnly) return this.runner.recall(step);
      if (!this.#replay.allows(step)) {
        await this.#requireReplay();
        await this.#afterStoredOutcomes();
      }
      if (this.#interruption !== null || this.#hasThrown) return;
      if (wait !== undefined) return this.#beginWait(wait, beginRecord);
      const problem = this.#replay.otherKindOf(step);
      if (problem !== undefined) return this.#onBug(problem);
      const isDeciding = isPivot(step) && this.#ledger.state === 'open' && !this.isAtPivot;
      if (isDeciding && this.steps.some(isHeld)) await collectVotes(this.#ledger.id, this.steps);
      await this.runner.run(step, beginRecord);
    });
  }

  #afterStoredOutcomes(): Promise<void> {
    // The extra 0.5 queues the caller after all stored outcomes, and before any new outcome.
    return new Promise((resolve) => this.#outcomeQueue.add(this.#ledger.history.lastOrder + 0.5, resolve));
  }

  async #beginWait(wait: WaitCall, beginRecord: StepBeginRecord): Promise<void> {
    if (!this.#awaitedSteps.has(wait.step)) return; // it was replaced, or the saga continues as new
    const open =
      wait.type === 'sleep' ? [] : [...this.#awaitedSteps.keys()].flatMap((step) => this.#waitSteps.get(step) ?? []);
    const problem = findRacedWait(wait, open, (step) => this.#waitSteps.has(step));
    if (problem !== undefined) return this.#onBug(problem);
    this.runner.startCompensations();
    await this.waits.begin(wait, beginRecord);
  }

  /** Counts `work` as running until it ends. Never rejects. */
  async #track(work: () => Promise<void>): Promise<void> {
    this.#runningCount++;
    try {
      await work();
    } catch (error) {
      this.#interruptOnError(error);
    } finally {
      this.#runningCount--;
      this.#checkEnded();
    }
  }

  #interruptOnError(error: unknown): void {
    if (error instanceof ClaimLostError) return this.interrupt({ type: 'lost' });
    // Other errors, such as from a branch's vote or the user's `isFinal` callback, count as thrown by the saga.
    if (!(error instanceof NotCommittedError)) return this.#onThrow(error);
    // The function may have received a result that was rolled back, so restart it from the stored history.
    const problem = `a step did not commit: ${fullReasonOf(error)}`;
    this.interrupt({ type: 'retry-later', attempts: this.#ledger.attempts + 1, problem });
  }

  #deliverStored(step: ExecutedStep, outcome: StoredStepOutcome): void {
    const { error } = outcome;
    const value = valueOf(outcome);
    Object.assign(step, { hasOutcome: true, result: value, slot: outcome.slot });
    this.runner.noteOutcome(step);
    this.#outcomeQueue.add(outcome.order ?? 0, () => {
      if (error === undefined) return this.#deliver(step, { value });
      if (error.thrown === undefined) return this.#deliver(step, { thrown: restoredError(error) });
      const errorCodec = StepErrorCodec.of(this.#definition);
      this.#replay.errorHint ??= errorCodec.replayHintOf(error.thrown);
      this.#deliver(step, { thrown: errorCodec.restore(error.thrown) });
    });
  }

  #onStepDone(step: ExecutedStep, value: string): void {
    const ledger = this.#ledger;
    const result = JSON.parse(value) as StoredResult; // the same value as on replay
    const order = ++this.#lastOrder;
    Object.assign(step, { effect: 'done', hasOutcome: true, result: valueOf(result) });
    if (!this.#isReplayOnly) {
      ledger.attempts = 0;
      ledger.add(step.label, Object.assign({}, result, { order, slot: step.slot }, this.#stepFactory.metadataOf(step)));
      if (isPivot(step)) ledger.passPivot();
    }
    this.#outcomeQueue.add(order, () => this.#deliverNew(step, { value: step.result }));
  }

  #onStepFailed(step: ExecutedStep, cause: unknown): void {
    const ledger = this.#ledger;
    const { label } = step;
    setErrorStep(cause, label);
    const order = ++this.#lastOrder;
    const outcome = this.#stepFactory.failureOf(step, cause, order);
    const store = (): void => {
      if (!step.hasOutcome) ledger.add(label, outcome);
      step.hasOutcome = true;
      this.runner.noteOutcome(step);
    };
    this.#outcomeQueue.add(order, () => {
      if (this.#deliverNew(step, { thrown: cause })) this.#storeFailure = store;
      else if (this.#waitSteps.has(step) || (ledger.state !== 'committing' && !this.isAtPivot)) store();
    });
  }

  /**
   * Delivers a new outcome. It is stored with the next step or the decision, if the function reaches either
   * immediately.
   *
   * @returns whether the outcome was delivered
   */
  #deliverNew(step: ExecutedStep, delivery: Delivery): boolean {
    if (this.#interruption !== null || this.#hasEnded) return false;
    this.#storeFailure();
    this.#cancelFlushTimer();
    this.#cancelFlushTimer = this.#settings.clock.after(0, () => {
      this.#storeFailure();
      this.#ledger.flush().catch((error: unknown) => this.#interruptOnError(error));
    });
    this.#deliver(step, delivery);
    return true;
  }

  #deliver(step: ExecutedStep, delivery: Delivery): void {
    const call = this.#awaitedSteps.get(step);
    if (call === undefined) return; // it was replaced, or the saga continues as new
    this.#awaitedSteps.delete(step);
    const wait = this.#waitSteps.get(step);
    this.#lastDelivered = step;
    this.#mayBeComputing = true;
    this.#waitingSince = undefined;
    if ('value' in delivery) return call.resolve(wait ? this.waits.deliver(wait, delivery.value) : delivery.value);
    if (wait === undefined) this.waits.markCancellation(step, delivery.thrown);
    setErrorStep(delivery.thrown, step.label);
    this.#deliveredFailures.push(delivery.thrown);
    call.reject(delivery.thrown);
  }
}
