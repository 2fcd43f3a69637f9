/*
 * Events sent to a saga are stored in one queue per event name, as records with consecutive numbers (slots). A record
 * is either an event, or a marker that the wait timed out before an event arrived. Records are write-once, and each
 * writer takes the first empty slot, so the first write wins a race between an event and a timeout. Sequence numbers
 * order the events of all queues, which together are the transaction's inbox.
 */
import { checksumOf } from '../checksum.ts';
import { EVENT, MARK } from '../records.ts';
import type { StepRecord } from '../store/store.ts';
import { withoutDates } from '../stored-value.ts';
import type { StoredEvent } from './history.ts';

/** Longer event values are deduplicated by their checksum. */
const MAX_KEY_LENGTH = 128;

/** The record that ends a queue. It also times out every open call of `step.event` that has a timeout. */
export const CLOSING_MARKER: StoredEvent = { ageMs: Number.MAX_SAFE_INTEGER, isLast: true };

/** An event with its position. */
export interface QueuedEvent {
  readonly name: string;
  readonly slot: number;
  readonly event: StoredEvent;
}

/** The name of a record in the queue. Slots count from 1. */
export function eventRecordName(name: string, slot: number): string {
  return slot === 1 ? EVENT + name : `${EVENT}${name} ${MARK}${slot}`;
}

/** The queue of each event name. */
export function parseEventQueues(records: readonly StepRecord[]): Map<string, StoredEvent[]> {
  const queues = new Map<string, StoredEvent[]>();
  for (const record of records.filter(({ name }) => name.startsWith(EVENT))) {
    const event = JSON.parse(record.value) as StoredEvent;
    const { slot = 1 } = event;
    const name = record.name.slice(EVENT.length, slot === 1 ? undefined : record.name.lastIndexOf(' '));
    queues.getOrInsert(name, [])[slot - 1] = event;
  }
  for (const queue of queues.values()) {
    // If the closing marker took the slot of a batch's first event, the rest of that batch was written but refused, so
    // hide it. Stored format: other events after the marker stay. They come from senders on 0.4.0, which ignored
    // the marker and reported the event as accepted.
    const last = queue.findIndex((event) => event?.isLast);
    if (last >= 0)
      for (let at = last + 1; at < queue.length; at++) if (queue[at]?.isBatched) queue[at] = CLOSING_MARKER;
  }
  return queues;
}

/** The events of all queues without their markers, oldest first. */
export function listEvents(queues: ReadonlyMap<string, readonly StoredEvent[]>): QueuedEvent[] {
  const events = [...queues].flatMap(([name, queue]) =>
    queue.flatMap((event, index) => (event.result === undefined ? [] : { name, slot: index + 1, event })),
  );
  return events.sort(bySendOrder);
}

export function bySendOrder({ event: left }: QueuedEvent, { event: right }: QueuedEvent): number {
  return (left.sequence ?? 0) - (right.sequence ?? 0) || left.ageMs - right.ageMs;
}

/** Returns a copy of the event with its `slot` field set for storage. Slot 1 is the default, so it is omitted. */
export function withSlot(slot: number, event: StoredEvent): StoredEvent {
  return { ...event, slot: slot === 1 ? undefined : slot };
}

/** The deduplication key of an event: its id, or else its value. */
export function deduplicationKeyOf(name: string, { id, result = '', resultChecksum }: Partial<StoredEvent>): string {
  if (id !== undefined) return `${name} ${MARK}id ${id}`;
  const text = withoutDates(result);
  const value = text.length <= MAX_KEY_LENGTH ? text : checksumOf(text);
  return `${name} ${MARK}value ${resultChecksum ?? value}`;
}

/** An event of a finished saga, with only as much of its value as {@link deduplicationKeyOf} needs. */
export function compactEvent(event: StoredEvent): StoredEvent {
  const { ageMs, slot, id, result = '' } = event;
  if (id !== undefined) return { ageMs, slot, id, result: '' };
  return result.length <= MAX_KEY_LENGTH ? event : { ageMs, slot, result: '', resultChecksum: checksumOf(result) };
}

/** Whether a record is a timeout marker (it has no `result`) at or after the deadline `untilAgeMs`. */
export function timesOut({ result, ageMs }: StoredEvent, untilAgeMs: number | null): boolean {
  return result === undefined && ageMs >= (untilAgeMs ?? Infinity);
}
