/*
 * Compatibility: a call of `step.event` that has lost a `Promise.race` leaves its event to the next call for that name.
 * The loser is inferred from how its promise is used, which fails in `async` helpers and transpiled code. `step.select`
 * needs none of this, so do not extend it.
 */
import { warn } from '../../../base/core/report.ts';
import { eventRecordName } from './events.ts';
import type { SagaLedger } from './ledger.ts';
import type { CoordinatorSettings } from './options.ts';
import type { ExecutedStep } from './step.ts';
import type { WaitCall } from './wait-call.ts';

/** Whether a wait lost its race, so that no code will ever receive its outcome, and the saga has not reacted to it. */
const isAbandoned = ({ promise, step }: WaitCall): boolean => promise.hasLost && !step.wasOutcomeActedOn;

/** The calls of `step.event` in one execution of a saga function. */
export class EventCalls {
  readonly #ledger: SagaLedger;
  readonly #settings: CoordinatorSettings;
  /** The calls for each event name, without those that a later call has replaced. */
  readonly #calls = new Map<string, WaitCall[]>();
  /** Calls that were replaced before they had an outcome, with how often their promise had been awaited by then. */
  readonly #replacedCalls = new Map<WaitCall, number>();

  constructor(ledger: SagaLedger, settings: CoordinatorSettings) {
    this.#ledger = ledger;
    this.#settings = settings;
  }

  get names(): string[] {
    return [...this.#calls.keys()];
  }

  /** An error message if the saga function awaits a replaced promise, which will never settle. */
  get problem(): string | undefined {
    const [call] = [...this.#replacedCalls].find(([{ promise }, readers]) => promise.readers > readers) ?? [];
    return (
      call &&
      `it awaits a promise for ${call.name} that a later wait has replaced; keep one promise, or make a new one each time`
    );
  }

  /** Registers a call. If the previous call for that name lost its race, this call replaces it and receives its event. */
  add(call: WaitCall): { readonly previous: ExecutedStep | undefined; readonly isReplaced: boolean } {
    const calls = this.#calls.get(call.name) ?? [];
    const previous = calls.at(-1);
    const isReplaced = previous !== undefined && isAbandoned(previous);
    if (isReplaced) {
      calls.pop();
      if (previous.delivery === undefined) this.#replacedCalls.set(previous, previous.promise.readers);
    } else if (previous && this.#ledger.history.beginRecordOf(call.step.label) === undefined)
      this.#warnIfUnread(previous);
    calls.push(call);
    this.#calls.set(call.name, calls);
    return { previous: previous?.step, isReplaced };
  }

  isReplaced(call: WaitCall): boolean {
    return this.#replacedCalls.has(call);
  }

  /** The queue positions (slots, counted from 1) of the events that calls have received. Other calls add a 0. */
  readonly takenSlots = (name: string): ReadonlySet<number> =>
    new Set(this.#calls.get(name)?.map(({ step }) => (step.effect === 'done' ? (step.slot ?? 1) : 0)));

  /** The record names of the events that the saga function has read. */
  readRecords(): string[] {
    const read = [...this.#calls.values()]
      .flat()
      .filter(
        ({ step, promise, delivery }) =>
          step.effect === 'done' && delivery && (promise.isUsed || step.wasOutcomeActedOn),
      );
    return read.map(({ name, step }) => eventRecordName(name, step.slot ?? 1));
  }

  /** Call before `continueAsNew`, which drops the events that count as read. */
  warnOfUnread(): void {
    for (const calls of this.#calls.values()) this.#warnIfUnread(calls.at(-1)!);
  }

  /**
   * Warns if an event may have been consumed without being handled. If user code wraps a wait in its own promise, we
   * cannot detect that the wait lost a `Promise.race`, so its event counts as read.
   */
  #warnIfUnread({ name, step, promise, delivery }: WaitCall): void {
    if (delivery === undefined || step.effect !== 'done' || step.wasOutcomeActedOn || !promise.isUsed) return;
    // The event was handled if its promise was awaited after delivery, or was already awaited and the saga function had
    // not moved on to other steps.
    if (promise.readers > delivery.readers || (delivery.readers > 0 && !delivery.isOvertaken)) return;
    const problem = `transaction ${this.#ledger.id} got an event ${name} during other work, and no step followed from it`;
    const remedy =
      'if that wait had lost a race, the event is gone: race only the promises of steps and waits themselves';
    warn(this.#settings, 'unsafe-setting', `${problem}; ${remedy}`);
  }
}
