import { describe, expect, it, vi } from 'vitest';
import { FinalError } from '../../../src/entries/stream.ts';
import { never, range } from '../jobs/world.ts';
import { spiedStream } from './spied-stream.ts';
import { bankOf } from './events/accounts.ts';
import { numberStream } from './number-stream.ts';
import { World } from './world.ts';

describe('appending', () => {
  it.each([
    [0, 63_000],
    [500_000, 134],
  ])('rejects pending %i-byte appends with `overloaded` before they fill a small heap', async (bytes, fitting) => {
    const world = new World();
    const stream = world.open({ append: never }, { timeoutMs: 10 }).stream('s');
    const record = { id: 'a', data: 'x'.repeat(bytes) };
    const refused = vi.fn();
    for (let calls = 0; calls < fitting; calls++) stream.append(record).catch(refused);
    await Promise.resolve();
    expect(refused).not.toHaveBeenCalled();
    for (let calls = 0; calls < fitting / 100; calls++) stream.append(record).catch(() => {});
    await expect(stream.append(record)).rejects.toMatchObject({ code: 'overloaded' });
  });
});

describe('aggregate commands for one key', () => {
  it('queues a limited number of abortable commands without blocking other keys', async () => {
    const world = new World();
    const gate = Promise.withResolvers<void>();
    const decide = async ([by]: readonly number[]) => (by === 0 && (await gate.promise), { by: by! });
    const bank = bankOf(world.open(), { decide });
    const first = bank.execute('a', [0]);
    const leaving = new AbortController();
    const waiting = Promise.allSettled(range(9999).map(() => bank.execute('a', [1], { signal: leaving.signal })));
    const late = bank.execute('a', [1]);
    await expect(bank.execute('a', [1])).rejects.toMatchObject({ code: 'overloaded' });
    leaving.abort();
    expect((await waiting).every(({ status }) => status === 'rejected')).toBe(true);
    await world.end(bank.execute('b', [1]));
    await expect(world.end(late, 1000)).rejects.toMatchObject({ code: 'timeout', outcome: 'failed' });
    const next = bank.execute('a', [2]);
    gate.resolve();
    await world.end(first);
    expect(await world.end(next)).toMatchObject({ state: { balance: 2 }, version: 2 });
  });
});

describe('a consumer', () => {
  it('reads at most 10,000 records ahead of a record whose handler hangs', async () => {
    const { world, seen, consume } = await numberStream(12_000, 1000);
    consume((n, signal) => n === 0 && world.sleep(Infinity, signal));
    await world.run(100);
    expect(seen).toHaveLength(10_000 - 10);
  });
});

/** 64 partitions, each with a page of 1 MiB. */
async function largeBacklog() {
  const counts = spiedStream(64);
  const { world, stream } = counts;
  const [{ engine }, data] = [world, JSON.stringify('x'.repeat(2 ** 19 - 100))];
  const info = await world.end(stream.status());
  for (const partition of range(64)) {
    const records = ['a', 'b'].map((id) => ({ id, key: null, data, headers: {} }));
    await engine.append(info, [{ partition, records, expected: null }]);
  }
  return counts;
}

describe('consuming a large backlog', () => {
  it('limits read-ahead when a slow consumer owns many partitions', async () => {
    const { world, stream, read } = await largeBacklog();
    const { group } = stream.consume('g', () => world.sleep(2000), { concurrency: 4 });
    await world.run(1000);
    expect(read.mock.calls.length).toBeLessThanOrEqual(32);
    await world.end(group.untilCaughtUp(), 500);
  });

  it('limits read-ahead while dead-letter writes are stalled', async () => {
    const { world, read } = await largeBacklog();
    const stream = world.open({ read, append: never }, { timeoutMs: 2000 }).stream('s');
    stream.consume('g', () => Promise.reject(new FinalError('refused')));
    await world.run(1000);
    expect(read.mock.calls.length).toBeLessThanOrEqual(32);
  });

  it('starts on every partition while other partitions are retrying', async () => {
    const { world, stream } = await largeBacklog();
    const tried = new Set<number>();
    stream.consume('g', ({ partition }) => (tried.add(partition), Promise.reject(new Error('a bug'))));
    await world.run(500);
    expect(tried.size).toBe(64);
  });
});
