import { warner, type LogOptions, type WarnOnce } from '../../../base/core/report.js';
import { MAX_BYTES } from './write.js';

/** Returns how many more bytes of heap the process may use. */
export type HeapRoom = () => number;

const MIB = 1024 ** 2;

/** The memory that one lease uses on the leader. */
const LEASE_BYTES = 400;

/** Returns the memory budget that history, leases and in-flight commands each get, on top of keys and values. */
export function shareOf(maxBytes: number): number {
  return Math.max(Math.floor(maxBytes / 4), MIB);
}

/**
 * The size limit of a store member. An explicit limit is fixed. The default is only a safe estimate, so it grows while
 * there is free heap.
 */
export class SizeLimit {
  /** See {@link overheadBudget}. */
  readonly share: number;
  readonly #first: number;
  readonly #warnOnce: WarnOnce;
  readonly #heapRoom: HeapRoom | undefined;
  /** Never decreases, so that deleting keys frees capacity even before garbage collection. */
  #maxBytes: number;

  /** @param heapRoom - absent for a fixed limit */
  constructor(maxBytes: number, { log }: LogOptions, heapRoom?: HeapRoom) {
    this.share = shareOf(maxBytes);
    this.#first = maxBytes;
    this.#maxBytes = maxBytes;
    this.#warnOnce = warner({ log });
    this.#heapRoom = heapRoom;
  }

  /** The limit for a store that holds `bytes`, and is about to add `growth`. */
  maxBytes(bytes: number, growth = 0): number {
    if (this.#heapRoom === undefined) return this.#maxBytes;
    if (bytes > this.#first) this.#warnOnce('large', 'store-full', () => describeLarge(this.#first));
    // The excess came from the journal or from another leader. Leave some space for locks.
    if (bytes > this.#maxBytes) this.#raiseTo(bytes + MIB);
    // Small keys take several times their counted size.
    if (bytes + growth > this.#maxBytes) this.#raiseTo(bytes + Math.floor(this.#heapRoom() / 4));
    return this.#maxBytes;
  }

  /** How far a store that holds `bytes` could grow. */
  reachableBytes(bytes: number): number {
    if (this.#heapRoom === undefined) return this.#maxBytes;
    return Math.min(Math.max(this.#maxBytes, bytes + Math.floor(this.#heapRoom() / 4)), MAX_BYTES);
  }

  /** Whether a store that has this many leases may grant another. */
  allowsLease(leases: number): boolean {
    return leases < Math.floor(this.share / LEASE_BYTES) || (this.#heapRoom?.() ?? 0) > 0;
  }

  /** Whether the history may exceed its budget, because enough heap is still free for keys and values. */
  allowsMoreHistory(): boolean {
    return (this.#heapRoom?.() ?? 0) > this.#first;
  }

  #raiseTo(bytes: number): void {
    this.#maxBytes = Math.min(Math.max(this.#maxBytes, bytes), MAX_BYTES);
  }
}

function describeLarge(limit: number): string {
  const what = `the store holds more than ${limit} bytes, a quarter of the heap`;
  const risk = 'a member may run out of memory while it receives a snapshot';
  return `${what}, so ${risk}; raise --max-old-space-size, or set maxBytes`;
}
