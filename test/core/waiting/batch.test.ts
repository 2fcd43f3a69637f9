import { expect, it } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { Batch, sleep } from '../../../src/core/waiting/index.ts';

it('Batch fills each batch up to the weight limit in order, and sends an oversized item alone', async () => {
  const batches: (readonly number[])[] = [];
  const options = { clock: new VirtualClock(), weightOf: (item: number) => item };
  const batch = new Batch<number>(7, async (items) => void batches.push(items), options);
  await Promise.all([3, 4, 1, 9, 2, 2, 4].map((item) => batch.add(item)));
  expect(batches).toEqual([[3, 4], [1], [9], [2, 2], [4]]);
});

it('Batch runs one batch at a time, and resolves each item when its batch completes', async () => {
  const clock = new VirtualClock();
  const batch = new Batch<string>(2, () => sleep(clock, 10));
  const doneAt: number[] = [];
  for (const items of ['abcd', 'e']) {
    for (const item of items) void batch.add(item).then(() => doneAt.push(clock.now()));
    await clock.run(100);
  }
  expect(doneAt).toEqual([10, 20, 20, 30, 110]);
});
