import { addDots, emptyContext, type CausalContext } from '../../../clock/context.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { isEmpty, eventRangesOf } from '../events.ts';
import type { Delta, MergeStore } from '../store.ts';

/**
 * The maximum number of deltas buffered while they wait for their causal dependencies. Beyond it the oldest is dropped,
 * and its changes are fetched from a peer later.
 */
export const MAX_EARLY_DELTAS = 256;

/** The maximum encoded size of a buffered delta, which caps the buffer at 8 MiB. */
export const MAX_EARLY_BYTES = 32 * 1024;

/** The maximum number of event ranges in the dependencies of a buffered delta. */
export const MAX_EARLY_RANGES = 1000;

interface EarlyDelta {
  readonly from: NodeId;
  /** The causal dependencies: the events that must be merged first. */
  readonly after: CausalContext;
  /** `null` if the entry only records that the peer has the events in `after`. */
  readonly delta: Delta | null;
  isRequested: boolean;
}

/** Buffers deltas that arrived before their causal dependencies. */
export class EarlyDeltas {
  readonly #store: MergeStore;
  #waiting: EarlyDelta[] = [];

  constructor(store: MergeStore) {
    this.#store = store;
  }

  add(from: NodeId, after: CausalContext, delta: Delta | null): void {
    const fits = Array.from(eventRangesOf(after)).length <= MAX_EARLY_RANGES;
    const entry = fits ? { after, delta } : { after: this.#missingSubsetOf(after), delta: null };
    if (this.#waiting.push({ from, ...entry, isRequested: false }) > MAX_EARLY_DELTAS) this.#waiting.shift();
  }

  /**
   * Returns at most `MAX_EARLY_RANGES` ranges of the events that this replica lacks. A subset is enough, because it
   * only has to trigger a fetch, and a fetch requests all missing events.
   */
  #missingSubsetOf(events: CausalContext): CausalContext {
    const subset = emptyContext();
    for (const range of Array.from(eventRangesOf(this.#store.lackingOf(events))).slice(0, MAX_EARLY_RANGES))
      addDots(subset, ...range);
    return subset;
  }

  /** Passes each delta whose dependencies are met to `merge`. Repeats, since a merge can unblock other deltas. */
  release(merge: (delta: Delta) => void): void {
    for (let previousLength = Infinity; this.#waiting.length < previousLength;) {
      previousLength = this.#waiting.length;
      for (const early of this.#waiting.slice()) {
        if (!isEmpty(this.#store.lackingOf(early.after)) || !this.#waiting.includes(early)) continue;
        this.#waiting.splice(this.#waiting.indexOf(early), 1);
        if (early.delta !== null) merge(early.delta);
      }
    }
  }

  /** Returns a peer that has missing dependencies and was not asked for them yet, and marks it as asked. */
  takePeerToAsk(): NodeId | undefined {
    const peer = this.#waiting.findLast(({ isRequested }) => !isRequested)?.from;
    for (const early of this.#waiting) if (early.from === peer) early.isRequested = true;
    return peer;
  }

  clear(): void {
    this.#waiting = [];
  }
}
