import { describe, expect, it, onTestFinished } from 'vitest';
import { memoryStreams, type StreamOptions, type Streams } from '../../../src/entries/stream.ts';
import { sqlStreams } from '../../../src/entries/stream/sql.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { sqliteAt } from '../jobs/sql/fixtures.ts';
import { World } from './embedded/world.ts';

const [HOUR, WEEK] = [3_600_000, 604_800_000];
const sale = (id: string, key = 'ann', data = 30) => ({ id, key, data });

/** Kills the only member, and starts it again after some time. */
async function restart(world: World, afterMs: number): Promise<Streams> {
  await world.crash('a');
  world.clock.advance(afterMs);
  return world.start('a');
}

describe.each(['in memory', 'in the log of a member', 'in the snapshot of a member'])('given ids %s', (where) => {
  async function setUp() {
    const world = new World(['a']);
    const clock = new VirtualClock();
    let streams = where === 'in memory' ? memoryStreams({ clock }) : await world.start('a');
    onTestFinished(() => world.run(streams.close()));
    const stream = () => streams.stream('s', { versioned: true });
    const append = (...args: Parameters<ReturnType<typeof stream>['append']>) => world.run(stream().append(...args));
    const wait = async (ms: number): Promise<void> => {
      if (where === 'in memory') return void clock.advance(ms);
      if (where.includes('snapshot')) await world.snapshot('a');
      streams = await restart(world, ms);
    };
    return { world, stream, append, wait };
  }

  it('drops a late repeat only if its id, key and data match', async () => {
    const { append, wait } = await setUp();
    await append([sale('a'), sale('b'), sale('c')]);
    await wait(5 * HOUR);
    expect(await append({ ...sale('b'), headers: { attempt: '2' } })).toMatchObject({ added: 0, version: 2 });
    expect(await append(sale('a'), { expected: 0 })).toMatchObject({ added: 0, version: 1 });
    const batch = [sale('a'), sale('a', 'ann', 31), sale('b', 'bob'), sale('c')];
    expect(await append(batch)).toMatchObject({ added: 2, version: 3 });
    await wait(HOUR);
    expect(await append(batch)).toMatchObject({ added: 0 });
  });

  it('drops a late duplicate of a record whose id another key had used', async () => {
    const { append, wait } = await setUp();
    const batch = [sale('a', 'bob'), sale('b', 'bob')];
    await append(sale('a'), { expected: 0 });
    await append(batch, { expected: 0 });
    await wait(HOUR);
    for (const expected of [0, 2]) expect(await append(batch, { expected })).toMatchObject({ added: 0, version: 2 });
  });

  it('rejects a late duplicate for an erased key, but stores it in a recreated stream', async () => {
    const { world, stream, append, wait } = await setUp();
    await append(sale('a'));
    await world.run(stream().erase('ann'));
    await wait(HOUR);
    await expect(append(sale('a'))).rejects.toMatchObject({ code: 'erased' });
    await world.run(stream().delete());
    expect(await append(sale('a'))).toMatchObject({ added: 1 });
  });

  it('deduplicates a record for the `deduplicationWindowMs` that `status()` reports', async () => {
    const { world, stream, append, wait } = await setUp();
    await append(sale('a'));
    await wait(WEEK - HOUR);
    expect(await world.run(stream().status())).toMatchObject({ deduplicationWindowMs: WEEK });
    expect(await append(sale('a'))).toMatchObject({ added: 0 });
    await wait(2 * HOUR);
    expect(await append(sale('a'))).toMatchObject({ added: 1 });
  });
});

