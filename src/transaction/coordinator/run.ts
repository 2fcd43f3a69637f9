import { QuorateError, reasonOf } from '../../core/index.js';
import { pauseInBackground } from '../../waiting/index.js';
import { preparedBranches } from '../prepared.js';
import { storableReason } from '../sql/text.js';
import type { StepRecord, TransactionHistory } from '../store/store.js';
import type { Beginning } from './beginning.js';
import { storedError } from './errors.js';
import { finishSteps } from './finish.js';
import { ClaimLost, Ledger, NotCommitted, type LedgerSettings, type StoredResult } from './ledger.js';
import { pauseMsAfter, Play, type Interruption, type PlayedStep, type PlaySettings } from './play.js';
import type { AnySaga } from './saga.js';

/** What a run needs of its coordinator. */
export type RunSettings = LedgerSettings & PlaySettings;

/** How a run ended: the transaction has; or it waits for its next attempt; or it is left to others. */
export type RunEnd =
  | { readonly type: 'ended'; readonly state: 'committed' | 'aborted'; readonly output: string }
  | { readonly type: 'waits'; readonly dueInMs: number; readonly problem: string | null }
  | { readonly type: 'left' };

/** How long steps that were told to give up may go on before they are undone, or left. */
const GRACE_MS = 5000;

/** Takes a claimed transaction as far as it comes: runs its function, records the decision, and then confirms or undoes its steps. */
export class Run {
  readonly #definition: AnySaga;
  readonly #settings: RunSettings;
  readonly #ledger: Ledger;
  readonly #beginning: Beginning | null;
  readonly #input: unknown;
  /** What was stored with an earlier decision: the reason to abort, or the result. */
  readonly #output: string | null;
  readonly #remainingMs: number;
  readonly #stopped = new AbortController();
  #play: Play;

  /** @param beginning - for a transaction that is not in the store yet */
  constructor(definition: AnySaga, history: TransactionHistory, settings: RunSettings, beginning: Beginning | null) {
    this.#definition = definition;
    this.#settings = settings;
    this.#beginning = beginning;
    this.#ledger = new Ledger(history, settings, beginning);
    this.#input = (JSON.parse(history.input) as StoredResult).value;
    this.#output = history.output;
    this.#remainingMs = definition.options.timeoutMs - history.ageMs;
    this.#play = new Play(definition, this.#ledger, settings);
  }

  /** Tells steps to give up. Nothing is undone: the transaction goes on later, here or elsewhere. */
  stop(): void {
    this.#stopped.abort(new QuorateError('interrupted', 'the coordinator stops'));
    this.#play.interrupt({ type: 'stop' });
  }

  /** Lets others see it, if its first step takes long. */
  show(): void {
    void this.#beginning?.show();
  }

  /** Never rejects. */
  async run(): Promise<RunEnd> {
    try {
      return await this.#run().catch((error: unknown) => this.#restart(error));
    } catch (error) {
      await this.#ledger.closeStep().catch(() => {});
      if (error instanceof ClaimLost) return { type: 'left' };
      throw error;
    }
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
      const interruption = await this.#play.rewind(this.#input);
      if (interruption !== null) return this.#interrupted(interruption);
      if (ledger.state === 'aborting') return this.#undo(this.#output ?? '{}');
      if (!this.#play.isAtPivot) return this.#abort(this.#timeout());
      this.#play = new Play(this.#definition, ledger, this.#settings); // what cannot be undone is finished first
    }
    return this.#forward();
  }

