import { expect, it } from 'vitest';
import { seedsFor } from '../../../support/budget.ts';
import { runShop } from './shop.ts';

it.each(seedsFor(5, 1000))(
  "the shop's orders, charges and stock stay consistent under faults, with seed %i",
  async (seed) => {
    const run = () => runShop({ seed, ms: 30_000 });
    await run().catch(async (error: Error) => {
      await expect(run(), 'the failure does not repeat').rejects.toThrow(error.message);
      throw error;
    });
  },
);

it('finds and replays the double charge caused by a fresh idempotency key per attempt', async () => {
  const outcomeOf = (seed: number) => runShop({ seed, ms: 20_000, keyOf: () => crypto.randomUUID() }).catch(String);
  let seed = 0;
  let outcome = '';
  while (seed < 30 && !outcome.includes('charged twice')) outcome = await outcomeOf(++seed);
  expect(outcome).toContain('an order was charged twice');
  expect(outcome).toContain(`in the simulation with seed ${seed},`);
  expect(await outcomeOf(seed)).toBe(outcome);
});
