import { syncBuiltinESMExports } from 'node:module';
import v8 from 'node:v8';
import { afterEach, expect, it, vi } from 'vitest';
import { Reporter } from '../../../src/core/report.ts';
import { CapacityMonitor } from '../../../src/replication/state/capacity.ts';
import { oldSpaceBytes, usableHeapBytes, watchHeap } from '../../../src/replication/state/node/heap.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

const MIB = 1024 ** 2;

afterEach(() => {
  vi.unstubAllEnvs().unstubAllGlobals().restoreAllMocks();
  syncBuiltinESMExports();
});

it.each([
  [4288, '', undefined, 4096],
  [400, '--max-old-space-size=0', undefined, 300],
  [400, '', 350, 350],
  [400, '', 4096, 400],
  [400, '--max-old-space-size=64 --max-old-space-size=96 --max_old_space_size=128', 350, 128],
])('a heap of %i MiB with flags "%s" and worker limit %s has %i MiB of old space', (limit, flags, workerMb, old) => {
  expect(oldSpaceBytes({ limitBytes: limit * MIB, flags, workerMb })).toBe(old * MIB);
});

it.each([
  [[], 75],
  [['--max-old-space-size=40'], 30],
])('with 100 MiB in NODE_OPTIONS and the arguments %j, %i MiB are usable', (execArgv, usable) => {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=100');
  vi.spyOn(process, 'execArgv', 'get').mockReturnValue(execArgv);
  expect(usableHeapBytes()).toBe(usable * MIB);
});

/** Watches a heap with two old spaces and a young space, each of `bytes`. */
function watchFakeHeap(bytes: number) {
  const finalizers = new Map<object, () => void>();
  vi.stubGlobal('FinalizationRegistry', function (finalize: () => void) {
    return {
      register: (_target: object, _held: null, token: object) => finalizers.set(token, finalize),
      unregister: (token: object) => finalizers.delete(token),
    };
  });
  const names = ['new_space', 'old_space', 'large_object_space'];
  const spaces = () => names.map((space_name) => ({ space_name, space_used_size: bytes }));
  vi.spyOn(v8, 'getHeapSpaceStatistics').mockImplementation(spaces as never);
  syncBuiltinESMExports();
  const log = vi.fn();
  const monitor = new CapacityMonitor('a', new VirtualClock(), new Reporter({ log }));
  const usedAfterCollection = (remaining: number): number => {
    bytes = remaining;
    const due = [...finalizers.values()];
    finalizers.clear();
    for (const finalize of due) finalize();
    return monitor.read()[0]!.used;
  };
  return { watcher: watchHeap(monitor), monitor, log, usedAfterCollection };
}

it('a full heap causes a warning only after a garbage collection', () => {
  const { monitor, log, usedAfterCollection } = watchFakeHeap(1e12);
  monitor.check();
  expect(log).not.toHaveBeenCalled();
  usedAfterCollection(1e12);
  expect(log).toHaveBeenCalledOnce();
});

it('the old spaces are measured after each garbage collection, until the watcher closes', async () => {
  const { watcher, usedAfterCollection } = watchFakeHeap(1);
  expect([10, 30, 20].map(usedAfterCollection)).toEqual([20, 60, 40]);
  await watcher.close();
  expect(usedAfterCollection(50)).toBe(40);
});
