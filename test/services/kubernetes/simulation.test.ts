import { expect, it } from 'vitest';
import { budget, FIRST_SEED } from '../../support/budget.ts';
import { Simulation } from './simulation-fixtures.ts';

const SEEDS = Number(process.env['SEEDS'] ?? budget(1, 100));

it(
  'a Lease never has two holders, its tokens increase, and it has a holder once faults stop',
  { timeout: 120_000 + SEEDS * 3000 },
  async () => {
    const terms = { ours: 0, go: 0 };
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const simulation = new Simulation(seed);
      await simulation.play();
      expect(simulation.problems, `seed ${seed}`).toEqual([]);
      for (const term of simulation.terms) terms[term.startsWith('go') ? 'go' : 'ours']++;
    }
    if (process.env['SEEDS'] !== undefined) console.log(terms);
    expect(terms.ours).toBeGreaterThan(3 * SEEDS);
    expect(terms.go).toBeGreaterThan(SEEDS / 2);
  },
);
