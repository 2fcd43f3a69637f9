import { describe, expect, it, vi } from 'vitest';
import { seededRandom } from '../../../../src/entries/core.js';
import type { Operation } from '../../../../src/services/coordination/embedded/transaction.js';
import { MAX_KEY_BYTES, MAX_WATCHES } from '../../../../src/services/coordination/etcd-gateway/watch-feed.js';
import { NOTICE_MS, WatchStream } from '../../../../src/services/coordination/etcd-gateway/watch-stream.js';
import { seedsFor } from '../../../budget.js';
import { create, LARGE, revisionsIn, scene, shown, type Heard } from './watch-stream-fixtures.js';

const ALL = { range: { from: '' } };

const putOf = (key: string, value = ''): Operation => ({ type: 'put', key, value, lease: '', withPrevious: false });

describe('a stream of watches', () => {
  it('answers created in the order of the requests, also for refused ones and old revisions', async () => {
    const { put, open } = await scene();
    await put('a', '1');
    const client = open();
    const empty = { range: { from: 'b', to: 'a' } };
    await client.send(create('a', { start: 1 }), create('', empty), create('b', { id: 1n }), create('c'));
    const lines = await client.lines();
    expect(lines).toEqual(['0 created @2', '-1 created canceled @2', '1 created @2', '2 created @2', '0 a2 @2']);
  });

  it('sends nothing for a watch after its cancellation, and goes on with the others', async () => {
    const { put, open } = await scene();
    const client = open();
    await client.send(create('a'), create('a'), { cancel: 0n }, { cancel: 9n });
    await put('a', '1');
    expect(await client.lines()).toEqual(['0 created @1', '1 created @1', '0 canceled @1', '1 a2 @2']);
  });

  it('leaves out what the filters name, and what comes before the start', async () => {
    const { put, open, leader, cluster } = await scene();
    const client = open();
    const without = (filter: 'NOPUT' | 'NODELETE') => create('a', { leftOut: new Set([filter]) });
    await client.send(without('NOPUT'), without('NODELETE'), create('a', { start: 3 }));
    await client.read();
    await put('a', '1');
    await cluster.settled(leader.delete('a'));
    expect(await client.lines()).toEqual(['1 a2 @2', '0 a3 @3', '2 a3 @3']);
  });

  it('does not report a write that was acknowledged before the watch, on a member that lags', async () => {
    const { put, open, cluster, follower } = await scene('follower');
    cluster.cut(follower);
    await put('a', '1');
    const client = open();
    await client.send(create('a'));
    cluster.cut(follower, false);
    await cluster.clock.run(3000);
    expect(await client.lines()).toEqual(['0 created @2']);
  });

  it('cancels only the watches whose start is compacted', async () => {
    const { put, open, cluster, calls } = await scene();
    await put('a', '1', '2', '3');
    await cluster.settled(calls.compact(3));
    const client = open();
    await client.send(create('a', { start: 3 }), create('a', { start: 4 }));
    expect((await client.lines()).slice(2)).toEqual(['0 canceled compacted 4 @4', '1 a4 @4']);
  });

  it('cancels a watch whose member has skipped changes', async () => {
    const { put, open, cluster, calls, follower } = await scene('follower');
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
    const { put, open } = await scene();
    const client = open();
    await client.send(create('a', { id: 7n }), create('b', { id: 7n }));
    await put('a', '');
    expect(await client.lines()).toEqual(['7 created @1', '-1 created canceled @1', '7 a2 @2']);
  });

  it('gives no watch events before its start, when it catches up with an older one', async () => {
    const { put, open, feed } = await scene();
    await put('a', '1', '2', '3');
    const client = open();
    await client.send(create('b', { start: 2 }), create('a', { start: 4 }));
    vi.spyOn(feed, 'read').mockResolvedValueOnce({ events: [], revision: 2 });
    expect(revisionsIn(await client.read())).toEqual([4]);
  });

  it('cancels all watches when the store goes back', async () => {
    const { put, open, feed } = await scene();
    const client = open();
    await client.send(create('a'), create('b'));
    vi.spyOn(feed, 'read').mockResolvedValueOnce({ events: null, revision: 1 });
    await put('c', '');
    expect((await client.lines()).slice(2).sort()).toEqual(['0 canceled compacted 1 @1', '1 canceled compacted 1 @1']);
  });

  it('answers all requests of a body, and ends with its last watch', async () => {
    const { cluster, feed } = await scene();
    const answers = new WatchStream(feed, new AbortController().signal).answerAll([
      create('a'),
      'progress',
      { cancel: 0n },
    ]);
    for (const line of ['0 created @1', '-1 @1', '0 canceled @1'])
      expect(shown((await cluster.settled(answers.next())).value as Heard)).toBe(line);
    expect((await answers.next()).done).toBe(true);
  });

  it.each(['head', 'read'] as const)('fails when %s of its feed fails', async (call) => {
    const { cluster, feed } = await scene();
    vi.spyOn(feed, call).mockRejectedValue(new Error('broken'));
    const answers = new WatchStream(feed, new AbortController().signal).answerAll([create('a')]);
    await expect(cluster.settled(answers.next().then(() => answers.next()))).rejects.toThrow('broken');
  });

  it('uses one watch of the store for all streams, and none after the last', async () => {
    const { open, leader } = await scene();
    const clients = [open(), open()];
    for (const client of clients) await client.send(create('a'), create('b'));
    expect(leader.contents().watches).toBe(1);
    for (const { over } of clients) over.abort();
    expect(leader.contents().watches).toBe(0);
  });
});

