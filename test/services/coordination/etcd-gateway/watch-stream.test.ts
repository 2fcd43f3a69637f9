import { describe, expect, it, vi } from 'vitest';
import { MAX_KEY_BYTES, MAX_WATCHES } from '../../../../src/services/coordination/etcd-gateway/watch-feed.ts';
import { WatchStream } from '../../../../src/services/coordination/etcd-gateway/watch-stream.ts';
import { create, revisionsIn, setUpWatches, formatResponse, type WatchResponse } from './watch-stream-fixtures.ts';
import { ALL, putOf } from './watch-stream-fixtures.ts';

describe('WatchStream', () => {
  it('sends `created` responses in request order, including for rejected and catch-up watches', async () => {
    const { put, open } = await setUpWatches();
    await put('a', '1');
    const client = open();
    const empty = { range: { from: 'b', to: 'a' } };
    await client.send(create('a', { start: 1 }), create('', empty), create('b', { id: 1n }), create('c'));
    const lines = await client.lines();
    expect(lines).toEqual(['0 created @2', '-1 created canceled @2', '1 created @2', '2 created @2', '0 a2 @2']);
  });

  it('stops sending events to a cancelled watch, and keeps serving other watches', async () => {
    const { put, open } = await setUpWatches();
    const client = open();
    await client.send(create('a'), create('a'), { cancel: 0n }, { cancel: 9n });
    await put('a', '1');
    expect(await client.lines()).toEqual(['0 created @1', '1 created @1', '0 canceled @1', '1 a2 @2']);
  });

  it('omits filtered event types and events before the start revision', async () => {
    const { put, open, leader, cluster } = await setUpWatches();
    const client = open();
    const without = (filter: 'NOPUT' | 'NODELETE') => create('a', { filters: new Set([filter]) });
    await client.send(without('NOPUT'), without('NODELETE'), create('a', { start: 3 }));
    await client.read();
    await put('a', '1');
    await cluster.settled(leader.delete('a'));
    expect(await client.lines()).toEqual(['1 a2 @2', '0 a3 @3', '2 a3 @3']);
  });

  it('does not report a write that was acknowledged before the watch, even on a lagging member', async () => {
    const { put, open, cluster, follower } = await setUpWatches('follower');
    cluster.cut(follower);
    await put('a', '1');
    const client = open();
    await client.send(create('a'));
    cluster.cut(follower, false);
    await cluster.clock.run(3000);
    expect(await client.lines()).toEqual(['0 created @2']);
  });

  it('cancels only the watches whose start revision is compacted', async () => {
    const { put, open, cluster, calls } = await setUpWatches();
    await put('a', '1', '2', '3');
    await cluster.settled(calls.compact(3));
    const client = open();
    await client.send(create('a', { start: 3 }), create('a', { start: 4 }));
    expect((await client.lines()).slice(2)).toEqual(['0 canceled compacted 4 @4', '1 a4 @4']);
  });

  it('cancels a watch when its member missed changes that are now compacted', async () => {
    const { put, open, cluster, calls, follower } = await setUpWatches('follower');
    const client = open();
    await client.send(create('a'));
    cluster.cut(follower);
    await put('a', '1', '2');
    await cluster.settled(calls.compact(3));
    cluster.cut(follower, false);
    await cluster.clock.run(3000);
    expect(await client.lines()).toEqual(['0 created @1', '0 canceled compacted 4 @3']);
  });

  it('refuses an id that is in use, and keeps the first watch', async () => {
    const { put, open } = await setUpWatches();
    const client = open();
    await client.send(create('a', { id: 7n }), create('b', { id: 7n }));
    await put('a', '');
    expect(await client.lines()).toEqual(['7 created @1', '-1 created canceled @1', '7 a2 @2']);
  });

  it("respects each watch's start revision when two watches catch up together", async () => {
    const { put, open, feed } = await setUpWatches();
    await put('a', '1', '2', '3');
    const client = open();
    await client.send(create('b', { start: 2 }), create('a', { start: 4 }));
    vi.spyOn(feed, 'read').mockResolvedValueOnce({ events: [], revision: 2 });
    expect(revisionsIn(await client.read())).toEqual([4]);
  });

  it("cancels all watches when the store's revision rolls back", async () => {
    const { put, open, feed } = await setUpWatches();
    const client = open();
    await client.send(create('a'), create('b'));
    vi.spyOn(feed, 'read').mockResolvedValueOnce({ events: null, revision: 1 });
    await put('c', '');
    expect((await client.lines()).slice(2).sort()).toEqual(['0 canceled compacted 1 @1', '1 canceled compacted 1 @1']);
  });

  it('answers every request passed to `answerAll`, and ends when its last watch is cancelled', async () => {
    const { cluster, feed } = await setUpWatches();
    const answers = new WatchStream(feed, new AbortController().signal).answerAll([
      create('a'),
      'progress',
      { cancel: 0n },
    ]);
    for (const line of ['0 created @1', '-1 @1', '0 canceled @1'])
      expect(formatResponse((await cluster.settled(answers.next())).value as WatchResponse)).toBe(line);
    expect((await answers.next()).done).toBe(true);
  });

  it.each(['head', 'read'] as const)("fails when the feed's `%s` rejects", async (call) => {
    const { cluster, feed } = await setUpWatches();
    vi.spyOn(feed, call).mockRejectedValue(new Error('broken'));
    const answers = new WatchStream(feed, new AbortController().signal).answerAll([create('a')]);
    await expect(cluster.settled(answers.next().then(() => answers.next()))).rejects.toThrow('broken');
  });

  it('shares one store watch among all streams, and closes it with the last stream', async () => {
    const { open, leader } = await setUpWatches();
    const clients = [open(), open()];
    for (const client of clients) await client.send(create('a'), create('b'));
    expect(leader.contents().watches).toBe(1);
    for (const { over } of clients) over.abort();
    expect(leader.contents().watches).toBe(0);
  });
});

