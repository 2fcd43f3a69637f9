import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { Feeds } from '../../../../src/services/shards/entities/feeds.ts';
import { POLL_MS } from '../../../../src/services/shards/entities/wire.ts';

const FIRST = { shard: 0, feed: 1, step: 0 };
const WATCH = { ...FIRST, add: ['lobby'], remove: [] };
const NOT_OWNER = expect.objectContaining({ code: 'not-owner' });

function setUp() {
  const clock = new VirtualClock();
  const feeds = new Feeds(clock, 1000);
  feeds.watch('web', WATCH);
  return { clock, feeds };
}

it('gives no messages to the duplicate of a poll, whose answer nobody reads', async () => {
  const { feeds } = setUp();
  await feeds.poll('web', FIRST);
  feeds.publish('lobby', Uint8Array.of(1));
  await expect(feeds.poll('web', FIRST)).rejects.toEqual(NOT_OWNER);
  expect(await feeds.poll('web', { ...FIRST, step: 1 })).toEqual([['lobby', Uint8Array.of(1)]]);
});

it('keeps the messages of a feed when the request that created it arrives again', async () => {
  const { feeds } = setUp();
  feeds.publish('lobby', Uint8Array.of(1));
  expect(() => feeds.watch('web', WATCH)).toThrow(NOT_OWNER);
  expect(await feeds.poll('web', FIRST)).toContainEqual(['lobby', Uint8Array.of(1)]);
});

it('deletes the feed of a process that has stopped polling', async () => {
  const { clock, feeds } = setUp();
  await clock.run(3 * POLL_MS);
  feeds.sweep();
  await expect(feeds.poll('web', FIRST)).rejects.toEqual(NOT_OWNER);
});
