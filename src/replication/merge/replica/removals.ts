/**
 * The CRDT store keeps no tombstones, so listing the deletions that a peer has missed takes a scan of all entries. This
 * cache of recent deletions avoids the scan.
 */
import { addDots, emptyContext, mergeContext, newestCount, type CausalContext } from '../../../clock/context.ts';
import type { VersionVector } from '../../../clock/vector.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { intersection, isEmpty, eventRangesOf, without } from '../events.ts';
import type { MergeStore } from '../store.ts';

/** How many ranges of removed writes are remembered: a few megabytes at most. */
export const MAX_REMOVALS = 10_000;

/**
 * Each cached change also holds a version vector. To bound that memory too, this many vector entries count as one range
 * towards `MAX_REMOVALS`.
 */
export const ACTORS_PER_RANGE = 10;

interface Change {
  /** The newest event of each actor in the change. */
  readonly newest: VersionVector;
  /** The writes that the change removed or replaced. */
  readonly removed: CausalContext;
  /** The size of the change, in event ranges. */
  readonly rangeCount: number;
}

/**
 * A cache of the writes that recent changes removed, so that a peer that is slightly behind need not be sent every
 * removal ever made. Only an optimization: older removals are computed from the store.
 */
export class Removals {
  readonly #store: MergeStore;
  readonly #changes = new Set<Change>();
  #rangeCount = 0;
  /** Removals made by events up to this version vector are not cached. */
  #floor: Record<NodeId, number> = {};
  /** The writes that the current change has removed so far. */
  #removedWrites = emptyContext();

  constructor(store: MergeStore) {
    this.#store = store;
    this.clear();
  }

  /** Records writes that the current change removes. */
  add(actor: NodeId, first: number, last = first): void {
    addDots(this.#removedWrites, actor, first, last);
  }

  /** Ends the current change, which consists of `events`. */
  end(events: CausalContext): void {
    const removed = this.#removedWrites;
    if (isEmpty(removed)) return;
    this.#removedWrites = emptyContext();
    const newest = newestOf(events);
    const rangeCount = Math.max(
      Array.from(eventRangesOf(removed)).length,
      Math.ceil(Object.keys(newest).length / ACTORS_PER_RANGE),
    );
    this.#changes.add({ newest, removed, rangeCount });
    this.#rangeCount += rangeCount;
    if (this.#rangeCount > MAX_REMOVALS) this.#dropOldest();
  }

  /** Forgets all changes. */
  clear(): void {
    this.#changes.clear();
    this.#rangeCount = 0;
    this.#floor = newestOf(this.#store.context);
  }

  /**
   * Returns the deletions to send to a peer whose causal context is `theirs`. The result may include deletions that the
   * peer already knows. O(changes), or O(entries) if the peer is far behind.
   */
  unknownTo(theirs: CausalContext): CausalContext {
    const { vector, beyond } = without(this.#store.context, theirs);
    const laggingActors = Object.keys({ ...vector, ...beyond });
    const isLacking = (newest: VersionVector): boolean =>
      laggingActors.some((actor) => (newest[actor] ?? 0) > (theirs.vector[actor] ?? 0));
    if (isLacking(this.#floor)) return this.#store.removedOf(intersection(this.#store.context, theirs));
    const removed = emptyContext();
    for (const change of this.#changes) if (isLacking(change.newest)) mergeContext(removed, change.removed);
    return removed;
  }

  /** Evicts a tenth at a time, since a set is slow to find its first element after many were deleted. */
  #dropOldest(): void {
    for (const change of this.#changes) {
      if (this.#rangeCount <= 0.9 * MAX_REMOVALS) return;
      this.#changes.delete(change);
      this.#rangeCount -= change.rangeCount;
      for (const actor in change.newest) this.#floor[actor] = Math.max(this.#floor[actor] ?? 0, change.newest[actor]!);
    }
  }
}

function newestOf(events: CausalContext): Record<NodeId, number> {
  const newest = { ...events.vector };
  for (const actor in events.beyond) newest[actor] = newestCount(events, actor);
  return newest;
}
