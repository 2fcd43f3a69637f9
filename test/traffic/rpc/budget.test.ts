import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.js';
import { Budget } from '../../../src/traffic/rpc/budget.js';

it('the memory budget evicts a stalled call, but not a call that is idle because it waits for more memory', async () => {
  const clock = new VirtualClock();
  const budget = new Budget('receiving', clock, 100);
  const newCall = () => ({ connection: {}, stalled: vi.fn() });
  const [slow, growing, next] = [newCall(), newCall(), newCall()];
  budget.take(slow, 60);
  budget.take(growing, 40);
  const reserved = Promise.all([budget.reserve(growing, 50)!, budget.reserve(next, 10)!]);
  await clock.run(4000);
  budget.recordProgress(slow, 1 << 20);
  await clock.run(8000);
  await reserved;
  expect([slow, growing].map(({ stalled }) => stalled.mock.calls.length)).toEqual([1, 0]);
});
