import { describe, expect, it, vi } from 'vitest';
import { ClosedError, type Clock } from '../../../src/entries/core.js';
import { FinalError, storeGroups, type StreamEngine } from '../../../src/entries/stream.js';
import { resolveConsumerRules } from '../../../src/services/stream/groups/rules.js';
import { Owners } from '../coordination/owners.js';
import { away, never, range } from '../jobs/world.js';
import { failing, filled } from './filled.js';
import { infoOf, recordOf } from './samples.js';
import { overlay, World } from './world.js';

describe('order', () => {
  it('handles a key in order, and several keys at once', async () => {
    const { world, seen, consume, caughtUp } = await filled(60, 6, 2);
    let [running, most] = [0, 0];
    consume(async (n) => ((most = Math.max(most, ++running)), await world.sleep(100 - n), running--), {
      concurrency: 4,
    });
    await caughtUp();
    expect(most).toBe(4);
    for (const key of range(6)) expect(seen.filter((n) => n % 6 === key)).toEqual(range(10).map((n) => 6 * n + key));
  });

  it('gives each group all records', async () => {
    const { world, stream, seen, consume, caughtUp } = await filled(5, 1);
    const other = vi.fn();
    consume();
    await world.end(stream.consume('other', other).group.untilCaughtUp());
    await caughtUp();
    expect([seen, other.mock.calls.length, await world.end(stream.groups())]).toEqual([range(5), 5, ['g', 'other']]);
  });

  it.each([1, 5])('lets %d busy keys starve no other', async (keys) => {
    const { world, stream, seen, consume } = await filled(500, keys);
    await world.end(stream.append({ key: 'rare', data: -1 }));
    consume(() => world.sleep(10), { concurrency: 2 });
    await world.run(100);
    expect(seen.indexOf(-1)).toBe(keys);
  });

  it('handles a backlog in the order of the log with one place', async () => {
    const { world, stream, seen, consume, caughtUp } = await filled(0, 1);
    await world.end(stream.append(Array.from('aabacbbad', (key, data) => ({ key, data }))));
    consume(undefined, { concurrency: 1 });
    await caughtUp();
    expect(seen).toEqual(range(9));
  });

  it('commits only the finished prefix', async () => {
    const { world, seen, consume, offset } = await filled(10, 10);
    consume((n, signal) => n === 3 && world.sleep(Infinity, signal));
    await world.run(1000);
    expect([seen.length, await offset()]).toEqual([9, 3]);
  });

  it('moves its position over records that are gone', async () => {
    const world = new World();
    const stream = world.open().stream('s', { versioned: true });
    await world.end(stream.append({ key: 'gone', data: 1 }).then(() => stream.erase('gone')));
    await world.end(stream.consume('g', never).group.untilCaughtUp({ timeoutMs: 1000 }));
    expect(await world.end(stream.group('g').status())).toMatchObject({ lag: 0 });
  });
});

