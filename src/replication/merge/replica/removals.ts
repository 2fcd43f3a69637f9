import { addDots, emptyContext, mergeContext, newestCount, type CausalContext } from '../../../base/clock/context.js';
import type { VersionVector } from '../../../base/clock/vector.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { common, isEmpty, runsOf, without } from '../events.js';
import type { MergeStore } from '../store.js';

/** How many runs of removed writes are remembered: some megabytes at most. */
export const MAX_REMOVALS = 10_000;

/** A change counts as one run at least for so many actors in it, since it keeps a number for each. */
export const ACTORS_PER_RUN = 10;

interface Change {
  /** The newest event of each actor in it. */
  readonly newest: VersionVector;
  /** The writes that it removed or replaced. */
  readonly removed: CausalContext;
  readonly runs: number;
}

/**
 * What the latest changes of a store have removed, so that a peer which lacks a few of them need not be told of all that was ever removed.
 * It only saves work: what it does not know is found in the store.
 */
export class Removals {
  readonly #store: MergeStore;
  readonly #changes = new Set<Change>();
  #runs = 0;
  /** What events up to these have removed is not known here. */
  #floor: Record<NodeId, number> = {};
  #removed = emptyContext();

  constructor(store: MergeStore) {
    this.#store = store;
    this.clear();
  }

  /** The change under way removes writes. */
  add(actor: NodeId, first: number, last = first): void {
    addDots(this.#removed, actor, first, last);
  }

  /** Ends the change, which was about these events. */
  end(events: CausalContext): void {
    const removed = this.#removed;
    if (isEmpty(removed)) return;
    this.#removed = emptyContext();
    const newest = newestOf(events);
    const runs = Math.max(Array.from(runsOf(removed)).length, Math.ceil(Object.keys(newest).length / ACTORS_PER_RUN));
    this.#changes.add({ newest, removed, runs });
    this.#runs += runs;
    if (this.#runs > MAX_REMOVALS) this.#dropOldest();
  }

  /** Forgets all changes. */
  clear(): void {
    this.#changes.clear();
    this.#runs = 0;
    this.#floor = newestOf(this.#store.context);
  }

  /** Removed writes, among them all that a peer with these events may still have. O(changes), or O(entries) for one that is far behind. */
  unknownTo(theirs: CausalContext): CausalContext {
    const { vector, beyond } = without(this.#store.context, theirs);
    const behind = Object.keys({ ...vector, ...beyond });
    const isLacking = (newest: VersionVector): boolean =>
      behind.some((actor) => (newest[actor] ?? 0) > (theirs.vector[actor] ?? 0));
    if (isLacking(this.#floor)) return this.#store.removedOf(common(this.#store.context, theirs));
    const removed = emptyContext();
    for (const change of this.#changes) if (isLacking(change.newest)) mergeContext(removed, change.removed);
    return removed;
  }

  /** A tenth at a time, since a set is slow to find its first element after many were deleted. */
  #dropOldest(): void {
    for (const change of this.#changes) {
      if (this.#runs <= 0.9 * MAX_REMOVALS) return;
      this.#changes.delete(change);
      this.#runs -= change.runs;
      for (const actor in change.newest) this.#floor[actor] = Math.max(this.#floor[actor] ?? 0, change.newest[actor]!);
    }
  }
}

function newestOf(events: CausalContext): Record<NodeId, number> {
  const newest = { ...events.vector };
  for (const actor in events.beyond) newest[actor] = newestCount(events, actor);
  return newest;
}