describe('caller-supplied ids of trimmed records on SQL', () => {
  function setUp(options: StreamOptions = {}) {
    const { clock } = new World([]);
    const database = sqliteAt(clock);
    const streams = sqlStreams({ database });
    onTestFinished(() => streams.close());
    const stream = streams.stream('s', options);
    const trimAfter = (ms: number) => (clock.advance(ms), stream.trim('end'));
    const run = (text: string) => database.transaction(async (query) => query(text, []));
    return { clock, stream, trimAfter, run };
  }

  it('deduplicates a trimmed record for `deduplicationWindowMs`, and again after the record is appended anew', async () => {
    const { clock, stream, trimAfter } = setUp({ partitions: 3 });
    for (let round = 0; round < 2; round++) {
      expect(await stream.append(sale('a'))).toMatchObject({ added: 1 });
      await trimAfter(WEEK - HOUR);
      expect(await stream.status()).toMatchObject({ deduplicationWindowMs: WEEK });
      expect(await stream.append(sale('a'))).toMatchObject({ added: 0 });
      clock.advance(2 * HOUR);
    }
  });

  it('evicts the oldest id beyond the limit, and shortens the window', async () => {
    const { stream, trimAfter, run } = setUp();
    await stream.append([sale('a'), sale('b')]);
    await trimAfter(HOUR);
    await run(`UPDATE quorate_stream_versions SET version = ${2 ** 20} WHERE path LIKE '%/tcount'`);
    await stream.append([sale('c'), { data: 'a generated id takes no room' }]);
    await trimAfter(HOUR);
    expect(await stream.status()).toMatchObject({ deduplicationWindowMs: 2 * HOUR });
    expect(await stream.append([sale('b'), sale('c')])).toMatchObject({ added: 0 });
    expect(await stream.append(sale('a'))).toMatchObject({ added: 1 });
  });

  it("evicts a partition's oldest ids when several trims exceed its share of the limit derived from `maxBytes`", async () => {
    const { stream, trimAfter, run } = setUp({ partitions: 2, maxBytes: 2 * 20_000 * 400 });
    const sales = (batch: string) => Array.from({ length: 150 }, (_, index) => sale(`${batch}${index}`));
    const appendAndTrim = (batch: string) => stream.append(sales(batch)).then(() => trimAfter(HOUR));
    await appendAndTrim('a');
    await appendAndTrim('b');
    await run(`UPDATE quorate_stream_versions SET version = version + ${20_000 - 300} WHERE path LIKE '%/tcount'`);
    await appendAndTrim('c');
    expect(await stream.append([...sales('b'), ...sales('c')])).toMatchObject({ added: 0 });
    expect(await stream.append(sales('a'))).toMatchObject({ added: 150 });
  });

  it('limits `deduplicationWindowMs` to the age of the last record that an older release trimmed', async () => {
    const { stream, trimAfter, run } = setUp();
    await stream.append(sale('a'));
    await trimAfter(HOUR);
    await run("DELETE FROM quorate_stream_versions WHERE path NOT LIKE '%/tstart' AND path NOT LIKE '%/ttime'");
    expect(await stream.status()).toMatchObject({ deduplicationWindowMs: HOUR });
    await stream.append(sale('b'));
    await trimAfter(HOUR);
    expect(await stream.status()).toMatchObject({ deduplicationWindowMs: 2 * HOUR });
  });
});

it('a handle with `dropLateDuplicates: false` drops a duplicate for only two minutes', async () => {
  const clock = new VirtualClock();
  await using streams = memoryStreams({ clock });
  const [usual, short] = [streams.stream('s'), streams.stream('s', { dropLateDuplicates: false })];
  const added: number[] = [];
  for (const [stream, waitMs] of [
    [usual, 60_000],
    [short, HOUR],
    [short, HOUR],
    [usual, 0],
  ] as const) {
    added.push((await stream.append(sale('a'))).added);
    clock.advance(waitMs);
  }
  expect([added, (await short.status()).deduplicationWindowMs]).toEqual([[1, 0, 1, 0], 120_000]);
});

it('a handle with `dropLateDuplicates: false` stores a record with `expected` whose id another key has used', async () => {
  await using streams = memoryStreams();
  const stream = streams.stream('s', { versioned: true, dropLateDuplicates: false });
  await stream.append(sale('a', 'ann'), { expected: 0 });
  expect(await stream.append(sale('a', 'bob'), { expected: 0 })).toMatchObject({ added: 1 });
});
