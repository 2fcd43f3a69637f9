import { describe, expect, it } from 'vitest';
import { isThorough } from '../../support/budget.ts';
import { CALL_DURATIONS } from '../traffic/harness.ts';
import { FAULTS, Fleet } from './fleet.ts';

const grid = CALL_DURATIONS.flatMap((jobMs) =>
  (isThorough ? [2, 10] : [2]).flatMap((workers) => [0, 20].map((prefetch) => ({ jobMs, workers, prefetch }))),
);

describe.each(grid)('$workers workers with jobs of $jobMs ms and a prefetch of $prefetch', (options) => {
  it.each([0.1, 0.7])(
    'run each job once and report no errors when the load is %d times their capacity',
    async (load) => {
      const fleet = new Fleet(options);
      expect(await fleet.offer(load)).toBeGreaterThan(0.85);
      expect([await fleet.settle(), fleet.repeats, fleet.reports]).toEqual([0, 0, 0]);
    },
  );

  it.each([2, 10])('keep their throughput when the load is %d times their capacity', async (load) => {
    const fleet = new Fleet(options);
    expect(await fleet.offer(load)).toBeGreaterThan(0.7);
    expect([fleet.repeats, fleet.reports]).toEqual([0, 0]);
  });

  it.each(FAULTS)('continue while one worker has the fault %s, and recover within a minute', async (fault) => {
    const fleet = new Fleet(options);
    fleet.processes[0]!.fault = fault;
    expect(await fleet.offer(0.4)).toBeGreaterThan(0.7);
    const healed = Object.assign(fleet.processes[0]!, { fault: undefined });
    expect(await fleet.settle()).toBe(0);
    expect(fleet.repeats).toBeLessThan(5);
    for (const process of fleet.processes) process.handled = 0;
    expect(await fleet.offer(1)).toBeGreaterThan(0.7);
    expect(healed.handled).toBeGreaterThan(fleet.processes[1]!.handled / 2);
  });
});
