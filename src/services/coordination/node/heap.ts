import { getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';
import type { HeapRoom } from '../embedded/size-limit.js';
import { MAX_BYTES } from '../embedded/write.js';

const MIB = 1024 ** 2;

/** The limit of the heap includes the space for new objects, which holds no data: 48 MiB in Node.js 20, and up to 192 later. */
const YOUNG_BYTES = 192 * MIB;

/** What a member takes without any data. */
const PROGRAM_BYTES = 16 * MIB;

/** What says how large the heap of a process is. */
export interface Heap {
  /** `heap_size_limit` of V8. */
  readonly limitBytes: number;
  /** The options of Node.js; of two the later one holds. */
  readonly flags: string;
  /** `maxOldGenerationSizeMb` of a worker thread. */
  readonly workerMb: number | undefined;
}

function ownHeap(): Heap {
  return {
    limitBytes: getHeapStatistics().heap_size_limit,
    flags: `${process.env['NODE_OPTIONS'] ?? ''} ${process.execArgv.join(' ')}`,
    workerMb: resourceLimits.maxOldGenerationSizeMb,
  };
}

/** The part of the heap that can hold data. */
function oldSpaceOf({ limitBytes, flags, workerMb }: Heap): number {
  const flag = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=([1-9]\d*)/g)].at(-1)?.[1];
  const givenMb = flag === undefined ? workerMb : Number(flag);
  // Where V8 chooses the sizes, a small heap has a small space for new objects.
  const oldBytes = givenMb === undefined ? limitBytes - Math.min(YOUNG_BYTES, limitBytes / 4) : givenMb * MIB;
  return Math.min(oldBytes, limitBytes);
}

/** Makes a function that measures how far this process is from using three quarters of its heap. Garbage counts as used. */
export function heapRoom(): HeapRoom {
  const usable = 0.75 * oldSpaceOf(ownHeap());
  return () => usable - getHeapStatistics().used_heap_size;
}

/** The default of `maxBytes`: a quarter of what a heap has for data. */
export function defaultMaxBytes(heap: Heap = ownHeap()): number {
  const quarter = Math.floor((oldSpaceOf(heap) - PROGRAM_BYTES) / 4 / MIB) * MIB;
  return Math.min(Math.max(quarter, MIB), MAX_BYTES);
}
