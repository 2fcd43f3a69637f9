/** Measures how much of the V8 heap a member uses, so that it can warn before the state outgrows its memory. */
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';
import { heapFlagsOf, oldSpaceBytes, usedOldBytes, type HeapSettings } from '../../../core/heap-size.ts';
import type { CapacityMonitor } from '../capacity.ts';

export { oldSpaceBytes, type HeapSettings };

/** The heap settings of this process. */
export function currentHeapSettings(): HeapSettings {
  return {
    limitBytes: getHeapStatistics().heap_size_limit,
    flags: heapFlagsOf(process),
    workerMb: resourceLimits.maxOldGenerationSizeMb,
  };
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
  let used = usedOldBytes(getHeapSpaceStatistics());
  let isCollected = false;
  // Before the first full collection, `used` includes garbage, so do not report the heap as nearly full.
  monitor.add(() => ({ resource: 'heap', used, limit, remedy, ...(!isCollected && { isNearlyFull: false }) }));
  // Detect full garbage collections with a throwaway object: V8 runs its finalizer only after a full collection.
  const gcRegistry = new FinalizationRegistry(() => {
    [used, isCollected] = [usedOldBytes(getHeapSpaceStatistics()), true];
    gcRegistry.register({}, null, monitor);
    monitor.check();
  });
  gcRegistry.register({}, null, monitor);
  return { close: async () => void gcRegistry.unregister(monitor) };
}
