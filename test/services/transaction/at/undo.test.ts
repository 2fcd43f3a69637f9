import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { processWarner } from '../../../../src/core/report.ts';
import { AtBranches, sqliteDatabase } from '../../../../src/entries/transaction.ts';
import { readChanges } from '../../../../src/services/transaction/at/changes.ts';
import type { Dialect } from '../../../../src/services/transaction/at/dialect.ts';
import { sqlite as dialect } from '../../../../src/services/transaction/at/dialects/sqlite.ts';
import { Installer } from '../../../../src/services/transaction/at/installer.ts';
import { parseName } from '../../../../src/services/transaction/at/names.ts';
import { describeTable } from '../../../../src/services/transaction/at/tracked-table.ts';
import { Undo } from '../../../../src/services/transaction/at/undo.ts';
import { driverError } from '../scripted-database.ts';

const context = { transaction: 't', branch: 'b', signal: new AbortController().signal };
const x = parseName('sqlite', 'x');
const OPTIONS = { fenceTable: 'quorate_fence', warner: processWarner };
const ROWS = ['1,10', '2,20', '3,30'];

/** Opens a database whose table `x` has three rows. */
function open(migration = '') {
  const sqlite = new DatabaseSync(':memory:');
  onTestFinished(() => void sqlite.close());
  sqlite.exec(
    `PRAGMA foreign_keys = ON; CREATE TABLE x (id int PRIMARY KEY, v int); INSERT INTO x VALUES (1, 10), (2, 20), (3, 30); ${migration}`,
  );
  const database = sqliteDatabase(sqlite);
  const log = vi.fn();
  const at = new AtBranches(database, { log });
  const rows = (table = 'x') =>
    sqlite.prepare(`SELECT * FROM ${table} ORDER BY 1`).all().map(Object.values).map(String);
  return { sqlite, database, log, at, rows };
}

/** Like `open`, but also runs `work` in a branch and leaves the branch open. */
async function openWithBranch(work: string, migration = '') {
  const opened = open(migration);
  await opened.at.install('x');
  const branch = opened.at.branch(async (query) => {
    for (const text of work.split(';')) await query(text);
  });
  await branch.run(context);
  const undoWith = (more: Partial<Dialect>, approach: 'backward' | 'forward' = 'backward') =>
    opened.database.transaction(async (query) => {
      await query("INSERT INTO quorate_branch (transaction_id, branch) VALUES ('t', 'b')");
      await new Undo({ ...dialect, ...more }, query, context, approach).run();
    });
  return { ...opened, undoWith, cancel: () => branch.cancel(context) };
}

