import { retryTemporary } from '../../../base/waiting/index.js';
import { fullReasonOf } from '../../../io/sql/errors.js';
import type { Query } from '../../../io/sql/query.js';
import { jointWorks, type JointWork } from '../branch.js';
import {
  hasEnded,
  isLocal,
  type StepRecord,
  type TransactionChange,
  type TransactionHistory,
  type TransactionState,
} from '../store/store.js';
import type { Beginning } from './beginning.js';
import { isFinal } from './errors.js';
import { History, type Begun, type Outcome, type Pause } from './history.js';
import type { CoordinatorSettings } from './options.js';

/** Another process has claimed the transaction, or may have by now. What this one still does must not go on. */
export class ClaimLost extends Error {}

/** The function got the result of a step whose transaction then did not commit: it must run again. */
export class NotCommitted extends Error {}

/** The transaction of a step that is done but for its COMMIT. */
interface OpenStep {
  /** Lets it commit, with a change. */
  readonly close: (change: TransactionChange) => void;
  readonly committed: Promise<void>;
}

/** The pauses before the store is asked again. */
const BACK_OFF = { backoffMs: 50, maxBackoffMs: 1000 };

/**
 * Writes to a transaction for as long as this process has claimed it. Records wait for the next write, and writes go one
 * after the other: so the store never has a record without those that were added before it.
 */
export class Ledger {
  readonly id: string;
  readonly token: number;
  readonly history: History;
  /** How often in a row it was tried in vain. */
  attempts: number;
  /** Why a write was given up, if one was. */
  unstored: { readonly error: unknown } | null = null;
  readonly #settings: CoordinatorSettings;
  readonly #beginning: Beginning | null;
  #records: StepRecord[] = [];
  #state: TransactionState;
  /** Whether the next write names the state, and so fails if an operator has decided otherwise. */
  #namesState = false;
  #lastWrite: Promise<unknown> = Promise.resolve();
  #writes = 0;
  #failure: ClaimLost | NotCommitted | null = null;
  #openStep: OpenStep | null = null;

  /** @param beginning - for a transaction that is not in the store yet */
  constructor(history: TransactionHistory, settings: CoordinatorSettings, beginning: Beginning | null) {
    this.#beginning = beginning;
    this.id = history.id;
    this.token = history.token;
    this.history = new History(history);
    this.attempts = history.attempts;
    this.#settings = settings;
    this.#state = history.state;
  }

  /** The state after the next write. */
  get state(): TransactionState {
    return this.#state;
  }

  get isResumed(): boolean {
    return this.token > 1;
  }

  get isWriting(): boolean {
    return this.#writes > 0;
  }

  /** Adds a record to the next write. */
  add(name: string, value: Begun | Outcome | Pause): void {
    this.#records.push({ name, value: JSON.stringify(value) });
  }

  /** Lets the next write fail if the transaction was decided otherwise meanwhile. */
  requireState(): void {
    this.#namesState = true;
  }

  /** A step that cannot be undone is done: that decides the transaction, unless it was decided. */
  passPivot(): void {
    if (this.#state !== 'open') return;
    this.#state = 'committing';
    this.requireState();
  }

  /** Resolves when all records are stored. @throws ClaimLost; NotCommitted */
  flush(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#failure !== null) throw this.#failure;
      if (this.#records.length > 0 || this.#namesState) await this.#write({}, true);
    });
  }

