import { isIn, type KeyRange } from './read.js';
import { afterPrefix } from './rows.js';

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

  /** For each range the changes of its keys, in their order. Ranges without any are left out. */
  share<Change extends readonly [key: string, ...unknown[]]>(changes: readonly Change[]): Map<Range, Change[]> {
    const found = new Map<Range, Change[]>();
    for (const change of changes) {
      for (const range of this.#rangesOf(change[0])) {
        const own = found.get(range);
        if (own === undefined) found.set(range, [change]);
        else own.push(change);
      }
    }
    return found;
  }

  *#rangesOf(key: string): Generator<Range> {
    for (const length of this.#lengths.keys()) {
      if (length > key.length) continue;
      for (const range of this.#groups.get(key.slice(0, length)) ?? []) if (isIn(range, key)) yield range;
    }
  }
}

/** What all keys of a range begin with. */
function commonBegin({ from, to }: KeyRange): string {
  const end = afterPrefix(from);
  return end === undefined || (to !== undefined && to <= end) ? from : '';
}
