import { expect, it } from 'vitest';
import { Simulation } from './simulation-fixtures.js';

it('does the same in two runs of a seed', async () => {
  const [first, second] = [new Simulation(7), new Simulation(7)];
  await first.play();
  await second.play();
  expect(second.terms).toEqual(first.terms);
});