  /**
   * Changes the transaction in the store, and asks again for as long as the claim holds when there is no answer.
   *
   * @param isForced - `false` if it does no harm that a crash of the store takes the change back
   * @throws ClaimLost; NotCommitted, unless the change gives the transaction back
   */
  write(change: TransactionChange, isForced = true): Promise<void> {
    this.#state = change.state ?? this.#state;
    this.attempts = change.attempts ?? this.attempts;
    return this.#inTurn(async () => {
      const mayFollow = this.#failure instanceof NotCommitted && change.dueInMs !== undefined;
      if (this.#failure !== null && !mayFollow) throw this.#failure;
      await this.#write(change, isForced);
    });
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    this.#writes++;
    const write = this.#lastWrite.then(work).finally(() => this.#writes--);
    this.#lastWrite = write.catch(() => {});
    return write;
  }

  async #write(given: TransactionChange, isForced: boolean): Promise<void> {
    const steps = [...this.#records.splice(0), ...(given.steps ?? [])];
    const state = this.#namesState && !hasEnded(this.#state) ? { state: this.#state } : {};
    const change = { ...state, ...given, ...(steps.length > 0 && { steps }) };
    this.#namesState = false;
    try {
      if (this.#openStep !== null) return await this.#closeStep(this.#openStep, change);
      await this.begin();
      await this.#update(change, isForced);
    } catch (error) {
      if (error instanceof ClaimLost || error instanceof NotCommitted) this.#failure = error;
      throw error;
    }
  }

  async #update(change: TransactionChange, isForced: boolean): Promise<void> {
    const { store, clock, random, leaseMs } = this.#settings;
    const deadline = clock.now() + leaseMs;
    const update = (): Promise<boolean> =>
      (!isForced && isLocal(store) ? store.updateUnforced?.(this.id, this.token, change) : undefined) ??
      store.update(this.id, this.token, change);
    const mayRetry = (error: unknown): boolean => !isFinal(error) && clock.now() < deadline;
    const isDone = await retryTemporary({ ...BACK_OFF, clock, random }, update, mayRetry).catch((error: unknown) => {
      this.unstored = { error };
      throw new ClaimLost('the store did not accept the change', { cause: error });
    });
    if (!isDone) throw new ClaimLost('another process has claimed the transaction, or has decided it differently');
  }

  /** Writes a change alone, without the records that the store has refused. @throws ClaimLost */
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
    if (this.#beginning !== null && !(await this.#beginning.create(cause)))
      throw new ClaimLost('the transaction was not created');
  }

  /** How a branch does its work, if this ledger can write in the same transaction. */
  jointWorkOf(branch: object): JointWork | null {
    const { store } = this.#settings;
    const work = jointWorks.get(branch);
    return work !== undefined && isLocal(store) && store.database === work.fence.database ? work : null;
  }

  /** Writes in the transaction of a step. @throws ClaimLost: it must be rolled back */
  async writeIn(query: Query, change: TransactionChange): Promise<void> {
    const { store } = this.#settings;
    if (this.#beginning !== null && !(await this.#beginning.createIn(query)))
      throw new ClaimLost('the transaction was not created');
    if (!isLocal(store) || (await store.updateIn(query, this.id, this.token, change))) return;
    throw new ClaimLost('another process has claimed the transaction, or has decided it differently');
  }

  /** The transaction of a step has committed. */
  committed(): void {
    this.#beginning?.committed();
  }

  /**
   * Keeps the transaction of a step open for the next write.
   *
   * @param committed - settles with the transaction
   */
  async keepOpen(query: Query, committed: Promise<void>): Promise<void> {
    const change = await new Promise<TransactionChange>((close) => (this.#openStep = { close, committed }));
    // The fence has the result of the step, and nothing reads the record of a transaction that has committed.
    await this.writeIn(query, change.state === 'committed' ? { ...change, steps: [] } : change);
  }

  /** Lets the transaction of the last step end, if it is open. Never rejects: the next run finds out whether it has committed. */
  async release(): Promise<void> {
    if (this.#openStep !== null) await this.flush().catch(() => {});
  }

  async #closeStep(step: OpenStep, change: TransactionChange): Promise<void> {
    this.#openStep = null;
    step.close(change);
    try {
      await step.committed;
    } catch (error) {
      throw error instanceof ClaimLost ? error : new NotCommitted(fullReasonOf(error), { cause: error });
    }
  }
}
