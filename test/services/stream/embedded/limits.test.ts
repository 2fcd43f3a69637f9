import { expect, it } from 'vitest';
import { DEDUPE_WINDOW_MS } from '../../../../src/services/stream/engine.ts';
import { encodeRecords } from '../../../../src/services/stream/embedded/frames.ts';
import { parseRequest } from '../../../../src/services/stream/embedded/protocol.ts';
import { KeyIndex, RecentRecordIds } from '../../../../src/services/stream/embedded/tables.ts';
import { append, definition, record, World } from './world.ts';
import { digest } from './limits-fixtures.ts';

it('a stream member remembers a record id for the two-minute deduplication window', () => {
  const known = new RecentRecordIds();
  known.add(digest(1), 7, 0);
  known.expire(DEDUPE_WINDOW_MS);
  expect(known.versionOf(digest(1))).toBe(7);
  known.expire(DEDUPE_WINDOW_MS + 1);
  expect(known.versionOf(digest(1))).toBeUndefined();
});

it('a stream member remembers all ids of the last two minutes across saves and reloads', () => {
  let known = new RecentRecordIds();
  for (let n = 0; n < 40; n++) {
    known = new RecentRecordIds(known.save());
    known.expire(n * 17_003);
    known.add(digest(n), n, n * 17_003);
    if (n >= 7) expect(known.versionOf(digest(n - 7))).toBe(n - 7);
  }
});

it('`KeyIndex` saves a point-in-time copy, including positions beyond 4 GiB', () => {
  const keys = new KeyIndex();
  const positionOf = (version: number) => version * (2 ** 31 + 7);
  for (let version = 1; version <= 515; version++) keys.extend([1, 2, 3], positionOf(version), 3);
  const saved = new KeyIndex(keys.save());
  keys.erase([1, 2, 3], 9);
  expect(saved.get([1, 2, 3])).toEqual({
    version: 515,
    last: positionOf(515),
    leap: positionOf(512),
    bytes: 1545,
    erasedAt: 0,
  });
  expect([saved.get([1, 2, 4]).version, saved.get([1, 4, 3]).version]).toEqual([0, 0]);
});

it('a stream member rejects keys beyond `maxKeys`, even after a restart, until a stream is deleted', async () => {
  await using world = await World.open(['a'], { maxKeys: 2 });
  const { engine } = world.client();
  const open = (name: string) => world.run(engine.open(definition(name, { versioned: true })));
  const [one, two] = [await open('one'), await open('two')];
  const full = { code: 'stream-full', message: expect.stringContaining('maxKeys') as string };
  await world.run(append(engine, one, [record('1', 'a'), record('2', 'a'), record('3', 'b')]));
  await world.snapshot('a');
  await world.crash('a');
  await world.start('a');
  expect(await world.run(append(engine, two, [record('4', 'a')]))).toMatchObject({ refused: full });
  await expect(world.run(engine.erase(two, 0, 'a'))).rejects.toMatchObject(full);
  expect(await world.run(append(engine, one, [record('5', 'a')]))).toMatchObject({ version: 3 });
  await world.run(engine.delete(one));
  expect(await world.run(append(engine, two, [record('4', 'a')]))).toMatchObject({ version: 1 });
});

const records = encodeRecords([record('a')]);

it.each([
  { $stream: 'cut' },
  { $stream: 'open', partitions: 257, hash: 'h', versioned: false },
  { $stream: 'read', partition: -1, from: 0 },
  { $stream: 'append', appends: [0, -1, 2], records },
  { $stream: 'append', appends: [0, -1, 1], records: records.subarray(0, -1) },
  { $stream: 'append', appends: [0, -1, 1], records: records.map((byte, at) => (at === 20 ? byte + 1 : byte)) },
])('`parseRequest` rejects a malformed request (case %#)', (request) => {
  expect(() => parseRequest({ name: 's', id: 's', ...request })).toThrow(
    expect.objectContaining({ code: 'malformed' }),
  );
});
