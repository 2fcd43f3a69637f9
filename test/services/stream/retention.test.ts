import { describe, expect, it, onTestFinished } from 'vitest';
import { memoryStreams, type StreamInfo, type Streams } from '../../../src/entries/stream.ts';
import { sqlStreams } from '../../../src/entries/stream/sql.ts';
import { sqliteAt } from '../jobs/sql/fixtures.ts';
import { append, definition, readAll, record, World } from './embedded/world.ts';

const PARTITIONS = [0, 1, 2];

describe.each<[string, (world: World) => Streams | Promise<Streams>]>([
  ['in memory', ({ clock }) => memoryStreams({ clock })],
  ['on an embedded member', (world) => world.start('a')],
  ['in SQLite', ({ clock }) => sqlStreams({ database: sqliteAt(clock) })],
])('retention %s', (_, openStreams) => {
  async function setUp(options: Partial<StreamInfo>) {
    const world = new World(['a'], { segmentBytes: 100 });
    const streams = await openStreams(world);
    onTestFinished(() => world.run(streams.close()));
    const { engine } = streams;
    const stream = await world.run(engine.open(definition('s', { partitions: 3, ...options })));
    const inEach = <Value>(call: (partition: number) => Promise<Value>) => world.run(Promise.all(PARTITIONS.map(call)));
    return {
      world,
      engine,
      stream,
      inEach,
      /** Appends a record of 1,000 bytes to each partition. */
      add: (id: string) => inEach((partition) => append(engine, stream, [record(id, id, '1'.repeat(966))], partition)),
      async afterSweep() {
        while (await world.run(engine.sweep(stream)));
        return inEach(async (partition) => (await readAll(engine, stream, partition)).map(({ id }) => id).join(''));
      },
    };
  }

  it('drops records older than `maxAgeMs`, and keeps newer records', async () => {
    const { world, add, afterSweep } = await setUp({ maxAgeMs: 2700 });
    for (const id of 'abcde') {
      await add(id);
      await world.clock.run(1000);
    }
    expect(await afterSweep()).toEqual(['de', 'de', 'de']);
  });

  it('keeps a third of `maxBytes` in each of three partitions over repeated sweeps', async () => {
    const { add, afterSweep } = await setUp({ maxBytes: 7500 });
    for (const ids of ['abcd', 'efg', 'hijkl']) {
      for (const id of ids) await add(id);
      expect(await afterSweep()).toEqual(PARTITIONS.map(() => ids.slice(-3)));
    }
  });

  it('rejects versioned appends once a partition reaches its share of `maxBytes`', async () => {
    const { add, afterSweep } = await setUp({ versioned: true, maxBytes: 7500 });
    for (const id of 'ab') await add(id);
    expect(await add('c')).toMatchObject(PARTITIONS.map(() => ({ refused: { code: 'stream-full' } })));
    expect(await add('a')).toMatchObject(PARTITIONS.map(() => ({ added: 0 })));
    expect(await afterSweep()).toEqual(['ab', 'ab', 'ab']);
  });

  it("deduplicates a trimmed record's id for two minutes", async () => {
    const { world, engine, stream, inEach, add, afterSweep } = await setUp({});
    await add('a');
    world.clock.advance(118_000);
    await inEach((partition) => engine.trim(stream, partition, 1));
    for (const id of 'ba') await add(id);
    expect(await afterSweep()).toEqual(['b', 'b', 'b']);
  });
});
