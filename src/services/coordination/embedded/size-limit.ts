import type { Warner } from '../../../core/report.ts';
import { MAX_BYTES } from './write.ts';

/** Returns how many more bytes of heap the process may use. */
export type HeapHeadroom = () => number;

const MIB = 1024 ** 2;

/** The memory that one lease uses on the leader. */
const LEASE_BYTES = 400;

/** Returns the memory budget that history, leases and in-flight commands each get, on top of keys and values. */
export function overheadBudget(maxBytes: number): number {
  return Math.max(Math.floor(maxBytes / 4), MIB);
}

/**
 * The size limit of a store member. An explicit limit is fixed. The default is only a safe estimate, so it grows while
 * there is free heap.
 */
export class SizeLimit {
  /** See {@link overheadBudget}. */
  readonly budgetBytes: number;
  readonly #initialMaxBytes: number;
  readonly #warner: Warner;
  readonly #heapHeadroom: HeapHeadroom | undefined;
  /**
   * The current limit. It never decreases. Deleted keys occupy the heap until the next garbage collection, so if the
   * limit shrank with the free heap, writes could still be refused right after keys were deleted.
   */
  #maxBytes: number;

  /** @param heapHeadroom - measures the free heap, so that the limit can grow; without it the limit is fixed */
  constructor(maxBytes: number, warner: Warner, heapHeadroom?: HeapHeadroom) {
    this.budgetBytes = overheadBudget(maxBytes);
    this.#initialMaxBytes = maxBytes;
    this.#maxBytes = maxBytes;
    this.#warner = warner;
    this.#heapHeadroom = heapHeadroom;
  }

  /**
   * Returns the size limit for a store that holds `bytes` and is about to add `growth` bytes. A default limit is first
   * raised if that is needed and heap is free.
   */
  maxBytes(bytes: number, growth = 0): number {
    if (this.#heapHeadroom === undefined) return this.#maxBytes;
    if (bytes > this.#initialMaxBytes)
      this.#warner.warnOnce('store-full', 'large', () => largeStoreWarning(this.#initialMaxBytes));
    // Data replayed from the journal or accepted by another leader can exceed the limit. Raise the limit slightly above
    // the current size, so that small writes such as locks still succeed.
    if (bytes > this.#maxBytes) this.#raiseTo(bytes + MIB);
    // Use only a quarter of the free heap, because small keys occupy several times their counted size.
    if (bytes + growth > this.#maxBytes) this.#raiseTo(bytes + Math.floor(this.#heapHeadroom() / 4));
    return this.#maxBytes;
  }

  /** How far a store that holds `bytes` could grow. */
  reachableBytes(bytes: number): number {
    if (this.#heapHeadroom === undefined) return this.#maxBytes;
    return Math.min(Math.max(this.#maxBytes, bytes + Math.floor(this.#heapHeadroom() / 4)), MAX_BYTES);
  }

  /** Whether a store that has this many leases may grant another. */
  allowsLease(leases: number): boolean {
    return leases < Math.floor(this.budgetBytes / LEASE_BYTES) || (this.#heapHeadroom?.() ?? 0) > 0;
  }

  /** Whether the history may exceed its budget, because enough heap is still free for keys and values. */
  allowsMoreHistory(): boolean {
    return (this.#heapHeadroom?.() ?? 0) > this.#initialMaxBytes;
  }

  #raiseTo(bytes: number): void {
    this.#maxBytes = Math.min(Math.max(this.#maxBytes, bytes), MAX_BYTES);
  }
}

function largeStoreWarning(limit: number): string {
  const problem = `the store holds more than ${limit} bytes, a quarter of the heap`;
  const risk = 'a member may run out of memory while it receives a snapshot';
  return `${problem}, so ${risk}; raise --max-old-space-size, or set maxBytes`;
}
