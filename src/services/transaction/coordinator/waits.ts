/**
 * Implements `step.sleep` and `step.event` for a running saga. Events are stored in one queue per name, whose positions
 * are called slots. A wait that has lost a `Promise.race` leaves its event to the next wait for that name.
 */
import type { Cancel } from '../../../base/core/clock.js';
import { InvalidOptionError, TimeoutError } from '../../../base/core/errors.js';
import { checkNumber } from '../../../base/core/options.js';
import { warn } from '../../../base/core/report.js';
import { onDeadline } from '../../../base/waiting/index.js';
import { LIKELY_TIMESTAMP_MS } from '../../../base/waiting/retry-decision.js';
import { BEGIN } from '../records.js';
import { inSlot, queuesIn, slotName, timesOut } from './events.js';
import type { StepBeginRecord, StoredEvent, StoredWait } from './history.js';
import type { SagaLedger } from './ledger.js';
import type { CoordinatorSettings } from './options.js';
import type { StepPromise } from './step-promise.js';
import { checkStepName, type ExecutedStep } from './step.js';

/** The arguments of `step.sleep` or `step.event`. */
export interface Wait extends Pick<StoredWait, 'type' | 'name'> {
  /** The duration; `Infinity` for an event without a timeout. */
  readonly ms: number;
}

/** @throws InvalidOptionError */
export function checkWait(type: Wait['type'], name: string, ms: number): Wait {
  checkStepName(name);
  if (Number.isFinite(ms) && ms < 0) return { type, name, ms: 0 }; // the deadline has passed
  const option = type === 'sleep' ? 'ms' : 'timeoutMs';
  const isEndless = type === 'event' && ms === Infinity;
  if (!isEndless && checkNumber(option, ms, { min: 0, integer: false }) >= LIKELY_TIMESTAMP_MS)
    throw new InvalidOptionError(option, ms, 'a duration; subtract the current time from a Unix time');
  return { type, name, ms };
}

/** The parts of an `Execution` that waits use. */
interface WaitsHost {
  /** Called when {@link Waits.mayHaveEnded} becomes true. */
  wake(): void;
  /** @param value - the encoded result */
  done(step: ExecutedStep, value: string): void;
  failed(step: ExecutedStep, error: unknown): void;
}

/** A call of `step.sleep` or `step.event`. */
export interface WaitCall extends Wait {
  readonly step: ExecutedStep;
  readonly promise: StepPromise;
  /**
   * Set when the outcome is delivered. `readers` counts how often the promise had been awaited by then. `isOvertaken`
   * means that the saga function had already moved on to later calls.
   */
  delivery?: { readonly readers: number; readonly isOvertaken: boolean };
}

interface OpenWait extends WaitCall {
  readonly untilAgeMs: number;
}

/**
 * Whether a wait lost its race, so that no code will ever receive its outcome. `hasFollower` means that the outcome
 * already led the saga function to call another step.
 */
const isAbandoned = ({ promise, step }: WaitCall): boolean => promise.hasLost && !step.hasFollower;

/**
 * The sleeps and events that one run of a function waits for. All times are measured from the transaction's creation.
 */
export class Waits {
  readonly #ledger: SagaLedger;
  readonly #settings: CoordinatorSettings;
  readonly #host: WaitsHost;
  /** The calls for each event name, without those that a later call has replaced. */
  readonly #calls = new Map<string, WaitCall[]>();
  /** Calls that were replaced before they had an outcome, with their reader count at that time. */
  readonly #replaced = new Map<WaitCall, number>();
  #queues: ReadonlyMap<string, readonly StoredEvent[]>;
  #open: OpenWait[] = [];
  #needsCheck = false;
  #isChecking = false;
  #isClosed = false;
  #cancelTimer: Cancel | undefined;

  constructor(ledger: SagaLedger, settings: CoordinatorSettings, host: WaitsHost) {
    this.#ledger = ledger;
    this.#settings = settings;
    this.#host = host;
    this.#queues = queuesIn(ledger.history.records);
  }

  get isEmpty(): boolean {
    return this.#open.length === 0;
  }

  /** Whether it is time to call {@link endFirst}. */
  get mayHaveEnded(): boolean {
    return this.#needsCheck && !this.#isChecking && !this.isEmpty;
  }

