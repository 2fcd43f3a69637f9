import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';
import { PositionTable } from '../../../src/services/stream/groups/position-table.ts';
import { createPositionTable } from '../../../src/services/stream/groups/rules.ts';

const NEW = { offset: null, isCopy: false, seek: null, requireValid() {} };
const CLAIM = { name: 'p', owner: 'a' };
const first = async () => 7;

function open() {
  const sqlite = new DatabaseSync(':memory:');
  onTestFinished(() => void sqlite.close());
  return new PositionTable(sqliteDatabase(sqlite), 'positions');
}

it.each([
  [{}, 7],
  [{ offset: 9 }, 9],
  [{ offset: 0, isCopy: true }, 0],
  [{ seek: { id: 's', offset: 2 } }, 2],
  [{ offset: 2, isCopy: true, seek: { id: 's', offset: 2 } }, 2],
  [{ offset: 5, seek: { id: 's', offset: 2 } }, 5],
])('a new position row for the assignment %j starts at offset %i', async (assignment, offset) => {
  expect(await open().claim(CLAIM, { ...NEW, ...assignment }, first)).toMatchObject({ offset, death: null });
});

it.each([null, { id: 's', offset: 2 }])(
  '`claim` refuses to replace a lost row after the applied seek %j',
  async (seek) => {
    const claiming = open().claim(CLAIM, { ...NEW, offset: 9, isCopy: true, seek }, first);
    await expect(claiming).rejects.toMatchObject({ code: 'foreign-position' });
  },
);

it.each([
  [{ offset: 3 }, 8, 'begun'],
  [{ offset: 8 }, 8, 'begun'],
  [{ offset: 9 }, 9, null],
  [{ offset: 9, isCopy: true }, 8, 'begun'],
  [{ seek: { id: 's', offset: 2 } }, 2, null],
])(
  'with a dead letter pending at offset 8, `claim` with %j returns offset %i and marker %s',
  async (assignment, offset, death) => {
    const table = open();
    await table.claim(CLAIM, NEW, first);
    await table.database.transaction((query) => table.write(query, CLAIM, { offset: 8, death: 'begun' }, 7));
    expect(await table.claim({ ...CLAIM, owner: 'b' }, { ...NEW, ...assignment }, first)).toMatchObject({
      offset,
      death,
    });
  },
);

it.each([
  [
    'mysql',
    [
      /^UPDATE .* AND substr\(owner, 1, 64\) = \?$/,
      /^SELECT .* place = \? .* AND substr\(owner, 1, 64\) = \? FOR UPDATE$/,
    ],
  ],
  ['postgres', [/AND substr\(owner, 1, 64\) = \$2 RETURNING set_config\('idle_in_transaction_session_timeout'/]],
])('a position write on %s checks that the row still has the same owner', async (dialect, statements) => {
  const query = vi.fn(async (text: string) => (/SELECT|RETURNING/.test(text) ? [{ held: 1 }] : []));
  const write = () =>
    new PositionTable({ dialect } as never, 'positions').write(query as never, CLAIM, { offset: 8, death: null }, 7);
  await write();
  expect(query.mock.calls.map(([text]) => text)).toEqual(
    statements.map((form): unknown => expect.stringMatching(form)),
  );
  query.mockResolvedValue([]);
  await expect(write()).rejects.toMatchObject({ code: 'not-held' });
});

it('the position table is recreated after `claim` finds it missing', async () => {
  const table = open();
  await table.claim(CLAIM, NEW, first);
  await table.database.transaction((query) => query('DROP TABLE positions'));
  await expect(table.claim(CLAIM, NEW, first)).rejects.toMatchObject({ code: 'missing-table' });
  expect(await table.claim(CLAIM, NEW, first)).toMatchObject({ offset: 7, death: null });
});

/** Opens a table for the schema `app`. The default schema already has a position for partition 0 of the group `old`. */
async function openInSchema() {
  const unqualified = open();
  const { database } = unqualified;
  await unqualified.claim({ ...CLAIM, name: 's/old/0' }, NEW, first);
  await database.connection((query) => query("ATTACH ':memory:' AS app"));
  return new PositionTable(database, 'positions', {}, 'app.');
}

it.each([
  ['s/old/1', 'positions'],
  ['s/ol/0', 'app.positions'],
])('a group uses the default schema only if it already has positions there (row %s, table %s)', async (row, name) => {
  const table = await openInSchema();
  await table.prepare(row);
  expect(table.name).toBe(name);
});

it("a group does not start over in the app's schema when the search for its positions fails", async () => {
  const table = await openInSchema();
  const error = new Error('connection lost');
  vi.spyOn(table.database, 'connection').mockResolvedValueOnce([]).mockRejectedValueOnce(error);
  await expect(table.prepare('s/old/0')).rejects.toBe(error);
  expect(await table.claim({ ...CLAIM, name: 's/old/0' }, NEW, async () => 0)).toMatchObject({ offset: 7 });
});

it("a group with positions in both schemas uses the app's schema", async () => {
  const table = await openInSchema();
  const claim = { ...CLAIM, name: 's/old/0' };
  await new PositionTable(table.database, 'app.positions').claim(claim, NEW, async () => 20);
  expect(await table.claim(claim, NEW, first)).toMatchObject({ offset: 20 });
});

it("a group uses the app's schema if it may not read the default schema", async () => {
  const table = await openInSchema();
  vi.spyOn(table.database, 'connection')
    .mockResolvedValueOnce([])
    .mockRejectedValueOnce(new QuorateError('no-permission', 'denied'));
  await table.prepare('s/new/0');
  expect(table.name).toBe('app.positions');
});

it("a position table in the app's schema keeps its name when it is prepared again", async () => {
  const table = await openInSchema();
  for (const row of ['s/new/0', 's/new/1']) await table.prepare(row);
  expect(table.name).toBe('app.positions');
});

it("the app's schema applies only to position tables in the app's database", async () => {
  const { database } = await openInSchema();
  const app = { database, qualifier: 'app.' };
  const tables = [database, open().database].map((database) => createPositionTable({ database, table: 't' }, app)!);
  for (const table of tables) await table.prepare('s/g/0');
  expect(tables.map(({ name }) => name)).toEqual(['app.t', 't']);
});

it('`claim` refuses to replace a lost row after a single record', async () => {
  const claiming = open().claim(CLAIM, { ...NEW, offset: 1, isCopy: true }, first);
  await expect(claiming).rejects.toMatchObject({ code: 'foreign-position' });
});
