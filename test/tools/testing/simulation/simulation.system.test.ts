import { expect, it } from 'vitest';
import { busyRun } from './simulation-setup.ts';

it('a simulation produces the same trace for the same seed, and different traces for other seeds', () => {
  const traces = [1, 1, 2, 3].map((seed) => busyRun(seed).simulation.trace);
  expect(traces[0]).toBe(traces[1]);
  expect(new Set(traces).size).toBe(3);
});
