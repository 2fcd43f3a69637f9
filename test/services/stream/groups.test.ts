import { describe, expect, it, vi } from 'vitest';
import { ClosedError, type Clock } from '../../../src/entries/core.ts';
import { FinalError, storeGroups, type StreamEngine } from '../../../src/entries/stream.ts';
import { resolveConsumerRules } from '../../../src/services/stream/groups/rules.ts';
import { overlay } from '../../support/engine-world.ts';
import { Owners } from '../coordination/owners.ts';
import { unavailable, never, range } from '../jobs/world.ts';
import { failWhen, numberStream } from './number-stream.ts';
import { infoOf, recordOf } from './samples.ts';
import { World } from './world.ts';

describe('consumer ordering', () => {
  it("handles each key's records in order, and different keys concurrently", async () => {
    const { world, seen, consume, caughtUp } = await numberStream(60, 6, 2);
    let [running, most] = [0, 0];
    consume(async (n) => ((most = Math.max(most, ++running)), await world.sleep(100 - n), running--), {
      concurrency: 4,
    });
    await caughtUp();
    expect(most).toBe(4);
    for (const key of range(6)) expect(seen.filter((n) => n % 6 === key)).toEqual(range(10).map((n) => 6 * n + key));
  });

  it('delivers every record to each group', async () => {
    const { world, stream, seen, consume, caughtUp } = await numberStream(5, 1);
    const other = vi.fn();
    consume();
    await world.end(stream.consume('other', other).group.untilCaughtUp());
    await caughtUp();
    expect([seen, other.mock.calls.length, await world.end(stream.groups())]).toEqual([range(5), 5, ['g', 'other']]);
  });

  it.each([1, 5])('does not let %d busy key(s) starve a rare key', async (keys) => {
    const { world, stream, seen, consume } = await numberStream(500, keys);
    await world.end(stream.append({ key: 'rare', data: -1 }));
    consume(() => world.sleep(10), { concurrency: 2 });
    await world.run(100);
    expect(seen.indexOf(-1)).toBe(keys);
  });

  it('handles a backlog in log order with `concurrency: 1`', async () => {
    const { world, stream, seen, consume, caughtUp } = await numberStream(0, 1);
    await world.end(stream.append(Array.from('aabacbbad', (key, data) => ({ key, data }))));
    consume(undefined, { concurrency: 1 });
    await caughtUp();
    expect(seen).toEqual(range(9));
  });

  it('commits its offset only up to the first unfinished record', async () => {
    const { world, seen, consume, offset } = await numberStream(10, 10);
    consume((n, signal) => n === 3 && world.sleep(Infinity, signal));
    await world.run(1000);
    expect([seen.length, await offset()]).toEqual([9, 3]);
  });

  it('advances its position past erased records', async () => {
    const world = new World();
    const stream = world.open().stream('s', { versioned: true });
    await world.end(stream.append({ key: 'gone', data: 1 }).then(() => stream.erase('gone')));
    await world.end(stream.consume('g', never).group.untilCaughtUp({ timeoutMs: 1000 }));
    expect(await world.end(stream.group('g').status())).toMatchObject({ lag: 0 });
  });
});

