import { addDots, emptyContext, type CausalContext } from '../../../base/clock/context.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { isEmpty, runsOf } from '../events.js';
import type { Delta, MergeStore } from '../store.js';

/** How many deltas may wait. What is dropped beyond that comes with a transfer. */
export const MAX_EARLY_DELTAS = 256;

/** How large one may be, encoded: so all are 8 MiB at most. */
export const MAX_EARLY_BYTES = 32 * 1024;

/** Of how many runs the events may consist that one waits for. */
export const MAX_EARLY_RUNS = 1000;

interface Early {
  readonly from: NodeId;
  readonly after: CausalContext;
  /** `null`: it is only known that the peer has these events. */
  readonly delta: Delta | null;
  isAskedFor: boolean;
}

/** Deltas that have arrived before the events that they come after. */
export class EarlyDeltas {
  readonly #store: MergeStore;
  #waiting: Early[] = [];

  constructor(store: MergeStore) {
    this.#store = store;
  }

  add(from: NodeId, after: CausalContext, delta: Delta | null): void {
    const fits = Array.from(runsOf(after)).length <= MAX_EARLY_RUNS;
    const kept = fits ? { after, delta } : { after: this.#someLackingOf(after), delta: null };
    if (this.#waiting.push({ from, ...kept, isAskedFor: false }) > MAX_EARLY_DELTAS) this.#waiting.shift();
  }

  /** Enough to know that there is something to fetch. */
  #someLackingOf(events: CausalContext): CausalContext {
    const some = emptyContext();
    for (const run of Array.from(runsOf(this.#store.lackingOf(events))).slice(0, MAX_EARLY_RUNS)) addDots(some, ...run);
    return some;
  }

  /** Hands on those whose events are there by now, also by what `merge` does with the others. */
  release(merge: (delta: Delta) => void): void {
    for (let count = Infinity; this.#waiting.length < count;) {
      count = this.#waiting.length;
      for (const early of this.#waiting.slice()) {
        if (!isEmpty(this.#store.lackingOf(early.after)) || !this.#waiting.includes(early)) continue;
        this.#waiting.splice(this.#waiting.indexOf(early), 1);
        if (early.delta !== null) merge(early.delta);
      }
    }
  }

  /** A peer that has events for which a delta waits, and that was not asked for them yet. */
  takePeerToAsk(): NodeId | undefined {
    const peer = this.#waiting.findLast(({ isAskedFor }) => !isAskedFor)?.from;
    for (const early of this.#waiting) if (early.from === peer) early.isAskedFor = true;
    return peer;
  }

  clear(): void {
    this.#waiting = [];
  }
}
