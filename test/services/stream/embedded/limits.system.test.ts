import { describe, expect, it } from 'vitest';
import { MAX_RECENT_IDS, RecentRecordIds } from '../../../../src/services/stream/embedded/tables.js';
import { digest } from './limits-fixtures.js';
import { append, definition, record, World } from './world.js';

it('knows an id until so many others have come, and not much longer', () => {
  const known = new RecentRecordIds();
  const most = 1.25 * MAX_RECENT_IDS;
  for (let n = 0; n <= most; n++) known.add(digest(n), 0, 0);
  expect(known.versionOf(digest(most - MAX_RECENT_IDS))).toBe(0);
  expect(known.versionOf(digest(most - MAX_RECENT_IDS - 1))).toBeUndefined();
});

describe('a member', () => {
  it('has 1,000 streams at most', async () => {
    await using world = await World.open(['a']);
    const { engine } = world.running.get('a')!;
    await world.run(Promise.all(Array.from({ length: 1000 }, (_, n) => engine.open(definition(`s${n}`)))));
    await expect(world.run(engine.open(definition('more')))).rejects.toMatchObject({ code: 'stream-full' });
  });

  it('reads a page of a long key without walking through all of it', async () => {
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
