import { describe, expect, it } from 'vitest';
import { budget } from '../../support/budget.ts';
import { contend, RECIPES, semaphoreOf, surviveFault, type LinkFault } from './lock-scenarios.ts';

const durationMs = budget(1000, 10_000);

describe.each(budget([1, 30], [1, 4, 30, 100]))('with callers in %i processes', (processes) => {
  describe.each(Object.entries(RECIPES))('%s', (name, recipe) => {
    it.each([0, 300])(
      'stays over 70 % utilized when the load is ten times its capacity, with a timeout of %i ms',
      async (timeoutMs) => {
        const result = await contend(recipe, { processes, load: 10, timeoutMs, durationMs });
        expect(result.usedCapacity).toBeGreaterThan(0.7);
        expect(result.keysLeft).toBe(0);
        if (name !== 'ReadWriteLock') expect(result.mostHolders).toBeLessThanOrEqual(recipe.permits);
      },
    );
  });

  it('Semaphore grants free permits within a few round trips', async () => {
    const load = { processes, load: 0.1, timeoutMs: 60, durationMs: durationMs / 3 };
    expect((await contend(semaphoreOf(100), load)).usefulShare).toBe(1);
  });

  it.each(budget([1], [1, 2, 10]))('Semaphore uses most of its 20 permits at %i times its capacity', async (load) => {
    const result = await contend(semaphoreOf(20), { processes, load, timeoutMs: 300, durationMs: durationMs / 3 });
    expect(result.usedCapacity).toBeGreaterThan(0.6);
    expect(result.mostHolders).toBeLessThanOrEqual(20);
  });
});

describe.each<LinkFault>(['slow', 'refuses', 'hangs'])('with the fault "%s" on the link of one process', (fault) => {
  describe.each(Object.entries(RECIPES))('%s', (_, recipe) => {
    it.each([0, 300])(
      'keeps being granted during the fault, and recovers within a second, with a timeout of %i ms',
      async (timeoutMs) => {
        const result = await surviveFault(recipe, fault, { timeoutMs, durationMs: 2 * durationMs });
        // A fair lock also gives the slow process its turns. Calls that do not wait leave gaps between holders.
        expect(result.during).toBeGreaterThan(fault === 'slow' ? 0.2 : 0.4);
        expect(result.after).toBeGreaterThan(timeoutMs === 0 ? 0.4 : 0.7);
        expect(result.recoveredShare).toBeGreaterThan(0.1);
      },
    );
  });
});
