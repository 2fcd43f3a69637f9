/** Filters the store's changes for one etcd watch, and splits them into responses of limited size. */
import { ROW_BYTES } from '../embedded/history.ts';
import { PAGE_BYTES } from '../embedded/pages.ts';
import { isInRange } from '../embedded/read.ts';
import type { Row } from '../embedded/rows.ts';
import { keyValue } from './responses.ts';
import type { WatchSpec } from './requests.ts';
import type { WatchEvent } from './watch-feed.ts';

/** The events of one watch response. */
export interface EventPage {
  readonly events: readonly WatchEvent[];
  readonly bytes: number;
  /** The watch has all its events up to this revision. */
  readonly revision: number;
}

/** Returns a watch's matching events in the revisions (`after`, `last`]: as many whole revisions as fit in a page. */
export function firstPage(watch: WatchSpec, allEvents: readonly WatchEvent[], after: number, last: number): EventPage {
  const events: WatchEvent[] = [];
  let [bytes, boundaryBytes, boundaryIndex] = [0, 0, 0];
  for (const event of allEvents) {
    const [key, revision, row] = event;
    if (revision <= after || !isInRange(watch.range, key) || watch.filters.has(row === null ? 'NODELETE' : 'NOPUT'))
      continue;
    // A new revision starts here, so this is the latest boundary at which the page may end.
    if (revision !== events.at(-1)?.[1]) [boundaryBytes, boundaryIndex] = [bytes, events.length];
    bytes += bytesOf(watch, event);
    if (bytes > PAGE_BYTES && boundaryIndex > 0)
      return { events: events.slice(0, boundaryIndex), bytes: boundaryBytes, revision: revision - 1 };
    events.push(event);
  }
  return { events, bytes, revision: last };
}

/** Splits events into fragments of one page each, if the watch accepts fragments. */
export function fragmentsOf(watch: WatchSpec, events: readonly WatchEvent[]): (readonly WatchEvent[])[] {
  if (!watch.allowsFragments) return [events];
  const fragments: WatchEvent[][] = [];
  // Starting at `Infinity` makes the first event open a fragment.
  let bytes = Infinity;
  for (const event of events) {
    bytes += bytesOf(watch, event);
    if (bytes <= PAGE_BYTES) fragments.at(-1)!.push(event);
    else {
      fragments.push([event]);
      bytes = bytesOf(watch, event);
    }
  }
  return fragments;
}

function bytesOf({ withPrevious }: WatchSpec, [key, , row, before]: WatchEvent): number {
  const bytes = key.length + (row?.[0].length ?? 0) + ROW_BYTES;
  return withPrevious && before ? bytes + key.length + before[0].length + ROW_BYTES : bytes;
}

const DELETE_EVENT_TYPE = 1;

/** Converts an event to etcd's `Event` message. */
export function fromEvent([key, revision, row]: WatchEvent, before: Row | null): object {
  const prev_kv = before === null ? undefined : keyValue([key, before]);
  return row === null
    ? { type: DELETE_EVENT_TYPE, kv: { key, mod_revision: revision }, prev_kv }
    : { kv: keyValue([key, row]), prev_kv };
}
