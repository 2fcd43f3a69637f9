/** Derives the size limit of an embedded store from the size of the V8 heap. */
import { getHeapStatistics } from 'node:v8';
import {
  oldSpaceBytes,
  currentHeapSettings,
  usableHeapBytes,
  type HeapSettings,
} from '../../../replication/state/node/heap.ts';
import type { HeapHeadroom } from '../embedded/size-limit.ts';
import { MAX_BYTES } from '../embedded/write.ts';

const MIB = 1024 ** 2;

/** The heap that a member uses without any data. */
const PROGRAM_BYTES = 16 * MIB;

/**
 * Returns a function that measures the bytes left until this process uses three quarters of its heap. Garbage counts as
 * used.
 */
export function createHeapMeter(): HeapHeadroom {
  const usable = usableHeapBytes();
  return () => usable - getHeapStatistics().used_heap_size;
}

/** The default of `maxBytes`: a quarter of the heap that is available for data. */
export function defaultMaxBytes(heap: HeapSettings = currentHeapSettings()): number {
  const quarter = Math.floor((oldSpaceBytes(heap) - PROGRAM_BYTES) / 4 / MIB) * MIB;
  return Math.min(Math.max(quarter, MIB), MAX_BYTES);
}