describe('an undo', () => {
  it.each([
    [
      'a REPLACE that conflicts on an expression index',
      'REPLACE INTO x VALUES (1, -20)',
      'CREATE UNIQUE INDEX u ON x (abs(v) DESC) WHERE v <> 0',
    ],
    [
      'swapped unique values',
      'UPDATE x SET v = 0 WHERE id = 1; UPDATE x SET v = 10 WHERE id = 2; UPDATE x SET v = 20 WHERE id = 1',
      'CREATE UNIQUE INDEX u ON x (v)',
    ],
    [
      'a trigger that changes its own row',
      'UPDATE x SET v = 0',
      'CREATE TRIGGER g AFTER UPDATE ON x BEGIN UPDATE x SET v = v + 1 WHERE id = NEW.id; END',
    ],
    [
      'a trigger that changes other rows',
      'UPDATE x SET id = 4 WHERE id = 3',
      'CREATE TRIGGER g AFTER UPDATE ON x WHEN NEW.id = 3 BEGIN UPDATE x SET v = v + 1 WHERE id < 3; END',
    ],
  ])('restores all rows after %s', async (_, work, migration) => {
    const { cancel, rows } = await openWithBranch(work, migration);
    await cancel();
    expect(rows()).toEqual(ROWS);
  });

  it('restores rows whose primary keys were shifted, using the `forward` strategy', async () => {
    const { undoWith, rows } = await openWithBranch(
      'DELETE FROM x WHERE id = 1; UPDATE x SET id = id - 1; UPDATE x SET id = 7 WHERE id = 2',
    );
    await undoWith({}, 'forward');
    expect(rows()).toEqual(ROWS);
  });

  it('restores a replaced row with an UPDATE when a trigger prevents deleting the row', async () => {
    const { cancel, rows } = await openWithBranch(
      'INSERT INTO x VALUES (4, 40); DELETE FROM x WHERE id < 3; INSERT INTO x VALUES (1, 11), (2, 21)',
      `CREATE TABLE seen (v int CHECK (v = 50));
       CREATE TRIGGER g BEFORE INSERT ON x WHEN NEW.id = 4 BEGIN UPDATE x SET v = 50 WHERE id = 1; END;
       CREATE TRIGGER h BEFORE DELETE ON x WHEN OLD.v IN (11, 40) BEGIN
         INSERT INTO seen SELECT v FROM x WHERE id = 1 AND EXISTS (SELECT 1 FROM quorate_undoing); END`,
    );
    await cancel();
    expect(rows()).toEqual(ROWS);
  });

  it('restores cascades across several tables, including self-references', async () => {
    const parents = Object.entries({ a: 'x', b: 'x', c: 'b' });
    const tables = parents.map(
      ([name, parent]) => `CREATE TABLE ${name} (id int PRIMARY KEY REFERENCES ${parent} ON DELETE CASCADE,
      up int REFERENCES ${name} ON DELETE CASCADE); INSERT INTO ${name} VALUES (1, 1)`,
    );
    const { cancel, rows } = await openWithBranch('DELETE FROM x WHERE id = 1', tables.join(';'));
    expect(rows('c')).toEqual([]);
    await cancel();
    expect(parents.flatMap(([name]) => rows(name))).toEqual(['1,1', '1,1', '1,1']);
  });

  it.each([
    ['RENAME v TO w', ROWS],
    ['ADD w int DEFAULT 7', ROWS.map((row) => `${row},7`)],
  ])('works without a reinstall after ALTER TABLE %s', async (change, expected) => {
    const { sqlite, cancel, rows } = await openWithBranch('UPDATE x SET v = 0');
    sqlite.exec(`ALTER TABLE x ${change}`);
    await cancel();
    expect(rows()).toEqual(expected);
  });

  it('keeps the old values when their column changes type', async () => {
    const { sqlite, at, cancel, rows } = await openWithBranch('UPDATE x SET v = 0');
    sqlite.exec(
      'DROP TABLE x; CREATE TABLE x (id bigint PRIMARY KEY, v text); INSERT INTO x VALUES (1, 0), (2, 0), (3, 0)',
    );
    await at.install('x');
    await cancel();
    expect(rows()).toEqual(ROWS);
  });

  it('restores a column that was added while an earlier branch was open', async () => {
    const { sqlite, at, rows } = await openWithBranch('DELETE FROM x WHERE id > 1');
    sqlite.exec('ALTER TABLE x ADD w int DEFAULT 7');
    const later = at.branch(async (query) => void (await query('UPDATE x SET w = 8')));
    await later.run({ ...context, transaction: 'u' });
    await later.cancel({ ...context, transaction: 'u' });
    expect(rows()).toEqual(['1,10,7']);
  });

  it.each([
    ['primary key is null', 'INSERT INTO x VALUES (NULL, 0)', 'SELECT 1'],
    ['install failed', 'DELETE FROM x', 'DROP TABLE x'],
    ['FOREIGN KEY', 'INSERT INTO x VALUES (4, 0)', 'CREATE TABLE y (id int REFERENCES x); INSERT INTO y VALUES (4)'],
    [
      'delete rows 2, 4 of',
      'UPDATE x SET v = v + 1; DELETE FROM x WHERE id = 2',
      'CREATE UNIQUE INDEX u ON x (v); INSERT INTO x VALUES (4, 20)',
    ],
  ])('fails with `undo-refused` ("%s"), and keeps the row images', async (words, work, meanwhile) => {
    const { sqlite, cancel, rows } = await openWithBranch(work);
    const images = rows('quorate_undo_x');
    sqlite.exec(meanwhile);
    await expect(cancel()).rejects.toMatchObject({ code: 'undo-refused', message: expect.stringContaining(words) });
    expect(rows('quorate_undo_x')).toEqual(images);
  });

  it.each<[string, Partial<Dialect>]>([
    ['a deferred trigger changes them', { checkDeferred: ['UPDATE x SET v = 0'] }],
    [
      'they can only be restored together',
      {
        checksStatements: true,
        restore: (restore) => (restore.seqs.length === 3 ? dialect.restore(restore) : ['refused']),
      },
    ],
  ])('restores rows even if %s', async (_, more) => {
    const { undoWith, rows } = await openWithBranch('DELETE FROM x');
    await undoWith(more);
    expect(rows()).toEqual(ROWS);
  });

  it('gives up when its statements have no effect', async () => {
    const { undoWith } = await openWithBranch('DELETE FROM x WHERE id = 1');
    await expect(undoWith({ restore: () => [] })).rejects.toMatchObject({ code: 'undo-refused' });
  });

  it('does not report a lost connection as `undo-refused`', async () => {
    const { cancel } = await openWithBranch('DELETE FROM x');
    const restore = vi.spyOn(dialect, 'restore').mockImplementation(() => {
      throw driverError('ECONNRESET');
    });
    onTestFinished(() => restore.mockRestore());
    await expect(cancel()).rejects.not.toMatchObject({ code: 'undo-refused' });
  });

  it('does not assume that a row was deleted if it may be hidden', async () => {
    const { sqlite, undoWith } = await openWithBranch('INSERT INTO x VALUES (4, 40)');
    sqlite.exec('DROP TRIGGER quorate_d_x; DELETE FROM x WHERE id = 4');
    await expect(undoWith({ hidesRows: async () => true })).rejects.toMatchObject({ code: 'row-changed' });
  });

  it('reads more changes than fit into one statement', async () => {
    const { database } = await openWithBranch('DELETE FROM x');
    const seqs = Array.from({ length: 502 }, (_, at) => `${502 - at}`);
    const changes = await database.connection(async (query) =>
      readChanges(dialect, query, (await describeTable(dialect, query, x)).table, seqs),
    );
    expect(changes).toHaveLength(3);
  });
});

