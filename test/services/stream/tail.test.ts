import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.js';
import { Link } from '../../../src/services/engine-client/link.js';
import { Tail } from '../../../src/services/stream/tail.js';
import { range } from '../jobs/world.js';
import { infoOf } from './samples.js';

function open() {
  const clock = new VirtualClock();
  const unwatch = vi.fn();
  const bounds = vi.fn(async () => [4, 5, 6].map((end) => ({ end })));
  const engine = { name: 'the engine', caps: { wakes: false }, async close() {}, watch: () => unwatch, bounds };
  const tail = new Tail(new Link('Streams', engine, { clock, pollMs: 100 }) as never, infoOf());
  const follow = () => {
    const wake = vi.fn();
    return { wake, leave: tail.follow({ offsets: new Map(range(3).map((partition) => [partition, 5])), wake }) };
  };
  return { clock, unwatch, bounds, follow };
}

it('wakes a reader for the partitions in which it is behind or ahead', async () => {
  const { clock, follow } = open();
  const { wake } = follow();
  await clock.run(150);
  expect(wake.mock.calls).toEqual([[0], [2]]);
});

it('polls until the last reader has left, and again for a new one', async () => {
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
