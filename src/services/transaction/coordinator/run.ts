import { QuorateError } from '../../../base/core/errors.js';
import { onDeadline } from '../../../base/waiting/index.js';
import { fullReasonOf } from '../../../io/sql/errors.js';
import { storableReason } from '../../../io/sql/table.js';
import { preparedBranches } from '../branch.js';
import type { StepRecord, TransactionChange, TransactionHistory } from '../store/store.js';
import type { Beginning } from './beginning.js';
import { isFinal, storedError } from './errors.js';
import { Execution, pauseMsAfter, type ExecutedStep, type Interruption } from './execution.js';
import { finishSteps } from './finish.js';
import { ClaimLost, Ledger, NotCommitted, type StoredResult } from './ledger.js';
import type { CoordinatorSettings } from './options.js';
import type { AnySaga } from './saga.js';

/** How a run ended: the transaction has ended, waits for its next attempt, or is left, perhaps after an error. */
export type RunEnd =
  | { readonly type: 'ended'; readonly state: 'committed' | 'aborted'; readonly output: string }
  | { readonly type: 'waits'; readonly dueInMs: number; readonly problem: string | null }
  | { readonly type: 'left' }
  | { readonly type: 'failed'; readonly error: unknown };

/** How long steps that were told to give up may go on before they are undone, or left. */
const GRACE_MS = 5000;

/** Takes a claimed transaction as far as it comes: runs its function, records the decision, and then confirms or undoes its steps. */
export class Run {
  readonly #definition: AnySaga;
  readonly #settings: CoordinatorSettings;
  readonly #ledger: Ledger;
  readonly #beginning: Beginning | null;
  readonly #input: unknown;
  /** What was stored with an earlier decision: the reason to abort, or the result. */
  readonly #output: string | null;
  readonly #remainingMs: number;
  readonly #stopped = new AbortController();
  #execution: Execution;

  /** @param beginning - for a transaction that is not in the store yet */
  constructor(
    definition: AnySaga,
    history: TransactionHistory,
    settings: CoordinatorSettings,
    beginning: Beginning | null,
  ) {
    this.#definition = definition;
    this.#settings = settings;
    this.#beginning = beginning;
    this.#ledger = new Ledger(history, settings, beginning);
    this.#input = (JSON.parse(history.input) as StoredResult).value;
    this.#output = history.output;
    this.#remainingMs = definition.options.timeoutMs - history.ageMs;
    this.#execution = new Execution(definition, this.#ledger, settings);
  }

  /** Tells steps to give up. Nothing is undone: the transaction goes on later, here or elsewhere. */
  stop(): void {
    this.#stopped.abort(new QuorateError('interrupted', 'the coordinator stops'));
    this.#execution.interrupt({ type: 'stop' });
  }

  /** Lets others see it, if its first step takes long. */
  show(): void {
    void this.#beginning?.show();
  }

  /** Never rejects. */
  async run(): Promise<RunEnd> {
    const ledger = this.#ledger;
    try {
      const end = await this.#run().catch((error: unknown) => this.#restart(error));
      if (end.type !== 'left') return end;
    } catch (error) {
      await ledger.closeStep().catch(() => {}); // the next run finds out whether it has committed
      if (!(error instanceof ClaimLost)) return { type: 'failed', error };
    }
    return ledger.unstored === null ? { type: 'left' } : this.#unstored(ledger.unstored.error);
  }

