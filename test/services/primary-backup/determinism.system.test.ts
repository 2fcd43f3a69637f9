import { describe, expect, it } from 'vitest';
import { runSeed } from './simulation-setup.ts';

describe('a primary and its backups in simulation', () => {
  it('produce the same trace for the same seed, and a different trace for another seed', () => {
    expect(runSeed(7).trace).toBe(runSeed(7).trace);
    expect(runSeed(7).trace).not.toBe(runSeed(8).trace);
  });
});
