import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Reporter } from '../../../src/core/report.ts';
import { internalsOf } from '../../../src/host/log/node-internals.ts';
import { CapacityMonitor } from '../../../src/replication/state/capacity.ts';
import { addDiskGauge } from '../../../src/replication/state/node/disk-gauge.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

it.each([
  [3, 10, false],
  [1, 10, true],
  [50, 333, false],
  [4, 333, true],
])('with %i of %i GB free, a disk is nearly full: %s', (free, blocks, isNearlyFull) => {
  const statfs = vi
    .spyOn(fs, 'statfsSync')
    .mockReturnValue({ frsize: 1e9, blocks, bfree: free, bavail: free } as never);
  syncBuiltinESMExports();
  onTestFinished(() => {
    statfs.mockRestore();
    syncBuiltinESMExports();
  });
  const replica = { node: {}, capacity: new CapacityMonitor('a', new VirtualClock(), new Reporter({})) };
  addDiskGauge(replica, 'data');
  expect(replica.capacity.read()).toMatchObject([{ used: (blocks - free) * 1e9, limit: blocks * 1e9, isNearlyFull }]);
});

it('a disk is measured in fragments if their size differs from the block size', () => {
  const stats = { bsize: 2560, frsize: 10, blocks: 9, bfree: 5, bavail: 3 };
  const statfs = vi.spyOn(fs, 'statfsSync').mockReturnValue(stats as never);
  syncBuiltinESMExports();
  onTestFinished(() => {
    statfs.mockRestore();
    syncBuiltinESMExports();
  });
  const replica = { node: {}, capacity: new CapacityMonitor('a', new VirtualClock(), new Reporter({})) };
  addDiskGauge(replica, 'data');
  expect(replica.capacity.read()).toMatchObject([{ used: 40, limit: 70 }]);
});

function gaugeOn(stats: () => object) {
  const statfs = vi.spyOn(fs, 'statfsSync').mockImplementation(stats as never);
  syncBuiltinESMExports();
  onTestFinished(() => {
    statfs.mockRestore();
    syncBuiltinESMExports();
  });
  const replica = { node: {}, capacity: new CapacityMonitor('a', new VirtualClock(), new Reporter({})) };
  addDiskGauge(replica, 'data');
  return { capacity: replica.capacity, internals: internalsOf(replica.node) };
}

it.each([
  [60, false],
  [59, true],
])('with %i bytes free and 30 reserved for streams, a disk is nearly full: %s', (free, isNearlyFull) => {
  const { capacity, internals } = gaugeOn(() => ({ frsize: 1, blocks: 100, bfree: free, bavail: free }));
  internals.diskGuard = { reserveOf: () => 30, isLow: () => false };
  expect(capacity.read()).toMatchObject([{ resource: 'disk', isNearlyFull }]);
});

it('a node measures the current usage of its disk', () => {
  let free = 9;
  const { internals } = gaugeOn(() => ({ frsize: 10, blocks: 9, bfree: free, bavail: free }));
  free = 2;
  expect(internals.measureDisk!()).toEqual({ used: 70, limit: 90 });
});

it.each([
  ['reports no blocks', () => ({ frsize: 10, blocks: 0, bfree: 0, bavail: 0 })],
  [
    'fails',
    () => {
      throw new Error('ENOSYS');
    },
  ],
])('a disk has no measurement if the file system %s', (_, stats) => {
  const { capacity, internals } = gaugeOn(stats);
  expect([capacity.read(), internals.measureDisk!()]).toEqual([[], null]);
});