describe('consumer failures', () => {
  it("blocks a record's key during retry backoff, but frees the concurrency slot", async () => {
    const { world, seen, consume, caughtUp } = await numberStream(6, 2);
    consume(
      failWhen((n) => n === 0 && world.clock.now() < 5000),
      { concurrency: 1 },
    );
    await caughtUp();
    expect(seen).toEqual([1, 3, 5, 0, 2, 4]);
    expect(world.reports[1]).toMatchObject({ message: 'a bug', group: 'g', offset: 0, attempt: 2, isDead: false });
  });

  it('dead-letters a record after `maxAttempts`, and continues with its key', async () => {
    const { world, stream, group, seen, consume, caughtUp } = await numberStream(0, 1);
    await world.end(
      stream.append([
        { id: 'a', key: 'k', data: 0, headers: { h: 'v' } },
        { key: 'k', data: 1 },
      ]),
    );
    consume(
      failWhen((n) => n === 0),
      { maxAttempts: 3 },
    );
    await caughtUp();
    expect([seen, (await world.end(group.status())).dead]).toEqual([[1], 1]);
    expect(await world.end(group.deadLetters())).toEqual([
      {
        id: 'a',
        key: 'k',
        data: 0,
        headers: { h: 'v' },
        partition: 0,
        offset: 0,
        attempts: 3,
        error: 'a bug',
        deadAt: expect.any(Number) as number,
      },
    ]);
  });

  it('dead-letters at once on a `FinalError`, and counts a timeout as a failed attempt', async () => {
    const { world, group, consume, caughtUp } = await numberStream(2, 2);
    consume((n) => (n === 0 ? Promise.reject(new FinalError('no')) : never()), { timeoutMs: 50, maxAttempts: 2 });
    await world.end(world.sleep(2 * 600_000), 2000); // each attempt blocks its key for the default maxStuckMs
    await caughtUp();
    const letters = await world.end(group.deadLetters());
    expect(letters).toMatchObject([
      { attempts: 1 },
      { attempts: 2, error: expect.stringContaining('50 ms') as string },
    ]);
  });

  it('does not advance past a record whose dead letter cannot be written', async () => {
    const { world, consume, offset } = await numberStream(2, 2);
    consume(
      failWhen((n) => n === 0),
      { maxAttempts: 1 },
      { append: () => Promise.reject(unavailable()) },
    );
    await world.run(100_000);
    expect(await offset()).toBe(0);
  });

  it('replays dead letters once, and keeps those that fail again', async () => {
    const { world, group, seen, consume, caughtUp } = await numberStream(4, 1);
    let bad = [0, 2];
    const consumer = consume(
      failWhen((n) => bad.includes(n)),
      { maxAttempts: 1 },
    );
    await caughtUp();
    bad = [2];
    expect(await world.end(consumer.replayDead())).toBe(2);
    expect([seen, await world.end(group.deadLetters())]).toMatchObject([[1, 3, 0], [{ data: 2, offset: 2 }]]);
    expect([await world.end(group.dropDead()), await world.end(consumer.replayDead())]).toEqual([1, 0]);
  });

  it('tries a dead letter only once in one replay', async () => {
    const { world, consume, caughtUp } = await numberStream(1, 1);
    const consumer = consume(
      failWhen(() => true),
      { maxAttempts: 1 },
    );
    await caughtUp();
    await world.end(consumer.replayDead());
    expect(world.reports).toHaveLength(2);
  });

  it('stops a partition whose unread records were trimmed, until a seek', async () => {
    const { world, stream, group, seen, append, consume, caughtUp } = await numberStream(2, 1);
    await world.end(group.seek('start').then(() => stream.trim('end')));
    await append(2, 3);
    const consumer = consume();
    await world.run(10_000);
    expect([seen, world.reports[0]?.code, consumer.status().problems.length]).toEqual([[], 'trimmed', 1]);
    expect(await world.end(group.status())).toMatchObject({ partitions: [{ isTrimmed: true }] });
    await world.end(group.seek('start'));
    await caughtUp();
    expect([seen, consumer.status().problems]).toEqual([[2], []]);
  });

  it("skips and reports trimmed records with `whenTrimmed: 'skip'`", async () => {
    const { world, stream, group, seen, append, consume, caughtUp } = await numberStream(2, 1);
    await world.end(group.seek('start').then(() => stream.trim('end')));
    await append(2, 3);
    consume(() => {}, { whenTrimmed: 'skip' });
    await caughtUp();
    expect([seen, world.reports]).toMatchObject([[2], [{ code: 'trimmed' }]]);
  });

  it('starts over when the stream is deleted and recreated', async () => {
    const { world, stream, seen, consume, caughtUp } = await numberStream(2, 1);
    consume();
    await caughtUp();
    await world.engine.delete(await world.end(stream.status()));
    await world.end(world.open().stream('s').append({ data: 7 }));
    await world.run(5000);
    expect([seen, world.reports]).toMatchObject([[0, 1, 7], [{ code: 'stream-deleted' }]]);
  });

  it('keeps consuming when a handler mutates record headers', async () => {
    const { world, stream, caughtUp } = await numberStream(0, 1);
    for (const _ of range(2))
      await world.end(stream.append(range(300).map((data) => ({ data, headers: { h: 'x'.repeat(8000) } }))));
    const consumer = stream.consume('g', ({ headers }) => Reflect.deleteProperty(headers, 'h'));
    await world.run(1000);
    expect(consumer.status().handled).toBe(600);
    await caughtUp();
  });

  it('reports in `stalledMs` how long a partition has made no progress', async () => {
    const { world, consume } = await numberStream(3, 1);
    const consumer = consume((n, signal) => n === 1 && world.sleep(Infinity, signal));
    await world.run(60_000);
    const { partitions, ...counts } = consumer.status();
    expect([partitions, counts]).toMatchObject([
      [{ offset: 1, lag: 2 }],
      { running: 1, handled: 1, state: 'consuming' },
    ]);
    expect(partitions[0]!.stalledMs).toBeGreaterThan(59_000);
  });

  it('aborts the signal of each timed-out attempt, and counts retries and dead letters', async () => {
    const { world, consume, caughtUp } = await numberStream(1, 1);
    const signals: AbortSignal[] = [];
    const consumer = consume((_, signal) => (signals.push(signal), world.sleep(3000)), {
      timeoutMs: 50,
      backoffMs: 1,
      maxAttempts: 3,
    });
    await caughtUp();
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, true]);
    expect(consumer.status()).toMatchObject({ running: 0, handled: 0, retried: 2, dead: 1 });
  });
});

