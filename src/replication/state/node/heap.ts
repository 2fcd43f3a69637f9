/** Measures how much of the V8 heap a member uses, so that it can warn before the state outgrows its memory. */
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';
import type { CapacityMonitor } from '../capacity.js';

const MIB = 1024 ** 2;

/**
 * The heap limit includes the young generation, which holds no long-lived data: 48 MiB in Node.js 20, and up to 192 MiB
 * in later versions.
 */
const YOUNG_BYTES = 192 * MIB;

/** The settings that determine the heap size of a process. */
export interface HeapSettings {
  /** `heap_size_limit` of V8. */
  readonly limitBytes: number;
  /** The Node.js command-line options. If an option is repeated, the last value wins. */
  readonly flags: string;
  /** `maxOldGenerationSizeMb` of a worker thread. */
  readonly workerMb: number | undefined;
}

/** The heap settings of this process. */
export function currentHeapSettings(): HeapSettings {
  return {
    limitBytes: getHeapStatistics().heap_size_limit,
    flags: `${process.env['NODE_OPTIONS'] ?? ''} ${process.execArgv.join(' ')}`,
    workerMb: resourceLimits.maxOldGenerationSizeMb,
  };
}

/** The size of the old generation, which holds long-lived data. */
export function oldSpaceBytes({ limitBytes, flags, workerMb }: HeapSettings): number {
  const flag = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=([1-9]\d*)/g)].at(-1)?.[1];
  const configuredMb = flag === undefined ? workerMb : Number(flag);
  // When V8 picks the sizes, a small heap gets a smaller young generation.
  const oldBytes = configuredMb === undefined ? limitBytes - Math.min(YOUNG_BYTES, limitBytes / 4) : configuredMb * MIB;
  return Math.min(oldBytes, limitBytes);
}

/** Three quarters of the heap. The garbage collector needs the rest. */
export function usableHeapBytes(): number {
  return Math.floor(0.75 * oldSpaceBytes(currentHeapSettings()));
}

/**
 * Adds the heap to a member's capacity. It is measured after full garbage collections, so that garbage does not count.
 */
export function watchHeap(monitor: CapacityMonitor): { close(): Promise<void> } {
  const limit = usableHeapBytes();
  const remedy = 'delete data from your state, or raise --max-old-space-size on all members';
  let used = usedOldBytes();
  let isCollected = false;
  // Before the first full collection, `used` includes garbage, so do not report the heap as nearly full.
  monitor.add(() => ({ resource: 'heap', used, limit, remedy, ...(!isCollected && { isNearlyFull: false }) }));
  // Detect full garbage collections with a throwaway object: V8 runs its finalizer only after a full collection.
  const gcRegistry = new FinalizationRegistry(() => {
    [used, isCollected] = [usedOldBytes(), true];
    gcRegistry.register({}, null, monitor);
    monitor.check();
  });
  gcRegistry.register({}, null, monitor);
  return { close: async () => void gcRegistry.unregister(monitor) };
}

function usedOldBytes(): number {
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith('new_'));
  return spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0);
}
