/**
 * A running saga's view of its events, for `step.select` and `step.closeInbox`. Each event name has a queue whose
 * positions (slots) count from 1. A slot holds an event, or a marker for a timeout or for the end of the queue. See
 * `events.ts`.
 */
import { CHILD_ENDED, LISTEN } from '../records.ts';
import type { StepRecord } from '../store/store.ts';
import {
  bySendOrder,
  CLOSING_MARKER,
  listEvents,
  withSlot,
  parseEventQueues,
  eventRecordName,
  type QueuedEvent,
} from './events.ts';
import type { EventRef, StoredEvent } from './history.ts';
import type { SagaLedger } from './ledger.ts';
import { valueOf, type StoredResult } from './results.ts';
import type { SagaEvent } from './select.ts';

const MAX_NAMES_PER_READ = 500;

/** The events of a transaction as of the last read, and which of them have been taken. */
export class SagaInbox {
  /** The record names of the events that the saga function has received from this inbox. */
  readonly deliveredEvents = new Set<string>();
  readonly #ledger: SagaLedger;
  /** The slots taken from each queue. */
  readonly #takenSlots = new Map<string, Set<number>>();
  readonly #listenedNames: Set<string>;
  #queues: ReadonlyMap<string, readonly StoredEvent[]> = new Map();
  readonly #childEndings = new Map<string, string>();
  /** The length of the history at the last read. */
  #recordCount = 0;

  constructor(ledger: SagaLedger) {
    this.#ledger = ledger;
    this.#load(ledger.history.records);
    this.#listenedNames = new Set(ledger.history.listenedNames);
    this.take(ledger.history.takenEvents);
  }

  /** Whether the saga has called `select`, in this run or an earlier one, or has been sent an event. */
  get isInUse(): boolean {
    return this.#listenedNames.size + this.#queues.size > 0;
  }

  /** @throws ClaimLostError; NotCommittedError */
  async refresh(): Promise<void> {
    this.#load(await this.#ledger.read());
  }

  /**
   * Reads the endings of these steps' children by name, so that no record is read twice.
   *
   * @throws ClaimLostError; NotCommittedError
   */
  async refreshChildren(labels: readonly string[]): Promise<void> {
    const names = labels.map((label) => CHILD_ENDED + label);
    while (names.length > 0) this.#loadChildren(await this.#ledger.read(names.splice(0, MAX_NAMES_PER_READ)));
  }

  #load(records: readonly StepRecord[]): void {
    if (records.length < this.#recordCount) return; // a later read has overtaken this one
    this.#recordCount = records.length;
    this.#queues = parseEventQueues(records);
    this.#loadChildren(records);
  }

  #loadChildren(records: readonly StepRecord[]): void {
    for (const { name, value } of records) if (name.startsWith(CHILD_ENDED)) this.#childEndings.set(name, value);
  }

  /** The record that a child has written when it ended. */
  childEnding(label: string): string | undefined {
    return this.#childEndings.get(CHILD_ENDED + label);
  }

  /** Tells senders that the saga selects these names. */
  listen(names: readonly string[]): void {
    for (const name of names) {
      if (!this.#listenedNames.has(name))
        this.#ledger.add(LISTEN + name, { wait: { type: 'event', name, untilAgeMs: null } });
      this.#listenedNames.add(name);
    }
  }

  recordAt(name: string, slot: number): StoredEvent | undefined {
    return this.#queues.get(name)?.[slot - 1];
  }

  /**
   * Returns the first slot that holds an unconsumed event or a marker accepted by `isWanted`, or else the first empty
   * slot.
   */
  nextSlot(name: string, isWanted: (marker: StoredEvent) => boolean = () => false): number {
    const queue = this.#queues.get(name) ?? [];
    const isUnconsumed = this.#isUnconsumedIn(name);
    const index = queue.findIndex((event, at) => (event.result === undefined ? isWanted(event) : isUnconsumed(at + 1)));
    return 1 + (index < 0 ? queue.length : index);
  }

  #isUnconsumedIn(name: string): (slot: number) => boolean {
    const taken = this.#takenSlots.get(name);
    return (slot) => taken?.has(slot) !== true;
  }

  isClosed(name: string): boolean {
    return this.#queues.get(name)?.some(({ isLast }) => isLast) === true;
  }

  /** The oldest event with one of these names that nobody has taken. */
  oldest(names: readonly string[]): QueuedEvent | undefined {
    const heads = names.flatMap((name) => {
      const slot = this.nextSlot(name);
      const event = this.recordAt(name, slot);
      return event === undefined ? [] : { name, slot, event };
    });
    return heads.sort(bySendOrder)[0];
  }

  take(events: readonly EventRef[]): void {
    for (const [name, slot] of events) this.#takenSlots.getOrInsert(name, new Set()).add(slot);
  }

  /** Returns taken events in the form that the saga function receives. */
  deliver(events: readonly EventRef[]): SagaEvent[] {
    return events.map(([name, slot]) => {
      const { result, ageMs } = this.recordAt(name, slot)!;
      this.deliveredEvents.add(eventRecordName(name, slot));
      return { name, value: valueOf(JSON.parse(result!) as StoredResult), ageMs };
    });
  }

  /**
   * Ends each queue with a marker. Senders stop once they see that `closeInbox` has begun. A sender that read the history
   * earlier competes with the marker for the next slot, so both sides agree on whether its event was accepted.
   *
   * @returns the events that nobody has taken, oldest first
   * @throws ClaimLostError; NotCommittedError
   */
  async close(): Promise<EventRef[]> {
    for (;;) {
      await this.refresh();
      const names = new Set([...this.#queues.keys(), ...this.#listenedNames]);
      const openNames = [...names].filter((name) => !this.isClosed(name));
      if (openNames.length === 0) break;
      for (const name of openNames) {
        const slot = (this.#queues.get(name)?.length ?? 0) + 1;
        this.#ledger.add(eventRecordName(name, slot), withSlot(slot, CLOSING_MARKER));
      }
    }
    const unread = listEvents(this.#queues).filter(({ name, slot }) => this.#isUnconsumedIn(name)(slot));
    return unread.map(({ name, slot }) => [name, slot]);
  }
}
