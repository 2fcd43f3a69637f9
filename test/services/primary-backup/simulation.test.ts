import { describe, expect, it } from 'vitest';
import { seedsFor } from '../../support/budget.ts';
import { runSeed } from './simulation-setup.ts';

describe('a primary and its backups in simulation', () => {
  it('keep every invariant under random faults, and end up in sync', () => {
    const runs = seedsFor(2, 20).map(runSeed);
    expect(runs.reduce((sum, { committed }) => sum + committed, 0)).toBeGreaterThan(10 * runs.length);
  });
});