describe('prev_kv', () => {
  const previous = (answers: readonly Heard[]) =>
    answers.flatMap(({ events = [] }) => events.map(({ prev_kv: before }) => before?.value));

  it.each(['leader', 'client'] as const)('is the value before the revision, on a %s', async (where) => {
    const { put, open, together } = await scene(where);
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
  });

  it('costs a member no read, and outlasts a compaction while it waits to be sent', async () => {
    const { put, open, feed, cluster, calls } = await scene();
    const [client, reads] = [open(), vi.spyOn(feed, 'rowBefore')];
    await client.send(create('a', { withPrevious: true }));
    await put('a', '1', '2');
    await cluster.settled(calls.compact(3));
    expect([previous(await client.read()), reads.mock.calls]).toEqual([[undefined, '1'], []]);
  });
});

describe('progress', () => {
  it('is answered after the events of a watch that begins in the past', async () => {
    const { put, open } = await scene();
    await put('a', LARGE, LARGE, LARGE, LARGE);
    await put('b', '');
    const client = open();
    await client.send(create('a', { start: 1 }), 'progress');
    expect(await client.lines()).toEqual(['0 created @6', '0 a2 a3 a4 @4', '0 a5 @6', '-1 @6']);
  });

  it('covers the writes that were acknowledged before the request, on a member that lags', async () => {
    const { put, open, cluster, follower } = await scene('follower');
    const client = open();
    await client.send(create('a'));
    cluster.cut(follower);
    await put('b', '');
    await client.send('progress');
    expect(await client.lines()).toEqual(['0 created @1']);
    cluster.cut(follower, false);
    await cluster.clock.run(3000);
    expect(await client.lines()).toEqual(['-1 @2']);
  });

  it('waits for the start of a watch, which a client would otherwise resume too early', async () => {
    const { put, open } = await scene();
    const client = open();
    await client.send(create('a', { start: 3 }), 'progress');
    expect(await client.lines()).toEqual(['0 created @1']);
    await put('b', '');
    expect(await client.lines()).toEqual(['-1 @2']);
  });

  it('waits on each stream until the feed has reached the store', async () => {
    const { put, open, feed } = await scene();
    const clients = [open(), open(), open()];
    for (const client of clients) await client.send(create('a'));
    vi.spyOn(feed, 'head').mockResolvedValue({ revision: 2 } as never);
    for (const client of clients) {
      await client.send('progress');
      expect(await client.lines()).toEqual(['0 created @1']);
    }
    await put('b', '');
    for (const client of clients) expect(await client.lines()).toEqual(['-1 @2']);
  });

  it('is noted for quiet watches that ask for it', async () => {
    const { put, open, cluster } = await scene();
    const client = open();
    await client.send(create('a', { notesProgress: true }), create('b', { notesProgress: true }), create('c'));
    await put('b', '');
    await client.read();
    await cluster.clock.run(NOTICE_MS);
    expect(await client.lines()).toEqual(['0 @2']);
  });

  it('is not noted for a watch that waits for its turn at the history', async () => {
    const { together, open, cluster } = await scene();
    await together(['a', 'b', 'c', 'd'].map((key) => putOf(key, LARGE)));
    const client = open();
    await client.send(create('', { ...ALL, start: 1 }), create('a', { start: 1, notesProgress: true }));
    await client.read(1);
    await cluster.clock.run(NOTICE_MS);
    expect(await client.lines()).toEqual(['1 created @2', '0 a2 b2 c2 d2 @2', '1 a2 @2']);
  });
});

