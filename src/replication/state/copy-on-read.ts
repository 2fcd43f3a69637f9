/**
 * Stored values are frozen, but JavaScript cannot freeze a byte array. So a command gets copies of the bytes that it
 * reads, and it fails if it changes a copy without storing it.
 */
import { equalBytes, isBytes } from '../../core/bytes.ts';
import { copySealed } from './seal.ts';

/**
 * A collection whose byte values are copied on read. A position is a map key, or a sequence number in a
 * queue.
 */
export interface ValueOwner<Position = unknown, V = unknown> {
  storedAt(position: Position): V | undefined;
}

interface ValueCopy {
  readonly owner: ValueOwner;
  readonly position: unknown;
  readonly copy: unknown;
}

/**
 * Copies the values with byte arrays that one command reads, so that rollback and open snapshots keep the original
 * bytes.
 */
export class CopyOnRead {
  /** Keyed by the stored value. */
  readonly #copies = new Map<object, ValueCopy>();

  /** Returns the same copy on each read, so that the command sees its own changes. */
  read<V extends object>(stored: V, owner: ValueOwner, position: unknown): V {
    if (!this.#copies.has(stored)) {
      // Copy a tuple key, which the command may mutate.
      const stablePosition = Array.isArray(position) ? copySealed(position) : position;
      this.#copies.set(stored, { owner, position: stablePosition, copy: copySealed(stored) });
    }
    return this.#copies.get(stored)!.copy as V;
  }

  /** Whether the command has changed a copy, and has neither replaced nor removed the stored value. */
  get hasUnstoredChange(): boolean {
    for (const [stored, { owner, position, copy }] of this.#copies)
      if (owner.storedAt(position) === stored && isChanged(stored, copy)) return true;
    return false;
  }
}

/** Whether a copy was modified. Only byte arrays can change, since everything else is frozen. */
function isChanged(stored: unknown, copy: unknown): boolean {
  if (typeof stored !== 'object' || stored === null) return false;
  if (isBytes(copy)) return copy.length > 0 && !equalBytes(stored as Uint8Array, copy); // a transferred buffer is empty
  return Object.entries(stored).some(([key, part]) => isChanged(part, (copy as Record<string, unknown>)[key]));
}
