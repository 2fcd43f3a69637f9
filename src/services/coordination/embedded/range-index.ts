import { isIn, type KeyRange } from './read.js';
import { afterPrefix } from './rows.js';

type Keyed = readonly [key: string, ...unknown[]];

/** A set of ranges that finds those of a key without a look at the others, as far as they are single keys or prefixes. */
export class RangeIndex<Range extends KeyRange> {
  /** By the text with which all keys of the range begin; the others under the empty one. */
  readonly #groups = new Map<string, Set<Range>>();
  /** How long those texts are. */
  readonly #lengths = new Map<number, number>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  has(range: Range): boolean {
    return this.#groups.get(commonBegin(range))?.has(range) === true;
  }

  /** Adds one that it does not have. */
  add(range: Range): void {
    const begin = commonBegin(range);
    const group = this.#groups.get(begin) ?? new Set();
    if (group.size === 0) this.#groups.set(begin, group);
    if (group.size === 0) this.#lengths.set(begin.length, (this.#lengths.get(begin.length) ?? 0) + 1);
    group.add(range);
    this.#size++;
  }

  delete(range: Range): void {
    const begin = commonBegin(range);
    const group = this.#groups.get(begin);
    if (group?.delete(range) !== true) return;
    this.#size--;
    if (group.size > 0) return;
    this.#groups.delete(begin);
    const left = this.#lengths.get(begin.length)! - 1;
    if (left === 0) this.#lengths.delete(begin.length);
    else this.#lengths.set(begin.length, left);
  }

  /** A copy, so that the set may change meanwhile. */
  all(): Range[] {
    return [...this.#groups.values()].flatMap((group) => [...group]);
  }

  /**
   * For each range the changes of its keys, in their order. Ranges without any are left out. Equal ranges get the same list: a copy of a
   * large revision for each watch of a prefix would fill the heap.
   */
  share<Change extends Keyed>(changes: readonly Change[]): Map<Range, readonly Change[]> {
    const found = new Map<Range, readonly Change[]>();
    for (const [group, near] of this.#byGroup(changes)) {
      const lastByEnd = new Map<string | undefined, Range>();
      for (const range of group) {
        const last = lastByEnd.get(range.to);
        const own = last?.from === range.from ? found.get(last)! : near.filter(([key]) => isIn(range, key));
        if (own.length === 0) continue;
        found.set(range, own);
        lastByEnd.set(range.to, range);
      }
    }
    return found;
  }

  /** For each group the changes whose keys begin with its text. */
  #byGroup<Change extends Keyed>(changes: readonly Change[]): Map<Set<Range>, Change[]> {
    const found = new Map<Set<Range>, Change[]>();
    for (const change of changes) {
      const [key] = change;
      for (const length of this.#lengths.keys()) {
        const group = length > key.length ? undefined : this.#groups.get(key.slice(0, length));
        if (group === undefined) continue;
        const near = found.get(group);
        if (near === undefined) found.set(group, [change]);
        else near.push(change);
      }
    }
    return found;
  }
}

/** What all keys of a range begin with. */
function commonBegin({ from, to }: KeyRange): string {
  const end = afterPrefix(from);
  return end === undefined || (to !== undefined && to <= end) ? from : '';
}
