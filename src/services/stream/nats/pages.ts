/**
 * Reads pages of records from a NATS partition, and converts between JetStream sequence numbers, which start at 1, and
 * stream offsets.
 */
import {
  MAX_PAGE_BYTES,
  MAX_RECORDS,
  recordBytes,
  type Bounds,
  type RecordPage,
  type StoredRecord,
  type StreamLayout,
} from '../engine.ts';
import { trimmed } from '../errors.ts';
import { plainRecord, VERSIONED_STRIDE, versionedRecords } from './format.ts';
import { staleResponseError, type Partition, type NatsPartitionState } from './partition.ts';
import type { Signal } from './server.ts';

/** The first offset of a message. */
export function offsetOf({ versioned }: StreamLayout, sequence: number): number {
  return (sequence - 1) * (versioned ? VERSIONED_STRIDE : 1);
}

/**
 * Converts JetStream sequence numbers to start and end offsets. A versioned stream always starts at 0: erasing a key
 * may remove the first message, but that is not a trim.
 */
export function boundsOf(layout: StreamLayout, { first, last }: NatsPartitionState): Bounds {
  return { start: layout.versioned ? 0 : first - 1, end: offsetOf(layout, last + 1) };
}

/** Returns the leading records that fit into one page. */
export function firstPage(records: readonly StoredRecord[]): readonly StoredRecord[] {
  let [count, bytes] = [0, 0];
  while (count < Math.min(records.length, MAX_RECORDS) && bytes <= MAX_PAGE_BYTES)
    bytes += recordBytes(records[count++]!);
  return records.slice(0, count);
}

/** Implements `StreamEngine.read`. */
export async function readPage(partition: Partition, from: number, signal: Signal): Promise<RecordPage> {
  const { stream } = partition;
  const readState = async (): Promise<NatsPartitionState & Bounds> => {
    const state = await partition.state(signal);
    const bounds = boundsOf(stream, state);
    if (from < bounds.start) throw trimmed(stream, partition.number, from, bounds.start);
    return { ...state, ...bounds };
  };
  const state = await readState();
  const { end, last } = state;
  if (from >= end) return { records: [], next: from, end };
  // `offsetOf(stream, 2)` is the number of offsets per message.
  const first = Math.floor(from / offsetOf(stream, 2)) + 1;
  const range = { from: first, count: Math.min(MAX_RECORDS, last + 1 - first) };
  const found = await partition.scan(signal, range, state.bytes / Math.max(1, state.messages));
  const messages = found.filter(({ sequence }) => sequence <= last);
  const lastReadSequence = messages.at(-1)?.sequence ?? last;
  if (lastReadSequence + 1 - first > messages.length) {
    // Some messages of the range are missing. If they were just trimmed, `readState` throws. If the partition has no
    // gaps, the response was stale. Otherwise they were deleted individually, and are skipped.
    const currentState = await readState();
    if (currentState.messages === currentState.last + 1 - (stream.versioned ? 1 : currentState.first))
      throw staleResponseError();
    if (stream.versioned && found.length === 0) throw staleResponseError(); // nothing deletes the last message
  }
  const all = stream.versioned
    ? messages.flatMap(versionedRecords).filter(({ offset }) => offset >= from)
    : messages.map(plainRecord);
  const records = firstPage(all);
  return {
    records,
    next: records.length < all.length ? records.at(-1)!.offset + 1 : offsetOf(stream, lastReadSequence + 1),
    end,
  };
}
