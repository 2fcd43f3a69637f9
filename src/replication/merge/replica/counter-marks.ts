import type { NodeId } from '../../../core/node-id.ts';
import type { MergeShape } from '../state.ts';
import { pathOf, type Entry, type MergeStore, type StoreNode } from '../store.ts';
import { cancelledActorOf, actorsCountedIn } from '../types/counter.ts';

/**
 * Garbage-collects the tombstones of deleted counters. Each tombstone cancels the additions of one run, that is, one
 * incarnation of a replica. It is needed only while concurrent additions of that run may still arrive. So the run
 * itself can remove it, and so can any replica that has seen the run end. An entry's `place` is the tree node of its
 * counter.
 */
export class CounterTombstones {
  readonly #store: MergeStore;
  readonly #shape: MergeShape;
  readonly #run: NodeId;
  readonly #byRun = new Map<NodeId, Set<Entry>>();
  /**
   * Whether this incarnation has written to a counter. If so, it must announce its end on closing, so that other
   * replicas can drop their tombstones for it.
   */
  hasWrittenCounter = false;

  constructor(store: MergeStore, shape: MergeShape, run: NodeId) {
    this.#store = store;
    this.#shape = shape;
    this.#run = run;
  }

  added(entry: Entry): void {
    if (!this.hasWrittenCounter && entry.actor === this.#run) this.hasWrittenCounter = this.#isCounter(entry.place);
    const run = this.#cancelledRunOf(entry);
    if (run !== undefined) this.#byRun.set(run, (this.#byRun.get(run) ?? new Set<Entry>()).add(entry));
  }

  removed(entry: Entry): void {
    const run = this.#cancelledRunOf(entry);
    if (run !== undefined) this.#byRun.get(run)?.delete(entry);
  }

  /**
   * Removes the tombstones that are no longer needed. A tombstone whose run still contributes to the counter stays
   * until the next deletion replaces it. The tombstones of `absorbableRuns` are treated like this run's own.
   */
  sweep(absorbableRuns?: ReadonlySet<NodeId>): void {
    const store = this.#store;
    const contributors = new Map<StoreNode, Set<NodeId>>();
    for (const [run, tombstones] of this.#byRun) {
      const isOwn = run === this.#run || absorbableRuns?.has(run);
      if (tombstones.size > 0 && !isOwn && store.isKnown(run) && !store.hasEnded(run)) continue;
      for (const tombstone of tombstones) {
        if (!contributors.has(tombstone.place))
          contributors.set(tombstone.place, actorsCountedIn(tombstone.place.entries));
        if (!contributors.get(tombstone.place)!.has(run)) store.remove(tombstone);
      }
      this.#byRun.delete(run);
    }
  }

  #cancelledRunOf(entry: Entry): NodeId | undefined {
    return this.#isCounter(entry.place) ? cancelledActorOf(entry) : undefined;
  }

  #isCounter(node: StoreNode): boolean {
    const path = pathOf(node);
    return typeof path[0] === 'string' && this.#shape[path[0]]?.counterDepth === path.length - 1;
  }
}
