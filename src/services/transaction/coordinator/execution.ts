import { InvalidOptionError, isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { checkOptionKeys } from '../../../base/core/options.js';
import { backOffMs, pauseInBackground, waitAtMost } from '../../../base/waiting/index.js';
import { fullReasonOf } from '../../../io/sql/errors.js';
import type { Query } from '../../../io/sql/query.js';
import { preparedBranches, type Branch, type JointWork, type RecallingBranch } from '../branch.js';
import { checkResponse, isFinal, restoredError } from './errors.js';
import { ClaimLost, encodeResult, MARK, NotCommitted, type Ledger, type StoredResult } from './ledger.js';
import type { CoordinatorSettings } from './options.js';
import type { AnySaga, FunctionStepOptions, SagaOptions, Step, StepContext } from './saga.js';

/** A step that the function of a transaction has called. */
export interface ExecutedStep {
  readonly label: string;
  readonly branch: Branch<unknown> & Partial<RecallingBranch<unknown>>;
  readonly isPivot: boolean;
  /** Whether it had an effect, as far as is known. */
  effect: 'none' | 'possible' | 'done';
  /** The reason for the last failed attempt. */
  problem?: string;
}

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
  | { readonly type: 'abort'; readonly error: unknown }
  | { readonly type: 'lost' | 'stop' };

/** How the function ended, or why it did not. */
export type ExecutionEnd =
  /** With the result as it is stored. */
  | { readonly type: 'returned'; readonly output: string }
  | { readonly type: 'threw'; readonly error: unknown }
  | Interruption;

/** Pauses up to this length are waited for in memory; for longer ones the transaction gives its place to others. */
const HELD_PAUSE_MS = 1000;

/** How long a function may take to find again what it did. */
const REPLAY_MS = 5000;

/** What a step gets that must not go on: its function stands still there, as if the process had ended. */
const never = <T>(): Promise<T> => new Promise<T>(() => {});

const ignore = (): void => {};

/** Runs the function of a transaction once, with the results that are stored. */
export class Execution {
  /** In the order in which they were called. */
  readonly steps: ExecutedStep[] = [];
  readonly #definition: AnySaga;
  readonly #ledger: Ledger;
  readonly #settings: CoordinatorSettings;
  readonly #controller = new AbortController();
  readonly #counts = new Map<string, number>();
  readonly #running = new Set<Promise<unknown>>();
  #isRewinding = false;
  #interruption: Interruption | null = null;
  #end: (end: ExecutionEnd) => void = ignore;

  constructor(definition: AnySaga, ledger: Ledger, settings: CoordinatorSettings) {
    this.#definition = definition;
    this.#ledger = ledger;
    this.#settings = settings;
  }

  /** Runs the function, and the steps that are not done. */
  run(input: unknown): Promise<ExecutionEnd> {
    return new Promise((resolve) => {
      this.#end = resolve;
      if (this.#interruption !== null) return resolve(this.#interruption);
      const result = (async () => this.#definition.run(this.#step, input) as unknown)();
      const encoded = result.then((value) => encodeResult('the transaction', value));
      encoded.then(
        (output) => resolve({ type: 'returned', output }),
        (error: unknown) => resolve({ type: 'threw', error }),
      );
    });
  }

  /** Runs the function up to the steps that have no result, to find what has begun. Does no step. */
  async rewind(input: unknown): Promise<Interruption | null> {
    this.#isRewinding = true;
    const { clock } = this.#settings;
    const deadline = clock.now() + REPLAY_MS;
    void this.run(input);
    for (let pauseMs = 0; ; pauseMs = 20) {
      await this.rest();
      await pauseInBackground(clock, pauseMs); // lets the function come to its next step
      const isComplete = this.#running.size === 0 && this.#ledger.unseen.length === 0;
      if (isComplete || this.#interruption !== null || clock.now() >= deadline) return this.#interruption;
    }
  }

  /** From now on no step begins. */
  interrupt(interruption: Interruption): void {
    if (this.#interruption !== null) return;
    this.#interruption = interruption;
    this.#end(interruption);
  }

  /** Tells steps that are under way to give up, and waits for them, but not for longer than `limitMs`. */
  async endSteps(limitMs: number): Promise<void> {
    this.#controller.abort(new QuorateError('interrupted', 'the transaction stops here'));
    await waitAtMost({ clock: this.#settings.clock, timeoutMs: limitMs }, this.rest());
  }

  /** Resolves when no step is under way. */
  async rest(): Promise<void> {
    while (this.#running.size > 0) await Promise.allSettled(this.#running);
  }

  /** Whether a step that cannot be undone has begun. */
  get isAtPivot(): boolean {
    return this.steps.some(({ isPivot, effect }) => isPivot && effect !== 'none');
  }

  readonly #step: Step = <Result>(name: string, action: unknown, options: FunctionStepOptions<Result> = {}) => {
    const work = this.#begin(name, action, options as FunctionStepOptions<unknown>);
    const result = work.then((value) => (value === STOPPED ? never() : value));
    result.catch(ignore); // the function may wait for it later; until then Node.js would end the process
    const done = work.then(ignore, ignore);
    this.#running.add(done);
    void done.then(() => this.#running.delete(done));
    return result as Promise<Result>;
  };

  async #begin(name: string, action: unknown, options: FunctionStepOptions<unknown>): Promise<unknown> {
    const label = this.#labelOf(name);
    checkOptionKeys('step', options, 'pivot maxAttempts isFinal undo');
    let result: unknown;
    const branch = branchOf(action, options, () => result);
    const step: ExecutedStep = { label, branch, isPivot: options.pivot === true, effect: 'none' };
    const stored = this.#ledger.resultOf(label);
    if (stored === undefined && this.#interruption !== null) return STOPPED;
    this.steps.push(step);
    if (stored !== undefined) return (result = replay(step, stored));
    try {
      await this.#ledger.closeStep();
      if (this.#isRewinding) return (result = await this.#recall(step));
      await this.#ledger.storeWhatWasGiven();
      return (result = await this.#repeat(step, options));
    } catch (error) {
      if (error instanceof NotCommitted) this.interrupt(this.#restart(error));
      else if (error instanceof ClaimLost) this.interrupt({ type: 'lost' });
      else throw error;
      return STOPPED;
    }
  }

  /** Steps are known by name and count, so that others can be added. */
  #labelOf(name: string): string {
    const isName = typeof name === 'string' && /^[^~\s](.*\S)?$/s.test(name) && name.length <= 100;
    const allowed = 'a text of 1 to 100 characters without ~ or spaces at its ends';
    if (!isName) throw new InvalidOptionError('the name of a step', name, allowed);
    const count = (this.#counts.get(name) ?? 0) + 1;
    this.#counts.set(name, count);
    return count === 1 ? name : `${name} ${MARK}${count}`;
  }

  /** Finds out whether a step without a stored result was done. */
  async #recall(step: ExecutedStep): Promise<unknown> {
    step.effect = 'possible';
    if (step.branch.recall === undefined) return STOPPED;
    const recalled = await this.#recalled(step);
    step.effect = recalled === null ? 'none' : 'done';
    return recalled === null ? STOPPED : recalled[0];
  }

  async #recalled(step: ExecutedStep): Promise<readonly [unknown] | null> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await step.branch.recall!(this.#contextOf(step));
      } catch (error) {
        if (attempt === 3 || isFinal(error)) {
          const problem = `it cannot be found out whether ${step.label} was done: ${fullReasonOf(error)}`;
          this.interrupt({ type: 'pause', attempts: this.#ledger.attempts + 1, problem, isFinal: isFinal(error) });
          throw new ClaimLost(problem, { cause: error });
        }
        await pauseInBackground(this.#settings.clock, this.#pauseMs(attempt));
      }
    }
  }

  async #repeat(step: ExecutedStep, options: FunctionStepOptions<unknown>): Promise<unknown> {
    const { maxAttempts = Infinity, isFinal: isFinalToo } = options;
    const { clock } = this.#settings;
    const signal = this.#controller.signal;
    let hadNoEffect = !this.#ledger.isResumed;
    step.effect = 'possible';
    for (let attempt = this.#ledger.attempts + 1; ; attempt++) {
      try {
        return await this.#do(step);
      } catch (error) {
        if (error instanceof ClaimLost) throw error;
        if (signal.aborted) return STOPPED; // it may have failed for that alone
        hadNoEffect &&= isQuorateError(error) && error.outcome === 'failed';
        if (isFinal(error) || isFinalToo?.(error) === true || attempt >= maxAttempts) {
          if (hadNoEffect) step.effect = 'none';
          this.#ledger.addFailure(step.label, error, !hadNoEffect);
          throw error;
        }
        await this.#ledger.begin(); // it is to go on after a crash
        const pauseMs = this.#pauseMs(attempt);
        const problem = (step.problem = `${step.label} fails: ${fullReasonOf(error)}`);
        const needsAttention = attempt >= this.#definition.options.attentionAfter;
        if (needsAttention || pauseMs > HELD_PAUSE_MS) this.interrupt({ type: 'pause', attempts: attempt, problem });
        else await pauseInBackground(clock, pauseMs, signal);
        if (this.#interruption !== null) return STOPPED;
      }
    }
  }

  async #do(step: ExecutedStep): Promise<unknown> {
    const work = step.isPivot ? null : this.#ledger.jointWorkOf(step.branch);
    if (work !== null) {
      try {
        return await this.#doJointly(step, work);
      } catch (error) {
        if (!isQuorateError(error, 'commit-unknown')) throw error;
        await this.#ledger.begin(error);
      }
    }
    await this.#ledger.begin();
    const result = await step.branch.run(this.#contextOf(step));
    checkResponse(result);
    const value = encodeResult(step.label, result);
    const steps = step.branch.recall === undefined ? [{ name: step.label, value }] : [];
    if (step.isPivot) await this.#ledger.write({ state: 'committing', steps });
    else if (this.#mayStoreLater(step)) this.#ledger.addResult(steps[0]!);
    else if (steps.length > 0) await this.#ledger.write({ steps });
    return this.#done(step, value);
  }

  /** Whether the next write comes at once, and may be the decision. A crash before it aborts the transaction, as one right after PREPARE does. */
  #mayStoreLater({ branch }: ExecutedStep): boolean {
    const isLast = this.#running.size === 1 && this.#interruption === null;
    return isLast && preparedBranches.has(branch) && branch.recall === undefined && this.#ledger.state === 'open';
  }

  #done(step: ExecutedStep, value: string): unknown {
    this.#ledger.attempts = 0;
    step.effect = 'done';
    return (JSON.parse(value) as StoredResult).value; // what a resumed function would get
  }

  /** Does a step in one transaction with what is written before and after it. The function may get the result before COMMIT. */
  #doJointly(step: ExecutedStep, work: JointWork): Promise<unknown> {
    return new Promise((resolve, reject) => {
      let value: string | null = null;
      let isGiven = false;
      const end = async (query: Query, result: unknown): Promise<void> => {
        if (isGiven) throw new NotCommitted('the database ended the transaction for the sake of another one');
        checkResponse(result);
        value = encodeResult(step.label, result);
        // Others may wait for its locks; and after a crash, or a COMMIT that failed, the function gets only what is certain.
        const isLate = this.#running.size > 1 || this.#ledger.isResumed;
        if (isLate) return this.#ledger.writeIn(query, null);
        isGiven = true;
        const written = this.#ledger.keepOpen(query, committed);
        resolve(this.#done(step, value));
        return written;
      };
      const committed = work.run(this.#contextOf(step), end).then(() => {
        this.#ledger.committed();
        if (!isGiven) resolve(this.#done(step, value!));
      });
      committed.catch(reject);
    });
  }

  /** What the function got may be wrong, so it begins again with what is stored. */
  #restart(error: NotCommitted): Interruption {
    const attempts = this.#ledger.attempts + 1;
    return { type: 'pause', attempts, problem: `a step did not commit: ${fullReasonOf(error)}` };
  }

  #pauseMs(attempts: number): number {
    return pauseMsAfter(attempts, this.#definition.options, this.#settings.random);
  }

  #contextOf({ label }: ExecutedStep): StepContext {
    return contextOf(this.#ledger.id, label, '', this.#controller.signal);
  }
}

/** In place of a result: the function must not go on. */
const STOPPED = Symbol('stopped');

/** A step that is a function, or a branch as it is. */
function branchOf(action: unknown, { undo }: FunctionStepOptions<unknown>, resultOf: () => unknown): Branch<unknown> {
  if (typeof action === 'function') {
    const run = action as Branch<unknown>['run'];
    return undo === undefined ? { run } : { run, cancel: (context) => undo(resultOf(), context as StepContext) };
  }
  if (typeof (Object(action) as Partial<Branch<unknown>>).run === 'function') return action as Branch<unknown>;
  throw new InvalidOptionError('a step', action, 'a function, or a branch with run, confirm or cancel');
}

function replay(step: ExecutedStep, { value, error, hadEffect }: StoredResult): unknown {
  step.effect = error === undefined ? 'done' : hadEffect === true ? 'possible' : 'none';
  if (error !== undefined) throw restoredError(error);
  return value;
}

/** @param operation - `''` for the work of the step itself */
export function contextOf(transaction: string, label: string, operation: string, signal: AbortSignal): StepContext {
  return { transaction, branch: label, key: `${transaction}/${label}${operation && `/${operation}`}`, signal };
}

/** The pause after so many failed attempts. */
export function pauseMsAfter(attempts: number, options: Required<SagaOptions>, random: () => number): number {
  return backOffMs({ backoffMs: options.firstPauseMs, maxBackoffMs: options.maxPauseMs }, attempts, random);
}
