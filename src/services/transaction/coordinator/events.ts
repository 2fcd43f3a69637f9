/*
 * Events sent to a saga are stored in one queue per event name, as records with consecutive numbers (slots). A record
 * is either an event, or a marker that the wait timed out before an event arrived. Records are write-once, and each
 * writer takes the first empty slot, so the first write wins a race between an event and a timeout.
 */
import { OverloadedError } from '../../../base/core/errors.js';
import { warn } from '../../../base/core/report.js';
import { checksumOf } from '../checksum.js';
import { EVENT, MARK } from '../records.js';
import type { StepRecord, TransactionChange, TransactionHistory } from '../store/store.js';
import { History, type StoredEvent } from './history.js';
import type { CoordinatorSettings } from './options.js';
import { changeTransaction, isPaused } from './requests.js';

/** How many events of one name may be unread. */
const MAX_UNREAD = 1000;

/** Longer event values are deduplicated by their checksum. */
const MAX_KEY_LENGTH = 128;

/** An event passed to `send`. */
type SentEvent = Pick<StoredEvent, 'id'> & { readonly result: string };

/** The name of a record in the queue. Slots count from 1. */
export function slotName(name: string, slot: number): string {
  return slot === 1 ? EVENT + name : `${EVENT}${name} ${MARK}${slot}`;
}

/** The queue of each event name. */
export function queuesIn(records: readonly StepRecord[]): Map<string, StoredEvent[]> {
  const queues = new Map<string, StoredEvent[]>();
  for (const record of records.filter(({ name }) => name.startsWith(EVENT))) {
    const event = JSON.parse(record.value) as StoredEvent;
    const { slot = 1 } = event;
    const name = record.name.slice(EVENT.length, slot === 1 ? undefined : record.name.lastIndexOf(' '));
    if (!queues.has(name)) queues.set(name, []);
    queues.get(name)![slot - 1] = event;
  }
  return queues;
}

/** Returns a copy of the event with its `slot` field set for storage. Slot 1 is the default, so it is omitted. */
export function inSlot(slot: number, event: StoredEvent): StoredEvent {
  return { ...event, slot: slot === 1 ? undefined : slot };
}

/** The deduplication key of an event: its id, or else its value. */
export function keyOf(name: string, { id, result = '', resultChecksum }: Partial<StoredEvent>): string {
  if (id !== undefined) return `${name} ${MARK}id ${id}`;
  const value = result.length <= MAX_KEY_LENGTH ? result : checksumOf(result);
  return `${name} ${MARK}value ${resultChecksum ?? value}`;
}

/** An event of a finished saga, with only as much of its value as {@link keyOf} needs. */
export function compactEvent(event: StoredEvent): StoredEvent {
  const { ageMs, slot, id, result = '' } = event;
  if (id !== undefined) return { ageMs, slot, id, result: '' };
  return result.length <= MAX_KEY_LENGTH ? event : { ageMs, slot, result: '', resultChecksum: checksumOf(result) };
}

/**
 * Stores an event, and makes the transaction due if it waits for that name.
 *
 * @returns whether the event is stored
 */
export async function sendEvent(
  settings: CoordinatorSettings,
  id: string,
  name: string,
  event: SentEvent,
): Promise<boolean> {
  let isAccepted: boolean | undefined;
  let hasWritten = false;
  // A concurrent writer may take the same slot first, and the write does not report that. So after writing, the loop
  // reads again to check that this event was stored.
  const planAppend = (transaction: TransactionHistory): TransactionChange | null => {
    const { state } = transaction;
    const history = new History(transaction);
    const acceptsEvents = state === 'open' || state === 'committing';
    const isAwaited = history.waits.some((wait) => wait.type === 'event' && wait.name === name);
    const wakeUp = acceptsEvents && isPaused(transaction) && isAwaited ? { dueInMs: 0 } : null;
    const { queue, unread, wait, sequence } = queueStatus(transaction, history, name);
    const key = keyOf(name, event);
    const isStored = history.run.received.includes(key) || queue.some((queued) => keyOf(name, queued) === key);
    const mayAdd = event.id !== undefined || queue.length === 0 || wait !== undefined;
    if (isStored || !acceptsEvents || !mayAdd) {
      if (isStored && acceptsEvents && !hasWritten && wait !== undefined && event.id === undefined) {
        const problem = `transaction ${id} waits for another event ${name}, and one with an earlier value was taken as a redelivery`;
        warn(settings, 'unsafe-setting', `${problem}; pass the option id to send`);
      }
      isAccepted = isStored;
      return wakeUp;
    }
    if (unread >= MAX_UNREAD) throw new OverloadedError(`the unread events ${name} of transaction ${id}`, MAX_UNREAD);
    const [untilAgeMs, slot] = [wait?.untilAgeMs ?? Infinity, queue.length + 1];
    const stored =
      transaction.ageMs < untilAgeMs ? { ageMs: transaction.ageMs, sequence, ...event } : { ageMs: untilAgeMs };
    [isAccepted, hasWritten] = [undefined, true];
    return { state, steps: [{ name: slotName(name, slot), value: JSON.stringify(inSlot(slot, stored)) }], ...wakeUp };
  };
  while (isAccepted === undefined) await changeTransaction(settings.store, id, planAppend);
  return isAccepted;
}

/** The state of one event queue: its records, the unread count, and the wait that the next event would end. */
function queueStatus({ steps }: TransactionHistory, history: History, name: string) {
  const queues = queuesIn(steps);
  const queue = queues.get(name) ?? [];
  const nextSequence = [...queues.values()].flat().reduce((max, { sequence = 0 }) => Math.max(max, sequence + 1), 0);
  const unread = queue.slice(history.lastSlotOf(name)).filter(({ result }) => result !== undefined).length;
  const waits = history.waits.filter(
    (wait) => wait.type === 'event' && wait.name === name && !queue.some((queued) => timesOut(queued, wait.untilAgeMs)),
  );
  return { queue, unread, wait: waits[unread], sequence: nextSequence || undefined };
}

/** Whether a record is the marker of a timeout that also ends a wait with this deadline. */
export function timesOut({ result, ageMs }: StoredEvent, untilAgeMs: number | null): boolean {
  return result === undefined && ageMs >= (untilAgeMs ?? Infinity);
}
