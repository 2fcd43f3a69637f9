import { expect, it } from 'vitest';
import { busyRun } from './simulation-setup.js';

it('does the same for the same seed, and something else for another', () => {
  const traces = [1, 1, 2, 3].map((seed) => busyRun(seed).simulation.trace);
  expect(traces[0]).toBe(traces[1]);
  expect(new Set(traces).size).toBe(3);
});