describe('partition ownership', () => {
  it('redelivers no records when partitions move between live consumers', async () => {
    const { world, seen, consume, caughtUp } = await numberStream(400, 20, 4);
    const work = (n: number) => world.sleep(20 + ((n * 37) % 50));
    const first = consume(work, { concurrency: 4 });
    await world.run(500);
    const second = consume(work, { concurrency: 4 });
    await world.run(1000);
    expect([first, second].map((one) => one.status().partitions.length)).toEqual([2, 2]);
    await world.end(first.close());
    await caughtUp();
    expect([...seen].sort((a, b) => a - b)).toEqual(range(400));
  });

  it('retries an offset commit when the store does not respond', async () => {
    const { world, consume, offset } = await numberStream(3, 1);
    let isLost = true;
    const put: typeof world.store.put = (key, text, options) =>
      isLost && String(text).includes('"offset":3') ? ((isLost = false), never()) : world.store.put(key, text, options);
    consume(undefined, {}, { groups: storeGroups(overlay(world.store, { put })) });
    await world.run(12_000);
    expect([isLost, await offset()]).toEqual([false, 3]);
  });

  it('does not redeliver records finished ahead of a retrying record after a handover', async () => {
    const { world, seen, append, consume, offset, caughtUp } = await numberStream(20, 10);
    for (const more of [20, 30]) {
      const consumer = consume(failWhen((n) => n === 3));
      await append(more, more + 10);
      await world.run(500);
      await world.end(consumer.close());
    }
    expect([seen.length, await offset()]).toEqual([36, 3]);
    consume();
    await caughtUp();
    expect([seen.length, seen.slice(36)]).toEqual([40, [3, 13, 23, 33]]);
  });

  it('remembers records that finished out of order across two partition handovers', async () => {
    const { world, seen, consume, caughtUp } = await numberStream(2000, 1000);
    const bad = failWhen((n) => n % 1000 === 3);
    const first = consume(bad);
    await world.run(500);
    await world.end(first.close());
    const second = consume(
      bad,
      {},
      { read: (info, at, from) => (from === 1003 ? never() : world.engine.read(info, at, from)) },
    );
    await world.run(500);
    await world.end(second.close());
    consume();
    await caughtUp();
    expect(seen.slice(1998)).toEqual([3, 1003]);
  });

  it.each([
    [1000, 0],
    [1001, 0],
  ])('with %i unfinished records at a handover, redelivers %i later finished records', async (count, repeated) => {
    const { world, stream, seen, consume, caughtUp } = await numberStream(count, 1);
    await world.end(stream.append({ key: 'other', data: -1 }));
    const first = consume(failWhen((n) => n === 0));
    await world.run(500);
    await world.end(first.close());
    consume();
    await caughtUp();
    expect(seen).toHaveLength(count + 1 + repeated);
  });

  it('does not skip a new record that reuses the offset of a lost, already handled record', async () => {
    const { world, seen, consume, caughtUp } = await numberStream(10, 10);
    const first = consume(failWhen((n) => n === 0));
    await world.run(500);
    await world.end(first.close());
    const read: StreamEngine['read'] = async (info, partition, from) => {
      const page = await world.engine.read(info, partition, from);
      return { ...page, records: page.records.map((one) => ({ ...one, id: `new-${one.id}` })) };
    };
    consume(undefined, {}, { read });
    await caughtUp();
    expect(seen).toHaveLength(19);
  });

  it('discards out-of-order progress on a seek', async () => {
    const { world, group, seen, consume, caughtUp } = await numberStream(10, 10);
    const first = consume(failWhen((n) => n === 0));
    await world.run(500);
    await world.end(first.close());
    await world.end(group.seek('start'));
    consume();
    await caughtUp();
    expect(seen).toHaveLength(19);
  });

  it('on close, finishes the slow records that precede an already completed one, and commits past all of them', async () => {
    const { world, stream, consume, offset } = await numberStream(5, 1);
    await world.end(stream.append({ key: 'quick', data: -1 }));
    const consumer = consume((n) => n >= 0 && world.sleep(100));
    await world.run(150);
    await world.end(consumer.close());
    expect(await offset()).toBe(6);
  });

  it('keeps its partition while a handler runs for minutes', async () => {
    const { world, seen, consume } = await numberStream(1, 1);
    for (const _ of range(2)) await world.run(100).then(() => consume(() => world.sleep(120_000)));
    await world.run(300_000);
    expect(seen).toEqual([0]);
  });

  it('yields to the event loop between synchronous handlers, so that the lease is renewed', async () => {
    const { world } = await numberStream(50, 5);
    let [busyMs, turns] = [0, 0];
    const soon = (callback: () => void) => void setImmediate(() => (turns++, callback()));
    const clock = overlay<Clock>(world.clock, { now: () => world.clock.now() + busyMs, soon });
    const seenIn = new Set<number>();
    const stream = world.open({}, { clock }).stream('s');
    await world.end(stream.consume('g', () => ((busyMs += 20), seenIn.add(turns))).group.untilCaughtUp());
    expect(seenIn.size).toBe(50);
  });

  it('closes without a drain timeout when one key is far behind another', async () => {
    const { world, stream, consume } = await numberStream(900, 1);
    await world.end(stream.append({ key: 'rare', data: -1 }));
    const consumer = consume(() => world.sleep(100), { drainMs: 1000 });
    await world.run(500);
    await world.end(consumer.close());
    expect(world.reports).toEqual([]);
  });

  it('aborts handlers after drainMs, and leaves their records to the next owner', async () => {
    const { world, consume, offset } = await numberStream(2, 1);
    const consumer = consume((n, signal) => n === 1 && world.sleep(Infinity, signal), { drainMs: 500 });
    await world.run(200);
    await world.end(consumer.close());
    expect([await offset(), consumer.status()]).toMatchObject([1, { state: 'closed', handled: 1 }]);
  });

  it.each([true, false])(
    'refuses a commit that arrives after the next owner has begun (guards: %s)',
    async (guards) => {
      const owners = new Owners();
      const stream = { name: 's', id: 'a', partitions: 1, hash: '', versioned: false, maxBytes: null, maxAgeMs: null };
      const caps = { ...owners.client().caps, guards };
      const commits: ((offset: number) => Promise<void>)[] = [];
      const join = (groups: ReturnType<typeof storeGroups>) =>
        groups.join(stream, 'g', {
          id: 'm',
          ttlMs: 60_000,
          drainMs: 0,
          report: () => {},
          run: (one) => (commits.push(one.commit), never()),
        });
      const deaf = owners.openIntercepted(
        (call) => call(),
        (prefix, push) =>
          owners.client().subscribe!(
            prefix,
            (change) => void (commits.length === 0 && push(change)),
            () => {},
          ),
        { caps },
      );
      const store = owners.open({ caps });
      await join(storeGroups(deaf));
      await owners.run(200);
      for (const { key } of (await store.list('shards/')).entries) if (!key.endsWith('layout')) await store.delete(key);
      const second = owners.open({ caps });
      await join(storeGroups(second));
      await owners.run(200);
      await commits[1]!(2);
      await expect(commits[0]!(5)).rejects.toMatchObject({ code: 'not-held' });
      expect(await storeGroups(store).get(stream, 'g')).toMatchObject({ partitions: [{ offset: 2 }] });
    },
  );
});