  async #forward(): Promise<RunEnd> {
    const [play, ledger] = [this.#play, this.#ledger];
    const isLimited = ledger.state === 'open' && this.#remainingMs > 0 && this.#remainingMs < Infinity;
    const ended = isLimited ? new AbortController() : null;
    if (ended !== null) {
      void pauseInBackground(this.#settings.clock, this.#remainingMs, ended.signal).then(() => {
        if (!play.isAtPivot) play.interrupt({ type: 'abort', error: this.#timeout() });
      });
    }
    const played = await play.run(this.#input);
    ended?.abort();
    if (played.type === 'returned') {
      await play.rest(); // steps that the function did not wait for
      return this.#commit(played.output);
    }
    if (played.type !== 'threw') return this.#interrupted(played);
    if (ledger.state === 'open') return this.#abort(played.error);
    await play.rest();
    return this.#wait(ledger.attempts + 1, `it can only go on, and does not: ${reasonOf(played.error)}`);
  }

  async #interrupted(interruption: Interruption): Promise<RunEnd> {
    if (interruption.type === 'abort') return this.#abort(interruption.error);
    if (interruption.type === 'pause') {
      await this.#play.rest();
      const { attempts, problem, isFinal = false } = interruption;
      const needsAttention = isFinal || attempts >= this.#definition.options.attentionAfter;
      return this.#wait(attempts, needsAttention ? problem : null);
    }
    await this.#play.endSteps(GRACE_MS);
    return interruption.type === 'stop' ? this.#leave() : { type: 'left' };
  }

  async #commit(output: string): Promise<RunEnd> {
    const steps = this.#play.steps.filter(({ effect, branch }) => effect === 'done' && branch.confirm !== undefined);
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
    if (this.#play.steps.some(needsUndo))
      await this.#ledger.write({ state: 'aborting', output, attempts: 0, steps: this.#ledger.takeFailures() });
    await this.#play.endSteps(GRACE_MS);
    return this.#undo(output);
  }

  #undo(output: string): Promise<RunEnd> {
    return this.#finish('aborted', this.#play.steps.filter(needsUndo).reverse(), output);
  }

  async #finish(
    state: 'committed' | 'aborted',
    steps: readonly PlayedStep[],
    output: string,
    isForced = true,
  ): Promise<RunEnd> {
    const { options } = this.#definition;
    const ledger = this.#ledger;
    const settings = { ...this.#settings, options, signal: this.#stopped.signal };
    const operation = state === 'committed' ? 'confirm' : 'cancel';
    const { done, problems, isFinal } = await finishSteps(operation, steps, ledger, settings);
    if (this.#stopped.signal.aborted) return this.#leave(done);
    const lost = state === 'aborted' ? ledger.unseen : [];
    for (const step of lost) problems.push(`${step} was done, and its function does not have it now: undo it yourself`);
    if (problems.length === 0) {
      await ledger.write({ state, output, problem: null }, isForced);
      return { type: 'ended', state, output };
    }
    const attempts = ledger.attempts + 1;
    const needsAttention = isFinal || lost.length > 0 || attempts >= options.attentionAfter;
    return this.#wait(attempts, needsAttention ? problems.join('. ') : null, done);
  }

  /** Gives the transaction back until its next attempt. What people must look at waits for them, as after many attempts. */
  async #wait(attempts: number, problem: string | null, done: readonly StepRecord[] = []): Promise<RunEnd> {
    const { options } = this.#definition;
    const pauses = problem === null ? attempts : Math.max(attempts, options.attentionAfter);
    const dueInMs = pauseMsAfter(pauses, options, this.#settings.random);
    const stored = problem === null ? null : storableReason(problem);
    await this.#ledger.write({ attempts, problem: stored, dueInMs, steps: [...this.#failures(), ...done] });
    return { type: 'waits', dueInMs, problem };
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
    const underWay = this.#play.steps
      .filter(({ effect }) => effect === 'possible')
      .map(({ label, problem }) => problem ?? `${label} was under way`);
    const message = `it had not ended within ${this.#definition.options.timeoutMs} ms`;
    return new QuorateError('time-limit', [message, ...underWay].join('; '));
  }
}

/** A pivot cannot be undone, but what may have happened must be known. */
function needsUndo({ effect, branch, isPivot }: PlayedStep): boolean {
  return effect !== 'none' && (branch.cancel !== undefined || isPivot);
}
