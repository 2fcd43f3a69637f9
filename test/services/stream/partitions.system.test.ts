import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it } from 'vitest';
import { sqliteDatabase } from '../../../src/entries/sql.ts';
import {
  FinalError,
  openMemoryProjection,
  type ConsumeInOptions,
  type From,
  type StreamEngine,
  type StreamOptions,
  type StreamRecord,
} from '../../../src/entries/stream.ts';
import { countStreams } from '../../../src/services/stream/operate.ts';
import { range } from '../jobs/world.ts';
import { dataIn, World } from './world.ts';

/** The records of three partitions of unequal length. The letter names the partition, and the digit is the offset. */
const ALL = ['a0', 'a1', 'b0', 'b1', 'b2', 'c0', 'c1', 'c2', 'c3'];
const partitionOf = (key: string): number => 'abc'.indexOf(key[0]!);
const refuse = () => Promise.reject(new FinalError('no'));

async function setUp(options: StreamOptions = {}) {
  const world = new World();
  const changes: Partial<StreamEngine> = { partitionOf: (key, count) => partitionOf(key) % count };
  const stream = world.open(changes).stream<string>('s', { partitions: 3, ...options });
  const append = (...ids: string[]) =>
    world.end(stream.append(ids.map((id) => ({ id, key: id[0]!, data: id, headers: { of: id } }))));
  await append(...ALL);
  const group = stream.group('g');
  const read = async (from?: From) => (await world.end(dataIn(stream.read({ from })))).sort();
  const letters = async (of = group) => (await world.end(of.deadLetters())).map(({ data }) => data).sort();
  return {
    world,
    changes,
    stream,
    group,
    append,
    read,
    letters,
    caughtUp: () => world.end(group.untilCaughtUp(), 100),
  };
}

describe.each<[string, (world: World) => Partial<ConsumeInOptions>]>([
  ['a group', () => ({})],
  ['a group with a database', ({ clock }) => ({ database: sqliteDatabase(new DatabaseSync(':memory:'), { clock }) })],
])('%s on three partitions', (_, optionsIn) => {
  it('stores a separate dead letter for every failed record each time the stream is reprocessed', async () => {
    const { world, stream, group, letters, caughtUp } = await setUp();
    stream.consume('g', refuse, optionsIn(world));
    for (const times of [1, 2, 3]) {
      if (times > 1) await world.end(group.seek('start'));
      await caughtUp();
      expect(await letters()).toEqual(ALL.flatMap((id) => range(times).map(() => id)));
    }
  });

  it('passes the original records to the handler on every dead-letter replay', async () => {
    const { world, stream, caughtUp } = await setUp({ versioned: true });
    const seen: StreamRecord[] = [];
    const take = () => seen.splice(0).sort((a, b) => a.id.localeCompare(b.id));
    const consumer = stream.consume('g', (record) => (seen.push(record), refuse()), optionsIn(world));
    await caughtUp();
    const first = take();
    expect(first).toMatchObject(ALL.map((id) => ({ id, partition: partitionOf(id), offset: Number(id[1]) })));
    for (const _ of range(2)) {
      expect(await world.end(consumer.replayDead())).toBe(ALL.length);
      expect(take()).toEqual(first);
    }
  });

  it("counts attempts per record, and honours an error's `retryAfterMs`", async () => {
    const { world, stream, caughtUp } = await setUp();
    const busy = Object.assign(new Error('busy'), { retryAfterMs: 700 });
    const seen: string[] = [];
    const rules = { ...optionsIn(world), maxAttempts: 3, backoffMs: 1 };
    stream.consume('g', ({ id }, { attempt }) => (seen.push(`${id} ${attempt}`), Promise.reject(busy)), rules);
    await world.run(690);
    expect(seen.sort()).toEqual(['a0 1', 'b0 1', 'c0 1']);
    await caughtUp();
    expect(seen.sort()).toEqual(ALL.flatMap((id) => [1, 2, 3].map((attempt) => `${id} ${attempt}`)));
  });

  it('shares no position and no dead letter with other groups and streams', async () => {
    const { world, stream, letters } = await setUp();
    const options = optionsIn(world);
    const other = world.open().stream<string>('t');
    await world.end(other.append(ALL.map((data) => ({ data }))));
    for (const [source, name] of [
      [stream, 'gg'],
      [stream, 'g'],
      [other, 'g'],
    ] as const) {
      const consumer = source.consume(name, refuse, options);
      await world.end(consumer.group.untilCaughtUp());
      await world.end(consumer.close());
      expect(await letters(source.group(name))).toEqual(ALL);
    }
    await world.end(stream.group('g').delete());
    expect(await world.end(stream.group('gg').status())).toMatchObject({ lag: 0, dead: ALL.length });
  });

  it('starts every partition at the `from` timestamp', async () => {
    const { world, stream, append, caughtUp } = await setUp();
    await world.run(10);
    const from = new Date(world.clock.wall());
    await append('a2', 'b3', 'c4');
    const seen: string[] = [];
    stream.consume('g', ({ id }) => seen.push(id), { ...optionsIn(world), from });
    await caughtUp();
    expect(seen.sort()).toEqual(['a2', 'b3', 'c4']);
  });

  it('skips only the trimmed records of each partition', async () => {
    const { world, stream, group, append, caughtUp } = await setUp();
    await append('a2', 'a3', 'a4');
    await world.end(group.seek('start').then(() => stream.trim('end')));
    await append('a5', 'b3', 'c4');
    const seen: string[] = [];
    stream.consume('g', ({ id }) => seen.push(id), { ...optionsIn(world), whenTrimmed: 'skip' });
    await caughtUp();
    expect(seen.sort()).toEqual(['a5', 'b3', 'c4']);
  });

  it('applies a pending seek once, despite a pause and seeks on other partitions', async () => {
    const { world, stream, group, append, caughtUp } = await setUp();
    const options = optionsIn(world);
    await world.end(group.seek((await append('b3')).position));
    await world.end(group.pause());
    await world.end(group.seek((await append('c4')).position));
    expect(await world.end(group.status())).toMatchObject({ isPaused: true, lag: 2 });
    await world.end(group.resume());
    const seen: string[] = [];
    for (const id of ['b4', 'c5', 'b5']) {
      await append(id);
      const consumer = stream.consume('g', ({ id }) => seen.push(id), options);
      await caughtUp();
      await world.end(consumer.close());
    }
    expect(seen.sort()).toEqual(['a0', 'a1', 'b4', 'b5', 'c5']);
  });
});

