import { describe, expect, it } from 'vitest';
import type { StreamEngine } from '../../../src/entries/stream.ts';
import { MemoryStreamEngine } from '../../../src/services/stream/memory.ts';
import { range } from '../jobs/world.ts';
import { World } from './world.ts';

const lost = { code: 'foreign-position', message: expect.stringContaining('lost records') as string };

/** A stream whose server has a standby. Group positions survive the failover, which is the worst case. */
async function setUp(versioned = false) {
  const world = new World();
  const standby = new MemoryStreamEngine(world.clock, world.store);
  let primary = world.engine;
  const changes: Partial<StreamEngine> = {
    caps: { ...standby.caps, wakes: false, reusesOffsets: true },
    read: (stream, partition, from) => primary.read(stream, partition, from),
    bounds: (stream) => primary.bounds(stream),
    watch: () => () => {},
  };
  const stream = world.open(changes, { pollMs: 100 }).stream<string>('s', { versioned });
  const info = await standby.open(await world.end(stream.status()));
  const write = async (engines: readonly StreamEngine[], ids: Iterable<string>): Promise<void> => {
    const records = Array.from(ids, (id) => ({ id, key: id, data: JSON.stringify(id), headers: {} }));
    for (const engine of engines) await engine.append(info, [{ partition: 0, records, expected: null }]);
    await world.run(300);
  };
  const follow = async (from: 'start' | 'end' = 'start') => {
    const seen: unknown[] = [];
    const read = async () => {
      for await (const { data } of stream.read({ from, follow: true })) seen.push(data);
    };
    read().catch((error: unknown) => seen.push(error));
    await world.run(10);
    return seen;
  };
  return {
    ...{ world, stream, info, follow },
    copied: (ids: Iterable<string>) => write([primary, standby], ids),
    uncopied: (ids: Iterable<string>) => write([primary], ids),
    /** Appends `ids` to the standby, and then switches readers to it. */
    async failOver(ids: Iterable<string>) {
      await write([standby], ids);
      primary = standby;
      await world.run(3000);
    },
  };
}

describe('a failover that loses records', () => {
  it.each(['x', 'xyz', 'xcz'])(
    'fails a following reader with `foreign-position` when the new records are %s',
    async (ids) => {
      const { follow, copied, uncopied, failOver } = await setUp();
      const seen = await follow();
      await copied('a');
      await uncopied('bc');
      const fromEnd = await follow('end');
      await failOver(ids);
      expect([seen, fromEnd]).toMatchObject([[...'abc', lost], [lost]]);
    },
  );

  it('fails a non-following reader with `foreign-position`', async () => {
    const { world, stream, uncopied, failOver } = await setUp();
    await uncopied(range(3000).map(String));
    const batches = stream.readBatches();
    await world.end(batches.next());
    await failOver(range(3000).map((n) => `new ${n}`));
    await expect(world.end(Array.fromAsync(batches))).rejects.toMatchObject(lost);
  });

  it.each([
    [0, 2],
    [67, 2],
    [1, 67],
  ])('a consumer reports the loss and handles the new records (%i pages kept, %i lost)', async (kept, gone) => {
    const { world, stream, copied, uncopied, failOver } = await setUp();
    const seen: string[] = [];
    stream.consume('g', ({ data }) => void seen.push(data));
    for (const n of range(kept)) await copied([`kept ${n}`]);
    for (const n of range(gone)) await uncopied([`gone ${n}`]);
    const fresh = range(gone + 1).map((n) => `new ${n}`);
    await failOver(fresh);
    expect([seen.slice(kept + gone), world.reports]).toMatchObject([fresh, [lost]]);
  });

  it('a consumer waits for a seek if none of the records it has seen survived', async () => {
    const { world, stream, uncopied, failOver } = await setUp();
    await uncopied('a');
    const seen: string[] = [];
    const consumer = stream.consume('g', ({ data }) => void seen.push(data), { from: 'end' });
    await world.run(1000);
    await failOver('xy');
    await world.run(60_000);
    expect([seen, world.reports[0]]).toMatchObject([[], lost]);
    await world.end(consumer.group.seek('start'));
    await world.end(consumer.group.untilCaughtUp());
    expect(seen).toEqual([...'xy']);
  });
});

it.each(['trimmed', 'erased'])('a reader continues when its last record was %s', async (how) => {
  const { world, info, follow, copied } = await setUp(how === 'erased');
  const seen = await follow();
  await copied('ab');
  await (how === 'erased' ? world.engine.erase(info, 0, 'b') : world.engine.trim(info, 0, 2));
  await copied('c');
  await copied('d');
  expect(seen).toEqual([...'abcd']);
});
