/**
 * Writes a running saga's progress to the store. A coordinator may write only while it holds the transaction's claim: a
 * lease with a fencing token, which the store checks on every write.
 */
import { expectWork, retryTemporary, observeRetry } from '../../../core/waiting/index.ts';
import { fullReasonOf } from '../../../engines/sql/errors.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { jointWorkOf, type JointWork } from '../branch.ts';
import { ABORT, BEGIN, RETRY } from '../records.ts';
import {
  hasEnded,
  isLocal,
  type StepRecord,
  type TransactionChange,
  type TransactionHistory,
  type TransactionState,
} from '../store/store.ts';
import type { DeferredCreation } from './deferred-creation.ts';
import { isNonRetryable } from './errors.ts';
import { History, type StepBeginRecord, type StoredStepOutcome, type StoredEvent } from './history.ts';
import type { CoordinatorSettings } from './options.ts';
import type { AnySaga } from './saga.ts';

/** Another process has claimed the transaction, or may have. This process must stop working on it. */
export class ClaimLostError extends Error {}

/**
 * The saga function received the result of a step whose database transaction then failed to commit, so the function
 * must run again.
 */
export class NotCommittedError extends Error {}

/** The database transaction of a finished step, which is waiting for its COMMIT. */
interface OpenStep {
  /** Writes `change` in the database transaction, and lets it commit. */
  readonly close: (change: TransactionChange) => void;
  readonly committed: Promise<void>;
}

/** The backoff between retries of a store call. */
const BACK_OFF = { backoffMs: 50, maxBackoffMs: 1000 };

/** The maximum delay, 100 years, because stores need a finite due time. */
const MAX_DUE_MS = 3_153_600_000_000;

/** A change that ends the claim. */
export type ClaimRelease = TransactionChange & { readonly dueInMs: number };

/** Sends a change through another store method than `update`. */
type ChangeSender = (change: TransactionChange) => Promise<boolean>;

/**
 * Persists a transaction's progress while this process holds its claim. Records are buffered until the next write, and
 * writes are serialized, so the store never has a record without all earlier records.
 */
export class SagaLedger {
  readonly id: string;
  readonly token: number;
  readonly history: History;
  /** The transaction's timeout. Stored as JSON, `Infinity` becomes `null`. */
  readonly timeoutMs: number;
  /** Whether this claim asks the store about the children that have not reported their end. */
  readonly isChildCheckDue: boolean;
  /** The number of consecutive failed attempts. */
  attempts: number;
  /** The error of a store call that failed after all retries, if any. */
  storeFailure: { readonly error: unknown } | null = null;
  /** The last error of the saga's code under this claim. The suspension record keeps its stack. */
  lastError: unknown;
  /** Whether this claim has added a record. */
  hasProgress = false;
  /** The trace context of the steps that run under this claim. */
  traceparent: string | undefined;
  /** When the transaction was created, by the clock of this process. */
  readonly #createdAt: number;
  /** The records of a write that the store refused, perhaps because of an abort. */
  #refusedRecords: readonly StepRecord[] | null = null;
  readonly #settings: CoordinatorSettings;
  readonly #creation: DeferredCreation | null;
  #records: StepRecord[] = [];
  #state: TransactionState;
  /**
   * Forces the next flush to write the state even if no records are buffered. The store rejects that write if an
   * operator has aborted the transaction, which is how the abort is detected.
   */
  #mustWriteState = false;
  #lastWrite: Promise<unknown> = Promise.resolve();
  #pendingWriteCount = 0;
  #isTimeoutStored: boolean;
  #failure: ClaimLostError | NotCommittedError | null = null;
  #openStep: OpenStep | null = null;

  /** @param creation - for a transaction that is not in the store yet */
  constructor(
    history: TransactionHistory,
    settings: CoordinatorSettings,
    creation: DeferredCreation | null,
    { timeoutMs = Infinity, version = 1 }: Partial<AnySaga['options']> = {},
  ) {
    this.#creation = creation;
    this.id = history.id;
    this.token = history.token;
    this.history = new History(history);
    const { timeoutMs: storedMs = timeoutMs } = this.history;
    // A process that only starts sagas may define them without a timeout. So if no step has run yet, the worker's
    // timeout applies.
    const usesWorkerTimeout =
      storedMs === Infinity && this.history.run.number === 1 && this.history.labels.length === 0;
    // Raising the timeout without a new version gives open transactions more time. Nothing shortens it.
    const sameVersionMs = usesWorkerTimeout ? timeoutMs : Math.max(storedMs, timeoutMs);
    this.timeoutMs = version === this.history.version ? sameVersionMs : storedMs;
    this.#isTimeoutStored = this.history.timeoutMs === this.timeoutMs;
    this.isChildCheckDue = history.ageMs >= (this.history.childCheckAgeMs ?? Infinity);
    this.attempts = history.attempts;
    this.#settings = settings;
    this.#state = history.state;
    this.#createdAt = settings.clock.now() - history.ageMs;
  }

  get ageMs(): number {
    return this.#settings.clock.now() - this.#createdAt;
  }

