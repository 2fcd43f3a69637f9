import { describe, expect, it } from 'vitest';
import { MAX_RECENT_IDS, RecentRecordIds } from '../../../../src/services/stream/embedded/tables.ts';
import { digest } from './limits-fixtures.ts';
import { append, definition, record, World } from './world.ts';

it('a stream member remembers the last `MAX_RECENT_IDS` record ids and evicts older ones', () => {
  const known = new RecentRecordIds();
  const most = 1.25 * MAX_RECENT_IDS;
  for (let n = 0; n <= most; n++) known.add(digest(n), 0, 0);
  expect(known.versionOf(digest(most - MAX_RECENT_IDS))).toBe(0);
  expect(known.versionOf(digest(most - MAX_RECENT_IDS - 1))).toBeUndefined();
});

describe('an embedded stream member', () => {
  it('rejects a new stream with `stream-full` once 1,000 exist', async () => {
    await using world = await World.open(['a']);
    const { engine } = world.running.get('a')!;
    await world.run(Promise.all(Array.from({ length: 1000 }, (_, n) => engine.open(definition(`s${n}`)))));
    await expect(world.run(engine.open(definition('more')))).rejects.toMatchObject({ code: 'stream-full' });
  });

  it("reads one page of a key's long history without scanning all of it", async () => {
    await using world = await World.open(['a']);
    const { engine } = world.running.get('a')!;
    const stream = await world.run(engine.open(definition('s', { versioned: true })));
    for (let batch = 0; batch < 5; batch++)
      await world.run(
        append(
          engine,
          stream,
          Array.from({ length: 1000 }, (_, n) => record(`${batch}-${n}`, 'k')),
        ),
      );
    let reads = 0;
    world.volume('a').before = (call) => call === 'read' && reads++;
    const { records } = await world.run(engine.readKey(stream, { partition: 0, key: 'k', afterVersion: 24 }));
    expect(records.map(({ version }) => version)).toEqual(Array.from({ length: 1000 }, (_, n) => 25 + n));
    expect(reads).toBeLessThan(1300);
  });
});