describe('failures', () => {
  it('holds the key of a record that is retried, and no place', async () => {
    const { world, seen, consume, caughtUp } = await filled(6, 2);
    consume(
      failing((n) => n === 0 && world.clock.now() < 5000),
      { concurrency: 1 },
    );
    await caughtUp();
    expect(seen).toEqual([1, 3, 5, 0, 2, 4]);
    expect(world.reports[1]).toMatchObject({ message: 'a bug', group: 'g', offset: 0, attempt: 2, isDead: false });
  });

  it('keeps a record that fails too often as a dead letter, and goes on with its key', async () => {
    const { world, stream, group, seen, consume, caughtUp } = await filled(0, 1);
    await world.end(
      stream.append([
        { id: 'a', key: 'k', data: 0, headers: { h: 'v' } },
        { key: 'k', data: 1 },
      ]),
    );
    consume(
      failing((n) => n === 0),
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

  it('gives up at once for a FinalError, and fails an attempt that takes too long', async () => {
    const { world, group, consume, caughtUp } = await filled(2, 2);
    consume((n) => (n === 0 ? Promise.reject(new FinalError('no')) : never()), { timeoutMs: 50, maxAttempts: 2 });
    await world.end(world.sleep(2 * 600_000), 2000); // each attempt keeps its key for the default maxStuckMs
    await caughtUp();
    const letters = await world.end(group.deadLetters());
    expect(letters).toMatchObject([
      { attempts: 1 },
      { attempts: 2, error: expect.stringContaining('50 ms') as string },
    ]);
  });

  it('does not pass a record whose dead letter cannot be written', async () => {
    const { world, consume, offset } = await filled(2, 2);
    consume(
      failing((n) => n === 0),
      { maxAttempts: 1 },
      { append: () => Promise.reject(away()) },
    );
    await world.run(100_000);
    expect(await offset()).toBe(0);
  });

  it('replays dead letters once, and keeps those that fail again', async () => {
    const { world, group, seen, consume, caughtUp } = await filled(4, 1);
    let bad = [0, 2];
    const consumer = consume(
      failing((n) => bad.includes(n)),
      { maxAttempts: 1 },
    );
    await caughtUp();
    bad = [2];
    expect(await world.end(consumer.replayDead())).toBe(2);
    expect([seen, await world.end(group.deadLetters())]).toMatchObject([[1, 3, 0], [{ data: 2, offset: 2 }]]);
    expect([await world.end(group.dropDead()), await world.end(consumer.replayDead())]).toEqual([1, 0]);
  });

  it('tries a dead letter only once in one replay', async () => {
    const { world, consume, caughtUp } = await filled(1, 1);
    const consumer = consume(
      failing(() => true),
      { maxAttempts: 1 },
    );
    await caughtUp();
    await world.end(consumer.replayDead());
    expect(world.reports).toHaveLength(2);
  });

  it('stops a partition that retention has overtaken, until a seek', async () => {
    const { world, stream, group, seen, append, consume, caughtUp } = await filled(2, 1);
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

  it('skips trimmed records if told to, and reports it', async () => {
    const { world, stream, group, seen, append, consume, caughtUp } = await filled(2, 1);
    await world.end(group.seek('start').then(() => stream.trim('end')));
    await append(2, 3);
    consume(() => {}, { whenTrimmed: 'skip' });
    await caughtUp();
    expect([seen, world.reports]).toMatchObject([[2], [{ code: 'trimmed' }]]);
  });

  it('begins anew on a stream that its server has lost', async () => {
    const { world, stream, seen, consume, caughtUp } = await filled(2, 1);
    consume();
    await caughtUp();
    await world.engine.delete(await world.end(stream.status()));
    await world.end(world.open().stream('s').append({ data: 7 }));
    await world.run(5000);
    expect([seen, world.reports]).toMatchObject([[0, 1, 7], [{ code: 'stream-deleted' }]]);
  });

  it('is not confused by a handler that changes the headers', async () => {
    const { world, stream, caughtUp } = await filled(0, 1);
    for (const _ of range(2))
      await world.end(stream.append(range(300).map((data) => ({ data, headers: { h: 'x'.repeat(8000) } }))));
    const consumer = stream.consume('g', ({ headers }) => Reflect.deleteProperty(headers, 'h'));
    await world.run(1000);
    expect(consumer.status().handled).toBe(600);
    await caughtUp();
  });

  it('shows for how long a partition has made no progress', async () => {
    const { world, consume } = await filled(3, 1);
    const consumer = consume((n, signal) => n === 1 && world.sleep(Infinity, signal));
    await world.run(60_000);
    const { partitions, ...counts } = consumer.status();
    expect([partitions, counts]).toMatchObject([
      [{ offset: 1, lag: 2 }],
      { running: 1, handled: 1, state: 'consuming' },
    ]);
    expect(partitions[0]!.stalledMs).toBeGreaterThan(59_000);
  });

  it('aborts the signal of each attempt that takes too long, and counts retries and dead letters', async () => {
    const { world, consume, caughtUp } = await filled(1, 1);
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

describe('owners', () => {
  it('repeats nothing when partitions move between live consumers', async () => {
    const { world, seen, consume, caughtUp } = await filled(400, 20, 4);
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

  it('stores its position again when the store gives no answer', async () => {
    const { world, consume, offset } = await filled(3, 1);
    let isLost = true;
    const put: typeof world.store.put = (key, text, options) =>
      isLost && String(text).includes('"offset":3') ? ((isLost = false), never()) : world.store.put(key, text, options);
    consume(undefined, {}, { groups: storeGroups(overlay(world.store, { put })) });
    await world.run(12_000);
    expect([isLost, await offset()]).toEqual([false, 3]);
  });

  it('repeats none of the records that have passed one that waits for its retry', async () => {
    const { world, seen, append, consume, offset, caughtUp } = await filled(20, 10);
    for (const more of [20, 30]) {
      const consumer = consume(failing((n) => n === 3));
      await append(more, more + 10);
      await world.run(500);
      await world.end(consumer.close());
    }
    expect([seen.length, await offset()]).toEqual([36, 3]);
    consume();
    await caughtUp();
    expect([seen.length, seen.slice(36)]).toEqual([40, [3, 13, 23, 33]]);
  });

  it('hands on what has passed, also from records that it has not read', async () => {
    const { world, seen, consume, caughtUp } = await filled(2000, 1000);
    const bad = failing((n) => n % 1000 === 3);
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
  ])('after %i unfinished records, repeats %i that passed them', async (count, repeated) => {
    const { world, stream, seen, consume, caughtUp } = await filled(count, 1);
    await world.end(stream.append({ key: 'other', data: -1 }));
    const first = consume(failing((n) => n === 0));
    await world.run(500);
    await world.end(first.close());
    consume();
    await caughtUp();
    expect(seen).toHaveLength(count + 1 + repeated);
  });

  it('skips no record that has the offset of a lost one that had passed', async () => {
    const { world, seen, consume, caughtUp } = await filled(10, 10);
    const first = consume(failing((n) => n === 0));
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

  it('forgets what has passed when it is told to seek', async () => {
    const { world, group, seen, consume, caughtUp } = await filled(10, 10);
    const first = consume(failing((n) => n === 0));
    await world.run(500);
    await world.end(first.close());
    await world.end(group.seek('start'));
    consume();
    await caughtUp();
    expect(seen).toHaveLength(19);
  });

  it('finishes the records that another key has passed before it closes', async () => {
    const { world, stream, consume, offset } = await filled(5, 1);
    await world.end(stream.append({ key: 'quick', data: -1 }));
    const consumer = consume((n) => n >= 0 && world.sleep(100));
    await world.run(150);
    await world.end(consumer.close());
    expect(await offset()).toBe(6);
  });

  it('keeps its partition while a handler runs for minutes', async () => {
    const { world, seen, consume } = await filled(1, 1);
    for (const _ of range(2)) await world.run(100).then(() => consume(() => world.sleep(120_000)));
    await world.run(300_000);
    expect(seen).toEqual([0]);
  });

  it('lets the event loop turn between handlers that never wait, so that the lease is renewed', async () => {
    const { world } = await filled(50, 5);
    let [busyMs, turns] = [0, 0];
    const soon = (callback: () => void) => void setImmediate(() => (turns++, callback()));
    const clock = overlay<Clock>(world.clock, { now: () => world.clock.now() + busyMs, soon });
    const seenIn = new Set<number>();
    const stream = world.open({}, { clock }).stream('s');
    await world.end(stream.consume('g', () => ((busyMs += 20), seenIn.add(turns))).group.untilCaughtUp());
    expect(seenIn.size).toBe(50);
  });

  it('stops in time, and without a report, when one key is far behind another', async () => {
    const { world, stream, consume } = await filled(900, 1);
    await world.end(stream.append({ key: 'rare', data: -1 }));
    const consumer = consume(() => world.sleep(100), { drainMs: 1000 });
    await world.run(500);
    await world.end(consumer.close());
    expect(world.reports).toEqual([]);
  });

  it('aborts handlers after drainMs, and leaves their records to the next owner', async () => {
    const { world, consume, offset } = await filled(2, 1);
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
      const deaf = owners.openOver(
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

describe('operating', () => {
  it('begins a new group at the end, and keeps that place', async () => {
    const { world, seen, append, consume, caughtUp } = await filled(3, 1);
    const first = consume(() => {}, { from: 'end' });
    await caughtUp();
    await world.end(first.close());
    await append(3, 4);
    consume(() => {}, { from: 'end' });
    await caughtUp();
    expect(seen).toEqual([3]);
  });

  it('begins all partitions at the end that its first consumer saw', async () => {
    const { world, group, seen, append, consume, caughtUp } = await filled(8, 8, 4);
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

  it('seeks past a handler that never returns, and has its place again', async () => {
    const { world, group, seen, append, consume } = await filled(1, 1);
    let hanging: AbortSignal | undefined;
    consume((n, signal) => n === 0 && ((hanging = signal), never()), { concurrency: 1, drainMs: 500 });
    await world.run(1000);
    await world.end(group.seek('end'));
    await append(1, 2);
    await world.run(5000);
    expect([seen, hanging?.aborted, world.reports]).toMatchObject([[1], true, [{ code: 'timeout' }]]);
  });

  it('takes no more after a pause, however far one key is behind another', async () => {
    const { world, stream, group, seen, consume } = await filled(900, 1);
    await world.end(stream.append({ key: 'rare', data: -1 }));
    consume(() => world.sleep(100), { drainMs: 1000 });
    await world.run(500);
    await world.end(group.pause());
    await world.run(1000);
    const { length } = seen;
    await world.run(5000);
    expect([seen.length, world.reports]).toEqual([length, []]);
  });

  it('seeks once when the answer is lost', async () => {
    const { world, seen, consume, caughtUp } = await filled(1, 1);
    consume();
    await caughtUp();
    const { groups } = world.engine;
    const seek = vi.fn(groups.seek).mockImplementationOnce(async (...values) => {
      await groups.seek(...values);
      await world.sleep(1000);
      throw away();
    });
    const operator = world.open({ groups: { ...groups, seek } });
    await world.end(operator.stream('s').group('g').seek('start'));
    await caughtUp();
    expect([seen, seek.mock.calls.length]).toEqual([[0, 0], 2]);
  });

  it('pauses all consumers, also later ones, and shows the lag', async () => {
    const { world, group, seen, append, consume, caughtUp } = await filled(0, 4, 2);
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

  it('replays from a position while it runs', async () => {
    const { world, group, seen, append, consume, caughtUp } = await filled(0, 1);
    const { position } = await append(0, 2);
    await append(2, 4);
    consume();
    await caughtUp();
    await world.end(group.seek(position));
    await caughtUp();
    expect(seen).toEqual([0, 1, 2, 3, 2, 3]);
  });

  it('lets a writer wait for its own record, for a limited time', async () => {
    const { world, group, seen, append, consume } = await filled(0, 1);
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
    const { world, stream, consume, caughtUp } = await filled(1, 1);
    const consumer = consume(
      failing(() => true),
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

  it('refuses a table without a database', () => {
    expect(() => resolveConsumerRules({ table: 'positions' }, 'id')).toThrow('database');
  });

  it('does not cut a first pause that is above the default of the longest', () => {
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

  it('drains when it is disposed of', async () => {
    const { world, seen, consume } = await filled(1, 1);
    const consumer = consume(() => world.sleep(500));
    await world.end(world.sleep(200));
    const closed = consumer[Symbol.asyncDispose]();
    expect(consumer.status().state).toBe('draining');
    await world.end(closed);
    expect(seen).toEqual([0]);
  });

  it('is not disturbed by the pause of a group whose name begins with its own', async () => {
    const { world, stream, consume } = await filled(1, 1);
    consume(
      failing(() => true),
      { backoffMs: 1e9 },
    );
    await world.end(world.sleep(200));
    await world.end(stream.group('g2').pause());
    await world.end(world.sleep(200));
    expect(world.reports).toHaveLength(1);
  });

  it('obeys a resume that overtakes the answer that it is paused', async () => {
    const { world, group, seen, consume } = await filled(1, 1);
    await world.end(group.pause());
    let reads = 0;
    const get: typeof world.store.get = async (key, options) => {
      const entry = await world.store.get(key, options);
      // The first read is that of the join.
      if (key.endsWith('/groups/g') && ++reads === 2) await group.resume().then(() => world.sleep(50));
      return entry;
    };
    consume(undefined, {}, { groups: storeGroups(overlay(world.store, { get })) });
    await world.end(world.sleep(500));
    expect(seen).toEqual([0]);
  });

  it('does not show an earlier seek for a position that has seen a later one', async () => {
    const { world, stream, group, consume, caughtUp } = await filled(3, 1);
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

  it('stores the positions of busy groups at the same moments', async () => {
    const { world, consume, caughtUp } = await filled(60, 1);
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

  it('does not take a damaged position for none', async () => {
    const { world, stream, offset } = await filled(1, 1);
    await world.store.put(`stream/${(await world.end(stream.status())).id}/positions/g/0`, '{');
    await expect(offset()).rejects.toMatchObject({ code: 'state-damaged' });
  });

  it('reports an engine that was closed, and closes too', async () => {
    const { world, consume } = await filled(0, 1);
    const consumer = consume(undefined, {}, { open: () => Promise.reject(new ClosedError('the engine')) });
    await world.run();
    expect([consumer.status().state, world.reports]).toMatchObject(['closed', [{ code: 'closed' }]]);
  });
});

describe('dead letters', () => {
  /** Three that another program has written. */
  async function withLetters(data = '1') {
    const all = await filled(0, 1);
    const { world } = all;
    const dead = await world.end(world.open().stream('s.g.dead').status());
    for (const id of 'abc')
      await world.engine.append(dead, [{ partition: 0, expected: null, records: [recordOf(id, data)] }]);
    return { ...all, dead };
  }

  it('count as none before the first, and looking creates no stream', async () => {
    const { world, group, consume } = await filled(0, 1);
    expect([await world.end(group.dropDead()), await world.end(consume().replayDead())]).toEqual([0, 0]);
    expect(await world.engine.list()).toHaveLength(1);
  });

  it('show data that is not JSON as text', async () => {
    const { world, group } = await withLetters('{');
    expect(await world.end(group.deadLetters({ limit: 1 }))).toMatchObject([{ id: 'a', data: '{' }]);
  });

  it('begin after those that retention has removed', async () => {
    const { world, group, dead } = await withLetters();
    await world.engine.trim(dead, 0, 1);
    expect(await world.end(group.deadLetters())).toMatchObject([{ id: 'b' }, { id: 'c' }]);
  });

  it('are listed up to about 1 MiB', async () => {
    const { world, group } = await withLetters(JSON.stringify('x'.repeat(530_000)));
    expect((await world.end(group.deadLetters())).length).toBe(2);
  });

  it.each([
    ['drop', true],
    ['drop', false],
    ['replay', true],
    ['replay', false],
  ])('are gone after a %s, and trimmed if the engine can (%s)', async (how, administers) => {
    const { world, group, dead, consume } = await withLetters();
    const consumer = consume(undefined, {}, { caps: { ...world.engine.caps, administers } });
    expect(await world.end(how === 'drop' ? consumer.group.dropDead() : consumer.replayDead())).toBe(3);
    expect(await world.end(group.deadLetters())).toEqual([]);
    expect(await world.engine.bounds(dead)).toMatchObject([{ start: administers ? 3 : 0 }]);
  });
});
