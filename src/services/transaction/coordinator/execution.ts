import type { Cancel } from '../../../base/core/clock.js';
import { InvalidOptionError, QuorateError } from '../../../base/core/errors.js';
import { checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { deferred, pauseInBackground, waitAtMost } from '../../../base/waiting/index.js';
import { fullReasonOf } from '../../../io/sql/errors.js';
import { kindOf } from '../branch.js';
import { MARK } from '../records.js';
import { Attempts } from './attempts.js';
import { isUninitialized } from './compat.js';
import { noteStep, restoredError, storedError } from './errors.js';
import type { Begun, Outcome, Trace } from './history.js';
import { ClaimLost, NotCommitted, type Ledger } from './ledger.js';
import type { CoordinatorSettings } from './options.js';
import { encodeResult, valueOf, type StoredResult } from './results.js';
import type { AnySaga, EventOptions, FunctionStepOptions, SagaStep } from './saga.js';
import {
  branchOf,
  checkStepName,
  dutiesOf,
  HELD_PAUSE_MS,
  isPivot,
  mayHaveHappened,
  type ExecutedStep,
  type Progress,
} from './step.js';
import { ErrorClasses } from './thrown.js';
import { Turns } from './turns.js';
import { collectVotes, isHeld } from './votes.js';
import { checkWait, Waits, type Wait } from './waits.js';

/** Why the function does not go on. */
export type Interruption =
  /** A step is to be repeated, and its pause is too long to wait for in memory, or it needs attention. */
  | {
      readonly type: 'pause';
      readonly attempts: number;
      readonly problem: string;
      /** Whether it would fail again, so that people must hear of it at once. */
      readonly isFinal?: boolean;
    }
  | { readonly type: 'threw'; readonly error: unknown }
  /** Only sleeps and events are left. */
  | { readonly type: 'wait' }
  | { readonly type: 'overdue' | 'lost' | 'stop' };

/** How the function ended, with the result as it is stored, or why it did not. */
export type ExecutionEnd = { readonly type: 'returned'; readonly output: string } | Interruption;

/** What the function gets from a step. */
type Given = { readonly value: unknown } | { readonly thrown: unknown };

/** How long a function may take to find again what it did. */
const REPLAY_MS = 5000;

const ignore = (): void => {};

/**
 * Runs the function of a transaction once. It gets the stored outcomes in the order in which it first got them, and then
 * those of the steps that are done now. A step that must not go on never settles, as if the process had ended.
 */
export class Execution {
  /** In the order in which they were called. Without waits, which have no effect. */
  readonly steps: ExecutedStep[] = [];
  readonly waits: Waits;
  readonly #waitSteps = new Map<ExecutedStep, Wait>();
  readonly #definition: AnySaga;
  readonly #ledger: Ledger;
  readonly #settings: CoordinatorSettings;
  readonly #attempts: Attempts;
  readonly #turns: Turns;
  readonly #controller = new AbortController();
  readonly #ended = deferred<ExecutionEnd>();
  readonly #counts = new Map<string, number>();
  /** Steps whose outcome the function has not got, and how to give it. */
  readonly #awaited = new Map<ExecutedStep, { resolve(value: unknown): void; reject(error: unknown): void }>();
  /** Names of steps that were called at another point than before. */
  readonly #moved = new Set<string>();
  readonly #unseen: Set<string>;
  #running = 0;
  #resting: (() => void)[] = [];
  #order: number;
  #lastGiven: ExecutedStep | undefined;
  /** Stores the failure that the function got last. That waits until it goes on: after a pivot, a step that makes it throw is tried again. */
  #storeFailure: () => void = ignore;
  #cancelStoring: Cancel = ignore;
  /** Why a stored error that the function got may have sent it another way. */
  #doubt: string | undefined;
  #isParallel = false;
  #isRewinding = false;
  #isOverdue = false;
  #output: string | null = null;
  #interruption: Interruption | null = null;
  /** The pause of a step, which becomes the interruption when nothing else is left to do. */
  #pendingPause: Interruption | null = null;
  #hasEnded = false;

  constructor(definition: AnySaga, ledger: Ledger, settings: CoordinatorSettings) {
    this.#definition = definition;
    this.#ledger = ledger;
    this.#settings = settings;
    this.#order = ledger.history.lastOrder;
    this.#unseen = new Set(ledger.history.labels);
    this.#turns = new Turns(settings.clock, () => this.#isParallel, this.#check);
    const outcomes = { done: this.#done.bind(this), failed: this.#failed.bind(this) };
    this.waits = new Waits(ledger, settings, { ...outcomes, wake: this.#check });
    this.#attempts = new Attempts(definition, ledger, settings, {
      signal: this.#controller.signal,
      mayAttempt: () => this.#mayAttempt(),
      hasOneStep: () => this.#awaited.size === 1,
      pause: (attempts, problem, isFinal = false) => this.#pauseStep({ type: 'pause', attempts, problem, isFinal }),
      ...outcomes,
    });
  }

  /** Runs the function, and the steps that are not done. Also waits for the steps that the function does not wait for. */
  run(input: unknown): Promise<ExecutionEnd> {
    if (this.#interruption !== null) return this.#ended.promise;
    const result = (async () => this.#definition.run(this.#step, input) as unknown)();
    result.then((value) => this.#returned(value)).catch((error: unknown) => this.#threw(error));
    return this.#ended.promise;
  }

  /**
   * Runs the function up to the steps that have no outcome, to find what has begun. Does no step.
   *
   * @returns `null` if the function threw, or waits for such a step
   */
  async rewind(input: unknown): Promise<ExecutionEnd | null> {
    this.#isRewinding = true;
    const { clock } = this.#settings;
    const deadline = clock.now() + REPLAY_MS;
    void this.run(input);
    for (let pauseMs = 0; ; pauseMs = 20) {
      await this.rest();
      await pauseInBackground(clock, pauseMs); // lets the function come to its next step
      const isComplete = this.#isAtRest && this.unseen.length === 0;
      if (isComplete || this.#interruption !== null || clock.now() >= deadline) break;
    }
    const hasReturned = this.#output !== null && !this.#awaitsStep && this.#skippedWait(true) === undefined;
    return this.#interruption ?? (hasReturned ? { type: 'returned', output: this.#output! } : null);
  }

  /** From now on no step begins. A pause waits for the steps under way, and gives way to any other reason until then. */
  interrupt(interruption: Interruption): void {
    const before = this.#interruption;
    if (this.#hasEnded || (before !== null && (before.type !== 'pause' || interruption.type === 'pause'))) return;
    this.#interruption = interruption;
    this.#check();
  }

  /** The time is over. Steps without an undo that are under way may end first, since the function may then return. */
  expire(): void {
    this.#isOverdue = true;
    const mayBeLast = ({ branch, effect }: ExecutedStep): boolean =>
      branch.cancel === undefined && (effect === 'unanswered' || effect === 'done');
    const hasJustGiven = !this.#awaitsStep && !this.#turns.isIdle;
    if (!hasJustGiven && ![...this.#awaited.keys()].some(mayBeLast)) this.#mayAttempt();
  }

  /** Tells steps that are under way to give up, and waits for them, but not for longer than `limitMs`. */
  async endSteps(limitMs: number): Promise<void> {
    this.#controller.abort(
      new QuorateError('interrupted', 'the coordinator has stopped waiting for this step; stop its work'),
    );
    await waitAtMost({ clock: this.#settings.clock, timeoutMs: limitMs }, this.rest());
  }

  /** Resolves when no step is under way, and the function has had its turn. */
  async rest(): Promise<void> {
    if (!this.#isAtRest) await new Promise<void>((resolve) => this.#resting.push(resolve));
  }

  /** Whether a step that cannot be undone may have happened. */
  get isAtPivot(): boolean {
    return this.steps.some((step) => isPivot(step) && mayHaveHappened(step.effect));
  }

  /** Steps that have a record, and that the function has not called. */
  get unseen(): readonly string[] {
    return [...this.#unseen];
  }

  /** A step that keeps failing must not hold up the steps that follow a parallel wait. */
  #pauseStep(pause: Interruption): void {
    if (this.#waitSteps.size === 0 || this.#isRewinding) this.interrupt(pause);
    else this.#pendingPause ??= pause;
  }

  /** Waits do not count: the loser of a race may never end. */
  get #awaitsStep(): boolean {
    return [...this.#awaited.keys()].some((step) => !this.#waitSteps.has(step));
  }

  get #isAtRest(): boolean {
    return this.#running === 0 && this.#turns.isIdle;
  }

  /** Looks whether it has ended. */
  readonly #check = (): void => {
    if (this.#isAtRest) for (const resolve of this.#resting.splice(0)) resolve();
    if (this.#hasEnded || this.#isRewinding) return;
    if (!this.waits.isEmpty && this.#output === null) this.#checkWaits();
    if (this.#isAtRest && this.#output !== null) this.#requireSameWay();
    if (this.#isAtRest) this.#interruption ??= this.#pendingPause;
    const end =
      this.#interruption ?? (this.#output === null ? null : ({ type: 'returned', output: this.#output } as const));
    if (end === null || this.#hasEnded || (!this.#isAtRest && (end.type === 'pause' || end.type === 'returned')))
      return;
    this.#hasEnded = true;
    this.#cancelStoring();
    this.waits.close();
    if (this.#output !== null) this.waits.clear();
    const hasGoneOn = end.type === 'returned' || end.type === 'wait';
    if (hasGoneOn || !(this.#ledger.state === 'committing' || this.isAtPivot)) this.#storeFailure();
    this.#ended.resolve(end);
  };

  /** Ends a wait that is over. Gives the transaction back if nothing else is left, and no wait ends soon. */
  #checkWaits(): void {
    const { waits } = this;
    if (!this.#turns.isIdle || this.#interruption !== null) return;
    if (waits.mayHaveEnded) void this.#work(() => waits.endFirst());
    else if (this.#isAtRest && waits.dueInMs > HELD_PAUSE_MS)
      this.#interruption = this.#pendingPause ?? { type: 'wait' };
  }

  #returned(value: unknown): void {
    this.#output = encodeResult('the transaction', value, this.#settings);
    if (!this.#awaitsStep) this.#cancelStoring();
    this.#check();
  }

  #threw(error: unknown): void {
    if (this.#isRewinding) return;
    const mayBeEarly = this.#settings.isStarting === true && storedError(error).step === undefined;
    // An earlier run got further if there are unseen steps, so then the kind of error does not matter.
    if (mayBeEarly && (isUninitialized(error) || (this.#unseen.size > 0 && this.#doubt === undefined))) {
      this.#attempts.postpone(error);
      this.#check();
    } else if (this.#requireSameWay()) this.interrupt({ type: 'threw', error });
  }

  /** Stores the last failure now, since the transaction aborts after all. */
  keepFailure(): void {
    this.#storeFailure();
  }

  #mayAttempt(): boolean {
    if (this.#isOverdue && !this.isAtPivot) this.interrupt({ type: 'overdue' });
    return this.#interruption === null && !this.#hasEnded;
  }

  readonly #step = Object.assign(
    (name: string, action: unknown, options: FunctionStepOptions<unknown> = {}) =>
      this.#call(() => {
        checkStepName(name);
        const step = this.#stepOf(name, action, options);
        this.steps.push(step);
        return step;
      }),
    {
      sleep: (name: string, ms: number) => this.#call(() => this.#waitOf(checkWait('sleep', name, ms))),
      event: (name: string, options: EventOptions = {}) =>
        this.#call(() => {
          const { timeoutMs = Infinity } = checkOptionKeys(
            'event',
            checkOptions('options', options),
            'timeoutMs',
            this.#settings,
          );
          return this.#waitOf(checkWait('event', name, timeoutMs));
        }),
    },
  ) as SagaStep;

  /** @param make - if it throws, the call rejects */
  #call(make: () => ExecutedStep): Promise<unknown> {
    const result = new Promise((resolve, reject) => {
      const step = make();
      this.#unseen.delete(step.label);
      this.#awaited.set(step, { resolve, reject });
      this.#isParallel ||= this.#awaited.size > 1;
      this.#requireSamePlace(step);
      const outcome = this.#ledger.history.outcomeOf(step.label);
      if (outcome === undefined) void this.#begin(step);
      else this.#replay(step, outcome);
    });
    result.catch(ignore); // the function may wait for it later; until then Node.js would end the process
    return result;
  }

  #waitOf(wait: Wait): ExecutedStep {
    const step = this.#stepOf(`${wait.name} (${wait.type})`, ignore, {});
    if (wait.type === 'event' && step.label !== step.name) {
      const allowed = 'used once in a transaction; await the first promise again, or choose another name';
      throw new InvalidOptionError('the name of an event', wait.name, allowed);
    }
    this.#waitSteps.set(step, wait);
    return step;
  }

  #stepOf(name: string, action: unknown, options: FunctionStepOptions<unknown>): ExecutedStep {
    checkOptionKeys('step', options, 'pivot maxAttempts isFinal undo', this.#settings);
    const count = (this.#counts.get(name) ?? 0) + 1;
    this.#counts.set(name, count);
    const label = count === 1 ? name : `${name} ${MARK}${count}`;
    const given = branchOf(action, options, () => step.result);
    const hasOtherKind = this.#ledger.history.hasOtherKind(label, kindOf(given));
    const branch: ExecutedStep['branch'] = hasOtherKind ? { run: ignore } : given;
    const progress = this.#ledger.history.progressOf(label) ?? this.#progressWithoutRecord(branch.cancel !== undefined);
    const duties = dutiesOf(branch, options);
    const step: ExecutedStep = {
      name,
      label,
      branch,
      options,
      duties,
      hasOtherKind,
      cause: this.#lastGiven,
      hasOutcome: false,
      ...progress,
    };
    return step;
  }

  /** A claim that left no trace may have begun the step, unless it follows an outcome that no such claim can have had. */
  #progressWithoutRecord(hasUndo: boolean): Progress {
    const { history, attempts } = this.#ledger;
    if (!history.hasGaps) return { attempts: 0, effect: 'none' };
    const isNew = ({ label, branch, hasOutcome }: ExecutedStep): boolean =>
      hasOutcome && branch.recall === undefined && history.outcomeOf(label) === undefined;
    const isAfterNew = !hasUndo && causesOf(this.#lastGiven).some(isNew);
    return { attempts, effect: isAfterNew ? 'none' : 'possible' };
  }

  /** Steps of one name are told apart by their order. In parallel chains, a change of the function can change that order. */
  #requireSamePlace(step: ExecutedStep): void {
    const { history } = this.#ledger;
    const { name, label } = step;
    const after = history.begunOf(label)?.after;
    if (after !== undefined && step.cause?.label !== after) {
      const nearest = causesOf(step.cause).find((cause) => cause.label === after || cause.name === name);
      if (nearest?.label !== after) this.#moved.add(name);
    }
    if (this.#moved.has(name) && (label !== name || history.progressOf(`${name} ${MARK}2`) !== undefined))
      this.#needsAttention(
        `its function has changed, and its parallel steps ${name} cannot be told apart; run it with the earlier function`,
      );
  }

  /** A release, or the stored copy of an error, may have sent the function another way. @returns whether it may go on */
  #requireSameWay(isDeciding = true): boolean {
    const problem = this.#doubt !== undefined && this.unseen.length > 0 ? this.#doubt : this.#skippedWait(isDeciding);
    if (problem !== undefined) this.#needsAttention(problem);
    return problem === undefined;
  }

  /** Describes a stored wait that the function has not called, and must not go past. */
  #skippedWait(isDeciding: boolean): string | undefined {
    const { history, ageMs } = this.#ledger;
    const label = this.unseen.find((unseen) => history.isBlocking(unseen, ageMs, isDeciding));
    const remedy = 'run it with the function that began this wait, or abort it';
    return label && `its function has changed, and would go on without ${label}; ${remedy}`;
  }

  #needsAttention(problem: string): void {
    this.interrupt({ type: 'pause', attempts: this.#ledger.attempts + 1, problem, isFinal: true });
  }

  async #begin(step: ExecutedStep): Promise<void> {
    if (this.#interruption !== null || this.#hasEnded) return;
    this.#cancelStoring();
    this.#storeFailure();
    const { cause, label } = step;
    const isRacing = cause !== undefined && this.#awaited.keys().next().value!.cause !== cause;
    const begun: Begun = { ...this.#traceOf(step), ...(isRacing && { after: cause.label }) };
    const wait = this.#waitSteps.get(step);
    await this.#work(async () => {
      const { lastOrder } = this.#ledger.history;
      if (this.#ledger.isResumed || wait !== undefined)
        await new Promise<void>((resolve) => this.#turns.add(lastOrder + 0.5, resolve));
      if (this.#isRewinding) await this.#attempts.recall(step);
      else if (step.hasOtherKind)
        this.#needsAttention(`${label} began as another kind of step; run it with the earlier function`);
      else if (this.#requireSameWay(isPivot(step))) {
        const isDeciding = isPivot(step) && this.#ledger.state === 'open' && !this.isAtPivot;
        if (isDeciding && this.steps.some(isHeld)) await collectVotes(this.#ledger.id, this.steps);
        await (wait === undefined ? this.#attempts.run(step, begun) : this.waits.begin(step, wait, begun));
      }
    });
  }

  /** The execution is not at rest until this work has ended. Never rejects. */
  async #work(work: () => Promise<void>): Promise<void> {
    this.#running++;
    try {
      await work();
    } catch (error) {
      this.#stopFor(error);
    } finally {
      this.#running--;
      this.#check();
    }
  }

  #traceOf({ branch, duties }: ExecutedStep): Trace {
    return { claim: this.#ledger.token, duties, kind: kindOf(branch) };
  }

  #stopFor(error: unknown): void {
    if (error instanceof ClaimLost) return this.interrupt({ type: 'lost' });
    if (!(error instanceof NotCommitted)) return this.interrupt({ type: 'threw', error }); // of a vote, or of isFinal
    // What the function got may be wrong, so it begins again with what is stored.
    const problem = `a step did not commit: ${fullReasonOf(error)}`;
    this.interrupt({ type: 'pause', attempts: this.#ledger.attempts + 1, problem });
  }

  #replay(step: ExecutedStep, outcome: Outcome): void {
    const { error } = outcome;
    const value = valueOf(outcome);
    step.hasOutcome = true;
    step.result = value;
    this.#turns.add(outcome.order ?? 0, () => {
      if (error === undefined) return this.#give(step, { value });
      if (error.thrown === undefined) return this.#give(step, { thrown: restoredError(error) });
      const classes = ErrorClasses.of(this.#definition);
      this.#doubt ??= classes.doubtOf(error.thrown);
      this.#give(step, { thrown: classes.restore(error.thrown) });
    });
  }

  #done(step: ExecutedStep, value: string): void {
    const ledger = this.#ledger;
    const result = JSON.parse(value) as StoredResult; // what a resumed function would get
    const order = ++this.#order;
    Object.assign(step, { effect: 'done', hasOutcome: true, result: valueOf(result) });
    if (!this.#isRewinding) {
      ledger.attempts = 0;
      ledger.add(step.label, { ...result, order, ...this.#traceOf(step) });
      if (isPivot(step)) ledger.passPivot();
    }
    this.#turns.add(order, () => this.#giveNew(step, { value: step.result }));
  }

  #failed(step: ExecutedStep, cause: unknown): void {
    const ledger = this.#ledger;
    const { label, effect } = step;
    noteStep(cause, label);
    const error = { ...storedError(cause), step: label, thrown: ErrorClasses.of(this.#definition).store(cause) };
    const order = ++this.#order;
    const text = JSON.stringify({
      error,
      hadEffect: effect !== 'none',
      effect,
      order,
      ...this.#traceOf(step),
    } satisfies Outcome);
    const outcome = JSON.parse(text) as Outcome; // the function may change the error before it is stored
    const store = (): void => {
      if (!step.hasOutcome) ledger.add(label, outcome);
      step.hasOutcome = true;
    };
    this.#turns.add(order, () => {
      if (this.#giveNew(step, { thrown: cause })) this.#storeFailure = store;
      else if (this.#waitSteps.has(step) || (ledger.state !== 'committing' && !this.isAtPivot)) store();
    });
  }

  /** The outcome is stored with the next step or the decision, if the function comes to that at once. @returns whether the function got it */
  #giveNew(step: ExecutedStep, given: Given): boolean {
    if (this.#interruption !== null || this.#hasEnded) return false;
    this.#storeFailure();
    this.#cancelStoring();
    this.#cancelStoring = this.#settings.clock.after(0, () => {
      this.#storeFailure();
      this.#ledger.flush().catch((error: unknown) => this.#stopFor(error));
    });
    this.#give(step, given);
    return true;
  }

  #give(step: ExecutedStep, given: Given): void {
    const waiting = this.#awaited.get(step)!;
    this.#awaited.delete(step);
    this.#lastGiven = step;
    if ('value' in given) return waiting.resolve(given.value);
    noteStep(given.thrown, step.label);
    waiting.reject(given.thrown);
  }
}

/** A step, the one that led to it, and so on. */
function causesOf(step: ExecutedStep | undefined): ExecutedStep[] {
  const causes: ExecutedStep[] = [];
  for (let cause = step; cause !== undefined; { cause } = cause) causes.push(cause);
  return causes;
}