  /** The transaction's state after the next write. */
  get state(): TransactionState {
    return this.#state;
  }

  get isResumed(): boolean {
    return this.token > 1;
  }

  get isWriting(): boolean {
    return this.#pendingWriteCount > 0;
  }

  /** Resolves when the writes in flight have ended. Never rejects. */
  get writesSettled(): Promise<unknown> {
    return this.#lastWrite;
  }

  /** Buffers a record for the next write. */
  add(name: string, value: StepBeginRecord | StoredStepOutcome | StoredEvent): void {
    this.hasProgress = true;
    const hasTimeout = !this.#isTimeoutStored && 'claim' in value;
    this.#isTimeoutStored ||= hasTimeout;
    this.#records.push({
      name,
      value: JSON.stringify(hasTimeout ? Object.assign({}, value, { sagaTimeoutMs: this.timeoutMs }) : value),
    });
  }

  /** Buffers markers, such as those of completed compensations, for the next write. */
  addMarkers(marks: readonly StepRecord[]): void {
    this.history.addMarkers(marks);
    this.#records.push(...marks);
  }

  /** Asks the store whether an operator has aborted the open transaction. */
  async checkAborted(): Promise<boolean> {
    const woken = await this.#settings.store.woken([{ id: this.id, wakeOn: [ABORT] }]);
    if (woken.length === 0 || this.#state !== 'open') return false;
    this.#refusedRecords ??= [];
    return true;
  }

  /** Tells a simulation about the backoff before the next attempt, and returns it. */
  observeBackoff(delayMs: number, error?: unknown): number {
    observeRetry(this.#settings.clock, 'sagas', delayMs, error);
    return delayMs;
  }

  /** Makes the next write fail if the transaction has been decided differently meanwhile. */
  forceStateWrite(): void {
    this.#mustWriteState = true;
  }

  /**
   * Records that a pivot (a step that cannot be undone) has succeeded, which commits a transaction that is still open.
   */
  passPivot(): void {
    if (this.#state !== 'open') return;
    this.#state = 'committing';
    this.forceStateWrite();
  }

  /** Resolves when all records are stored. @throws ClaimLostError; NotCommittedError */
  flush(): Promise<void> {
    return this.#serialize(async () => {
      if (this.#failure !== null) throw this.#failure;
      if (this.#records.length > 0 || this.#mustWriteState) await this.#write({});
    });
  }

  /**
   * Updates the transaction in the store, retrying temporary failures for up to one lease period.
   *
   * @param isDurable - `false` if the change may safely be lost in a crash of the store
   * @throws ClaimLostError; NotCommittedError
   */
  write(change: TransactionChange, isDurable = true): Promise<void> {
    const { store } = this.#settings;
    if (isDurable || !isLocal(store)) return this.#enqueue(change);
    return this.#enqueue(change, (fullChange) => store.updateUnforced(this.id, this.token, fullChange));
  }

  /**
   * Releases the claim. The transaction is due at once if one of `events` is stored, or an operator has requested a
   * retry.
   *
   * @param events - the names of the awaited event records
   * @returns the expected time until the transaction is due
   * @throws ClaimLostError
   */
  async releaseClaim(change: ClaimRelease, events: readonly string[]): Promise<number> {
    const { store, clock, pollMs } = this.#settings;
    const { id, token } = this;
    const wakeOn = [...events, `${RETRY}${token}`];
    const dueInMs = Math.min(change.dueInMs, MAX_DUE_MS);
    expectWork(clock, dueInMs, pollMs);
    await this.#enqueue({ ...change, dueInMs }, (fullChange) => store.suspend(id, token, fullChange, wakeOn));
    return dueInMs;
  }

  /**
   * Stores all records, and reads them back with those of other processes.
   *
   * @param names - the records to read, if not all
   * @throws ClaimLostError; NotCommittedError
   */
  async read(names?: readonly string[]): Promise<readonly StepRecord[]> {
    await this.flush();
    return (await this.callStore(() => this.#settings.store.get(this.id, names)))?.steps ?? [];
  }

  /**
   * After an abort by an operator, stores the data that the compensations need: the results of the last steps, and the
   * progress of the others. Then the compensations are due. Never rejects.
   *
   * @returns `false` if the transaction has been claimed again instead
   */
  async handOver(suspensionRecords: readonly StepRecord[]): Promise<boolean> {
    await this.#lastWrite;
    if (this.storeFailure !== null || this.#creation?.isOurs === false) return false;
    const records =
      this.#refusedRecords === null ? [] : [...this.#refusedRecords, ...this.#records, ...suspensionRecords];
    const results = records.filter(({ name }) => !name.startsWith(BEGIN));
    const steps = [...new Map(results.map((record) => [record.name, record])).values()];
    // On failure, compensation proceeds as after a crash.
    return this.#settings.store.update(this.id, this.token, { steps, dueInMs: 0 }).catch(() => false);
  }

  #enqueue(change: TransactionChange, send?: ChangeSender): Promise<void> {
    this.#state = change.state ?? this.#state;
    this.attempts = change.attempts ?? this.attempts;
    return this.#serialize(async () => {
      const isReleaseAfterRollback = this.#failure instanceof NotCommittedError && change.dueInMs !== undefined;
      if (this.#failure !== null && !isReleaseAfterRollback) throw this.#failure;
      // These steps followed from the result that was rolled back. They have not run, and a replay may not call them.
      if (isReleaseAfterRollback) this.#records = this.#records.filter(({ name }) => !name.startsWith(BEGIN));
      await this.#write(change, send);
    });
  }

  #serialize(work: () => Promise<void>): Promise<void> {
    this.#pendingWriteCount++;
    const write = this.#lastWrite.then(work).finally(() => this.#pendingWriteCount--);
    this.#lastWrite = write.catch(() => {});
    return write;
  }

  async #write(requested: TransactionChange, send?: ChangeSender): Promise<void> {
    const steps = [...this.#records.splice(0), ...(requested.steps ?? [])];
    // Include the expected state in each write to an open transaction, so that the store rejects the write if the
    // transaction was aborted meanwhile.
    const includesState = this.#state === 'open' || (this.#mustWriteState && !hasEnded(this.#state));
    const state = includesState ? { state: this.#state } : {};
    const change = { ...state, ...requested, ...(steps.length > 0 && { steps }) };
    this.#mustWriteState = false;
    try {
      if (this.#openStep !== null) return await this.#closeStep(this.#openStep, change);
      await this.ensureCreated();
      await this.#update(change, send);
    } catch (error) {
      if (error instanceof ClaimLostError || error instanceof NotCommittedError) this.#failure = error;
      throw error;
    }
  }

  async #update(change: TransactionChange, send?: ChangeSender): Promise<void> {
    if (await this.callStore(() => send?.(change) ?? this.#settings.store.update(this.id, this.token, change))) return;
    if (change.state === 'open') this.#refusedRecords = change.steps ?? [];
    throw new ClaimLostError('another process has claimed the transaction, or has decided it differently');
  }

  /** Retries a store call for up to one lease period. @throws ClaimLostError */
  callStore<Result>(call: () => Promise<Result>): Promise<Result> {
    const { clock, random, leaseMs, abandoned: signal } = this.#settings;
    const deadline = clock.now() + leaseMs;
    const mayRetry = (error: unknown): boolean => !isNonRetryable(error) && clock.now() < deadline;
    return retryTemporary({ clock, random, signal, ...BACK_OFF }, call, mayRetry).catch((error: unknown) => {
      this.storeFailure = { error };
      throw new ClaimLostError('a call to the store failed', { cause: error });
    });
  }

  /** Writes a change alone, without the records that the store has refused. @throws ClaimLostError */
  writeWithoutResults(change: TransactionChange): Promise<void> {
    return this.#update(change);
  }

  /**
   * Stores the transaction now, if its creation was deferred to its first step.
   *
   * @param cause - the error of an earlier attempt that may have stored it
   * @throws ClaimLostError
   */
  async ensureCreated(cause?: unknown): Promise<void> {
    if (this.#creation !== null && !(await this.#creation.create(cause)))
      throw new ClaimLostError('the transaction was not created');
  }

  /** The branch's {@link JointWork}, if it uses the same database as the store. */
  jointWorkOf(branch: object): JointWork | null {
    const { store } = this.#settings;
    const work = jointWorkOf(branch);
    return work !== undefined && isLocal(store) && store.database === work.fence.database ? work : null;
  }

  /** Writes within a step's database transaction. @throws ClaimLostError, after which the caller must roll back */
  async writeIn(query: Query, change: TransactionChange): Promise<void> {
    const { store } = this.#settings;
    if (this.#creation !== null && !(await this.#creation.createIn(query)))
      throw new ClaimLostError('the transaction was not created');
    if (!isLocal(store) || (await store.updateIn(query, this.id, this.token, change))) return;
    throw new ClaimLostError('another process has claimed the transaction, or has decided it differently');
  }

  /** Call after a step's database transaction has committed. */
  onStepCommitted(): void {
    this.#creation?.onCommitted();
  }

  /**
   * Keeps a step's database transaction open for the next write.
   *
   * @param committed - settles when that database transaction ends
   */
  async keepOpen(query: Query, committed: Promise<void>): Promise<void> {
    const change = await new Promise<TransactionChange>((close) => (this.#openStep = { close, committed }));
    // If this write commits the whole saga, omit the step records: a committed saga is never replayed, and the fence
    // table already stores the step's result.
    await this.writeIn(query, change.state === 'committed' ? { ...change, steps: [] } : change);
  }

  /**
   * Commits the last step's database transaction, if it is still open. Never rejects: the next run finds out whether it
   * committed.
   */
  async commitOpenStep(): Promise<void> {
    if (this.#openStep !== null) await this.flush().catch(() => {});
  }

  async #closeStep(step: OpenStep, change: TransactionChange): Promise<void> {
    this.#openStep = null;
    step.close(change);
    try {
      await step.committed;
    } catch (error) {
      throw error instanceof ClaimLostError ? error : new NotCommittedError(fullReasonOf(error), { cause: error });
    }
  }
}
