import type { Clock } from '../core/index.js';
import { checkSignal } from '../waiting/index.js';
import type { Entry } from './entry.js';
import { pauseAfter } from './retry.js';
import type { Listing, WatchEvent } from './store.js';
import { revisionOf, type StoreChange } from './watch-feed.js';

/** What {@link watchPolling} is made with. */
export interface WatchPollingOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal | undefined;
  /** All that is there. */
  list(signal?: AbortSignal): Promise<Listing>;
  /** Waits until something may have changed since a listing, or until it is time to look. */
  changed(listing: Listing, signal?: AbortSignal): Promise<void>;
}

/**
 * A watch on an engine that does not tell what changed: compares listings. Several changes of a key between two of them arrive as one. To
 * be used by the stores of engines.
 */
export async function* watchPolling(options: WatchPollingOptions): AsyncGenerator<WatchEvent, never, undefined> {
  const signal = checkSignal(options.signal);
  let known: Listing | null = null;
  for (let failures = 0; ;) {
    try {
      // After a failure it looks at once: an engine that has lost its data would wait for a revision that is long over.
      if (known !== null && failures === 0) await options.changed(known, signal);
      const listing = await options.list(signal);
      failures = 0;
      if (known === null) yield { type: 'resync', ...listing };
      else yield* changesBetween(known, listing);
      known = listing;
    } catch (error) {
      await pauseAfter(error, failures++, options.clock, signal);
    }
  }
}

/** What happened between two listings, in the order of revisions. */
function changesBetween(before: Listing, after: Listing): StoreChange[] {
  const old = new Map(before.entries.map((entry) => [entry.key, entry]));
  const puts: StoreChange[] = [];
  for (const entry of after.entries) {
    if (old.get(entry.key)?.revision !== entry.revision) puts.push({ type: 'put', entry });
    old.delete(entry.key);
  }
  const deletes = Array.from(old.values(), ({ key }: Entry): StoreChange => {
    return { type: 'delete', key, revision: after.revision };
  });
  puts.sort((a, b) => (revisionOf(a) < revisionOf(b) ? -1 : 1));
  return [...puts, ...deletes];
}