  /** The time until the first deadline; `Infinity` if there is none. */
  get dueInMs(): number {
    const first = this.#open.reduce((least, { untilAgeMs }) => Math.min(least, untilAgeMs), Infinity);
    return Math.max(Math.ceil(first - this.#ledger.ageMs), 0);
  }

  /** The names of the records that would end a wait. */
  get wakeOn(): string[] {
    return this.#open.filter(({ type }) => type === 'event').map((wait) => slotName(wait.name, this.#slotFor(wait)));
  }

  /** Whether the function awaits any of the open waits. */
  get areAwaited(): boolean {
    return this.#open.some(({ promise }) => promise.isUsed);
  }

  /** An error message if the saga function awaits a replaced promise, which will never settle. */
  get problem(): string | undefined {
    const [call] = [...this.#replaced].find(([{ promise }, readers]) => promise.readers > readers) ?? [];
    return (
      call &&
      `it awaits a promise for ${call.name} that a later wait has replaced; keep one promise, or make a new one each time`
    );
  }

  /** The record names of the events that the saga function has read. */
  consumedRecords(): ReadonlySet<string> {
    for (const calls of this.#calls.values()) this.#warnIfUnread(calls.at(-1)!);
    const read = [...this.#calls.values()]
      .flat()
      .filter(
        ({ step, promise, delivery }) => step.effect === 'done' && delivery && (promise.isUsed || step.hasFollower),
      );
    return new Set(read.map(({ name, step }) => slotName(name, step.slot ?? 1)));
  }

  /**
   * Registers a call of `step.event`. If the previous call for that name lost its race, this call replaces it and
   * receives its event.
   */
  addEvent(call: WaitCall): { readonly previous: ExecutedStep | undefined; readonly isReplaced: boolean } {
    const calls = this.#calls.get(call.name) ?? [];
    const previous = calls.at(-1);
    const isReplaced = previous !== undefined && isAbandoned(previous);
    if (isReplaced) {
      calls.pop();
      if (previous.delivery === undefined) this.#replaced.set(previous, previous.promise.readers);
      this.#open = this.#open.filter(({ step }) => step !== previous.step);
    } else if (previous && this.#ledger.history.beginRecordOf(call.step.label) === undefined)
      this.#warnIfUnread(previous);
    calls.push(call);
    this.#calls.set(call.name, calls);
    return { previous: previous?.step, isReplaced };
  }

  /**
   * Warns if an event may have been consumed without being handled. If user code wraps a wait in its own promise, we
   * cannot detect that the wait lost a `Promise.race`, so its event counts as read.
   */
  #warnIfUnread({ name, step, promise, delivery }: WaitCall): void {
    if (delivery === undefined || step.effect !== 'done' || step.hasFollower || !promise.isUsed) return;
    if (promise.readers > delivery.readers || (delivery.readers > 0 && !delivery.isOvertaken)) return;
    const problem = `transaction ${this.#ledger.id} got an event ${name} during other work, and no step followed from it`;
    const remedy =
      'if that wait had lost a race, the event is gone: race only the promises of steps and waits themselves';
    warn(this.#settings, 'unsafe-setting', `${problem}; ${remedy}`);
  }

  /**
   * The position in the event queue that decides this wait: the first that is empty, holds an unconsumed event, or
   * holds this wait's timeout marker.
   */
  #slotFor({ name, untilAgeMs }: OpenWait): number {
    const queue = this.#queues.get(name) ?? [];
    const taken = new Set(this.#calls.get(name)!.map(({ step }) => step.effect === 'done' && (step.slot ?? 1)));
    const index = queue.findIndex((event, index) =>
      event.result === undefined ? timesOut(event, untilAgeMs) : !taken.has(index + 1),
    );
    return 1 + (index < 0 ? queue.length : index);
  }

  #eventFor(wait: OpenWait): StoredEvent | undefined {
    return wait.type === 'event' ? this.#queues.get(wait.name)?.[this.#slotFor(wait) - 1] : undefined;
  }

  /** Begins a wait, or continues it with its stored deadline. @throws ClaimLostError; NotCommittedError */
  async begin(wait: WaitCall, beginRecord: StepBeginRecord): Promise<void> {
    const { type, name, ms, step } = wait;
    if (this.#isClosed || (type === 'event' && !this.#calls.get(name)!.includes(wait))) return;
    const ledger = this.#ledger;
    let stored = ledger.history.beginRecordOf(step.label)?.wait;
    if (stored === undefined) {
      stored = { type, name, untilAgeMs: ms === Infinity ? null : Math.ceil(ledger.ageMs + ms) };
      ledger.add(BEGIN + step.label, { ...beginRecord, wait: stored });
    }
    this.#open.push({ ...wait, untilAgeMs: stored.untilAgeMs ?? Infinity });
    this.#needsCheck = true;
    await ledger.flush();
  }

  /** Signals that an event may have been stored, or a deadline may have passed. */
  readonly notify = (): void => {
    this.#needsCheck = true;
    this.#host.wake();
  };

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
    if (this.#open.some(({ type }) => type === 'event')) this.#queues = queuesIn(await this.#ledger.read());
    if (this.#isClosed) return;
    const sentAt = (wait: OpenWait) => this.#eventFor(wait)?.ageMs;
    const sequenceOf = (wait: OpenWait): number => this.#eventFor(wait)?.sequence ?? 0;
    const [first] = this.#open
      .filter((wait) => sentAt(wait) !== undefined || wait.untilAgeMs <= ageMs)
      .sort(
        (left, right) =>
          (sentAt(left) ?? left.untilAgeMs) - (sentAt(right) ?? right.untilAgeMs) ||
          sequenceOf(left) - sequenceOf(right),
      );
    this.#isChecking = false;
    if (first !== undefined) return this.#end(first);
    this.#cancelTimer = onDeadline(this.#settings.clock, this.dueInMs, this.notify);
  }

  #end(wait: OpenWait): void {
    const { type, name, ms, step, untilAgeMs } = wait;
    this.#needsCheck = true;
    const event = type === 'sleep' ? { ageMs: untilAgeMs, result: '{}' } : this.#eventFor(wait);
    // The timeout marker races with `send` for the same slot. The next check reads which record the store kept.
    if (event === undefined) {
      const slot = this.#slotFor(wait);
      return this.#ledger.add(slotName(name, slot), inSlot(slot, { ageMs: untilAgeMs }));
    }
    step.slot = event.slot;
    this.#open = this.#open.filter((other) => other !== wait);
    if (event.result !== undefined) this.#host.done(step, event.result);
    else this.#host.failed(step, new TimeoutError(`the wait for ${name}`, ms, { outcome: 'failed' }));
  }

  /** Drops the waits that have lost a race, so that they do not wake the transaction. */
  clear(): void {
    this.#open = [];
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
  }
}
