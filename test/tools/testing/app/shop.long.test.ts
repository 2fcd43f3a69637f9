import { expect, it } from 'vitest';
import { seedsFor } from '../../../support/budget.js';
import { runShop } from './shop.js';

it.each(seedsFor(5, 1000))('the books of the shop agree after faults, with seed %i', async (seed) => {
  const run = () => runShop({ seed, ms: 30_000 });
  await run().catch(async (error: Error) => {
    await expect(run(), 'the failure does not repeat').rejects.toThrow(error.message);
    throw error;
  });
});

it('finds the double charge of a new idempotency key for each attempt, and replays it', async () => {
  const outcomeOf = (seed: number) => runShop({ seed, ms: 20_000, keyOf: () => crypto.randomUUID() }).catch(String);
  let seed = 0;
  let outcome = '';
  while (seed < 30 && !outcome.includes('charged twice')) outcome = await outcomeOf(++seed);
  expect(outcome).toContain('an order was charged twice');
  expect(outcome).toContain(`in the simulation with seed ${seed},`);
  expect(await outcomeOf(seed)).toBe(outcome);
});
