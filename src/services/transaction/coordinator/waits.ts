import type { Cancel } from '../../../base/core/clock.js';
import { InvalidOptionError, TimeoutError } from '../../../base/core/errors.js';
import { checkNumber } from '../../../base/core/options.js';
import { onDeadline } from '../../../base/waiting/index.js';
import { UNIX_TIME_MS } from '../../../base/waiting/verdict.js';
import { BEGIN, EVENT } from '../records.js';
import type { StepRecord } from '../store/store.js';
import { eventIn, type Begun, type StoredWait } from './history.js';
import type { Ledger } from './ledger.js';
import type { CoordinatorSettings } from './options.js';
import { checkStepName, type ExecutedStep } from './step.js';

/** What the function asks for with `step.sleep` or `step.event`. */
export interface Wait extends Pick<StoredWait, 'type' | 'name'> {
  /** `Infinity` for an event without a time limit. */
  readonly ms: number;
}

/** @throws InvalidOptionError */
export function checkWait(type: Wait['type'], name: string, ms: number): Wait {
  checkStepName(name);
  if (Number.isFinite(ms) && ms < 0) return { type, name, ms: 0 }; // the deadline has passed
  const option = type === 'sleep' ? 'ms' : 'timeoutMs';
  const isEndless = type === 'event' && ms === Infinity;
  if (!isEndless && checkNumber(option, ms, { min: 0, integer: false }) >= UNIX_TIME_MS)
    throw new InvalidOptionError(option, ms, 'a duration; subtract the current time from a Unix time');
  return { type, name, ms };
}

/** What waits need of the execution of their function. */
interface WaitsHost {
  /** {@link Waits.mayHaveEnded} has become true. */
  wake(): void;
  /** @param value - the result, as it is stored */
  done(step: ExecutedStep, value: string): void;
  failed(step: ExecutedStep, error: unknown): void;
}

interface OpenWait extends Wait {
  readonly step: ExecutedStep;
  readonly untilAgeMs: number;
}

/** The sleeps and events that one run of a function waits for. All times are ages of the transaction. */
export class Waits {
  readonly #ledger: Ledger;
  readonly #settings: CoordinatorSettings;
  readonly #host: WaitsHost;
  #open: OpenWait[] = [];
  #hasNews = false;
  #isLooking = false;
  #isClosed = false;
  #cancelTimer: Cancel | undefined;

  constructor(ledger: Ledger, settings: CoordinatorSettings, host: WaitsHost) {
    this.#ledger = ledger;
    this.#settings = settings;
    this.#host = host;
  }

  get isEmpty(): boolean {
    return this.#open.length === 0;
  }

  /** Whether it is time to call {@link endFirst}. */
  get mayHaveEnded(): boolean {
    return this.#hasNews && !this.#isLooking && !this.isEmpty;
  }

  /** The time until the first deadline; `Infinity` if there is none. */
  get dueInMs(): number {
    const first = this.#open.reduce((least, { untilAgeMs }) => Math.min(least, untilAgeMs), Infinity);
    return Math.max(Math.ceil(first - this.#ledger.ageMs), 0);
  }

  /** The names of the records that would end a wait. */
  get wakeOn(): string[] {
    return this.#open.filter(({ type }) => type === 'event').map(({ name }) => EVENT + name);
  }

  /** Begins a wait, or continues it with its stored deadline. @throws ClaimLost; NotCommitted */
  async begin(step: ExecutedStep, wait: Wait, begun: Begun): Promise<void> {
    if (this.#isClosed) return;
    const ledger = this.#ledger;
    const { type, name, ms } = wait;
    let stored = ledger.history.begunOf(step.label)?.wait;
    if (stored === undefined) {
      stored = { type, name, untilAgeMs: ms === Infinity ? null : Math.ceil(ledger.ageMs + ms) };
      ledger.add(BEGIN + step.label, { ...begun, wait: stored });
    }
    this.#open.push({ ...wait, step, untilAgeMs: stored.untilAgeMs ?? Infinity });
    this.#hasNews = true;
    await ledger.flush();
  }

  /** An event may have been stored, or a deadline may have passed. */
  readonly notify = (): void => {
    this.#hasNews = true;
    this.#host.wake();
  };

  /**
   * Ends the wait whose event or deadline came first, if any has come. So a race has the same winner however late the
   * transaction is resumed.
   *
   * @throws ClaimLost; NotCommitted
   */
  async endFirst(): Promise<void> {
    this.#cancelTimer?.();
    this.#hasNews = false;
    this.#isLooking = true;
    const { ageMs } = this.#ledger;
    const records = this.wakeOn.length === 0 ? [] : await this.#ledger.read();
    if (this.#isClosed) return;
    const sentAt = ({ type, name }: Wait) => (type === 'event' ? eventIn(records, name)?.ageMs : undefined);
    const [first] = this.#open
      .filter((wait) => sentAt(wait) !== undefined || wait.untilAgeMs <= ageMs)
      .sort((one, other) => (sentAt(one) ?? one.untilAgeMs) - (sentAt(other) ?? other.untilAgeMs));
    this.#isLooking = false;
    if (first !== undefined) return this.#end(first, records);
    const { clock, pollMs } = this.#settings;
    this.#cancelTimer = onDeadline(clock, Math.min(this.dueInMs, pollMs), this.notify);
  }

  #end(wait: OpenWait, records: readonly StepRecord[]): void {
    const { type, name, ms, step, untilAgeMs } = wait;
    this.#hasNews = true;
    const event = type === 'sleep' ? { result: '{}' } : eventIn(records, name);
    // The time limit competes with `send` for one record. The next look reads which of them the store has kept.
    if (event === undefined) return this.#ledger.add(EVENT + name, { ageMs: untilAgeMs });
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