describe('consumer group operations', () => {
  it("starts a new group at the end with `from: 'end'`, and resumes there after a restart", async () => {
    const { world, seen, append, consume, caughtUp } = await numberStream(3, 1);
    const first = consume(() => {}, { from: 'end' });
    await caughtUp();
    await world.end(first.close());
    await append(3, 4);
    consume(() => {}, { from: 'end' });
    await caughtUp();
    expect(seen).toEqual([3]);
  });

  it("starts every partition at the end offset that the group's first consumer saw", async () => {
    const { world, group, seen, append, consume, caughtUp } = await numberStream(8, 8, 4);
    await world.end(group.pause());
    const first = consume(() => {}, { from: 'end' });
    await world.run(1000);
    await world.end(first.close());
    await append(8, 16);
    consume(() => {}, { from: 'end' });
    await world.end(group.resume());
    await caughtUp();
    expect(seen.sort((a, b) => a - b)).toEqual(range(16).slice(8));
  });

  it('seeks past a handler that never returns, and frees its concurrency slot', async () => {
    const { world, group, seen, append, consume } = await numberStream(1, 1);
    let hanging: AbortSignal | undefined;
    consume((n, signal) => n === 0 && ((hanging = signal), never()), { concurrency: 1, drainMs: 500 });
    await world.run(1000);
    await world.end(group.seek('end'));
    await append(1, 2);
    await world.run(5000);
    expect([seen, hanging?.aborted, world.reports]).toMatchObject([[1], true, [{ code: 'timeout' }]]);
  });

  it('stops handling records after a pause, even if one key is far behind another', async () => {
    const { world, stream, group, seen, consume } = await numberStream(900, 1);
    await world.end(stream.append({ key: 'rare', data: -1 }));
    consume(() => world.sleep(100), { drainMs: 1000 });
    await world.run(500);
    await world.end(group.pause());
    await world.run(1000);
    const { length } = seen;
    await world.run(5000);
    expect([seen.length, world.reports]).toEqual([length, []]);
  });

  it('applies a seek only once when its response is lost', async () => {
    const { world, seen, consume, caughtUp } = await numberStream(1, 1);
    consume();
    await caughtUp();
    const { groups } = world.engine;
    const seek = vi.fn(groups.seek).mockImplementationOnce(async (...values) => {
      await groups.seek(...values);
      await world.sleep(1000);
      throw unavailable();
    });
    const operator = world.open({ groups: { ...groups, seek } });
    await world.end(operator.stream('s').group('g').seek('start'));
    await caughtUp();
    expect([seen, seek.mock.calls.length]).toEqual([[0, 0], 2]);
  });

  it('pauses current and future consumers, and reports the lag', async () => {
    const { world, group, seen, append, consume, caughtUp } = await numberStream(0, 4, 2);
    consume();
    await world.end(group.pause());
    consume();
    await world.run(100);
    await append(0, 8);
    await world.run(10_000);
    expect([seen, await world.end(group.status())]).toMatchObject([[], { isPaused: true, lag: 8, dead: 0 }]);
    await world.end(group.resume());
    await caughtUp();
    expect(seen).toHaveLength(8);
  });

  it('replays records when a running group seeks to an earlier position', async () => {
    const { world, group, seen, append, consume, caughtUp } = await numberStream(0, 1);
    const { position } = await append(0, 2);
    await append(2, 4);
    consume();
    await caughtUp();
    await world.end(group.seek(position));
    await caughtUp();
    expect(seen).toEqual([0, 1, 2, 3, 2, 3]);
  });

  it('`waitFor` resolves once the group has handled a position, or times out', async () => {
    const { world, group, seen, append, consume } = await numberStream(0, 1);
    const { position } = await append(0, 1);
    await expect(world.end(group.waitFor(position), 1000)).rejects.toMatchObject({
      code: 'timeout',
      outcome: 'failed',
    });
    consume(() => world.sleep(500));
    await world.end(group.waitFor(position));
    expect(seen).toEqual([0]);
  });

  it('deletes a stream with its groups and dead letters, once it has no consumers', async () => {
    const { world, stream, consume, caughtUp } = await numberStream(1, 1);
    const consumer = consume(
      failWhen(() => true),
      { maxAttempts: 1 },
    );
    await caughtUp();
    await world.end(consumer.replayDead());
    await expect(world.end(stream.delete())).rejects.toThrow('has consumers');
    await world.end(consumer.close());
    await world.end(stream.delete());
    expect([await world.engine.list(), (await world.store.list('s')).entries]).toEqual([[], []]);
  });

  it.each([
    { concurrency: 0 },
    { maxAttempts: 0 },
    { whenTrimmed: 'jump' },
    { from: 5 },
    { ttlMs: 1 },
    { database: undefined },
  ])('refuses the option %o', (options) => {
    const stream = new World().open().stream('s');
    expect(() => stream.consume('g', () => {}, options as never)).toThrow(Object.keys(options)[0]);
  });

  it('rejects the `table` option without `database`', () => {
    expect(() => resolveConsumerRules({ table: 'positions' }, 'id')).toThrow('database');
  });

  it('raises the default `maxBackoffMs` to a larger `backoffMs`', () => {
    expect(resolveConsumerRules({ backoffMs: 90_000 }, 'id').maxBackoffMs).toBe(90_000);
  });

  it.each(['', 'a.b', 'a/b', 'g'.repeat(49), 7])('refuses the group name %j', (name) => {
    expect(() =>
      new World()
        .open()
        .stream('s')
        .group(name as string),
    ).toThrow('1 to 48');
  });

  it('drains running handlers on `Symbol.asyncDispose`', async () => {
    const { world, seen, consume } = await numberStream(1, 1);
    const consumer = consume(() => world.sleep(500));
    await world.end(world.sleep(200));
    const closed = consumer[Symbol.asyncDispose]();
    expect(consumer.status().state).toBe('draining');
    await world.end(closed);
    expect(seen).toEqual([0]);
  });

  it('ignores the pause of another group whose name has the same prefix', async () => {
    const { world, stream, consume } = await numberStream(1, 1);
    consume(
      failWhen(() => true),
      { backoffMs: 1e9 },
    );
    await world.end(world.sleep(200));
    await world.end(stream.group('g2').pause());
    await world.end(world.sleep(200));
    expect(world.reports).toHaveLength(1);
  });

  it('honours a resume that arrives before a stale "paused" response', async () => {
    const { world, group, seen, consume } = await numberStream(1, 1);
    await world.end(group.pause());
    let reads = 0;
    const get: typeof world.store.get = async (key, options) => {
      const entry = await world.store.get(key, options);
      // The first read happens during the join.
      if (key.endsWith('/groups/g') && ++reads === 2) await group.resume().then(() => world.sleep(50));
      return entry;
    };
    consume(undefined, {}, { groups: storeGroups(overlay(world.store, { get })) });
    await world.end(world.sleep(500));
    expect(seen).toEqual([0]);
  });

  it('ignores a stale seek when the stored position reflects a newer seek', async () => {
    const { world, stream, group, consume, caughtUp } = await numberStream(3, 1);
    const { id } = await world.end(stream.status());
    await world.end(group.seek('start'));
    const earlier = await world.store.get(`stream/${id}/groups/g`);
    await world.end(group.seek('start'));
    consume();
    await caughtUp();
    const get = vi.fn((key: string) => world.store.get(key)).mockResolvedValueOnce(earlier);
    const groups = storeGroups(overlay(world.store, { get }));
    for (const reads of [2, 3]) {
      expect(await groups.get({ ...infoOf(), id, partitions: 1 }, 'g')).toMatchObject({ partitions: [{ offset: 3 }] });
      expect(get).toHaveBeenCalledTimes(reads);
    }
  });

  it("aligns a busy group's offset commits to 100 ms boundaries", async () => {
    const { world, consume, caughtUp } = await numberStream(60, 1);
    const times: number[] = [];
    const put: typeof world.store.put = (key, text, options) => {
      if (key.includes('/positions/')) times.push(world.clock.now());
      return world.store.put(key, text, options);
    };
    await world.run(37);
    consume(() => world.sleep(7), {}, { groups: storeGroups(overlay(world.store, { put })) });
    await caughtUp();
    expect(times.slice(-3).map((time) => time % 100)).toEqual([0, 0, 0]);
  });

  it('reports a corrupt position as `state-damaged` instead of treating it as missing', async () => {
    const { world, stream, offset } = await numberStream(1, 1);
    await world.store.put(`stream/${(await world.end(stream.status())).id}/positions/g/0`, '{');
    await expect(offset()).rejects.toMatchObject({ code: 'state-damaged' });
  });

  it('reports the error and closes the consumer when its engine is closed', async () => {
    const { world, consume } = await numberStream(0, 1);
    const consumer = consume(undefined, {}, { open: () => Promise.reject(new ClosedError('the engine')) });
    await world.run();
    expect([consumer.status().state, world.reports]).toMatchObject(['closed', [{ code: 'closed' }]]);
  });
});

