import { expect, it } from 'vitest';
import { budget, seedsFor } from '../../../support/budget.ts';
import { CONFIGURATIONS, OutcomeSimulation, type Configuration } from './outcome-simulation.ts';

it.each(Object.keys(CONFIGURATIONS) as Configuration[])(
  'every outcome that %s reports matches the committed data, despite faults and retries on any node',
  async (configuration) => {
    for (const seed of seedsFor(2, 250)) {
      const { committed, violations } = await new OutcomeSimulation(configuration, seed).run();
      expect(violations, `seed ${seed}`).toEqual([]);
      expect(committed).toBeGreaterThan(10);
    }
  },
  budget(30_000, 600_000),
);

it.each(Object.keys(CONFIGURATIONS) as Configuration[])(
  'no call and no node guesses an outcome in %s, while nodes forget their transactions',
  async (configuration) => {
    for (const seed of seedsFor(2, 250)) {
      const { committed, violations } = await new OutcomeSimulation(configuration, seed, true).run();
      expect(violations, `seed ${seed}`).toEqual([]);
      expect(committed).toBeGreaterThan(10);
    }
  },
  budget(30_000, 600_000),
);
