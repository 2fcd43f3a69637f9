import { ByteReader } from '../../../base/codec/bytes.js';
import { decodeDelta, encodeDelta } from '../delta-codec.js';
import type { Delta, MergeStore } from '../store.js';

/*
 * Each record of the journal is a delta. The parts of a transfer count only together, and a crash may leave just the first ones: so each has
 * a mark. That is an actor without entries, whose name no run can have, and older programs read past it.
 */
const FIRST = '\u0001';
const NEXT = '\u0002';
const LAST = '\u0003';

/** Marks the other records of a fresh replica: see `MergeMachineState.isFresh`. */
const FRESH = '\u0004';

/** Encodes deltas that were merged together as journal records, one record for each delta. */
export function recordsOf(deltas: readonly Delta[], isFresh = false): Uint8Array[] {
  if (deltas.length === 1) return [encodeDelta(deltas[0]!, isFresh ? FRESH : undefined)];
  return deltas.map((delta, i) => encodeDelta(delta, i === 0 ? FIRST : i < deltas.length - 1 ? NEXT : LAST));
}

/** A function that merges records into a store, in the order of the journal. It throws MalformedError for other bytes. */
export function replayInto(store: MergeStore): (record: Uint8Array) => void {
  let parts: Delta[] = [];
  return (record) => {
    const delta = decodeDelta(record);
    const mark = markOf(record);
    if (mark !== NEXT && mark !== LAST) parts = [];
    parts.push(delta);
    if (mark !== FIRST && mark !== NEXT) for (const part of parts.splice(0)) store.merge(part);
  };
}

/** Whether a fresh replica wrote a record; `undefined` for a part of a transfer, which does not say. */
export function isFreshRecord(record: Uint8Array): boolean | undefined {
  const mark = markOf(record);
  return [FIRST, NEXT, LAST].includes(mark) ? undefined : mark === FRESH;
}

/** The first actor of a delta. */
function markOf(record: Uint8Array): string {
  const reader = new ByteReader(record);
  reader.byte();
  reader.skipBlock();
  return reader.left > 0 ? reader.ascii() : '';
}
