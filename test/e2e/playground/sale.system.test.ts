import { expect, it } from 'vitest';
import { Sale } from '../../../examples/playground/lock/sale.ts';

/** Pauses the lock's owner for `pausedMs`, so that the other seller takes over, and then resumes it. */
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

it('the sale demo loses a sale if the lock owner is paused and fencing tokens are not checked', async () => {
  const sale = await pauseOwner(false);
  expect(sale.writes.filter(({ overwrote }) => overwrote)).toHaveLength(1);
  expect(sale.left).toBeGreaterThan(sale.shouldBeLeft);
});

// Depending on the pause, the other seller has acquired the lock, has read but not yet written, or has already written.
it.each([2500, 3000, 3500, 4000, 6000])(
  'the sale demo loses no sale after a pause of %i ms if fencing tokens are checked',
  async (pausedMs) => {
    const sale = await pauseOwner(true, pausedMs);
    expect(sale.writes.filter(({ left }) => left === null)).toHaveLength(1);
    expect(sale.left).toBe(sale.shouldBeLeft);
  },
);
