/** The number of attempts that are remembered. A caller's ids are consecutive, so they fill the slots in turn. */
export const SLOTS = 1 << 14;

/**
 * The latest attempts of calls that have reached this process. A caller does not wait for an answer before it sends its
 * next call, so an attempt is taken only if its predecessor was. Forgetting an attempt is safe: its successor is
 * refused, and sent again when the predecessor has been answered.
 */
export class AttemptLog {
  /** The id of an attempt that was taken, or the negative id of one that was refused. */
  readonly #slots = new Float64Array(SLOTS);

  /** Whether an attempt may be taken: it is no duplicate of a refused one, and its predecessor, if any, was taken. */
  isNext(id: number, after: number): boolean {
    return this.#slots[id % SLOTS] !== -id && (after === 0 || this.wasTaken(after));
  }

  wasTaken(id: number): boolean {
    return this.#slots[id % SLOTS] === id;
  }

  record(id: number, isTaken: boolean): void {
    this.#slots[id % SLOTS] = isTaken ? id : -id;
  }
}
