import { describe, expect, it } from 'vitest';
import { runSeed } from './simulation-setup.js';

describe('a primary and its backups in simulation', () => {
  it('do the same for the same seed, and something else for another', () => {
    expect(runSeed(7).trace).toBe(runSeed(7).trace);
    expect(runSeed(7).trace).not.toBe(runSeed(8).trace);
  });
});
