/** A queued item. A lane is a named FIFO queue, such as one per host. Items without a lane share a default lane. */
interface Item {
  readonly lane?: string | undefined;
}

interface Lane<Queued> {
  queued: Queued[];
  running: number;
  /** The total running time of the lane's items. A new lane starts at the lowest value among the other lanes. */
  usedMs: number;
  /** Whether one of the lane's items has ended. */
  hadTurn?: boolean;
}

/**
 * FIFO lanes that take turns (fair queuing). The lane with the fewest running items is next, and among those the lane
 * that has used the least time.
 */
export class FairQueue<Queued extends Item> {
  readonly #lanes = new Map<string | undefined, Lane<Queued>>();
  /** The number of queued items. */
  length = 0;

  /** The names of the lanes that have queued items. */
  get lanes(): readonly string[] {
    return [...this.#lanes].flatMap(([name, { queued }]) => (name !== undefined && queued.length > 0 ? [name] : []));
  }

  push(item: Queued): void {
    if (!this.#lanes.has(item.lane)) {
      const lanes = [...this.#lanes.values()];
      // Take the starting value from lanes that have finished an item. Otherwise a stream of new lanes would pass a low
      // value on to each other, and starve the older lanes.
      const served = lanes.filter(({ hadTurn }) => hadTurn === true);
      const used = (served.length > 0 ? served : lanes).map(({ usedMs }) => usedMs);
      this.#lanes.set(item.lane, { queued: [], running: 0, usedMs: used.length === 0 ? 0 : Math.min(...used) });
    }
    this.#lanes.get(item.lane)!.queued.push(item);
    this.length++;
  }

  /** Takes the next item, which counts as running until {@link end}. */
  shift(): Queued | undefined {
    let next: Lane<Queued> | undefined;
    for (const lane of this.#lanes.values()) {
      if (lane.queued.length === 0) continue;
      if (next === undefined || (lane.running - next.running || lane.usedMs - next.usedMs) < 0) next = lane;
    }
    if (next === undefined) return undefined;
    next.running++;
    this.length--;
    return next.queued.shift();
  }

  end(item: Queued, tookMs: number): void {
    const lane = this.#lanes.get(item.lane)!;
    lane.usedMs += tookMs;
    lane.hadTurn = true;
    if (--lane.running + lane.queued.length === 0) this.#lanes.delete(item.lane);
  }

  /** Removes and returns the queued items that match. `position` counts from 0 in each lane. */
  remove(matches: (item: Queued, position: number) => boolean): readonly Queued[] {
    const removed: Queued[] = [];
    for (const [name, lane] of this.#lanes) {
      const kept: Queued[] = [];
      for (const item of lane.queued) (matches(item, kept.length) ? removed : kept).push(item);
      lane.queued = kept;
      if (lane.running + kept.length === 0) this.#lanes.delete(name);
    }
    this.length -= removed.length;
    return removed;
  }
}