describe('large answers', () => {
  const five = ['a', 'b', 'c', 'd', 'e'].map((key) => putOf(key, LARGE));

  it('keep a revision whole', async () => {
    const { open, together } = await scene();
    const client = open();
    await client.send(create('', ALL));
    await together(five);
    expect((await client.lines()).slice(1)).toEqual(['0 a2 b2 c2 d2 e2 @2']);
  });

  it('come in fragments for a watch that takes them', async () => {
    const { open, together } = await scene();
    const client = open();
    await client.send(create('', { ...ALL, takesFragments: true }));
    await together(five);
    expect((await client.lines()).slice(1)).toEqual(['0 a2 b2 c2 ... @2', '0 d2 e2 @2']);
  });

  it('keep no copy of their events while they wait for a reader', async () => {
    const { open, together } = await scene();
    const client = open();
    await client.send(create('', ALL));
    await together(five);
    const [, answer] = await client.read();
    expect(answer!.events).toHaveLength(5);
    expect(answer!.events).not.toBe(answer!.events);
  });

  it.each([
    ['as they happen', 0],
    ['from the history', 1],
  ])('go to one stream in each turn of the event loop, %s', async (_, start) => {
    const { open, together, feed } = await scene();
    const turns: (() => void)[] = [];
    const now = feed.clock.now();
    const clients = [open(), open(), open()];
    Object.assign(feed, { clock: { now: () => now, soon: (callback: () => void) => void turns.push(callback) } });
    if (start > 0) await together(five);
    for (const client of clients) await client.send(create('', { ...ALL, start }));
    if (start === 0) await together(five);
    const counts: number[] = [];
    do {
      for (const turn of turns.splice(0)) turn();
      const answers: Heard[] = [];
      for (const client of clients) answers.push(...(await client.read()));
      counts.push(revisionsIn(answers).length);
    } while (turns.length > 0);
    expect(counts.filter((count) => count > 0)).toEqual([5, 5, 5]);
  });
});

describe('watches under random writes, reads, requests for progress and cuts', () => {
  it.each(seedsFor(1, 10))('miss nothing, with seed %i', async (seed) => {
    const { put, open, cluster, follower } = await scene('follower');
    const [client, random] = [open(), seededRandom(seed)];
    const pick = <Value>(values: readonly Value[]): Value => values[Math.floor(random() * values.length)]!;
    const [keyAt, watches, answers] = [['', ''], [] as { key: string; start: number }[], [] as Heard[]];
    const write = (key: string) => (keyAt.push(key), put(key, pick(['', '', LARGE])));
    const watch = (key: string) => {
      watches.push({ key, start: 1 + Math.floor(random() * keyAt.length) });
      return client.send(create(key, { start: watches.at(-1)!.start }));
    };
    const steps: (() => Promise<unknown>)[] = [
      () => write('a'),
      () => write('a'),
      () => write('b'),
      () => watch(pick(['a', 'b'])),
      () => client.send('progress'),
      async () => answers.push(...(await client.read(pick([1, 3])))),
      async () => cluster.cut(follower, random() < 0.3),
    ];
    for (let left = 60; left > 0; left--) await pick(steps)();
    cluster.cut(follower, false);
    await client.send('progress');
    await cluster.clock.run(3000);
    answers.push(...(await client.read()));

    const got: number[][] = [];
    for (const answer of answers) {
      if (answer.created === true) got.push([]);
      else if (answer.watch_id !== -1) got[Number(answer.watch_id)]!.push(...revisionsIn([answer]));
      else {
        const due = ({ key, start }: (typeof watches)[number]) =>
          [...keyAt.keys()].filter((at) => keyAt[at] === key && at >= start && at <= answer.header.revision);
        expect(got).toEqual(watches.slice(0, got.length).map(due));
      }
    }
    expect([got.length, shown(answers.at(-1)!)]).toEqual([watches.length, `-1 @${keyAt.length - 1}`]);
  });
});

describe('the limits of a server', () => {
  it('refuse a watch beyond their number, until one is cancelled', async () => {
    const { open, feed } = await scene();
    for (let left = MAX_WATCHES - 1; left > 0; left--) feed.reserve({ from: '' });
    const client = open();
    await client.send(create('a'), create('b'), { cancel: 0n }, create('b'));
    const answers = await client.read();
    expect(answers.map(shown)).toEqual(['0 created @1', '-1 created canceled @1', '0 canceled @1', '1 created @1']);
    expect(answers[1]!.cancel_reason).toContain(`${MAX_WATCHES} watches`);
  });

  it('refuse a watch beyond the bytes of their keys, until a stream ends', async () => {
    const { open, feed } = await scene();
    feed.reserve({ from: 'x'.repeat(MAX_KEY_BYTES - 3) });
    const [first, second] = [open(), open()];
    await first.send(create('a'));
    await second.send(create('b'));
    first.over.abort();
    await second.send(create('b'));
    expect(await second.lines()).toEqual(['-1 created canceled @1', '0 created @1']);
  });
});
