/**
 * Implements `Coordinator.send`. Each event name has a queue of numbered, write-once records (slots), and an event goes
 * into the first empty slot. See `events.ts`.
 */
import { OverloadedError, QuorateError } from '../../../core/errors.ts';
import { asOneCall, type TrackWrite } from '../../../core/outcome.ts';
import type { StepRecord, TransactionChange, TransactionHistory } from '../store/store.ts';
import { listEvents, withSlot, deduplicationKeyOf, parseEventQueues, eventRecordName, timesOut } from './events.ts';
import { History, type StoredEvent, type StoredWait } from './history.ts';
import type { CoordinatorSettings } from './options.ts';
import { changeTransaction, isSuspended } from './requests.ts';

/** How many events of one name may be unread. */
const MAX_UNREAD = 1000;

/**
 * The limits of one write: the number of events, and the total length of their values. A single event may be longer.
 */
const [MAX_BATCH_SIZE, MAX_BATCH_LENGTH] = [200, 500_000];

/** An event passed to `send`. */
type SentEvent = Pick<StoredEvent, 'id' | 'call'> & { readonly result: string };

/** A call of `send` that has not settled. */
interface PendingSend {
  readonly name: string;
  readonly event: SentEvent;
  /** Whether a write of the event has been attempted. */
  isWritten?: boolean;
  /** Whether the event was accepted, once a read has shown it. */
  answer?: boolean | QuorateError | undefined;
  readonly resolve: (isAccepted: boolean) => void;
  readonly reject: (error: unknown) => void;
}

/** Stores events. Concurrent events for one transaction share their reads and writes, instead of competing for slots. */
export class EventSender {
  readonly #settings: CoordinatorSettings;
  /** The calls that wait for the next batch, by transaction. */
  readonly #queuedCalls = new Map<string, PendingSend[]>();

  constructor(settings: CoordinatorSettings) {
    this.#settings = settings;
  }

  /**
   * Stores an event, and makes the transaction due if it waits for that name.
   *
   * @returns whether the event is stored
   */
  send(id: string, name: string, event: SentEvent): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const [waiting, send] = [this.#queuedCalls.get(id), { name, event, resolve, reject }];
      const limit = Math.max(this.#settings.maxWaiting, MAX_UNREAD);
      if (waiting === undefined) void this.#sendAll(id, [send]);
      else if (waiting.length < limit) waiting.push(send);
      else reject(new OverloadedError(`the events being sent to transaction ${id}`, limit));
    });
  }

  async #sendAll(id: string, waiting: PendingSend[]): Promise<void> {
    this.#queuedCalls.set(id, waiting);
    while (waiting.length > 0) {
      const batch = takeBatch(waiting);
      await asOneCall(undefined, (write) => this.#sendBatch(id, batch, write)).catch((error: unknown) =>
        batch.forEach(({ reject }) => reject(error)),
      );
    }
    this.#queuedCalls.delete(id);
  }

  /**
   * Writes a batch and reads it back, until every call has an answer. The read is needed because another process may
   * fill the same slot first, and the write does not report that.
   */
  async #sendBatch(id: string, batch: readonly PendingSend[], write: TrackWrite): Promise<void> {
    for (let sends = batch; sends.length > 0; sends = sends.filter(({ answer }) => answer === undefined)) {
      await write(
        changeTransaction(this.#settings.store, id, (transaction) => {
          const plan = new AppendPlan(transaction);
          for (const send of sends) send.answer = plan.add(send);
          return plan.change;
        }),
      );
      for (const { answer, resolve, reject } of sends)
        if (typeof answer === 'boolean') resolve(answer);
        else if (answer !== undefined) reject(answer);
    }
  }
}

function takeBatch(waiting: PendingSend[]): PendingSend[] {
  let length = 0;
  const end = waiting.findIndex(
    ({ event }, index) => index === MAX_BATCH_SIZE || (length += event.result.length) > MAX_BATCH_LENGTH,
  );
  return waiting.splice(0, end < 0 ? waiting.length : Math.max(end, 1));
}

/** Decides, from one read of a transaction, which events to write into which slots. */
class AppendPlan {
  readonly #transaction: TransactionHistory;
  readonly #history: History;
  readonly #waits: readonly StoredWait[];
  /** The stored queues, extended by the planned records. */
  readonly #queues: Map<string, StoredEvent[]>;
  /** The keys of the stored events, each with its {@link StoredEvent.call} if that is known. */
  readonly #storedKeys: ReadonlyMap<string, string | undefined>;
  /** The last slot of each queue that a wait has taken. */
  readonly #lastSlots: ReadonlyMap<string, number>;
  readonly #plannedKeys = new Set<string>();
  readonly #plannedNames = new Set<string>();
  readonly #records: StepRecord[] = [];
  readonly #isOpen: boolean;
  #nextSequence: number;
  #isAwaited = false;
  /** Set once an event must wait for the next read. Later events wait too, to keep their order. */
  #isComplete = false;

