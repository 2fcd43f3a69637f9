import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Waiters } from '../../../src/services/shards/waiters.ts';

it('Waiters drops a waiter that has timed out', async () => {
  const clock = new VirtualClock();
  const waiters = new Waiters(clock, 'the shards');
  const look = vi.fn(() => undefined);
  await Promise.all([waiters.until(look, { timeoutMs: 5 }), clock.run(5)]);
  waiters.changed();
  expect(look).toHaveBeenCalledOnce();
});
