import { copyFileSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { openApp } from '../../../src/entries/app.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { expectJoinsUserTransactions } from './user-transactions.ts';

describe("an app on the user's SQLite handle", () => {
  it("joins the user's transactions, and leaves the handle open", async () => {
    const handle = new DatabaseSync(':memory:');
    const app = await openApp(sqliteDatabase(handle));
    await expectJoinsUserTransactions(app);
    await app.close();
    expect(handle.prepare('SELECT * FROM orders').all()).toHaveLength(3);
  });

  it('does not read uncommitted changes that the user later rolls back', async () => {
    const handle = new DatabaseSync(':memory:');
    const database = sqliteDatabase(handle);
    await using app = await openApp(database);
    await app.store.put('key', 'kept');
    handle.exec('BEGIN; DELETE FROM quorate_store_entries');
    const reserve = vi.spyOn(database, 'reserve');
    const reading = app.store.get('key');
    await expect.poll(() => reserve.mock.calls.length).toBeGreaterThan(1);
    handle.exec('ROLLBACK');
    expect((await reading)?.text).toBe('kept');
  });

  it('does not roll back statements that the user runs during a call', async () => {
    const handle = new DatabaseSync(':memory:');
    await using app = await openApp(sqliteDatabase(handle));
    handle.exec('CREATE TABLE orders (id integer)');
    const refused = app.store.put('key', 'value', { ifRevision: 7n }).catch(() => {});
    for (let id = 0; id < 300; id++) await Promise.resolve(handle.exec(`INSERT INTO orders VALUES (${id})`));
    await refused;
    expect(handle.prepare('SELECT * FROM orders').all()).toHaveLength(300);
  });

  it('is separate from an app with another prefix', async () => {
    const database = sqliteDatabase(new DatabaseSync(':memory:'));
    await using live = await openApp(database);
    await using staging = await openApp(database, { prefix: 'staging' });
    await live.store.put('bank', 'real');
    expect(await staging.store.get('bank')).toBeNull();
  });

  it('suggests sqliteDatabase when given an unwrapped handle', async () => {
    await expect(openApp(new DatabaseSync(':memory:') as never)).rejects.toThrow('sqliteDatabase');
  });
});

describe('an app on a sqlite: URL', () => {
  it("exposes app.database for the user's transactions", async () => {
    await using app = await openApp('sqlite::memory:');
    await expectJoinsUserTransactions(app);
  });

  it('keeps its commits on disk after another driver has deleted the write-ahead log', async () => {
    const file = join(await temporaryDirectory(), 'app.db');
    const log = vi.fn();
    await using app = await openApp(`sqlite:${file}`, { log });
    await app.database!.connection((query) => query('PRAGMA wal_checkpoint(TRUNCATE)'));
    for (const suffix of ['-wal', '-shm']) rmSync(file + suffix);
    await app.store.put('key', 'kept');
    for (const suffix of ['', '-wal']) if (existsSync(file + suffix)) copyFileSync(file + suffix, `${file}2${suffix}`);
    await using afterCrash = await openApp(`sqlite:${file}2`);
    expect((await afterCrash.store.get('key'))?.text).toBe('kept');
    expect(log).toHaveBeenCalledOnce();
  });
});

it.each(['', 'Shop', 'x'.repeat(25), 'main.shop'])(
  'an app on a SQLite handle rejects the prefix "%s"',
  async (prefix) => {
    const opening = openApp(sqliteDatabase(new DatabaseSync(':memory:')), { prefix });
    await expect(opening).rejects.toMatchObject({ code: 'invalid-option' });
  },
);

describe('`app.database` on SQLite', () => {
  async function openOnHandle() {
    const [handle, clock, log] = [new DatabaseSync(':memory:'), new VirtualClock(), vi.fn()];
    const settled = <Result>(promise: Promise<Result>) => Promise.all([promise, clock.run(50)]).then(([one]) => one);
    handle.exec('CREATE TABLE sent (n integer)');
    const app = await settled(openApp(sqliteDatabase(handle, { clock }), { log }));
    onTestFinished(() => settled(app.close()));
    const insertValue = (n: number) => app.database!.connection((query) => query('INSERT INTO sent VALUES (?)', [n]));
    const insert = () => insertValue(1);
    return { handle, clock, log, insert, insertValue, settled, rows: () => handle.prepare('SELECT * FROM sent').all() };
  }

  it('waits for a transaction that an ORM began on the handle', async () => {
    const { handle, clock, insert, settled, rows } = await openOnHandle();
    handle.exec('BEGIN');
    const inserting = insert();
    await clock.run(4000);
    handle.exec('ROLLBACK');
    await settled(inserting);
    expect(rows()).toHaveLength(1);
  });

  it('keeps the order of the calls that wait for such a transaction', async () => {
    const { handle, clock, insertValue, settled, rows } = await openOnHandle();
    handle.exec('BEGIN');
    const first = insertValue(1);
    await clock.run(2);
    handle.exec('COMMIT');
    await settled(Promise.all([first, insertValue(2)]));
    expect(rows()).toEqual([{ n: 1 }, { n: 2 }]);
  });

  it('rejects instead of joining a transaction that stays open', async () => {
    const { handle, clock, insert, settled, rows } = await openOnHandle();
    handle.exec('BEGIN');
    await Promise.all([expect(insert()).rejects.toMatchObject({ code: 'database-unavailable' }), clock.run(5100)]);
    handle.exec('COMMIT');
    await settled(insert());
    expect(rows()).toHaveLength(1);
  });

  it('runs statements in order once another connection has unlocked the file', async () => {
    const file = join(await temporaryDirectory(), 'app.db');
    await using app = await openApp(`sqlite:${file}`);
    const other = new DatabaseSync(file);
    onTestFinished(() => void other.close());
    other.exec('CREATE TABLE sent (n integer); BEGIN IMMEDIATE');
    const rows = await app.database!.connection(async (query) => {
      const inserts = [1, 2].map((n) => query('INSERT INTO sent VALUES (?)', [n]));
      other.exec('COMMIT');
      await Promise.all(inserts);
      return query('SELECT n FROM sent ORDER BY rowid');
    });
    expect(rows).toEqual([{ n: 1 }, { n: 2 }]);
  });
});
