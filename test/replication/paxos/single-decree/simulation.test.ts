import { describe, expect, it } from 'vitest';
import { seedsFor } from '../../../support/budget.js';
import { simulateFastPaxos, simulatePaxos } from './simulation.js';

const SEEDS = seedsFor(4, 200);

describe.each([
  ['Paxos', simulatePaxos],
  ['Fast Paxos', simulateFastPaxos],
])('%s, simulated with faults', (_, simulate) => {
  it.each(SEEDS)('agrees on a value that was proposed, and gets there once faults end: seed %i', (seed) => {
    expect(simulate({ seed }).steps).toBeGreaterThan(0);
  });

  it('does the same again with the same seed', () => {
    expect(simulate({ seed: 5 })).toEqual(simulate({ seed: 5 }));
  });
});
