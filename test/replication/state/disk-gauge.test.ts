import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { expect, it, onTestFinished, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.js';
import { CapacityMonitor } from '../../../src/replication/state/capacity.js';
import { addDiskGauge } from '../../../src/replication/state/node/disk-gauge.js';

it.each([
  [3, 10, false],
  [1, 10, true],
  [50, 333, false],
  [4, 333, true],
])('with %i of %i GB free, a disk is nearly full: %s', (free, blocks, isNearlyFull) => {
  const statfs = vi.spyOn(fs, 'statfsSync').mockReturnValue({ bsize: 1e9, blocks, bfree: free, bavail: free } as never);
  syncBuiltinESMExports();
  onTestFinished(() => {
    statfs.mockRestore();
    syncBuiltinESMExports();
  });
  const replica = { node: {}, capacity: new CapacityMonitor('a', new VirtualClock(), {}) };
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
  const replica = { node: {}, capacity: new CapacityMonitor('a', new VirtualClock(), {}) };
  addDiskGauge(replica, 'data');
  expect(replica.capacity.read()).toMatchObject([{ used: 40, limit: 70 }]);
});
