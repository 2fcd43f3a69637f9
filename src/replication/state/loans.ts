import { equalBytes, isBytes } from '../../base/core/bytes.js';
import { keptValue } from './collections/kept-value.js';
import { copyOf } from './seal.js';

/** A collection that gives its values to commands. A place is a key, or a number in a queue. */
export interface Lender<Place = unknown, V = unknown> {
  storedAt(place: Place): V | undefined;
  /** Replaces values by sealed ones, and notes the changes. Order and expiry stay. */
  replace(values: ReadonlyMap<Place, V>): void;
}

interface Loan {
  readonly lender: Lender;
  readonly place: unknown;
  readonly copy: unknown;
}

/**
 * The values with bytes that one command has read. It works on copies, so that undo and open snapshots keep the old bytes.
 * What it changes in place is stored when it ends.
 */
export class Loans {
  /** By the stored value. */
  readonly #loans = new Map<object, Loan>();

  /** The same copy each time, so that the command reads its own changes. */
  lend<V extends object>(stored: V, lender: Lender, place: unknown): V {
    if (!this.#loans.has(stored)) {
      const own = Array.isArray(place) ? copyOf(place) : place; // the command may reuse its tuple
      this.#loans.set(stored, { lender, place: own, copy: copyOf(stored) });
    }
    return this.#loans.get(stored)!.copy as V;
  }

  /** Stores the changed copies, except where the command has replaced or removed the value. Returns whether there were any. */
  writeBack(): boolean {
    const changed = new Map<Lender, Map<unknown, unknown>>();
    for (const [stored, { lender, place, copy }] of this.#loans) {
      if (lender.storedAt(place) !== stored || !isChanged(stored, copy)) continue;
      if (!changed.has(lender)) changed.set(lender, new Map());
      changed.get(lender)!.set(place, keptValue(copy));
    }
    for (const [lender, values] of changed) lender.replace(values);
    return changed.size > 0;
  }
}

/** Only bytes can differ: all else is frozen. */
function isChanged(stored: unknown, copy: unknown): boolean {
  if (typeof stored !== 'object' || stored === null) return false;
  if (isBytes(copy)) return copy.length > 0 && !equalBytes(stored as Uint8Array, copy); // empty once it is transferred
  return Object.entries(stored).some(([key, part]) => isChanged(part, (copy as Record<string, unknown>)[key]));
}