describe('installing AT on a table', () => {
  it('locks rows by the new primary key after the table is recreated', async () => {
    const { sqlite, at, rows } = open();
    await at.install('x');
    sqlite.exec('DROP TABLE x; CREATE TABLE x (id int, v int, PRIMARY KEY (id, v))');
    await at.branch(async (query) => void (await query('INSERT INTO x VALUES (1, 1), (1, 2)'))).run(context);
    expect(rows('quorate_lock_x')).toEqual(['1,1,t,b', '1,2,t,b']);
  });

  it('keeps locks and row images that belong to another undo log', async () => {
    const { sqlite, database, rows } = await openWithBranch('DELETE FROM x');
    sqlite.exec('DELETE FROM quorate_undo');
    const installer = new Installer(database, { ...dialect, logOf: async () => 'other' }, OPTIONS);
    await expect(installer.update(x)).rejects.toMatchObject({ code: 'table-in-use' });
    sqlite.exec('DELETE FROM quorate_lock_x; DROP TRIGGER quorate_i_x');
    for (const call of ['update', 'uninstall'] as const)
      await expect(installer[call](x)).rejects.toMatchObject({ code: 'table-in-use' });
    expect(rows('quorate_undo_x')).toHaveLength(3);
  });

  it("rejects a table that does not meet the dialect's requirements", async () => {
    const installer = new Installer(
      open().database,
      { ...dialect, unmetRequirement: async () => 'without cascades' },
      OPTIONS,
    );
    await expect(installer.install(x)).rejects.toThrow('without cascades');
  });

  it.each([
    [1205, 'table-in-use'],
    [1419, 'no-permission'],
    [1142, 'no-permission'],
    [1118, 'invalid-option'],
    ['XX000', 'XX000'],
  ])('reports error %s as %s', async (cause, code) => {
    const migrate = () => Promise.reject(driverError(cause));
    await expect(new Installer(open().database, { ...dialect, migrate }, OPTIONS).install(x)).rejects.toMatchObject({
      code,
    });
  });

  it('rejects a table if it lacks permission on a cascade target', async () => {
    const { database } = open('CREATE TABLE y (id int PRIMARY KEY REFERENCES x ON DELETE CASCADE)');
    const migrate = vi.fn().mockResolvedValue(undefined).mockRejectedValueOnce(driverError(1142));
    const installer = new Installer(database, { ...dialect, migrate }, OPTIONS);
    await expect(installer.install(x)).rejects.toMatchObject({ code: 'no-permission' });
  });

  it('accepts a trigger that writes to its own table', async () => {
    const { cancel, rows } = await openWithBranch(
      'INSERT INTO x VALUES (4, 40)',
      'CREATE TRIGGER g AFTER INSERT ON x BEGIN UPDATE X SET v = v + 1; END',
    );
    await cancel();
    expect(rows()).toEqual(ROWS);
  });

  it.each([
    [false, 'SELECT 1', []],
    [true, 'SELECT 1', [x]],
    [false, 'ALTER TABLE x ADD w int', [x]],
  ])(
    '`review` finds the outdated tables (triggers lost: %s) after the statement "%s"',
    async (isLost, migration, outdated) => {
      const { sqlite, database, at } = open();
      await at.install('x');
      sqlite.exec(migration);
      const installer = new Installer(
        database,
        { ...dialect, name: 'postgres', isUnrecorded: async () => isLost },
        OPTIONS,
      );
      expect(await database.connection((query) => installer.review(query, x))).toEqual({ outdated, problems: [] });
    },
  );

  it('warns of a dropped column whose values an open branch needs', async () => {
    const { sqlite, at, log } = await openWithBranch('DELETE FROM x');
    sqlite.exec('DROP TABLE x; CREATE TABLE x (id int PRIMARY KEY)');
    await at.install('x');
    expect(log.mock.calls.join()).toContain('column v is gone');
  });

  it("keeps a user's trigger whose name starts with `quorate_`", async () => {
    const { at, rows } = open('CREATE TRIGGER quorate_mine AFTER INSERT ON x BEGIN SELECT 1; END');
    await at.install('x');
    expect(rows('sqlite_master').join()).toContain('quorate_mine');
  });

  it('does not confuse a table in an attached database with one in the main database', async () => {
    await expect(open().at.install('far.x')).rejects.toMatchObject({ code: 'invalid-option' });
  });

  it('`schema` includes all the shared tables', () => {
    expect(open().at.schema.join()).toMatch(/quorate_fence.*quorate_undo.*quorate_branch/s);
  });
});