describe('a stream with three partitions', () => {
  it('a group is not caught up while any partition has an unfinished record', async () => {
    const { world, stream, group } = await setUp();
    stream.consume('g', ({ id }, { signal }) => id === 'b2' && world.sleep(Infinity, signal));
    await expect(world.end(group.untilCaughtUp({ timeoutMs: 1000 }), 100)).rejects.toMatchObject({ code: 'timeout' });
    expect((await world.end(group.status())).partitions.map(({ lag }) => lag)).toEqual([0, 1, 0]);
  });

  it('opens a projection only after it has read every partition', async () => {
    const { world, changes, stream } = await setUp();
    changes.read = (info, partition, from) => world.sleep(100).then(() => world.engine.read(info, partition, from));
    const opening = openMemoryProjection(stream, { initial: () => 0, evolve: (count) => count + 1 });
    expect(await world.end(opening.then(({ state }) => state))).toBe(ALL.length);
  });

  it('`append` returns the end of each partition and the version of the last record', async () => {
    const { append, read } = await setUp({ versioned: true });
    const { position, ...rest } = await append('c4', 'a2', 'b3', 'a0', 'c5');
    expect(rest).toEqual({ added: 4, version: 6 });
    await append('a3', 'b4', 'c6');
    expect(await read(position)).toEqual(['a3', 'b4', 'c6']);
  });

  it("returns each caller's own result from a batched append request", async () => {
    const { world, stream } = await setUp({ versioned: true });
    const calls = ['abc', 'a', 'cb'].map((keys) => stream.append([...keys].map((key) => ({ key, data: '' }))));
    expect((await world.end(Promise.all(calls))).map(({ added, version }) => [added, version])).toEqual([
      [3, 5],
      [1, 4],
      [2, 5],
    ]);
  });

  it('trims only the partitions that the position covers', async () => {
    const { world, stream, append, read } = await setUp();
    const { position } = await append('b3', 'c4');
    await append('b4', 'c5');
    await world.end(stream.trim(position));
    expect(await read()).toEqual(['a0', 'a1', 'b4', 'c5']);
  });

  it('reads records and dead letters from an engine whose pages have one record', async () => {
    const { world, changes, stream, read, letters, caughtUp } = await setUp();
    changes.read = async (info, partition, from) => {
      const { records, next, end } = await world.engine.read(info, partition, from);
      return { records: records.slice(0, 1), next: Math.min(next, from + 1), end };
    };
    stream.consume('g', refuse);
    await caughtUp();
    expect([await read(), await letters()]).toEqual([ALL, ALL]);
    const counted = await world.end(countStreams(world.engine, new AbortController().signal));
    expect(counted).toMatchObject([{ name: 's', records: 9, groups: [{ group: 'g', lag: 0, dead: 9 }] }]);
  });
});
