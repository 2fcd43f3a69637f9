import { expect, it } from 'vitest';
import { Sale } from '../../../examples/playground/lock/sale.js';

/** Pauses the owner of the lock until the other one has sold tickets, and lets both go on. */
async function pauseOwner(fenced: boolean, pausedMs = 6000): Promise<Sale> {
  const sale = Sale.open(['Ann', 'Ben'], fenced);
  const run = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 16) await sale.run(16);
  };
  await run(2500);
  const owner = sale.spans.findLast(({ type }) => type === 'lock')!.seller;
  sale.togglePause(owner);
  await run(pausedMs);
  sale.togglePause(owner);
  await run(3000);
  return sale;
}

it('loses sales when the owner of a lock is paused, and nobody checks tokens', async () => {
  const sale = await pauseOwner(false);
  expect(sale.writes.filter(({ overwrote }) => overwrote)).toHaveLength(1);
  expect(sale.left).toBeGreaterThan(sale.shouldBeLeft);
});

// The other one has the lock, has read and not written yet, or has written already.
it.each([2500, 3000, 3500, 4000, 6000])(
  'loses no sale when tokens are checked, after a pause of %i ms',
  async (pausedMs) => {
    const sale = await pauseOwner(true, pausedMs);
    expect(sale.writes.filter(({ left }) => left === null)).toHaveLength(1);
    expect(sale.left).toBe(sale.shouldBeLeft);
  },
);
