import { warner, type LogOptions, type WarnOnce } from '../../../base/core/report.js';
import { MAX_BYTES } from './write.js';

/** Measures how many more bytes of its heap the process may use. */
export type HeapRoom = () => number;

const MIB = 1024 ** 2;

/** What a lease takes on its leader. */
const LEASE_BYTES = 400;

/** What each of these may take beside keys and values: former values, leases, and commands that are under way. */
export function shareOf(maxBytes: number): number {
  return Math.max(Math.floor(maxBytes / 4), MIB);
}

/**
 * How much a member of a store may hold. A limit that the user gave is fixed. The default is only an estimate of what
 * is safe, so it gives way while the heap has room.
 */
export class SizeLimit {
  /** See {@link shareOf}. */
  readonly share: number;
  readonly #first: number;
  readonly #warnOnce: WarnOnce;
  readonly #heapRoom: HeapRoom | undefined;
  /** Never falls, so that deleting keys makes room before their memory is collected. */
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
    // These data came from the journal or from another leader. Locks need some room beside them.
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

  /** Whether a store with so many leases may grant another. */
  allowsLease(leases: number): boolean {
    return leases < Math.floor(this.share / LEASE_BYTES) || (this.#heapRoom?.() ?? 0) > 0;
  }

  /** Whether former values may take more than their share. They leave room for the keys and values. */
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
