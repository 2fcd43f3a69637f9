import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, vi } from 'vitest';
import { RetryLaterError } from '../../../src/entries/jobs.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';
import { Projection, type ConsumeOptions } from '../../../src/entries/stream.ts';
import { stuckRecordsOf } from '../../../src/services/stream/groups/failure-tracker.ts';
import { findDeadLetter, pageDeadLetters, readRecordAt } from '../../../src/services/stream/operate.ts';
import { replayDeadLetters, skipStuckRecord } from '../../../src/services/stream/repair.ts';
import { overlay } from '../../support/engine-world.ts';
import { test as testOnKafka } from './kafka/engine-fixtures.ts';
import { failWhen, numberStream } from './number-stream.ts';

const RETRYING = { maxAttempts: Infinity, backoffMs: 20_000, maxBackoffMs: 20_000, ttlMs: 300_000 };

/** Creates the records 0 to 3. The handler fails for those in `bad`; `stream` belongs to a process without consumers. */
async function setUp({ hasDatabase = false, failing = [1], keys = 1 } = {}) {
  const all = await numberStream(4, keys);
  const { world, stream, group } = all;
  const bad = new Set(failing);
  const database = hasDatabase && { database: sqliteDatabase(new DatabaseSync(':memory:'), { clock: world.clock }) };
  const wait = (ms = 60_000) => world.end(world.sleep(ms), ms / 30);
  return {
    ...{ ...all, bad, wait },
    start: async (options: ConsumeOptions = {}, ms?: number) => {
      const consumer = all.consume(
        failWhen((n) => bad.has(n)),
        { ...RETRYING, ...database, ...options },
      );
      await wait(ms);
      return consumer;
    },
    stuck: async () => (await world.end(group.status())).stuck,
    letters: () => world.end(group.deadLetters()),
    skip: (offset: number) => world.end(skipStuckRecord(stream, 'g', { partition: 0, offset }), 100),
    replay: (id?: string) => world.end(replayDeadLetters(stream, 'g', { id }), 100),
  };
}

describe.each([false, true])('a group with database %s', (hasDatabase) => {
  it('shows a stuck record to other processes, across a restart, until it is handled', async () => {
    const { world, start, stuck, bad, wait } = await setUp({ hasDatabase });
    const consumer = await start();
    const before = await stuck();
    expect(before).toMatchObject([{ partition: 0, offset: 1, key: 'k0', error: 'a bug', canSkip: true }]);
    await world.end(consumer.close());
    await start({}, 2000);
    expect(await stuck()).toMatchObject([{ since: before![0]!.since, attempts: before![0]!.attempts + 1 }]);
    bad.clear();
    await wait();
    expect(await stuck()).toBeUndefined();
  });

  it('skips a stuck record into the dead letters during its backoff, without another attempt', async () => {
    const { start, skip, letters, bad, seen, caughtUp } = await setUp({ hasDatabase });
    await start({ backoffMs: 600_000, maxBackoffMs: 600_000 }, 1_500_000);
    bad.clear();
    await expect(skip(2)).rejects.toMatchObject({ code: 'not-found' });
    expect(await skip(1)).toEqual({ isDone: true });
    await caughtUp();
    expect([...new Set(seen)]).toEqual([0, 2, 3]);
    expect(await letters()).toMatchObject([{ data: 1, error: 'a bug' }]);
  });

  it.each([0, 1, 2])('replays only dead letter %i, and keeps the others unchanged', async (index) => {
    const { start, letters, bad, seen, replay } = await setUp({ hasDatabase, failing: [0, 1, 2] });
    await start({ maxAttempts: 1 }, 2000);
    const before = await letters();
    bad.clear();
    expect(await replay(before[index]!.id)).toEqual({ replayed: 1, dead: 2, isDone: true });
    expect(await letters()).toEqual(before.filter(({ data }) => data !== index));
    expect(await replay()).toEqual({ replayed: 2, dead: 0, isDone: true });
    expect(seen).toEqual([3, ...new Set([index, 0, 1, 2])]);
  });
});

