/** An ordering constraint: `before` must be linearized before `after`. */
export type Pair = readonly [before: number, after: number];

/** Tracks ordering constraints between operations, beyond those implied by call and return times. */
export class Precedence {
  readonly #followers: readonly (readonly number[])[];
  /** For each operation, the number of its predecessors that are not linearized yet. */
  readonly #waitsFor: Int32Array;

  constructor(operations: number, pairs: readonly Pair[]) {
    const followers = Array.from({ length: operations }, (): number[] => []);
    this.#waitsFor = new Int32Array(operations);
    for (const [before, after] of pairs) {
      followers[before]!.push(after);
      this.#waitsFor[after]!++;
    }
    this.#followers = followers;
  }

  /** Whether all predecessors of an operation are linearized. */
  isFree(operation: number): boolean {
    return this.#waitsFor[operation] === 0;
  }

  /** Marks an operation as linearized. Linear in the number of its successors. */
  take(operation: number): void {
    for (const follower of this.#followers[operation]!) this.#waitsFor[follower]!--;
  }

  /** Reverses `take`. */
  putBack(operation: number): void {
    for (const follower of this.#followers[operation]!) this.#waitsFor[follower]!++;
  }
}
