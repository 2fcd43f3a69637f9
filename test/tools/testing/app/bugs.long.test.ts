import { exploreFaults } from 'quorate/app/testing';
import { expect, it } from 'vitest';
import { bugs, scenarioOf } from './bugs.ts';

it.each(Object.keys(bugs))('`exploreFaults` finds no failure in the fixed version of %s', async (name) => {
  const { covered } = await exploreFaults(scenarioOf(name, true), { maxRuns: 24 });
  expect(covered).toBeGreaterThan(0);
});
