import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';

it('`run` still advances while a microtask loop polls the time', async () => {
  const clock = new VirtualClock();
  for (const ms of [1, 2, 3]) clock.after(ms, () => {});
  void clock.run(10);
  for (let turn = 0; turn < 300_000 && clock.now() < 10; turn++) await Promise.resolve();
  expect(clock.now()).toBe(10);
});
