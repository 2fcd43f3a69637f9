/**
 * The saga coordinator. It stores new transactions, polls the store to claim due transactions under a lease, runs their
 * saga functions, and delivers the results to waiting callers. A wake is a notification that a transaction has changed
 * or ended, which triggers an early poll.
 */
import type { Cancel } from '../../../core/clock.ts';
import { ClosedError, isQuorateError, OverloadedError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { checkSignal, holdProcessUntil, unlessAborted, observeLease, Lifetime } from '../../../core/waiting/index.ts';
import { StoreCalls } from '../../../core/waiting/store-calls.ts';
import { addWork, closeAfterDrain, drainBackground } from '../../../core/waiting/work.ts';
import { checkName } from '../../../engines/sql/table.ts';
import { outsideTrace } from '../../../host/requests/traced.ts';
import { storedName } from '../records.ts';
import { isLocal, type LocalStore, type TransactionHistory } from '../store/store.ts';
import { CHANGED, ENDED, flushWakes, wakeChannelOf, type WakeChannel } from '../store/wakes.ts';
import { DeferredCreation } from './deferred-creation.ts';
import { needsAttentionError, rethrowToCaller } from './errors.ts';
import { EventSender } from './event-sender.ts';
import type { RunOutcome } from './execution-end.ts';
import { Housekeeping } from './housekeeping.ts';
import { reportLostLease, SagaLeaseRenewer } from './lease-renewer.ts';
import { TransactionOperator } from './operator.ts';
import { checkCoordinatorOptions, checkSagas, type CoordinatorOptions, type CoordinatorSettings } from './options.ts';
import { PollSchedule } from './poll-schedule.ts';
import { enqueue, unknownTransaction } from './requests.ts';
import { ResultReader } from './result-reader.ts';
import { encodeInput } from './results.ts';
import { SagaRun } from './run.ts';
import { type AnySaga, type Saga, type SendEventOptions } from './saga.ts';
import { initialHistory, requireSameRequest, type StartRequest } from './start-request.ts';
import type { CoordinatorStatus } from './status.ts';
import { checkStepName, MAX_IN_MEMORY_WAIT_MS } from './step.ts';
import { traceStart } from './traced.ts';
import { ResultWaiters } from './waiters.ts';
import { createWorker, Registrations, type Registration, type SagaWorker } from './workers.ts';

/** Options of a call that waits for a transaction. */
export interface WaitOptions {
  /** A signal that ends the wait when it aborts. The transaction continues. */
  readonly signal?: AbortSignal;
}

/** The maximum transactions that one poll claims. */
const BATCH_SIZE = 200;

/** The longest time for which a parent stays in memory while none of its children ends. */
const MAX_STAY_MS = 60_000;

/**
 * Opens a coordinator, which starts transactions and awaits their results. Call `work` to run them in this process.
 *
 * @throws InvalidOptionError
 */
export function openCoordinator(options: CoordinatorOptions): Coordinator {
  return new Coordinator(options);
}

/** Runs transactions. Made by {@link openCoordinator}. */
export class Coordinator implements AsyncDisposable {
  /** Lists, retries, aborts and settles the transactions of the store. */
  readonly operator: TransactionOperator;
  readonly #options: CoordinatorSettings;
  readonly #sender: EventSender;
  readonly #sagas = new Registrations();
  readonly #housekeeping: Housekeeping;
  readonly #coordinatorId: string;
  readonly #runs = new Map<
    string,
    { readonly run: SagaRun; readonly saga: Registration; readonly ended: Promise<void> }
  >();
  /** Transactions whose creation in the store is not confirmed yet. */
  readonly #creations = new Map<string, Promise<void>>();
  /** Slots reserved for transactions that are being created or claimed. */
  #reservedSlots = 0;
  readonly #waiters = new ResultWaiters();
  /** The poll loop and the public calls, which `close` waits for. */
  readonly #calls: StoreCalls;
  #sendCount = 0;
  #isDraining = false;
  readonly #lifetime = new Lifetime('the coordinator');
  readonly #schedule: PollSchedule;
  readonly #results: ResultReader;
  readonly #wakes: WakeChannel;
  #stopListening: Cancel | undefined;
  /**
   * The transactions that changed in the store while running here. Their run may have missed the change, so the
   * coordinator polls again when the run ends.
   */
  readonly #changedWhileRunning = new Set<string>();
  /** Whether more transactions may be due than there were free slots. */
  #mayHaveMoreDue = false;
  #storeProblem: string | null = null;

  /** @throws InvalidOptionError */
  constructor(options: CoordinatorOptions) {
    const settings = checkCoordinatorOptions(options);
    this.#calls = new StoreCalls(settings.clock, 'the coordinator');
    // A spread would give each coordinator's settings a new hidden class, and so deoptimize the code that reads them.
    this.#options = Object.assign(settings, {
      abandoned: this.#calls.abandoned,
      maxStayMs: (definition: AnySaga) => this.#maxStayMs(definition),
    });
    const { store, clock, random } = this.#options;
    this.#sender = new EventSender(this.#options);
    this.operator = new TransactionOperator(store, (id) => this.#runs.get(id)?.run.flushAndStopIfAborted());
    this.#housekeeping = new Housekeeping(this.#options, this.#sagas);
    this.#coordinatorId = Array.from({ length: 4 }, () => Math.floor(random() * 2 ** 32).toString(36)).join('-');
    this.#results = new ResultReader(this.#options, this.#waiters, this.#runs);
    this.#schedule = new PollSchedule(this.#options);
    this.#wakes = wakeChannelOf(store);
    const hasClaims = (): boolean => this.#runs.size + this.#creations.size + this.#reservedSlots > 0;
    observeLease(clock, settings.leaseMs + settings.pollMs, hasClaims);
    const isBusy = (): boolean => !this.#lifetime.isClosed && this.#runs.size + this.#creations.size > 0;
    const release = addWork({ kind: 'background', owner: this, isBusy, drain: (ended) => this.#drain(ended) });
    holdProcessUntil(clock, this.#calls.track(outsideTrace(() => this.#pollLoop()))).then(release, release);
  }

  /**
   * Runs these sagas in this process: new transactions from any process, and unfinished ones. Call it once everything
   * that their steps use is set up. Sagas are matched by name. If several open workers have the same name, as after a
   * module reload, the newest definition runs.
   *
   * @throws ClosedError; InvalidOptionError
   */
  work(sagas: readonly AnySaga[]): SagaWorker {
    this.#lifetime.requireOpen();
    const added = checkSagas(sagas).map((definition) => ({ definition }));
    this.#sagas.add(added);
    this.#listen();
    this.#schedule.pollAt(this.#options.clock.now());
    return createWorker(this.#options.clock, () => {
      this.#sagas.remove(added);
      return [...this.#runs.values()].filter(({ saga }) => added.some((one) => one === saga));
    });
  }

  /**
   * Starts a transaction, and waits for it to finish. It is idempotent: a call with the same id gets the same result
   * and repeats no work. The input must be plain data, dates or bigints. Omit it if the saga's function takes no
   * input.
   *
   * @param id - the transaction's id, such as an order number; at most 128 characters
   * @returns what the saga's function returned
   * @throws TransactionAbortedError if the transaction was aborted and compensated
   * @throws QuorateError with code `needs-attention` and outcome `unknown`, if the transaction cannot finish without an
   * operator. If another process runs it, the call keeps waiting instead, so pass a `signal`.
   * @throws the same errors as {@link start}
   */
  run<Result>(definition: Saga<undefined, Result>, id: string): Promise<Result>;
  run<Input, Result>(definition: Saga<Input, Result>, id: string, input: Input, options?: WaitOptions): Promise<Result>;
  async run(definition: AnySaga, id: string, input?: unknown, options?: WaitOptions): Promise<unknown> {
    return this.#wait('run', options, (signal) => {
      const request = this.#toStartRequest(definition, id, input);
      return traceStart(definition.name, id, (trace) => this.#run(definition, request, signal, trace));
    });
  }

  /** Runs `wait`, keeping the process alive. Rejects when the caller's signal aborts, even during a store call. */
  #wait(
    call: string,
    options: WaitOptions | undefined,
    wait: (signal?: AbortSignal) => Promise<unknown>,
  ): Promise<unknown> {
    const { maxWaiting } = this.#options;
    if (this.#waiters.size >= maxWaiting)
      throw new OverloadedError('the number of calls that wait for transactions', maxWaiting);
    const signal = checkSignal(checkOptionKeys(call, options, 'signal', this.#options.warner)?.signal);
    this.#listen();
    const ended = this.#calls.track(unlessAborted(wait(signal), signal));
    return holdProcessUntil(this.#options.clock, ended).catch(rethrowToCaller);
  }

  async #run(definition: AnySaga, request: StartRequest, signal?: AbortSignal, trace?: string): Promise<unknown> {
    const { id } = request;
    while (this.#creations.has(id)) await this.#creations.get(id);
    const { store } = this.#options;
    const saga = this.#sagas.byName.get(request.name);
    if (saga !== undefined && isLocal(store) && this.#freeSlots > 0 && !this.#runs.has(id))
      return this.#runWithDeferredCreation(saga, request, store, signal, trace);
    let result: Promise<unknown> | undefined;
    await this.#begin(definition, request, trace, () => {
      result = this.#waiters.wait(id, signal, undefined, definition);
      if (this.#results.queueIfEnded(id)) this.#schedule.wake();
    });
    return result;
  }

  /**
   * Starts a transaction. Once the promise resolves, the transaction is stored and continues even if this process ends.
   * It runs here if this process works on a saga of that name. Otherwise a worker picks it up.
   *
   * @throws QuorateError with code `id-reused` if a transaction with this id has a different name or input, or
   *   `not-encodable` or `too-large` if the input cannot be stored
   * @throws ClosedError; InvalidOptionError; what the store throws
   */
  start(definition: Saga<undefined>, id: string): Promise<void>;
  start<Input>(definition: Saga<Input>, id: string, input: Input): Promise<void>;
  async start(definition: AnySaga, id: string, input?: unknown): Promise<void> {
    const request = this.#toStartRequest(definition, id, input);
    const started = traceStart(definition.name, id, async (trace) => {
      while (this.#creations.has(id)) await this.#creations.get(id);
      await this.#begin(definition, request, trace);
    });
    await this.#calls.track(started);
  }

  #toStartRequest(definition: AnySaga, id: string, input: unknown): StartRequest {
    this.#lifetime.requireOpen();
    const name = storedName(definition.name, definition.options.version);
    return { id, name, input: encodeInput(input) };
  }

  /** Stores a new transaction, and runs it here if there is capacity. Calls `onStored` before the run starts. */
  async #begin(definition: AnySaga, request: StartRequest, trace?: string, onStored?: () => void): Promise<void> {
    this.#lifetime.requireOpen();
    const { store, leaseMs } = this.#options;
    const saga = this.#sagas.byName.get(request.name);
    const hasFreeSlot = saga !== undefined && this.#freeSlots > 0;
    const transaction = { owner: this.#coordinatorId, dueInMs: leaseMs, ...request };
    const creation = hasFreeSlot
      ? this.#reserve(1, () => store.create(transaction))
      : enqueue(this.#options, transaction, definition.options.timeoutMs, trace);
    this.#trackCreation(request.id, creation);
    const existing = await creation;
    requireSameRequest(existing, request);
    onStored?.();
    if (existing !== null) this.#waiters.settle(existing);
    else if (hasFreeSlot) this.#launch(saga, initialHistory(transaction), trace);
    else if (this.#sagas.byName.has(request.name)) {
      this.#mayHaveMoreDue = true;
      this.#pollIfSlotsFree(); // slots may have become free meanwhile
    }
  }

  /** Runs a transaction that is stored together with its first step, which saves a write. */
  #runWithDeferredCreation(
    saga: Registration,
    request: StartRequest,
    store: LocalStore,
    signal?: AbortSignal,
    trace?: string,
  ): Promise<unknown> {
    this.#lifetime.requireOpen();
    const { id } = request;
    const transaction = { ...request, owner: this.#coordinatorId, dueInMs: this.#options.leaseMs };
    const creation = new DeferredCreation(transaction, store);
    const stored = creation.stored.then((existing) => {
      requireSameRequest(existing, request);
      if (existing !== null) this.#waiters.settle(existing);
    });
    this.#trackCreation(id, stored);
    const result = this.#waiters.wait(id, signal, stored, saga.definition);
    this.#launch(saga, initialHistory(transaction), trace, creation);
    return result;
  }

  /** Makes other calls with the same id wait until `creation` settles. */
  #trackCreation(id: string, creation: Promise<unknown>): void {
    const end = (): void => void this.#creations.delete(id);
    this.#creations.set(id, creation.then(end, end));
  }

  /**
   * Waits for a transaction to finish, whichever process runs it.
   *
   * @throws the same errors as {@link run}; QuorateError with code `unknown-transaction` if no transaction has this id
   */
  async result(id: string, options?: WaitOptions): Promise<unknown> {
    this.#lifetime.requireOpen();
    return this.#wait('result', options, async (signal) => {
      const record = await this.#options.store.get(id);
      if (record === null) throw unknownTransaction(id);
      const result = this.#waiters.wait(record.id, signal, undefined, this.#sagas.byName.get(record.name)?.definition);
      this.#waiters.settle(record);
      if (this.#results.queueIfEnded(record.id)) this.#schedule.wake();
      return result;
    });
  }

  /** @internal Lets metrics poll the store with this clock until the coordinator closes. */
  get lifetime(): Pick<CoordinatorSettings, 'clock'> & { readonly isClosed: boolean } {
    return { clock: this.#options.clock, isClosed: this.#lifetime.isClosed };
  }

  /**
   * Sends an event to a transaction, whichever process runs it. The transaction gets it from `step.select`, now or when
   * it reaches that call. Give each event an `id`, so that the call is safe to repeat.
   *
   * @param value - plain data, dates or bigints, of at most a million characters of JSON
   * @returns `true` if the event is stored. `false` if the transaction has closed its inbox, ended or aborted.
   * @throws QuorateError with code `id-reused` if the event has no `id`, and an equal one is stored
   * @throws QuorateError with code `unknown-transaction`, `too-large`, `not-encodable`, or `overloaded` at 1000 unread
   *   events
   * @throws ClosedError; InvalidOptionError; what the store throws
   */
  async send(id: string, name: string, value?: unknown, options: SendEventOptions = {}): Promise<boolean> {
    this.#lifetime.requireOpen();
    checkStepName(name, 'an event');
    const { clock } = this.#options;
    const { id: eventId } = checkOptionKeys('send', options, 'id', this.#options.warner);
    if (eventId !== undefined) checkName('id', eventId);
    const result = encodeInput(value, `the event ${name}`);
    const event =
      eventId === undefined ? { result, call: `${this.#coordinatorId}.${++this.#sendCount}` } : { result, id: eventId };
    const send = (): Promise<boolean> => this.#sender.send(id, name, event);
    const isStored = await this.#calls.track(Promise.resolve(this.#creations.get(id)).then(send));
    const running = this.#runs.get(id);
    running?.run.notify();
    // A run may be releasing the transaction right now, so poll after it ends.
    void Promise.resolve(running?.ended).then(() => this.#schedule.pollAt(clock.now()));
    return isStored;
  }

  /** Returns the coordinator's current status. */
  status(): CoordinatorStatus {
    const [running, waiting] = [this.#runs.size, this.#waiters.size];
    return { running, waiting, missing: [...this.#housekeeping.missingSagas], storeProblem: this.#storeProblem };
  }

  /**
   * Aborts the signals of running steps, and leaves all transactions to other coordinators or to the next one in this
   * process. Runs no compensations. If the store is silent for 9 s, pending calls reject with outcome `unknown`.
   */
  close(): Promise<void> {
    return closeAfterDrain(this, () => this.#close());
  }

  /** Lets running transactions finish or reach a wait. Closes the coordinator only if that takes too long. */
  async #drain(handlersEnded?: Promise<unknown>): Promise<void> {
    const finish = async (): Promise<void> => {
      this.#isDraining = true;
      while (this.#runs.size + this.#creations.size > 0)
        await Promise.all([...this.#creations.values(), ...Array.from(this.#runs.values(), ({ ended }) => ended)]);
    };
    await drainBackground(this.#options.clock, handlersEnded, { finish, close: () => this.#close() });
  }

  #close(): Promise<void> {
    return this.#lifetime.close(() => {
      for (const { run } of this.#runs.values()) run.stop();
      // Each run that ends shows that the store still answers.
      for (const { ended } of this.#runs.values()) this.#calls.track(ended).catch(() => {});
      this.#waiters.close(new ClosedError('the coordinator', { outcome: 'unknown' }));
      this.#stopListening?.();
      this.#schedule.interrupt();
      return holdProcessUntil(this.#options.clock, this.#calls.close());
    });
  }

  /** Closes the coordinator, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #pollLoop(): Promise<void> {
    const { clock } = this.#options;
    const leaseRenewer = new SagaLeaseRenewer(this.#options, this.#coordinatorId, this.#runs);
    while (!this.#lifetime.isClosed || (this.#runs.size > 0 && !this.#calls.abandoned.aborted)) {
      this.#schedule.beginPoll();
      try {
        await leaseRenewer.runPoll(() => this.#poll(), this.#onStoreError);
        this.#storeProblem = null;
      } catch (error) {
        this.#onStoreError(error);
        this.#schedule.backOff();
      }
      do await this.#schedule.wait();
      while (!this.#lifetime.isClosed && !this.#schedule.isDue);
    }
    await flushWakes(this.#options.store, clock);
  }

  /**
   * Subscribes to the store's change notifications. This is done lazily, because it may occupy a connection that a
   * process that only starts sagas does not need.
   */
  #listen(): void {
    if (!this.#lifetime.isClosed)
      this.#stopListening ??= outsideTrace(() => this.#wakes.watchAll((wake) => this.#onWake(wake)));
  }

  #onWake(wake: string | undefined): void {
    if (wake === undefined) {
      this.#results.requestSweep();
      this.#schedule.wake();
    } else if (wake.startsWith(ENDED)) {
      if (this.#results.recordEnd(wake.slice(ENDED.length))) this.#schedule.wake();
    } else if (wake.startsWith(CHANGED)) {
      const id = wake.slice(CHANGED.length);
      this.#runs.get(id)?.run.notify();
      if (this.#runs.has(id)) this.#changedWhileRunning.add(id);
      else if (this.#sagas.byName.size > 0) this.#schedule.wake();
    }
  }

  readonly #onStoreError = (error: unknown): void => {
    // During shutdown, the application may close the store while the last poll is still running.
    if (this.#lifetime.isClosed && isQuorateError(error, 'closed')) return;
    // A closed store, such as that of a failed member, never reports another result.
    if (isQuorateError(error, 'closed'))
      this.#waiters.rejectAll(new ClosedError('the store of transactions', { outcome: 'unknown', cause: error }));
    const message = `the store of transactions does not answer: ${reasonOf(error)}`;
    if (this.#storeProblem !== message) this.#options.report.store(null, message, error);
    this.#storeProblem = message;
  };

  /** Claims due transactions, and checks whether awaited transactions have ended. */
  async #poll(): Promise<void> {
    const { store, clock, leaseMs } = this.#options;
    const now = clock.now();
    if (this.#lifetime.isClosed || (this.#isDraining && this.#waiters.size === 0)) return;
    const limit = Math.min(this.#freeSlots, BATCH_SIZE);
    const { byName } = this.#sagas;
    const names = [...byName.keys()];
    const claim = () => store.claim({ owner: this.#coordinatorId, names, leaseMs, limit });
    const claimed = limit < 1 ? [] : await this.#reserve(limit, claim);
    for (const history of claimed) this.#launch(byName.get(history.name)!, history);
    this.#mayHaveMoreDue = claimed.length > 0 || limit < 1;
    if (this.#mayHaveMoreDue && this.#freeSlots > 0) this.#schedule.pollAt(now);
    this.#schedule.pollAt(await this.#results.read(now));
    await this.#housekeeping.runIfDue(now, limit < 1);
  }

  /** How many more transactions this coordinator may run. */
  get #freeSlots(): number {
    return this.#options.maxRunning - this.#runs.size - this.#reservedSlots;
  }

  /** Waiting parents must not starve their children of slots, delay a shutdown, or keep a replaced definition running. */
  #maxStayMs(definition: AnySaga): number {
    if (this.#freeSlots < 1) return 0;
    const isCurrent = this.#sagas.byName.get(definition.name)?.definition === definition && !this.#isDraining;
    return isCurrent && this.#runs.size <= this.#options.maxRunning / 2 ? MAX_STAY_MS : MAX_IN_MEMORY_WAIT_MS;
  }

  /** Counts `slots` against `maxRunning` while `work` creates or claims transactions in the store. */
  async #reserve<Result>(slots: number, work: () => Promise<Result>): Promise<Result> {
    this.#reservedSlots += slots;
    try {
      return await work();
    } finally {
      this.#reservedSlots -= slots;
    }
  }

  #launch(saga: Registration, history: TransactionHistory, trace?: string, creation?: DeferredCreation): void {
    const { id } = history;
    const run = new SagaRun(saga.definition, history, this.#options, creation ?? null);
    // After its lease expired, this process may have reclaimed a transaction that it is still running. The earlier run
    // must end first.
    const earlier = this.#runs.get(id);
    earlier?.run.stop();
    if (this.#lifetime.isClosed || !this.#sagas.has(saga)) run.stop();
    const running = earlier?.ended.then(() => run.run(trace)) ?? run.run(trace);
    const ended = running.then((outcome) => {
      if (this.#runs.get(id)?.run === run) this.#runs.delete(id);
      if (outcome.type === 'lost' && (creation?.isOurs ?? true)) void reportLostLease(this.#options, history);
      this.#onRunEnded(history, outcome);
    });
    this.#runs.set(id, { run, saga, ended });
  }

  #onRunEnded({ id, token }: TransactionHistory, outcome: RunOutcome): void {
    const { clock, report } = this.#options;
    if (outcome.type === 'ended') {
      // Token 1 is the first claim: the transaction began here, so its caller needs no notification through the store.
      const isLocalCall = token === 1 && this.#waiters.has(id);
      this.#waiters.settle({ id, ...outcome });
      if (!isLocalCall) this.#wakes.announce(ENDED + id);
    }
    if (outcome.type === 'left') this.#wakes.announce(CHANGED + id);
    if (this.#changedWhileRunning.delete(id) && outcome.type !== 'ended') this.#schedule.wake();
    if (outcome.type === 'waits') {
      this.#schedule.pollWhenDue(outcome.dueInMs);
      const { problem, cause } = outcome;
      if (problem !== null) {
        const message = `transaction ${id} needs attention: ${problem}. Retries continue`;
        const error = needsAttentionError(message, cause);
        this.#waiters.reject(id, error);
        report.attention(id, message, error);
      }
    }
    // During a store outage every write fails, and the outage has already been reported.
    if (outcome.type === 'failed' && this.#storeProblem === null)
      report.write(id, `the progress of transaction ${id} was not stored: ${reasonOf(outcome.error)}`, outcome.error);
    this.#pollIfSlotsFree();
    if (this.#lifetime.isClosed && this.#runs.size === 0) this.#schedule.pollAt(clock.now());
  }

  #pollIfSlotsFree(): void {
    const { clock, maxRunning } = this.#options;
    if (this.#mayHaveMoreDue && this.#runs.size <= maxRunning / 2) this.#schedule.pollAt(clock.now());
    else if (this.#mayHaveMoreDue && this.#freeSlots > 0) this.#schedule.wake();
  }
}
