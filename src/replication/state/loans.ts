import { equalBytes, isBytes } from '../../base/core/bytes.js';
import { keptValue } from './collections/kept-value.js';
import { copyOf } from './seal.js';

/** A collection whose byte values are copied on read. A position is a map key, or a sequence number in a queue. */
export interface Lender<Place = unknown, V = unknown> {
  storedAt(place: Place): V | undefined;
  /** Stores new sealed values, and records the changes. Order and expiry are preserved. */
  replace(values: ReadonlyMap<Place, V>): void;
}

interface Loan {
  readonly lender: Lender;
  readonly place: unknown;
  readonly copy: unknown;
}

/**
 * Copies the values with byte arrays that one command reads, so that rollback and open snapshots keep the original
 * bytes. In-place changes to the copies are written back when the command ends.
 */
export class Loans {
  /** Keyed by the stored value. */
  readonly #loans = new Map<object, Loan>();

  /** Returns the same copy on each read, so that the command sees its own changes. */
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

/** Whether a copy was modified. Only byte arrays can change, since everything else is frozen. */
function isChanged(stored: unknown, copy: unknown): boolean {
  if (typeof stored !== 'object' || stored === null) return false;
  if (isBytes(copy)) return copy.length > 0 && !equalBytes(stored as Uint8Array, copy); // a transferred buffer is empty
  return Object.entries(stored).some(([key, part]) => isChanged(part, (copy as Record<string, unknown>)[key]));
}