describe('a failing record', () => {
  it.each([
    ['many failures in 20 seconds', 1000, 20_000],
    ['at most two failures far apart', 600_000, 550_000],
  ])('is not stuck after %s', async (_, backoffMs, ms) => {
    const { start, stuck } = await setUp();
    await start({ backoffMs, maxBackoffMs: backoffMs }, ms);
    expect(await stuck()).toBeUndefined();
  });

  it('is not stuck while its handler postpones it', async () => {
    const { consume, wait, stuck } = await setUp();
    consume(() => Promise.reject(new RetryLaterError({ delayMs: 5000 })));
    await wait();
    expect(await stuck()).toBeUndefined();
  });

  it('is stored in few and small writes, even with a long error and a short backoff', async () => {
    const { world, consume, wait } = await setUp();
    const put = vi.spyOn(world.store, 'put');
    consume(() => Promise.reject(new Error('"é\n'.repeat(5000))), { ...RETRYING, backoffMs: 500, maxBackoffMs: 500 });
    await wait(55_000);
    const writes = put.mock.calls.map(([, value]) => String(value)).filter((text) => text.includes('stuck'));
    expect(writes.map((text) => Buffer.byteLength(text) < 1200)).toEqual([true, true, true]);
  });

  it('is no longer shown as stuck once an older consumer has moved past the record or applied a seek', () => {
    const read = (at: number, seek?: string) =>
      stuckRecordsOf({
        partitions: [{ offset: at, owner: null }],
        notes: [JSON.stringify({ at, seek, stuck: { record: { offset: 1 } } })],
      }).length;
    expect([read(1), read(2), read(0, 'new')]).toEqual([1, 0, 0]);
  });

  it('cannot be skipped in a projection', async () => {
    const { world, stream, wait } = await setUp();
    await world.end(new Projection(stream, 'p').run(1, () => Promise.reject(new Error('no')), { maxBackoffMs: 5000 }));
    await wait();
    const [group] = await world.end(stream.groups());
    await expect(world.end(skipStuckRecord(stream, group!, { partition: 0, offset: 0 }))).rejects.toMatchObject({
      code: 'not-supported',
    });
  });
});

it('a requested replay is refused without a consumer, or for an unknown id', async () => {
  const { world, start, replay } = await setUp();
  const consumer = await start({ maxAttempts: 1 }, 2000);
  await expect(replay('unknown')).rejects.toMatchObject({ code: 'not-found' });
  await world.end(consumer.close());
  await expect(replay()).rejects.toMatchObject({ code: 'conflict' });
});

it('dead letters can be paged and found by id, and records read by offset', async () => {
  const { world, stream, start } = await setUp({ failing: [0, 1, 2, 3] });
  await start({ maxAttempts: 1 }, 2000);
  const first = await world.end(pageDeadLetters(stream, 'g', { limit: 2 }));
  const last = await world.end(pageDeadLetters(stream, 'g', { limit: 2, after: first.next! }));
  expect(last).toMatchObject({ letters: [{ data: 2 }, { data: 3 }], next: null });
  for (const letter of [first.letters[1], null])
    expect(await world.end(findDeadLetter(stream, 'g', letter?.id ?? 'x'))).toEqual({ letter, isComplete: true });
  const reads = [readRecordAt(stream, 0, 3), readRecordAt(stream, 0, 9), readRecordAt(stream, 1, 0)];
  expect(await world.end(Promise.all(reads))).toMatchObject([{ data: 3 }, null, null]);
});

testOnKafka('on Kafka, any process sees a stuck record, and its owner can skip and replay it', async (world) => {
  const [handler, place] = [vi.fn().mockRejectedValue(new Error('no')), { partition: 0, offset: 0 }];
  await world.append(1);
  world.orders.consume('g', handler, { maxAttempts: Infinity, maxBackoffMs: 1000 });
  await world.wait(35_000);
  const remote = world.open().stream('orders');
  expect((await remote.group('g').status()).stuck).toMatchObject([place]);
  await expect(skipStuckRecord(remote, 'g', place)).rejects.toMatchObject({ code: 'not-supported' });
  expect(await skipStuckRecord(world.orders, 'g', place)).toEqual({ isDone: true });
  handler.mockResolvedValue(null);
  expect(await replayDeadLetters(world.orders, 'g')).toEqual({ replayed: 1, dead: 0, isDone: true });
});

