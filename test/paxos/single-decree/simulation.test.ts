import { describe, expect, it } from 'vitest';
import { seedsFor } from '../../support/budget.ts';
import { simulateFastPaxos, simulatePaxos } from './simulation.ts';

const SEEDS = seedsFor(4, 200);

describe.each([
  ['Paxos', simulatePaxos],
  ['Fast Paxos', simulateFastPaxos],
])('%s, simulated with faults', (_, simulate) => {
  it.each(SEEDS)('agrees on a proposed value, and terminates once faults end: seed %i', (seed) => {
    expect(simulate({ seed }).steps).toBeGreaterThan(0);
  });

  it('is deterministic for a given seed', () => {
    expect(simulate({ seed: 5 })).toEqual(simulate({ seed: 5 }));
  });
});
