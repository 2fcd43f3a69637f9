import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it } from 'vitest';
import { sqliteDatabase } from '../../../src/entries/sql.ts';
import { FinalError, Projection, upcasting, type ConsumeInOptions, type From } from '../../../src/entries/stream.ts';
import { range } from '../jobs/world.ts';
import { World } from './world.ts';

const newDatabase = () => sqliteDatabase(new DatabaseSync(':memory:'));

describe('a group whose database changes', () => {
  /**
   * Runs one consumer per release, and returns the records handled. Two records are appended during each release, and
   * two after it.
   */
  async function handledBy(from: From, releases: readonly Partial<ConsumeInOptions>[]): Promise<number[]> {
    const world = new World();
    const stream = world.open().stream<number>('s');
    const seen: number[] = [];
    let next = 0;
    const append = () => world.end(stream.append([{ data: next++ }, { data: next++ }]));
    for (const options of releases) {
      const consumer = stream.consume('g', ({ data }) => seen.push(data), { from, ...options });
      await world.end(consumer.group.untilCaughtUp());
      await append();
      await world.end(consumer.group.untilCaughtUp());
      await world.end(consumer.close());
      await append();
    }
    return seen;
  }

  it.each(['start', 'end'])(
    'keeps its position when `database` is added, removed and added again (from: %s)',
    async (from) => {
      const database = newDatabase();
      expect(await handledBy(from, [{}, { database }, {}, { database }])).toEqual(range(14));
    },
  );
});

it('opening a stream with a different layout does not change its retention limits', async () => {
  const world = new World();
  const stream = world.open().stream('s', { partitions: 2, maxAgeMs: 1e9 });
  await world.end(stream.status());
  const next = world.open().stream('s', { partitions: 4, maxAgeMs: 1, maxBytes: 1 });
  await expect(world.end(next.status())).rejects.toMatchObject({ code: 'layout-differs' });
  expect(await world.end(world.open().streams())).toMatchObject([{ maxAgeMs: 1e9, maxBytes: null }]);
});

it('a projection does not skip a record whose upcaster throws, so a fixed release handles it', async () => {
  const world = new World();
  await world.end(
    world
      .open()
      .stream('s')
      .append({ data: { type: 'placed' } }),
  );
  const seen: unknown[] = [];
  for (const upcaster of [
    (): object => {
      throw new FinalError('no price');
    },
    () => ({}),
  ]) {
    const schema = upcasting<{ type: 'placed'; schemaVersion: 2 }>({ placed: [upcaster] });
    const projection = new Projection(world.open().stream('s', { schema }), 'p');
    const projector = await world.end(projection.run(1, ({ data }) => seen.push(data)));
    await world.run(1000);
    await world.end(projector.close());
  }
  expect(seen).toEqual([{ type: 'placed', schemaVersion: 2 }]);
});
