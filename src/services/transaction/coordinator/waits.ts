/** Implements `step.sleep`, `step.event`, `step.select` and `step.closeInbox` for a running saga. */
import type { Cancel } from '../../../core/clock.ts';
import { TimeoutError } from '../../../core/errors.ts';
import { onDeadline, sleepInBackground, Lifetime } from '../../../core/waiting/index.ts';
import { BEGIN } from '../records.ts';
import { childRecordNames, MAX_AWAITED_RECORDS } from './children.ts';
import { withSlot, eventRecordName, timesOut, type QueuedEvent } from './events.ts';
import type { EventRef, StepBeginRecord, StoredEvent } from './history.ts';
import { SagaInbox } from './inbox.ts';
import type { SagaLedger } from './ledger.ts';
import type { CoordinatorSettings } from './options.ts';
import { PausedSteps } from './paused-steps.ts';
import { MAX_IN_MEMORY_WAIT_MS, type ExecutedStep } from './step.ts';
import type { WaitCall } from './wait-call.ts';

/** A parent asks about at most this many children per millisecond, on average. */
const RECORDS_PER_MS = 20;

/** The parts of an `Execution` that waits use. */
interface WaitsHost {
  /** Called when {@link Waits.mayHaveEnded} becomes true. */
  wake(): void;
  /** @param value - the encoded result */
  onStepDone(step: ExecutedStep, value: string): void;
  onStepFailed(step: ExecutedStep, error: unknown): void;
}

interface OpenWait extends WaitCall {
  readonly untilAgeMs: number;
}

/**
 * The sleeps, events, backoffs and children that one run of a function waits for. All times are measured from the transaction's creation.
 */
export class Waits {
  readonly inbox: SagaInbox;
  readonly paused: PausedSteps;
  readonly #ledger: SagaLedger;
  readonly #settings: CoordinatorSettings;
  readonly #host: WaitsHost;
  #openWaits: OpenWait[] = [];
  /** The steps that an event can cancel, with the function that cancels each. */
  readonly #cancellable = new Map<ExecutedStep, (event: QueuedEvent) => void>();
  /** The record names of the events that have cancelled a step. */
  readonly #cancellations = new Set<string>();
  #hasAwaitedEvent = false;
  #needsCheck = false;
  #stepsNeedCheck = false;
  #isCheckingSteps = false;
  #isChecking = false;
  readonly #lifetime = new Lifetime('the waits of the saga');
  #cancelTimer: Cancel | undefined;

  constructor(ledger: SagaLedger, settings: CoordinatorSettings, host: WaitsHost) {
    this.#ledger = ledger;
    this.#settings = settings;
    this.#host = host;
    this.paused = new PausedSteps(settings.clock, () => ledger.ageMs);
    this.inbox = new SagaInbox(ledger);
  }

  get isEmpty(): boolean {
    return this.#openWaits.length === 0;
  }

  /** Whether it is time to call {@link endFirst}. */
  get mayHaveEnded(): boolean {
    return this.#needsCheck && !this.#isChecking && !this.isEmpty;
  }

