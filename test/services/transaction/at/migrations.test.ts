import { DatabaseSync } from 'node:sqlite';
import { expect, it } from 'vitest';
import { AtBranches, sqliteDatabase } from '../../../../src/entries/transaction.ts';
import { columnOf, type Dialect } from '../../../../src/services/transaction/at/dialect.ts';
import { mysql } from '../../../../src/services/transaction/at/dialects/mysql.ts';
import { alterImages } from '../../../../src/services/transaction/at/images.ts';
import { parseName } from '../../../../src/services/transaction/at/names.ts';
import { describeTable, hasChangedColumns } from '../../../../src/services/transaction/at/tracked-table.ts';
import { scriptedDatabase } from '../scripted-database.ts';

/** Reads "*a b:text" as the key a of type int, and the column b of type text. */
const columnsIn = (text: string, prefix = '') =>
  text.split(' ').map((word) => {
    const [label, type = 'int', mark] = word.replace('*', '').split(':');
    return columnOf({
      label: prefix + label!,
      type,
      is_key: word.startsWith('*'),
      follows_drop: mark === 'follows-drop',
    });
  });

/** Migrates the images of a table that has an open branch. */
async function migrate(before: string, after: string) {
  const catalog = {
    table: columnsIn(after),
    undo: ['old_', 'new_'].flatMap((side) => columnsIn(before, side)),
    lock: columnsIn(before, 'new_').filter(({ isKey }) => isKey),
  };
  const dialect: Dialect = { ...mysql, columns: async (_, __, of) => catalog[of] };
  const { query, sent } = scriptedDatabase('mysql', { 'FROM quorate_lock_x': [{}] });
  const description = await describeTable(dialect, query, parseName('mysql', 'x'));
  expect(hasChangedColumns(description)).toBe(before !== after);
  const lost = await alterImages(dialect, query, description);
  return {
    lost,
    changes: sent
      .filter((text) => text.startsWith('ALTER'))
      .map((text) => text.replace(/ALTER TABLE quorate_|_x|`| COLUMN/g, '')),
  };
}

it.each([
  ['*a b c', [], []],
  ['*a d c', ['undo RENAME old_b TO old_d', 'undo RENAME new_b TO new_d'], []],
  ['*d b c', ['undo RENAME old_a TO old_d', 'undo RENAME new_a TO new_d', 'lock RENAME new_a TO new_d'], []],
  ['*a c', ['undo DROP old_b', 'undo DROP new_b'], ['b']],
  [
    '*a d b c',
    ['undo ADD had_d smallint', 'undo ADD new_d int NULL AFTER new_a', 'undo ADD old_d int NULL AFTER new_a'],
    [],
  ],
  [
    '*a:bigint b c',
    ['undo MODIFY old_a bigint NULL', 'undo MODIFY new_a bigint NULL', 'lock MODIFY new_a bigint NOT NULL'],
    [],
  ],
])('AT migrates the stored row images when the columns change from "*a b c" to "%s"', async (after, changes, lost) => {
  expect(await migrate('*a b c', after)).toEqual({ changes, lost });
});

it('a last column with a new name and type is not treated as a rename', async () => {
  expect((await migrate('*a b', '*a c:text')).lost).toEqual(['b']);
});

it.each(['*a b c', '*a b *c', '*a *b *c'])(
  'the primary key cannot change from "*a *b" to "%s" while a branch is open',
  async (after) => {
    await expect(migrate('*a *b c', after)).rejects.toMatchObject({ code: 'table-in-use' });
  },
);

it.each([
  ['a new column', 'ALTER TABLE x ADD w int DEFAULT 7', [1, 10, 7]],
  ['a renamed column', 'ALTER TABLE x RENAME v TO w', [1, 10]],
  [
    'a trigger that would reject the undo',
    "CREATE TRIGGER g BEFORE UPDATE ON x WHEN NEW.v < OLD.v BEGIN SELECT RAISE(ABORT, 'no'); END",
    [1, 10],
  ],
])('an undo restores its row after a migration with %s, and keeps the triggers', async (_, migration, row) => {
  const sqlite = new DatabaseSync(':memory:');
  const read = (text: string) => sqlite.prepare(text).all().map(Object.values);
  const triggers = "SELECT name FROM sqlite_master WHERE type = 'trigger' ORDER BY name";
  sqlite.exec('CREATE TABLE x (id integer PRIMARY KEY, v int); INSERT INTO x VALUES (1, 10)');
  const at = new AtBranches(sqliteDatabase(sqlite));
  await at.install('x');
  const branch = at.branch(async (query) => void (await query('UPDATE x SET v = 11')));
  const context = { transaction: 't', branch: 'b', signal: new AbortController().signal };
  await branch.run(context);
  sqlite.exec(migration);
  const before = read(triggers);
  await at.install('x');
  await branch.cancel(context);
  expect([read('SELECT * FROM x'), read(triggers)]).toEqual([[row], before]);
});

it('a column with a new name and type is treated as a rename if a known column follows it', async () => {
  expect((await migrate('*a b c', '*a d:text c')).lost).toEqual([]);
});

it('a column that follows a dropped column does not inherit its images', async () => {
  expect((await migrate('*a b', '*a c:int:follows-drop')).lost).toEqual(['b']);
});

it('AT rejects a column name longer than 59 characters', async () => {
  await migrate('*a', `*a ${'b'.repeat(59)}`);
  await expect(migrate('*a', `*a ${'b'.repeat(60)}`)).rejects.toThrow('at most 59');
});