  constructor(transaction: TransactionHistory) {
    this.#transaction = transaction;
    this.#history = new History(transaction);
    this.#waits = this.#history.waits.filter(({ type }) => type === 'event');
    this.#queues = parseEventQueues(transaction.steps);
    const events = listEvents(this.#queues);
    this.#storedKeys = new Map([
      ...this.#history.run.received.map((key) => [key, undefined] as const),
      ...events.map(({ name, event }) => [deduplicationKeyOf(name, event), event.call] as const),
    ]);
    this.#lastSlots = new Map(this.#history.takenEvents.sort(([, left], [, right]) => left - right));
    this.#nextSequence = events.length === 0 ? 0 : (events.at(-1)!.event.sequence ?? 0) + 1;
    this.#isOpen = ['open', 'committing'].includes(transaction.state) && !this.#history.isInboxClosed;
  }

  get change(): TransactionChange | null {
    const wakeUp = this.#isAwaited && isSuspended(this.#transaction) ? { dueInMs: 0 } : null;
    return this.#records.length === 0 ? wakeUp : { state: this.#transaction.state, steps: this.#records, ...wakeUp };
  }

  /** Plans to write the event, unless the call can be answered now. */
  add(send: PendingSend): PendingSend['answer'] {
    const { name } = send;
    const { id, ageMs } = this.#transaction;
    const key = deduplicationKeyOf(name, send.event);
    if (!this.#isOpen) return this.#storedKeys.has(key) && this.#answerToRepeat(send, key);
    const isSelected = this.#history.listenedNames.includes(name);
    // A waiting `select` is woken for every event name, because a newer release of the saga may select more names.
    this.#isAwaited ||= this.#waits.some((wait) => wait.events !== undefined || wait.name === name);
    this.#isAwaited ||= isSelected && this.#history.cancelsStep(name);
    if (this.#storedKeys.has(key)) return this.#answerToRepeat(send, key);
    if (this.#isComplete || this.#plannedKeys.has(key)) return undefined;
    const { queue, unread, wait } = this.#statusOf(name);
    if (unread >= MAX_UNREAD) return new OverloadedError(`the unread events ${name} of transaction ${id}`, MAX_UNREAD);
    const untilAgeMs = wait?.untilAgeMs ?? Infinity;
    // If the wait has already timed out, write its timeout marker now, and the event after the next read.
    this.#isComplete = ageMs >= untilAgeMs;
    const sequence = this.#nextSequence++ || undefined;
    const isBatched = this.#plannedNames.has(name) || undefined;
    const record = withSlot(
      queue.length + 1,
      this.#isComplete ? { ageMs: untilAgeMs } : { ageMs, sequence, isBatched, ...send.event },
    );
    this.#records.push({ name: eventRecordName(name, queue.push(record)), value: JSON.stringify(record) });
    this.#plannedKeys.add(key);
    this.#plannedNames.add(name);
    send.isWritten = true;
    return undefined;
  }

  /** The records of one queue, the unread count, and the call of `step.event` that the next event would end. */
  #statusOf(name: string) {
    const queue = this.#queues.getOrInsert(name, []);
    const unread = queue.slice(this.#lastSlots.get(name)).filter(({ result }) => result !== undefined).length;
    const waits = this.#waits.filter(
      (wait) => !wait.events && wait.name === name && !queue.some((queued) => timesOut(queued, wait.untilAgeMs)),
    );
    return { queue, unread, wait: waits[unread] };
  }

  /** Without an id, an equal event may be a redelivery or a second event, and only the caller knows which. */
  #answerToRepeat({ name, event, isWritten }: PendingSend, key: string): true | QuorateError {
    const isOwnWrite = isWritten === true && (this.#storedKeys.get(key) ?? event.call) === event.call;
    if (event.id !== undefined || isOwnWrite) return true;
    const problem = `transaction ${this.#transaction.id} already has an event ${name} with this value`;
    const remedy = 'pass the option id to send: the same id for a repeat, and a new one for another event';
    return new QuorateError('id-reused', `${problem}; ${remedy}`);
  }
}
