import { describe, expect, it } from 'vitest';
import { isThorough } from '../../support/budget.ts';
import { CALL_DURATIONS } from '../traffic/harness.ts';
import { FAULTS, SagaFleet } from './saga-fleet.ts';

// A scenario lasts 15 steps, which must span many of the 10 ms intervals in which wakes are batched.
const durations = CALL_DURATIONS.map((ms) => Math.max(ms, 10));
const grid = (isThorough ? durations : durations.slice(0, 2)).flatMap((stepMs) =>
  (isThorough ? [2, 10] : [2]).map((workers) => ({ stepMs, workers })),
);

describe.each(grid)('$workers coordinators with steps of $stepMs ms', (options) => {
  it.each([0.2, 0.7])(
    'run each step once and report no errors when the load is %d times their capacity',
    async (load) => {
      const fleet = new SagaFleet(options);
      expect(await fleet.offer(load)).toBeGreaterThan(0.8);
      expect([await fleet.settle(), fleet.repeats, fleet.reports]).toEqual([0, 0, 0]);
    },
  );

  it.each([2, 10])('keep their throughput when the load is %d times their capacity', async (load) => {
    const fleet = new SagaFleet(options);
    expect(await fleet.offer(load)).toBeGreaterThan(0.7);
    expect(fleet.repeats).toBe(0);
  });

  it.each(FAULTS)(
    'continue while one coordinator has the fault %s, and recover within six lease periods',
    async (fault) => {
      const fleet = new SagaFleet(options);
      fleet.processes[0]!.fault = fault;
      // Slots stay idle between batches of wakes, which matters if steps are as short as that interval.
      expect(await fleet.offer(0.4)).toBeGreaterThan(options.stepMs > 10 ? 0.7 : 0.5);
      const healed = Object.assign(fleet.processes[0]!, { fault: undefined });
      expect(await fleet.settle()).toBe(0);
      expect(fleet.repeats).toBeLessThan(5);
      for (const process of fleet.processes) process.handled = 0;
      expect(await fleet.offer(1)).toBeGreaterThan(0.7);
      expect(healed.handled).toBeGreaterThan(fleet.processes[1]!.handled / 2);
    },
  );
});