describe('prev_kv', () => {
  const previous = (answers: readonly WatchResponse[]) =>
    answers.flatMap(({ events = [] }) => events.map(({ prev_kv: before }) => before?.value));

  it.each(['leader', 'client'] as const)(
    "holds the key's value from before the event's revision, on a %s",
    async (where) => {
      const { put, open, together } = await setUpWatches(where);
      await put('a', '1');
      const client = open();
      await client.send(create('', { ...ALL, start: 1, withPrevious: true }));
      await put('a', '2');
      await together([
        putOf('b'),
        putOf('a', '3'),
        { type: 'delete', range: { from: 'a', to: 'b' }, withPrevious: false },
      ]);
      expect(previous(await client.read())).toEqual([undefined, '1', undefined, '2', '2']);
    },
  );

  it('is still delivered if the history is compacted while the event is queued', async () => {
    const { put, open, feed, cluster, calls } = await setUpWatches();
    const [client, reads] = [open(), vi.spyOn(feed, 'rowBefore')];
    await client.send(create('a', { withPrevious: true }));
    await put('a', '1', '2');
    await cluster.settled(calls.compact(3));
    expect([previous(await client.read()), reads.mock.calls]).toEqual([[undefined, '1'], []]);
  });
});

describe('watch limits', () => {
  it('rejects new watches at `MAX_WATCHES` until a watch is cancelled', async () => {
    const { open, feed } = await setUpWatches();
    for (let left = MAX_WATCHES - 1; left > 0; left--) feed.reserve({ from: '' });
    const client = open();
    await client.send(create('a'), create('b'), { cancel: 0n }, create('b'));
    const answers = await client.read();
    expect(answers.map(formatResponse)).toEqual([
      '0 created @1',
      '-1 created canceled @1',
      '0 canceled @1',
      '1 created @1',
    ]);
    expect(answers[1]!.cancel_reason).toContain(`${MAX_WATCHES} watches`);
  });

  it('rejects new watches when watched keys total `MAX_KEY_BYTES`, until a stream closes', async () => {
    const { open, feed } = await setUpWatches();
    feed.reserve({ from: 'x'.repeat(MAX_KEY_BYTES - 3) });
    const [first, second] = [open(), open()];
    await first.send(create('a'));
    await second.send(create('b'));
    first.over.abort();
    await second.send(create('b'));
    expect(await second.lines()).toEqual(['-1 created canceled @1', '0 created @1']);
  });
});
