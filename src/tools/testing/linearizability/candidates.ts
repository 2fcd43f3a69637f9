/** The time span of an operation in a history that is being checked for linearizability. */
export interface Interval {
  readonly calledAt: number;
  /** `Infinity` when the outcome is unknown. */
  readonly returnedAt: number;
}

/** Sentinel for a missing operation or return. */
export const NONE = -1;

/**
 * Tracks the operations that may be linearized next. Calls and returns are kept in time order in a doubly linked list.
 * A linearized operation is unlinked, and relinked on backtracking (Knuth's dancing links). The candidates are exactly
 * the operations called before the first remaining return, since any later call must follow the operation that
 * returned. Operations that never return ("open" operations) have a separate list, so that they are tried last.
 *
 * Entry `2 * i` is the call of operation `i`, entry `2 * i + 1` its return.
 */
export class Candidates {
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /** Each entry's index in time order. */
  readonly #rank: Int32Array;
  readonly #isOpen: Uint8Array;
  readonly #completedHead: number;
  readonly #openHead: number;
  readonly #scratch: Uint32Array;

  constructor(operations: readonly Interval[]) {
    const entries = 2 * operations.length;
    this.#completedHead = entries;
    this.#openHead = entries + 1;
    this.#next = new Int32Array(entries + 2);
    this.#previous = new Int32Array(entries + 2);
    this.#rank = new Int32Array(entries);
    this.#isOpen = Uint8Array.from(operations, ({ returnedAt }) => (returnedAt === Infinity ? 1 : 0));
    this.#scratch = new Uint32Array(operations.length + 2);
    this.#link(sortEntries(operations));
  }

  /** The earliest return among the remaining operations; {@link NONE} if all completed operations are linearized. */
  firstReturn(): number {
    let entry = this.#next[this.#completedHead]!;
    while (entry !== this.#completedHead && (entry & 1) === 0) entry = this.#next[entry]!;
    return entry === this.#completedHead ? NONE : entry;
  }

  /** An entry's index in time order. */
  rankOf(entry: number): number {
    return entry === NONE ? Infinity : this.#rank[entry]!;
  }

  /** Whether the outcome of an operation is unknown. */
  isOpen(operation: number): boolean {
    return this.#isOpen[operation] === 1;
  }

  /** Whether a remaining operation was called before `firstReturn`. */
  isCandidate(operation: number, firstReturn: number): boolean {
    return this.#rank[2 * operation]! < this.#rank[firstReturn]!;
  }

  /** The first candidate that was called before `firstReturn`; {@link NONE} if there is none. */
  first(firstReturn: number): number {
    return this.#from(this.#next[this.#completedHead]!, firstReturn);
  }

  /** The candidate to try after `operation`. */
  nextAfter(operation: number, firstReturn: number): number {
    const entry = this.#next[2 * operation]!;
    return this.#isOpen[operation] === 1 ? this.#fromOpen(entry, firstReturn) : this.#from(entry, firstReturn);
  }

  /** Removes an operation that has been linearized. */
  take(operation: number): void {
    this.#unlink(2 * operation);
    if (this.#isOpen[operation] === 0) this.#unlink(2 * operation + 1);
  }

  /** Restores the most recently removed operation. */
  putBack(operation: number): void {
    if (this.#isOpen[operation] === 0) this.#relink(2 * operation + 1);
    this.#relink(2 * operation);
  }

  /**
   * The memoization key of a search node: the model state, the first return, and the candidates. These determine the
   * linearized operations, which are those called before that return and not listed. The key replaces the usual bit
   * set, and its length depends on the number of overlapping operations, not on the history's length. The array is
   * valid until the next call.
   */
  configuration(state: number, firstReturn: number): { readonly words: Uint32Array; readonly length: number } {
    const words = this.#scratch;
    words[0] = state;
    words[1] = firstReturn;
    let length = 2;
    for (let at = this.first(firstReturn); at !== NONE; at = this.nextAfter(at, firstReturn)) words[length++] = at;
    return { words, length };
  }

  #from(entry: number, firstReturn: number): number {
    if (entry !== firstReturn) return entry >> 1;
    return this.#fromOpen(this.#next[this.#openHead]!, firstReturn);
  }

  #fromOpen(entry: number, firstReturn: number): number {
    return entry === this.#openHead || this.#rank[entry]! > this.#rank[firstReturn]! ? NONE : entry >> 1;
  }

  #link(order: readonly number[]): void {
    let [lastCompleted, lastOpen] = [this.#completedHead, this.#openHead];
    for (const [rank, entry] of order.entries()) {
      this.#rank[entry] = rank;
      if (this.#isOpen[entry >> 1] === 1) lastOpen = this.#join(lastOpen, entry);
      else lastCompleted = this.#join(lastCompleted, entry);
    }
    this.#join(lastCompleted, this.#completedHead);
    this.#join(lastOpen, this.#openHead);
  }

  #join(entry: number, next: number): number {
    this.#next[entry] = next;
    this.#previous[next] = entry;
    return next;
  }

  #unlink(entry: number): void {
    this.#next[this.#previous[entry]!] = this.#next[entry]!;
    this.#previous[this.#next[entry]!] = this.#previous[entry]!;
  }

  #relink(entry: number): void {
    this.#next[this.#previous[entry]!] = entry;
    this.#previous[this.#next[entry]!] = entry;
  }
}

/** Sorts calls and returns by time. On a tie calls come first, so that the operations count as concurrent. */
function sortEntries(operations: readonly Interval[]): number[] {
  const timeOf = (entry: number): number =>
    (entry & 1) === 0 ? operations[entry >> 1]!.calledAt : operations[entry >> 1]!.returnedAt;
  const entries: number[] = [];
  for (const [i, { returnedAt }] of operations.entries()) {
    entries.push(2 * i);
    if (returnedAt !== Infinity) entries.push(2 * i + 1);
  }
  return entries.sort((a, b) => timeOf(a) - timeOf(b) || (a & 1) - (b & 1) || a - b);
}
