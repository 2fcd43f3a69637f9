import { retryTemporary } from '../../../base/waiting/index.js';
import { fullReasonOf } from '../../../io/sql/errors.js';
import type { Query } from '../../../io/sql/query.js';
import { jointWorks, type JointWork } from '../branch.js';
import {
  isLocal,
  type StepRecord,
  type TransactionChange,
  type TransactionHistory,
  type TransactionState,
} from '../store/store.js';
import type { Beginning } from './beginning.js';
import { FinalError, isFinal, noteStep, storedError, type StoredError } from './errors.js';
import type { CoordinatorSettings } from './options.js';

/** How a step or a transaction ended, as it is stored: JSON has no `undefined`. */
export interface StoredResult {
  readonly value?: unknown;
  readonly error?: StoredError;
  /** Whether a step that failed may have had an effect. */
  readonly hadEffect?: boolean;
}

/** Another process has claimed the transaction, or may have by now. What this one still does must not go on. */
export class ClaimLost extends Error {}

/** The function got the result of a step whose transaction then did not commit: it must run again. */
export class NotCommitted extends Error {}

/** The transaction of a step that is done but for its COMMIT. */
interface OpenStep {
  /** Lets it commit. @returns whether the change will be part of it: it is so once */
  readonly close: (change: TransactionChange | null) => boolean;
  readonly committed: Promise<void>;
}

/** The pauses before the store is asked again. */
const BACK_OFF = { backoffMs: 50, maxBackoffMs: 1000 };

/** What is known of a transaction, and stored for as long as this process has claimed it. */
export class Ledger {
  readonly id: string;
  /** Whether steps may have begun without a trace, in another process or before a crash. */
  readonly isResumed: boolean;
  /** How often in a row it was tried in vain. */
  attempts: number;
  /** Why a write was given up, if one was. */
  unstored: { readonly error: unknown } | null = null;
  readonly #settings: CoordinatorSettings;
  readonly #token: number;
  readonly #steps: Map<string, string>;
  /** Results that the function has not asked for. */
  readonly #unseen: Set<string>;
  /** Errors of steps that the function has got: they matter only if it goes on. */
  #failures: StepRecord[] = [];
  /** Results that the function has got, and that go with the next write. */
  #results: readonly StepRecord[] = [];
  #state: TransactionState;
  readonly #beginning: Beginning | null;
  #openStep: OpenStep | null = null;

  /** @param beginning - for a transaction that is not in the store yet */
  constructor(history: TransactionHistory, settings: CoordinatorSettings, beginning: Beginning | null) {
    this.#beginning = beginning;
    this.id = history.id;
    this.isResumed = history.token > 1;
    this.attempts = history.attempts;
    this.#settings = settings;
    this.#token = history.token;
    this.#state = history.state;
    this.#steps = new Map(history.steps.map(({ name, value }) => [name, value]));
    this.#unseen = new Set(history.steps.map(({ name }) => name).filter((name) => !name.startsWith(MARK)));
  }

  get state(): TransactionState {
    return this.#state;
  }

