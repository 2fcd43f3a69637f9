import { expect, it } from 'vitest';
import { Simulation } from './simulation-fixtures.ts';

it('the Lease simulation produces the same terms in two runs with the same seed', async () => {
  const [first, second] = [new Simulation(7), new Simulation(7)];
  await first.play();
  await second.play();
  expect(second.terms).toEqual(first.terms);
});
