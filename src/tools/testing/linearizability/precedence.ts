/** An ordering constraint: `before` must be linearized before `after`. */
export type PrecedencePair = readonly [before: number, after: number];

/** Tracks ordering constraints between operations, beyond those implied by call and return times. */
export class Precedence {
  readonly #successors: readonly (readonly number[])[];
  /** For each operation, the number of its predecessors that are not linearized yet. */
  readonly #pendingPredecessors: Int32Array;

  constructor(operations: number, pairs: readonly PrecedencePair[]) {
    const successors = Array.from({ length: operations }, (): number[] => []);
    this.#pendingPredecessors = new Int32Array(operations);
    for (const [before, after] of pairs) {
      successors[before]!.push(after);
      this.#pendingPredecessors[after]!++;
    }
    this.#successors = successors;
  }

  /** Whether all predecessors of an operation are linearized. */
  isReady(operation: number): boolean {
    return this.#pendingPredecessors[operation] === 0;
  }

  /** Marks an operation as linearized. Linear in the number of its successors. */
  take(operation: number): void {
    for (const successor of this.#successors[operation]!) this.#pendingPredecessors[successor]!--;
  }

  /** Reverses `take`. */
  putBack(operation: number): void {
    for (const successor of this.#successors[operation]!) this.#pendingPredecessors[successor]!++;
  }
}
