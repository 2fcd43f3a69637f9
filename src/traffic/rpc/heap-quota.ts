/** Keeps a decoded message within the free heap. Its values can need sixty times the memory of its bytes. */
import { tryOrUndefined } from '../../core/callback-results.ts';
import { QuorateError } from '../../core/errors.ts';
import { measureHeap } from '../../core/system.ts';

const MIB = 1024 ** 2;

/** The estimated memory of an empty object or array. */
export const OBJECT_BYTES = 64;

/** The estimated memory of a `Uint8Array`, without its bytes. */
export const BYTE_ARRAY_BYTES = 4 * OBJECT_BYTES;

/** The memory of a property whose name is new at its position, for which the engine creates a hidden class. */
export const NEW_SHAPE_BYTES = 160;

/** The memory of an object's first name that is a number, for which the engine creates a sparse array. */
export const ELEMENTS_BYTES = 320;

/** A message may always use this much, so that a busy heap refuses no ordinary call. */
const MIN_AVAILABLE_BYTES = 8 * MIB;

/** The share of the free heap that one message may use. The garbage collector needs the rest. */
const SHARE = 3 / 4;

/** How much memory the values of one message may use now; `Infinity` if the platform does not say. */
export function availableHeapBytes(): number {
  const heap = tryOrUndefined(measureHeap);
  return heap === undefined ? Infinity : Math.max(MIN_AVAILABLE_BYTES, SHARE * (heap.limit - heap.used));
}

/** Counts the estimated memory of one message's values. */
export class HeapQuota {
  #spent = 0;
  #available: number | undefined;

  /** @throws QuorateError with code `too-large`, or `overloaded` if an emptier heap would have the space */
  spend(bytes: number): void {
    this.#spent += bytes;
    if (this.#spent <= MIN_AVAILABLE_BYTES || this.#spent <= (this.#available ??= availableHeapBytes())) return;
    const isTemporary = this.#spent < (SHARE * measureHeap()!.limit) / 2;
    const problem = `the values of the message need more than the ${Math.floor(this.#available / MIB)} MiB of free heap`;
    const remedy = `${isTemporary ? 'try again later' : 'send fewer values'}, or raise --max-old-space-size`;
    throw new QuorateError(isTemporary ? 'overloaded' : 'too-large', `${problem}; ${remedy}`);
  }
}
