import { getHeapStatistics } from 'node:v8';
import { oldSpaceOf, ownHeap, usableHeapBytes, type Heap } from '../../../replication/state/node/heap.js';
import type { HeapRoom } from '../embedded/size-limit.js';
import { MAX_BYTES } from '../embedded/write.js';

const MIB = 1024 ** 2;

/** What a member takes without any data. */
const PROGRAM_BYTES = 16 * MIB;

/** Makes a function that measures how far this process is from using three quarters of its heap. Garbage counts as used. */
export function heapRoom(): HeapRoom {
  const usable = usableHeapBytes();
  return () => usable - getHeapStatistics().used_heap_size;
}

/** The default of `maxBytes`: a quarter of what a heap has for data. */
export function defaultMaxBytes(heap: Heap = ownHeap()): number {
  const quarter = Math.floor((oldSpaceOf(heap) - PROGRAM_BYTES) / 4 / MIB) * MIB;
  return Math.min(Math.max(quarter, MIB), MAX_BYTES);
}