describe('repairing a group', () => {
  it('clears a stuck record that succeeds while an earlier one still runs', async () => {
    const { world, consume, wait, stuck, bad } = await setUp({ keys: 2 });
    const fail = failWhen((n) => bad.has(n));
    consume((n, signal) => (n === 0 ? world.sleep(Infinity, signal) : fail(n)), RETRYING);
    await wait();
    expect(await stuck()).toMatchObject([{ offset: 1 }]);
    bad.clear();
    await wait();
    expect(await stuck()).toBeUndefined();
  });

  it('applies a pending skip when the group resumes, but not again after a seek', async () => {
    const { world, group, start, skip, wait, letters, stuck } = await setUp();
    await start();
    await world.end(group.pause());
    expect(await skip(1)).toEqual({ isDone: false });
    for (const step of [() => group.resume(), () => group.seek('start'), () => group.pause(), () => group.resume()]) {
      await world.end(step());
      await wait();
      expect(await letters()).toHaveLength(1);
    }
    expect(await stuck()).toMatchObject([{ offset: 1 }]);
  });

  it('forgets a stuck record after a seek', async () => {
    const { world, group, start, wait, stuck } = await setUp();
    await start();
    await world.end(group.seek('start'));
    await wait(2000);
    expect(await stuck()).toBeUndefined();
  });

  it('tries a dead letter once per replay request, and not again after a restart', async () => {
    const { world, start, skip, replay, bad, letters } = await setUp();
    const consumer = await start();
    await skip(1);
    expect(await replay()).toEqual({ replayed: 1, dead: 1, isDone: true });
    await world.end(consumer.close());
    bad.clear();
    await start({}, 2000);
    expect(await letters()).toMatchObject([{ attempts: 1 }]);
  });

  it('refuses a replay while another is running', async () => {
    const { world, start, consume, replay, wait } = await setUp();
    await world.end((await start({ maxAttempts: 1 }, 2000)).close());
    consume((_, signal) => world.sleep(Infinity, signal));
    await wait(2000);
    expect(await replay()).toMatchObject({ isDone: false });
    await expect(replay()).rejects.toMatchObject({ code: 'conflict' });
  });
});

describe('a group whose consumers crash', () => {
  /** Runs a consumer that commits nothing more once it has begun record 1, as if its process had died there. */
  async function crash({ world, consume, wait }: Awaited<ReturnType<typeof setUp>>, meanwhile?: () => unknown) {
    let isAlive = true;
    const groups = overlay(world.engine.groups, {
      join(info, group, member, options) {
        const run: typeof member.run = (assignment) =>
          member.run({ ...assignment, commit: async (...args) => (isAlive ? assignment.commit(...args) : undefined) });
        return world.engine.groups.join(info, group, { ...member, run }, options);
      },
    });
    const handle = async (n: number, signal: AbortSignal) => {
      if (n !== 1) return;
      isAlive = false;
      await world.sleep(Infinity, signal);
      signal.throwIfAborted();
    };
    await wait(1000);
    const consumer = consume(handle, { ...RETRYING, drainMs: 0 }, { groups });
    await wait(25_000);
    await meanwhile?.();
    await world.end(consumer.close());
  }

  it('shows the record as stuck, and skips it at the next start', async () => {
    const all = await setUp();
    for (let count = 0; count < 5; count++) await crash(all);
    expect(await all.stuck()).toMatchObject([{ offset: 1, attempts: 4 }]);
    expect(await all.skip(1)).toEqual({ isDone: false });
    await crash(all);
    expect(await all.letters()).toMatchObject([{ data: 1 }]);
    expect([await all.stuck(), await all.offset()]).toEqual([undefined, 4]);
  });

  it('finishes replaying a dead letter on other consumers, and leaves the other dead letters unchanged', async () => {
    const all = await setUp({ failing: [0, 1, 2], keys: 3 });
    await all.world.end((await all.start({ maxAttempts: 1 }, 2000)).close());
    const before = await all.letters();
    await crash(all, () => all.replay(before[1]!.id));
    all.bad.clear();
    all.consume();
    await all.start();
    expect(await all.letters()).toEqual([before[0], before[2]]);
    expect(all.seen).toEqual([3, 1]);
  });
});

it.each([2, undefined])(
  'when dead letters 1 and %s are replayed concurrently, each call succeeds only if its record was handled',
  async (other) => {
    const { world, stream, start, letters, bad, seen, wait } = await setUp({ failing: [0, 1, 2] });
    await start({ maxAttempts: 1 }, 2000);
    const before = await letters();
    bad.clear();
    const replays = [1, other].map((n) =>
      replayDeadLetters(stream, 'g', { id: before.find(({ data }) => data === n)?.id }),
    );
    const results = await world.end(Promise.allSettled(replays));
    await wait();
    expect(results.map(({ status }) => status === 'fulfilled')).toEqual([seen.includes(1), seen.includes(2)]);
    expect([...seen, ...(await letters()).map(({ data }) => data)].sort((a, b) => a - b)).toEqual([0, 1, 2, 3]);
  },
);

it('a replay that is blocked by a seek on a paused group runs when the group resumes', async () => {
  const { world, group, start, replay, wait, bad, letters, seen } = await setUp({ hasDatabase: true });
  await start({ maxAttempts: 1 }, 2000);
  await world.end(group.pause().then(() => group.seek('start')));
  bad.clear();
  expect(await replay()).toMatchObject({ isDone: false });
  await world.end(group.resume());
  await wait();
  expect([await letters(), seen.filter((n) => n === 1)]).toEqual([[], [1]]);
});