describe('dead letters', () => {
  /** Writes three dead letters directly, as a third-party producer would. */
  async function withLetters(data = '1') {
    const all = await numberStream(0, 1);
    const { world } = all;
    const dead = await world.end(world.open().stream('s.g.dead').status());
    for (const id of 'abc')
      await world.engine.append(dead, [{ partition: 0, expected: null, records: [recordOf(id, data)] }]);
    return { ...all, dead };
  }

  it('`dropDead` and `replayDead` return 0 without creating a dead-letter stream', async () => {
    const { world, group, consume } = await numberStream(0, 1);
    expect([await world.end(group.dropDead()), await world.end(consume().replayDead())]).toEqual([0, 0]);
    expect(await world.engine.list()).toHaveLength(1);
  });

  it("lists a dead letter's data as a string if it is not valid JSON", async () => {
    const { world, group } = await withLetters('{');
    expect(await world.end(group.deadLetters({ limit: 1 }))).toMatchObject([{ id: 'a', data: '{' }]);
  });

  it('omits dead letters that retention has removed', async () => {
    const { world, group, dead } = await withLetters();
    await world.engine.trim(dead, 0, 1);
    expect(await world.end(group.deadLetters())).toMatchObject([{ id: 'b' }, { id: 'c' }]);
  });

  it('does not count the stored stacks against the size of the list', async () => {
    const { world, stream, group, consume, caughtUp } = await numberStream(0, 1);
    const records = range(1000).map((data) => ({ data, headers: { padding: 'x'.repeat(700) } }));
    for (const from of [0, 500]) await world.end(stream.append(records.slice(from, from + 500)));
    const error = Object.assign(new FinalError('a bug'), {
      stack: `a bug${'\n    at a frame of the handler'.repeat(50)}`,
    });
    consume(() => Promise.reject(error));
    await caughtUp();
    expect((await world.end(group.deadLetters({ limit: 1000 }))).length).toBe(1000);
  });

  it('lists at most about 1 MiB of dead letters', async () => {
    const { world, group } = await withLetters(JSON.stringify('x'.repeat(530_000)));
    expect((await world.end(group.deadLetters())).length).toBe(2);
  });

  it.each([
    ['drop', true],
    ['drop', false],
    ['replay', true],
    ['replay', false],
  ])('removes and trims dead letters after a %s (administers: %s)', async (how, administers) => {
    const { world, group, dead, consume } = await withLetters();
    const consumer = consume(undefined, {}, { caps: { ...world.engine.caps, administers } });
    expect(await world.end(how === 'drop' ? consumer.group.dropDead() : consumer.replayDead())).toBe(3);
    expect(await world.end(group.deadLetters())).toEqual([]);
    expect(await world.engine.bounds(dead)).toMatchObject([{ start: 3 }]);
  });
});