  /** A write was given up. If the store would refuse it again, the transaction needs attention. */
  async #unstored(error: unknown): Promise<RunEnd> {
    const failed = { type: 'failed', error } as const;
    if (!isFinal(error)) return failed;
    const problem = `the store refuses its progress: ${fullReasonOf(error)}`;
    const change = this.#waiting(this.#ledger.attempts + 1, problem);
    const waits = { type: 'waits', dueInMs: change.dueInMs, problem } as const;
    return this.#ledger.writeWithoutResults(change).then(
      () => waits,
      () => failed,
    );
  }

  /** What the function got from its last step may be wrong, so it runs again with what is stored. */
  #restart(error: unknown): Promise<RunEnd> {
    if (!(error instanceof NotCommitted)) throw error;
    return this.#wait(this.#ledger.attempts + 1, null);
  }

  async #run(): Promise<RunEnd> {
    const ledger = this.#ledger;
    const isOutOfTime = ledger.state === 'open' && this.#remainingMs <= 0;
    if (ledger.state === 'aborting' || isOutOfTime) {
      const interruption = await this.#execution.rewind(this.#input);
      if (interruption !== null) return this.#interrupted(interruption);
      if (ledger.state === 'aborting') return this.#undo(this.#output ?? '{}');
      if (!this.#execution.isAtPivot) return this.#abort(this.#timeout());
      // What cannot be undone is finished first.
      this.#execution = new Execution(this.#definition, ledger, this.#settings);
    }
    return this.#forward();
  }

  async #forward(): Promise<RunEnd> {
    const [execution, ledger] = [this.#execution, this.#ledger];
    const isLimited = ledger.state === 'open' && this.#remainingMs > 0;
    const cancel = onDeadline(this.#settings.clock, isLimited ? this.#remainingMs : Infinity, () => {
      if (!execution.isAtPivot) execution.interrupt({ type: 'abort', error: this.#timeout() });
    });
    const end = await execution.run(this.#input);
    cancel();
    if (end.type === 'returned') {
      await execution.rest(); // steps that the function did not wait for
      return this.#commit(end.output);
    }
    if (end.type !== 'threw') return this.#interrupted(end);
    if (ledger.state === 'open') return this.#abort(end.error);
    await execution.rest();
    return this.#wait(ledger.attempts + 1, `it can only go on, and does not: ${fullReasonOf(end.error)}`);
  }

  async #interrupted(interruption: Interruption): Promise<RunEnd> {
    if (interruption.type === 'abort') return this.#abort(interruption.error);
    if (interruption.type === 'pause') {
      await this.#execution.rest();
      const { attempts, problem } = interruption;
      const needsAttention = interruption.isFinal === true || attempts >= this.#definition.options.attentionAfter;
      return this.#wait(attempts, needsAttention ? problem : null);
    }
    await this.#execution.endSteps(GRACE_MS);
    return interruption.type === 'stop' ? this.#leave() : { type: 'left' };
  }

  async #commit(output: string): Promise<RunEnd> {
    const steps = this.#execution.steps.filter(
      ({ effect, branch }) => effect === 'done' && branch.confirm !== undefined,
    );
    if (steps.length === 0 || this.#ledger.state !== 'open')
      return this.#finish('committed', steps, this.#output ?? output);
    // With the result in the decision, an end that is lost only has prepared branches confirmed again.
    const isTwoPhase = steps.every(({ branch }) => preparedBranches.has(branch));
    const result = isTwoPhase ? { output } : {};
    await this.#ledger.write({ state: 'committing', ...result, attempts: 0, steps: this.#ledger.takeFailures() });
    return this.#finish('committed', steps, output, !isTwoPhase);
  }

  async #abort(error: unknown): Promise<RunEnd> {
    const output = JSON.stringify({ error: storedError(error) } satisfies StoredResult);
    if (this.#execution.steps.some(needsUndo))
      await this.#ledger.write({ state: 'aborting', output, attempts: 0, steps: this.#ledger.takeFailures() });
    await this.#execution.endSteps(GRACE_MS);
    return this.#undo(output);
  }

  #undo(output: string): Promise<RunEnd> {
    return this.#finish('aborted', this.#execution.steps.filter(needsUndo).reverse(), output);
  }

  async #finish(
    state: 'committed' | 'aborted',
    steps: readonly ExecutedStep[],
    output: string,
    isForced = true,
  ): Promise<RunEnd> {
    const { options } = this.#definition;
    const ledger = this.#ledger;
    const settings = { ...this.#settings, options, signal: this.#stopped.signal };
    const operation = state === 'committed' ? 'confirm' : 'cancel';
    const { done, problems, isFinal: hasFinal } = await finishSteps(operation, steps, ledger, settings);
    if (this.#stopped.signal.aborted) return this.#leave(done);
    const lost = state === 'aborted' ? ledger.unseen : [];
    for (const step of lost) problems.push(`${step} was done, and its function does not have it now: undo it yourself`);
    if (problems.length === 0) {
      await ledger.write({ state, output, problem: null }, isForced);
      return { type: 'ended', state, output };
    }
    const attempts = ledger.attempts + 1;
    const needsAttention = hasFinal || lost.length > 0 || attempts >= options.attentionAfter;
    return this.#wait(attempts, needsAttention ? problems.join('. ') : null, done);
  }

  /** Gives the transaction back until its next attempt. */
  async #wait(attempts: number, problem: string | null, done: readonly StepRecord[] = []): Promise<RunEnd> {
    const change = this.#waiting(attempts, problem);
    await this.#ledger.write({ ...change, steps: [...this.#failures(), ...done] });
    return { type: 'waits', dueInMs: change.dueInMs, problem };
  }

  /** What people must look at waits for them, as after many attempts. */
  #waiting(attempts: number, problem: string | null): TransactionChange & { readonly dueInMs: number } {
    const { options } = this.#definition;
    const pauses = problem === null ? attempts : Math.max(attempts, options.attentionAfter);
    const dueInMs = pauseMsAfter(pauses, options, this.#settings.random);
    return { attempts, problem: problem === null ? null : storableReason(problem), dueInMs };
  }

  async #leave(done: readonly StepRecord[] = []): Promise<RunEnd> {
    await this.#ledger.write({ dueInMs: 0, steps: [...this.#failures(), ...done] });
    return { type: 'left' };
  }

  /** Errors that the function is to get again. When it can only go on, steps are tried again in their place. */
  #failures(): readonly StepRecord[] {
    const failures = this.#ledger.takeFailures();
    return this.#ledger.state === 'open' ? failures : [];
  }

  #timeout(): QuorateError {
    const underWay = this.#execution.steps
      .filter(({ effect }) => effect === 'possible')
      .map(({ label, problem }) => problem ?? `${label} was under way`);
    const message = `it had not ended within ${this.#definition.options.timeoutMs} ms`;
    return new QuorateError('time-limit', [message, ...underWay].join('; '));
  }
}

/** A pivot cannot be undone, but what may have happened must be known. */
function needsUndo({ effect, branch, isPivot }: ExecutedStep): boolean {
  return effect !== 'none' && (branch.cancel !== undefined || isPivot);
}
