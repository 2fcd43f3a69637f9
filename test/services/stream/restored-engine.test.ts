import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';
import type { StreamEngine } from '../../../src/entries/stream.ts';
import { PositionTable } from '../../../src/services/stream/groups/position-table.ts';
import { numberStream } from './number-stream.ts';

/** A group that has handled three of five records, and has stopped. */
async function stoppedGroup(hasDatabase: boolean, reusesOffsets: boolean) {
  const all = await numberStream(3, 1);
  const { world } = all;
  const options: object = hasDatabase
    ? { database: sqliteDatabase(new DatabaseSync(':memory:'), { clock: world.clock }) }
    : {};
  const caps = { ...world.engine.caps, reusesOffsets };
  /** Starts a consumer that sees different records from offset `lostFrom` on, as after a restore. */
  const start = async (lostFrom: number, failure?: Error) => {
    const read: StreamEngine['read'] = async (...request) => {
      const page = await (world.engine as StreamEngine).read(...request);
      if (failure !== undefined && page.records[0]?.offset === 2) throw failure;
      return { ...page, records: page.records.map((one) => (one.offset < lostFrom ? one : { ...one, id: 'other' })) };
    };
    const consumer = all.consume(undefined, options, { caps, read });
    await world.run(500);
    return consumer;
  };
  await world.end((await start(Infinity)).close());
  await all.append(3, 5);
  return { ...all, start, codes: () => [...new Set(world.reports.map(({ code }) => code))] };
}

describe.each([
  ['a database', true, true],
  ['a database, on an engine that never reuses offsets', true, false],
  ['a separate store', false, true],
])('a group position stored in %s', (_, hasDatabase, reusesOffsets) => {
  it('stays valid if the engine lost only later records', async () => {
    const { start, seen, codes } = await stoppedGroup(hasDatabase, reusesOffsets);
    await start(3);
    expect([seen, codes()]).toEqual([[0, 1, 2, 3, 4], []]);
  });

  it.each([
    [2, [2, 3, 4]],
    [3, [3, 4]],
  ])('is rejected after the engine lost the last handled record, until a seek to %i', async (offset, rest) => {
    const { world, stream, group, start, seen, codes, caughtUp } = await stoppedGroup(hasDatabase, reusesOffsets);
    await world.end((await start(2)).close());
    await start(2);
    expect([seen, codes()]).toEqual([[0, 1, 2], ['foreign-position']]);
    await world.end(group.seek(`${(await world.end(stream.status())).id}:0.${offset}`));
    await caughtUp();
    expect(seen.slice(3)).toEqual(rest);
  });
});

it.each([
  ['trimmed', 5],
  ['journal-corrupt', 5],
  ['unavailable', 3],
] as const)(
  'when rereading the last handled record fails with %s, the group reaches offset %i',
  async (code, count) => {
    const { world, start, seen } = await stoppedGroup(true, false);
    await start(Infinity, new QuorateError(code, 'no record'));
    await world.run(60_000);
    expect(seen).toHaveLength(count);
  },
);

it('`claim` keeps the stored fingerprint of the last record unless the offset changes', async () => {
  const table = new PositionTable(sqliteDatabase(new DatabaseSync(':memory:')), 'positions');
  const row = { name: 'row', owner: 'me' };
  const claim = (id: string, offset: number, isCopy = true) =>
    table.claim(row, { offset, isCopy, seek: { id, offset: 0 }, requireValid() {} }, async () => 0, { seek: 'old' });
  const last = { offset: 4, print: 7 };
  await claim('new', 0);
  await table.database.transaction((query) => table.write(query, row, { offset: 5, death: null, last }, 0));
  const claims = [await claim('old', 2), await claim('old', 2), await claim('old', 9, false), await claim('old', 9)];
  expect(claims.map((one) => one.last)).toEqual([last, last, undefined, undefined]);
});
