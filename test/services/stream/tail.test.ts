import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { StreamLink } from '../../../src/services/stream/link.ts';
import { Cursor } from '../../../src/services/stream/cursor.ts';
import { Log } from '../../../src/services/stream/log.ts';
import { Tail } from '../../../src/services/stream/tail.ts';
import { range } from '../jobs/world.ts';
import { infoOf } from './samples.ts';

function open() {
  const clock = new VirtualClock();
  const unwatch = vi.fn();
  const bounds = vi.fn(async () => [4, 5, 6].map((end) => ({ end })));
  const engine = { name: 'the engine', caps: { wakes: false }, async close() {}, watch: () => unwatch, bounds };
  const tail = new Tail(new StreamLink(engine as never, { clock, pollMs: 100 }), infoOf());
  const follow = () => {
    const wake = vi.fn();
    return { wake, leave: tail.follow({ offsets: new Map(range(3).map((partition) => [partition, 5])), wake }) };
  };
  return { clock, unwatch, bounds, follow };
}

it("polling wakes a reader for each partition whose end differs from the reader's offset", async () => {
  const { clock, follow } = open();
  const { wake } = follow();
  await clock.run(150);
  expect(wake.mock.calls).toEqual([
    [0, 4],
    [2, 6],
  ]);
});

it('polling stops when the last reader leaves, and restarts for a new reader', async () => {
  const { clock, unwatch, bounds, follow } = open();
  for (const { leave } of range(3).map(follow)) {
    await clock.run(110);
    leave();
  }
  await clock.run(500);
  expect(bounds).toHaveBeenCalledTimes(3);
  expect(unwatch).toHaveBeenCalledOnce();
  follow();
  await clock.run(110);
  expect(bounds).toHaveBeenCalledTimes(4);
});

it.each([
  [[3, 3], 1],
  [[4], 2],
  [[2], 2],
  [[undefined, 3], 2],
  [[3, undefined], 2],
])('notifications of end offsets %j during a read that ends at 3 cause %i read(s) in total', async (ends, count) => {
  const clock = new VirtualClock();
  const read = vi.fn(async () => {
    if (read.mock.calls.length === 1) for (const end of ends) cursor.wake(0, end);
    return { records: [], next: 3, end: 3 };
  });
  const engine = { name: 'the engine', caps: { wakes: false }, async close() {}, read };
  const log = new Log(new StreamLink(engine as never, { clock }), 'orders', {});
  const opened = { info: infoOf(), tail: { follow: () => () => {} } };
  const cursor: Cursor = new Cursor(log, opened as never, new Map([[0, 0]]), () => {});
  const { signal } = new AbortController();
  void cursor.next(signal).then(() => cursor.next(signal));
  await clock.run(10);
  expect(read).toHaveBeenCalledTimes(count);
});
