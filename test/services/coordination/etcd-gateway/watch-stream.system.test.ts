import { describe, expect, it, vi } from 'vitest';
import { createTurnQueue } from '../../../../src/services/coordination/embedded/turns.ts';
import { seededRandom, systemClock } from '../../../../src/entries/core.ts';
import { PROGRESS_NOTIFY_MS } from '../../../../src/services/coordination/etcd-gateway/watch-stream.ts';
import { seedsFor } from '../../../support/budget.ts';
import {
  ALL,
  create,
  LARGE,
  putOf,
  revisionsIn,
  setUpWatches,
  formatResponse,
  type WatchResponse,
} from './watch-stream-fixtures.ts';

describe('a watch progress response', () => {
  it('is sent after the catch-up events of a watch that starts in the past', async () => {
    const { put, open } = await setUpWatches();
    await put('a', LARGE, LARGE, LARGE, LARGE);
    await put('b', '');
    const client = open();
    await client.send(create('a', { start: 1 }), 'progress');
    expect(await client.lines()).toEqual(['0 created @6', '0 a2 a3 a4 @4', '0 a5 @6', '-1 @6']);
  });

  it('covers writes acknowledged before the request, even on a lagging member', async () => {
    const { put, open, cluster, follower } = await setUpWatches('follower');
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

  it("is delayed while a watch's start revision is still in the future", async () => {
    const { put, open } = await setUpWatches();
    const client = open();
    await client.send(create('a', { start: 3 }), 'progress');
    expect(await client.lines()).toEqual(['0 created @1']);
    await put('b', '');
    expect(await client.lines()).toEqual(['-1 @2']);
  });

  it('is delayed on every stream until the feed catches up with the store', async () => {
    const { put, open, feed } = await setUpWatches();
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

  it('is sent periodically to idle watches that set `progressNotify`', async () => {
    const { put, open, cluster } = await setUpWatches();
    const client = open();
    await client.send(create('a', { progressNotify: true }), create('b', { progressNotify: true }), create('c'));
    await put('b', '');
    await client.read();
    await cluster.clock.run(PROGRESS_NOTIFY_MS);
    expect(await client.lines()).toEqual(['0 @2']);
  });

  it('is not sent to a watch that is still queued to read history', async () => {
    const { together, open, cluster } = await setUpWatches();
    await together(['a', 'b', 'c', 'd'].map((key) => putOf(key, LARGE)));
    const client = open();
    await client.send(create('', { ...ALL, start: 1 }), create('a', { start: 1, progressNotify: true }));
    await client.read(1);
    await cluster.clock.run(PROGRESS_NOTIFY_MS);
    expect(await client.lines()).toEqual(['1 created @2', '0 a2 b2 c2 d2 @2', '1 a2 @2']);
  });
});

describe('large watch responses', () => {
  const five = ['a', 'b', 'c', 'd', 'e'].map((key) => putOf(key, LARGE));

  it('do not split a revision by default', async () => {
    const { open, together } = await setUpWatches();
    const client = open();
    await client.send(create('', ALL));
    await together(five);
    expect((await client.lines()).slice(1)).toEqual(['0 a2 b2 c2 d2 e2 @2']);
  });

  it('are split into fragments if the watch allows fragments', async () => {
    const { open, together } = await setUpWatches();
    const client = open();
    await client.send(create('', { ...ALL, allowsFragments: true }));
    await together(five);
    expect((await client.lines()).slice(1)).toEqual(['0 a2 b2 c2 ... @2', '0 d2 e2 @2']);
  });

  it('build their events on access instead of retaining a copy', async () => {
    const { open, together } = await setUpWatches();
    const client = open();
    await client.send(create('', ALL));
    await together(five);
    const [, answer] = await client.read();
    expect(answer!.events).toHaveLength(5);
    expect(answer!.events).not.toBe(answer!.events);
  });

  it.each([
    ['for live events', 0],
    ['for historical events', 1],
  ])('are sent to only one stream per event loop turn (%s)', async (_, start) => {
    const { open, together, feed } = await setUpWatches();
    const turns: (() => void)[] = [];
    const clients = [open(), open(), open()];
    const clock = { ...systemClock, soon: (callback: () => void) => void turns.push(callback) };
    Object.assign(feed, { yieldTurn: createTurnQueue(clock) });
    if (start > 0) await together(five);
    for (const client of clients) await client.send(create('', { ...ALL, start }));
    if (start === 0) await together(five);
    const counts: number[] = [];
    do {
      for (const turn of turns.splice(0)) turn();
      const answers: WatchResponse[] = [];
      for (const client of clients) answers.push(...(await client.read()));
      counts.push(revisionsIn(answers).length);
    } while (turns.length > 0);
    expect(counts.filter((count) => count > 0)).toEqual([5, 5, 5]);
  });
});

describe('watches under random writes, reads, progress requests and partitions', () => {
  it.each(seedsFor(1, 10))('miss no events (seed %i)', async (seed) => {
    const { put, open, cluster, follower } = await setUpWatches('follower');
    const [client, random] = [open(), seededRandom(seed)];
    const pick = <Value>(values: readonly Value[]): Value => values[Math.floor(random() * values.length)]!;
    const [keyAt, watches, answers] = [['', ''], [] as { key: string; start: number }[], [] as WatchResponse[]];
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
    expect([got.length, formatResponse(answers.at(-1)!)]).toEqual([watches.length, `-1 @${keyAt.length - 1}`]);
  });
});

describe('a slow reader', () => {
  const eight = Array.from({ length: 8 }, () => LARGE);

  it('gets each event once and in order, and does not hold up another stream', async () => {
    const { put, open } = await setUpWatches();
    const [slow, fast] = [open(), open()];
    for (const client of [slow, fast]) await client.send(create('a'));
    const found: WatchResponse[] = [];
    for (const value of eight) found.push(...(await put('a', value).then(() => fast.read())));
    expect(revisionsIn(found)).toEqual([2, 3, 4, 5, 6, 7, 8, 9]);
    const first = await slow.read(6);
    await put('a', '');
    const second = await slow.read();
    await put('a', '');
    expect(revisionsIn([...first, ...second, ...(await slow.read())])).toEqual([2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
  });

  it('gets only one buffered page, then a cancellation if later events were compacted', async () => {
    const { put, open, cluster, calls } = await setUpWatches();
    const client = open();
    await client.send(create('a'));
    await put('a', ...eight);
    await cluster.settled(calls.compact(9));
    const answers = await client.read();
    expect([revisionsIn(answers), formatResponse(answers.at(-1)!)]).toEqual([
      [2, 3, 4, 5],
      '0 canceled compacted 10 @9',
    ]);
  });

  it('gets backpressure on its requests while the response queue is full', async () => {
    const { put, open } = await setUpWatches();
    const client = open();
    await client.send(create('a'));
    await put('a', LARGE, LARGE, LARGE, LARGE);
    await client.send(create('b'), create('c'), create('d'));
    expect(client.unsent).toHaveLength(2);
    expect((await client.lines()).slice(-3)).toEqual(['1 created @5', '2 created @5', '3 created @5']);
  });
});