  /** Steps that were done, and that the function does not have. */
  get unseen(): readonly string[] {
    return [...this.#unseen];
  }

  resultOf(step: string): StoredResult | undefined {
    const value = this.#steps.get(step);
    this.#unseen.delete(step);
    return value === undefined ? undefined : (JSON.parse(value) as StoredResult);
  }

  isMarked(mark: string): boolean {
    return this.#steps.has(mark);
  }

  /** A step failed for good. That is stored before the function goes on, or with the decision that follows. */
  addFailure(step: string, error: unknown, hadEffect: boolean): void {
    noteStep(error, step);
    const result: StoredResult = { error: storedError(error), hadEffect };
    this.#failures.push({ name: step, value: JSON.stringify(result) });
  }

  /** Failures that must be stored with the next write. */
  takeFailures(): readonly StepRecord[] {
    const failures = this.#failures;
    this.#failures = [];
    return failures;
  }

  /** A step is done. That is stored before another one begins, or with the decision that follows. */
  addResult(result: StepRecord): void {
    this.#results = [...this.#results, result];
  }

  /** Stores the results and errors that the function has got. They stay here until then, so that steps that begin together all wait. */
  async storeWhatWasGiven(): Promise<void> {
    const failures = [...this.#failures];
    if (failures.length > 0 || this.#results.length > 0) await this.write({ steps: failures });
    this.#failures = this.#failures.filter((failure) => !failures.includes(failure));
  }

  /**
   * Changes the transaction in the store, and asks again for as long as the claim holds when there is no answer.
   *
   * @param isForced - `false` if it does no harm that a crash of the store takes the change back
   * @throws ClaimLost
   */
  async write(given: TransactionChange, isForced = true): Promise<void> {
    const results = this.#results;
    const change = results.length === 0 ? given : { ...given, steps: [...results, ...(given.steps ?? [])] };
    if (!(await this.closeStep(change))) {
      await this.begin();
      await this.#update(change, isForced);
    }
    this.#results = this.#results.filter((result) => !results.includes(result));
    this.#state = change.state ?? this.#state;
    this.attempts = change.attempts ?? this.attempts;
  }

  async #update(change: TransactionChange, isForced: boolean): Promise<void> {
    const { store, clock, random, leaseMs } = this.#settings;
    const deadline = clock.now() + leaseMs;
    const update = (): Promise<boolean> =>
      (!isForced && isLocal(store) ? store.updateUnforced?.(this.id, this.#token, change) : undefined) ??
      store.update(this.id, this.#token, change);
    const mayRetry = (error: unknown): boolean => !isFinal(error) && clock.now() < deadline;
    const isDone = await retryTemporary({ ...BACK_OFF, clock, random }, update, mayRetry).catch((error: unknown) => {
      this.unstored = { error };
      throw new ClaimLost('the store does not take the change', { cause: error });
    });
    if (!isDone) throw new ClaimLost('another process has the transaction, or it was decided otherwise');
  }

  /** Writes a change alone, without the results that the store has refused. @throws ClaimLost */
  writeWithoutResults(change: TransactionChange): Promise<void> {
    return this.#update(change, true);
  }

  /**
   * Stores the transaction, if that was left to its first step.
   *
   * @param cause - an error after which it may be stored already
   * @throws ClaimLost
   */
  async begin(cause?: unknown): Promise<void> {
    if (this.#beginning !== null && !(await this.#beginning.create(cause))) throw new ClaimLost('it was not begun');
  }

  /** How a branch does its work, if this ledger can write in the same transaction. */
  jointWorkOf(branch: object): JointWork | null {
    const { store } = this.#settings;
    const work = jointWorks.get(branch);
    return work !== undefined && isLocal(store) && store.database === work.database ? work : null;
  }

  /** Writes in the transaction of a step. @throws ClaimLost: it must be rolled back */
  async writeIn(query: Query, change: TransactionChange | null): Promise<void> {
    const { store } = this.#settings;
    if (this.#beginning !== null && !(await this.#beginning.createIn(query))) throw new ClaimLost('it was not begun');
    if (change === null || !isLocal(store) || (await store.updateIn(query, this.id, this.#token, change))) return;
    throw new ClaimLost('another process has the transaction, or it was decided otherwise');
  }

  /** The transaction of a step has committed. */
  committed(): void {
    this.#beginning?.committed();
  }

  /**
   * Keeps the transaction of a step open for the next write, if the function comes to it at once.
   *
   * @param committed - settles with the transaction
   */
  async keepOpen(query: Query, committed: Promise<void>): Promise<void> {
    const change = await new Promise<TransactionChange | null>((resolve) => {
      let isClosed = false;
      const close = (last: TransactionChange | null): boolean => {
        if (isClosed) return false;
        isClosed = true;
        cancel();
        resolve(last);
        return true;
      };
      const cancel = this.#settings.clock.after(0, () => close(null));
      this.#openStep = { close, committed };
    });
    await this.writeIn(query, change);
  }

  /**
   * Lets the transaction of the last step commit, if it is open.
   *
   * @returns whether the change was written in it
   * @throws NotCommitted; ClaimLost
   */
  async closeStep(change: TransactionChange | null = null): Promise<boolean> {
    const step = this.#openStep;
    if (step === null) return false;
    const isWritten = step.close(change);
    try {
      await step.committed;
    } catch (error) {
      if (error instanceof ClaimLost) throw error;
      throw new NotCommitted(fullReasonOf(error), { cause: error });
    } finally {
      this.#openStep = null;
    }
    return isWritten;
  }
}

/** Begins the names of records that are not results of steps. */
export const MARK = '~';

/** The longest result, in characters of JSON: a store that refuses a larger one would have the step repeated for ever. */
const MAX_RESULT_LENGTH = 1_000_000;

/**
 * A result as it is stored.
 *
 * @throws FinalError for what JSON cannot hold, and for more than a million characters
 */
export function encodeResult(what: string, value: unknown): string {
  let text: string;
  try {
    text = JSON.stringify({ value } satisfies StoredResult);
  } catch (cause) {
    const message = `the result of ${what} cannot be stored: ${(cause as Error).message}; return plain data`;
    throw new FinalError(message, { cause, outcome: 'unknown' });
  }
  if (text.length <= MAX_RESULT_LENGTH) return text;
  const remedy = 'keep the data elsewhere, and return where it is';
  const found = `it has ${text.length} characters of JSON, and at most ${MAX_RESULT_LENGTH} are allowed`;
  throw new FinalError(`the result of ${what} cannot be stored: ${found}; ${remedy}`, { outcome: 'unknown' });
}
