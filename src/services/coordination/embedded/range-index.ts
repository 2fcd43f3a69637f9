import { isInRange, type KeyRange } from './read.ts';
import { afterPrefix } from './rows.ts';

/** A tuple that starts with a key, such as a change of the store. */
type Keyed = readonly [key: string, ...unknown[]];

/**
 * A set of key ranges. It finds the ranges that contain a key without a full scan, provided they are single keys or
 * prefixes.
 */
export class RangeIndex<Range extends KeyRange> {
  /** Single-key and prefix ranges, grouped by the prefix that their keys share. All other ranges are under `''`. */
  readonly #rangesByPrefix = new Map<string, Set<Range>>();
  /** The number of groups for each prefix length. */
  readonly #groupCountByPrefixLength = new Map<number, number>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  has(range: Range): boolean {
    return this.#rangesByPrefix.get(commonPrefix(range))?.has(range) === true;
  }

  /** Adds a range, which must not be in the set yet. */
  add(range: Range): void {
    const prefix = commonPrefix(range);
    const group = this.#rangesByPrefix.get(prefix) ?? new Set();
    if (group.size === 0) this.#rangesByPrefix.set(prefix, group);
    if (group.size === 0)
      this.#groupCountByPrefixLength.set(prefix.length, (this.#groupCountByPrefixLength.get(prefix.length) ?? 0) + 1);
    group.add(range);
    this.#size++;
  }

  delete(range: Range): void {
    const prefix = commonPrefix(range);
    const group = this.#rangesByPrefix.get(prefix);
    if (group?.delete(range) !== true) return;
    this.#size--;
    if (group.size > 0) return;
    this.#rangesByPrefix.delete(prefix);
    const remaining = this.#groupCountByPrefixLength.get(prefix.length)! - 1;
    if (remaining === 0) this.#groupCountByPrefixLength.delete(prefix.length);
    else this.#groupCountByPrefixLength.set(prefix.length, remaining);
  }

  /** Returns a copy, so the set may change during iteration. */
  all(): Range[] {
    return [...this.#rangesByPrefix.values()].flatMap((group) => [...group]);
  }

  /**
   * Maps each range to the changes of its keys, in order. Ranges without changes are omitted. Equal ranges share one
   * array, because many clients may watch the same prefix, and a copy of a large revision for each would fill the heap.
   */
  matchChanges<Change extends Keyed>(changes: readonly Change[]): Map<Range, readonly Change[]> {
    const found = new Map<Range, readonly Change[]>();
    for (const [group, candidates] of this.#byGroup(changes)) {
      const lastByEnd = new Map<string | undefined, Range>();
      for (const range of group) {
        const last = lastByEnd.get(range.to);
        const matches =
          last?.from === range.from ? found.get(last)! : candidates.filter(([key]) => isInRange(range, key));
        if (matches.length === 0) continue;
        found.set(range, matches);
        lastByEnd.set(range.to, range);
      }
    }
    return found;
  }

  /** Maps each group to the changes whose keys start with the group's prefix. */
  #byGroup<Change extends Keyed>(changes: readonly Change[]): Map<Set<Range>, Change[]> {
    const found = new Map<Set<Range>, Change[]>();
    for (const change of changes) {
      const [key] = change;
      for (const length of this.#groupCountByPrefixLength.keys()) {
        const group = length > key.length ? undefined : this.#rangesByPrefix.get(key.slice(0, length));
        if (group === undefined) continue;
        const candidates = found.get(group);
        if (candidates === undefined) found.set(group, [change]);
        else candidates.push(change);
      }
    }
    return found;
  }
}

/** Returns a prefix that all keys in the range share. */
function commonPrefix({ from, to }: KeyRange): string {
  const end = afterPrefix(from);
  return end === undefined || (to !== undefined && to <= end) ? from : '';
}