  /** The time until the first deadline; `Infinity` if there is none. */
  get dueInMs(): number {
    const first = this.#openWaits.reduce((least, { untilAgeMs }) => Math.min(least, untilAgeMs), Infinity);
    return Math.max(Math.ceil(first - this.#ledger.ageMs), 0);
  }

  /** The names of the records that would end a wait or a step. */
  get wakeOn(): string[] {
    const children = childRecordNames(this.paused.parents, this.#ledger.token);
    return [...this.#waitRecordNames, ...this.#cancellationRecordNames, ...children];
  }

  get #cancellationRecordNames(): string[] {
    const events = new Set([...this.#cancellable.keys()].flatMap(({ options }) => options.cancelOn!));
    return this.#nextRecordNames([...events]);
  }

  #nextRecordNames(events: readonly string[]): string[] {
    const { inbox } = this;
    return events.filter((name) => !inbox.isClosed(name)).map((name) => eventRecordName(name, inbox.nextSlot(name)));
  }

  get #waitRecordNames(): string[] {
    return this.#openWaits.flatMap((wait) => {
      if (wait.type !== 'event') return this.#nextRecordNames(wait.events ?? []);
      return this.inbox.isClosed(wait.name) ? [] : eventRecordName(wait.name, this.#slotFor(wait));
    });
  }

  /** Whether the saga has waited for an event, or has been sent one. */
  get involvesEvents(): boolean {
    return this.#hasAwaitedEvent || this.inbox.isInUse;
  }

  /** The record names of the events that the saga function has read. */
  readRecords(): ReadonlySet<string> {
    return new Set([...this.inbox.deliveredEvents, ...this.#cancellations]);
  }

  /** Marks the events of an ended wait as read. Returns its result in the form that the saga function receives. */
  deliver({ type, name, events, step }: WaitCall, result: unknown): unknown {
    if (type === 'event') this.inbox.deliveredEvents.add(eventRecordName(name, step.slot ?? 1));
    return events ? this.inbox.deliver(result as EventRef[]) : result;
  }

  #remove(step: ExecutedStep): void {
    this.#openWaits = this.#openWaits.filter((wait) => wait.step !== step);
  }

  /** The queue position (slot) whose event or timeout marker ends this call of `step.event`. */
  #slotFor({ name, untilAgeMs }: OpenWait): number {
    return this.inbox.nextSlot(name, (marker) => timesOut(marker, untilAgeMs));
  }

  /** The event that a call of `select` takes, unless its deadline came first. */
  #selectFor({ events = [], ms, maxAgeMs = Infinity, untilAgeMs }: OpenWait): QueuedEvent | undefined {
    const oldest = this.inbox.oldest(events);
    // A timeout of 0 takes any event that is already stored. Do not compare its deadline with the event's time, because
    // this process only estimates the store's clock.
    return oldest && oldest.event.ageMs < (ms === 0 ? maxAgeMs : untilAgeMs) ? oldest : undefined;
  }

  /** The stored event or timeout marker that ends a wait. */
  #eventFor(wait: OpenWait): StoredEvent | undefined {
    return wait.type === 'event' ? this.inbox.recordAt(wait.name, this.#slotFor(wait)) : this.#selectFor(wait)?.event;
  }

  /** Begins a wait, or continues it with its stored deadline. @throws ClaimLostError; NotCommittedError */
  async begin(wait: WaitCall, beginRecord: StepBeginRecord): Promise<void> {
    const { type, name, ms, events, maxAgeMs = Infinity, step } = wait;
    if (this.#lifetime.isClosed) return;
    this.#hasAwaitedEvent ||= type !== 'sleep';
    const ledger = this.#ledger;
    let stored = ledger.history.beginRecordOf(step.label)?.wait;
    if (stored === undefined) {
      const untilAgeMs = Math.ceil(Math.min(ledger.ageMs + ms, maxAgeMs));
      stored = {
        type: type === 'sleep' ? type : 'event',
        name,
        untilAgeMs: untilAgeMs === Infinity ? null : untilAgeMs,
        events,
      };
      ledger.add(BEGIN + step.label, { ...beginRecord, wait: stored });
    }
    if (type === 'close') return this.#take(step, await this.inbox.close().finally(this.notify));
    this.inbox.listen(events ?? []);
    this.#openWaits.push({ ...wait, untilAgeMs: stored.untilAgeMs ?? Infinity });
    this.#needsCheck = true;
    await ledger.flush();
  }

  /** Signals that an event may have been stored, or a deadline may have passed. */
  readonly notify = (): void => {
    this.#needsCheck = this.#stepsNeedCheck = true;
    this.#host.wake();
  };

  /**
   * Calls `cancel` once the inbox has an event of the step's option `cancelOn`, which may be before this resolves.
   *
   * @throws ClaimLostError; NotCommittedError
   */
  async watchForCancellation(step: ExecutedStep, cancel: (event: QueuedEvent) => void): Promise<void> {
    const { cancelOn = [] } = step.options;
    this.inbox.listen(cancelOn);
    if (this.inbox.oldest(cancelOn) === undefined) await this.#refreshIfStored(this.#nextRecordNames(cancelOn));
    this.#cancellable.set(step, cancel);
    this.#cancelSteps();
  }

  /** Counts an event as read if it has cancelled this failed step. */
  markCancellation({ slot }: ExecutedStep, error: unknown): void {
    if (slot !== undefined)
      this.#cancellations.add(eventRecordName((error as { details: { event: string } }).details.event, slot));
  }

  stopWatching(step: ExecutedStep): void {
    this.#cancellable.delete(step);
  }

  /** Whether it is time to call {@link checkSteps}. */
  get mayEndStep(): boolean {
    return this.#stepsNeedCheck && !this.#isCheckingSteps && (this.#cancellable.size > 0 || !this.paused.isEmpty);
  }

  /** Cancels the steps whose event is stored, and resumes those whose child has ended. @throws as {@link begin} */
  async checkSteps(): Promise<void> {
    this.#isCheckingSteps = true;
    // The ends of many children share one read, which takes longer the more children are open.
    const { length } = this.paused.parents;
    if (length > MAX_AWAITED_RECORDS)
      await sleepInBackground(this.#settings.clock, Math.min(length / RECORDS_PER_MS, MAX_IN_MEMORY_WAIT_MS));
    this.#stepsNeedCheck = false;
    if (this.#cancellable.size > 0) await this.#refreshIfStored(this.#cancellationRecordNames);
    await this.inbox.refreshChildren(this.paused.parents.map(({ label }) => label));
    this.#isCheckingSteps = false;
    this.#updateSteps();
  }

  #updateSteps(): void {
    if (this.#lifetime.isClosed) return;
    this.#cancelSteps();
    for (const step of this.paused.parents) if (this.inbox.childEnding(step.label)) this.paused.resume(step);
  }

  #cancelSteps(): void {
    for (const [step, cancel] of this.#cancellable) {
      const event = this.inbox.oldest(step.options.cancelOn!);
      if (event !== undefined && this.#cancellable.delete(step)) cancel(event);
    }
  }

  /** Reads the history only if it has one of these records, which is much cheaper to ask. */
  async #refreshIfStored(wakeOn: readonly string[]): Promise<void> {
    const [ledger, { store }] = [this.#ledger, this.#settings];
    if (wakeOn.length === 0) return;
    await ledger.flush();
    const ask = async (): Promise<boolean> => (await store.woken([{ id: ledger.id, wakeOn }])).length > 0;
    if (await ledger.callStore(ask)) await this.#refresh();
  }

  /** A read for one purpose may show the records of another, whose names then leave `wakeOn`. */
  async #refresh(): Promise<void> {
    await this.inbox.refresh();
    this.#needsCheck ||= !this.#isChecking;
    this.#updateSteps();
  }

  /**
   * Completes the wait whose event or deadline occurred first, if any. A race therefore has the same winner however
   * late the transaction is resumed.
   *
   * @throws ClaimLostError; NotCommittedError
   */
  async endFirst(): Promise<void> {
    this.#cancelTimer?.();
    this.#needsCheck = false;
    this.#isChecking = true;
    const { ageMs } = this.#ledger;
    let first = this.#firstEnded(ageMs);
    // Skip reading the store if a cached event already ends a wait. Any event that the read could add is newer.
    const isKnown = first !== undefined && this.#eventFor(first)?.result !== undefined;
    if (this.#openWaits.some(({ type }) => type !== 'sleep')) {
      const isPoll = this.#openWaits.every(({ type, ms }) => type === 'select' && ms === 0);
      if (isKnown) await this.#ledger.flush();
      else await (isPoll ? this.#refreshIfStored(this.#waitRecordNames) : this.#refresh());
      first = this.#firstEnded(isKnown ? -Infinity : ageMs);
    }
    if (this.#lifetime.isClosed) return;
    this.#isChecking = false;
    if (first !== undefined) return this.#end(first);
    this.#cancelTimer = onDeadline(this.#settings.clock, this.dueInMs, this.notify);
  }

  #firstEnded(ageMs: number): OpenWait | undefined {
    const ended = this.#openWaits.flatMap((wait) => {
      const event = this.#eventFor(wait);
      if (event === undefined && wait.untilAgeMs > ageMs) return [];
      return { wait, atMs: event?.ageMs ?? wait.untilAgeMs, sequence: event?.sequence ?? 0 };
    });
    return ended.sort((left, right) => left.atMs - right.atMs || left.sequence - right.sequence)[0]?.wait;
  }

  #end(wait: OpenWait): void {
    const { type, name, ms, step, untilAgeMs } = wait;
    this.#needsCheck = true;
    if (type === 'select') {
      const selected = this.#selectFor(wait);
      return this.#take(step, selected === undefined ? [] : [[selected.name, selected.slot]]);
    }
    const event = type === 'sleep' ? { ageMs: untilAgeMs, result: '{}' } : this.#eventFor(wait);
    // The timeout marker races with `send` for the same slot. The next check reads which record the store kept.
    if (event === undefined) {
      const slot = this.#slotFor(wait);
      return this.#ledger.add(eventRecordName(name, slot), withSlot(slot, { ageMs: untilAgeMs }));
    }
    step.slot = event.slot;
    if (type === 'event' && event.result !== undefined) this.inbox.take([[name, event.slot ?? 1]]);
    this.#remove(step);
    if (event.result !== undefined) this.#host.onStepDone(step, event.result);
    else this.#host.onStepFailed(step, new TimeoutError(`the wait for ${name}`, ms, { outcome: 'failed' }));
  }

  #take(step: ExecutedStep, events: readonly EventRef[]): void {
    this.#remove(step);
    this.inbox.take(events);
    this.#needsCheck = true;
    this.#host.onStepDone(step, JSON.stringify({ value: events }));
  }

  /** Drops the waits that have lost a race, so that they do not wake the transaction. */
  clear(): void {
    this.#openWaits = [];
  }

  close(): void {
    void this.#lifetime.close();
    this.paused.close();
    this.#cancelTimer?.();
  }
}
