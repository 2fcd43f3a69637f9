import type { Clock } from '../core/index.js';
import { checkSignal } from '../waiting/index.js';
import { pauseAfter } from './retry.js';
import type { Listing, WatchEvent } from './store.js';
import type { StoreChange } from './watch-feed.js';

/** What {@link watchReplay} is made with. */
export interface WatchReplayOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal | undefined;
  /** All that is there. */
  list(signal?: AbortSignal): Promise<Listing>;
  /** As `changesAfter` of a `StoreEngine`. */
  changesAfter(revision: bigint, signal?: AbortSignal): Promise<ChangesAfter>;
}

/** What happened after a revision. */
export interface ChangesAfter {
  /** In order; `null` when the engine has forgotten some of them. */
  readonly changes: readonly StoreChange[] | null;
  /** All up to here is in the answer. */
  readonly revision: bigint;
}

/** A watch on an engine that remembers what happened after a revision: nothing is missed when an answer is lost. */
export async function* watchReplay(options: WatchReplayOptions): AsyncGenerator<WatchEvent, never, undefined> {
  const signal = checkSignal(options.signal);
  let known: bigint | null = null;
  for (let failures = 0; ;) {
    try {
      if (known === null) {
        const listing = await options.list(signal);
        known = listing.revision;
        yield { type: 'resync', ...listing };
      }
      const { changes, revision } = await options.changesAfter(known, signal);
      failures = 0;
      if (changes !== null) yield* changes;
      known = changes === null ? null : revision;
    } catch (error) {
      await pauseAfter(error, failures++, options.clock, signal);
    }
  }
}
