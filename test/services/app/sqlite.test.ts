import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { Database } from '../../../src/engines/sql/database.ts';
import { betweenUserStatements } from '../../../src/engines/sql/sqlite-turns.ts';
import { sqliteDrivers } from '../../../src/services/app/node/sqlite.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

let folder: string;
let file: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'quorate-sqlite-'));
  file = join(folder, 'app.db');
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(folder, { recursive: true });
});

async function open(creates = true) {
  const source = { name: 'the URL', error: (message: string) => new URIError(message) };
  const log = vi.fn();
  const { database, close } = await sqliteDrivers()['node:sqlite']!(`sqlite:${file}`, {
    source,
    creates,
    log,
  } as never);
  onTestFinished(close);
  const run = (text: string) => database.connection((query) => query(text));
  const handle = async () => {
    const { driver, release } = await database.reserve();
    release(false);
    return driver as DatabaseSync;
  };
  return { database, close, run, handle, log };
}

function deleteWal(): void {
  for (const suffix of ['-wal', '-shm']) rmSync(file + suffix);
}

it.each([false, true])('a SQLite file is set up for durable shared use (reopened: %s)', async (isReopened) => {
  const { run } = await open();
  if (isReopened) deleteWal();
  const rows = await run('SELECT * FROM pragma_journal_mode, pragma_synchronous, pragma_busy_timeout');
  expect(rows).toEqual([{ journal_mode: 'wal', synchronous: 2, timeout: 20 }]);
});

it('without `creates`, a missing SQLite file is refused, and an existing file keeps its journal mode', async () => {
  await expect(open(false)).rejects.toThrow(URIError);
  writeFileSync(file, '');
  expect(await (await open(false)).run('PRAGMA journal_mode')).toEqual([{ journal_mode: 'delete' }]);
});

it('a file that is not a SQLite database is refused and closed', async () => {
  const close = vi.spyOn(DatabaseSync.prototype, 'close');
  writeFileSync(file, 'text'.repeat(100));
  await expect(open(false)).rejects.toThrow(URIError);
  expect(close).toHaveBeenCalledOnce();
});

it('a SQLite file is reopened once, with a warning, after its write-ahead log is deleted', async () => {
  const { handle, log } = await open();
  const first = await handle();
  deleteWal();
  const second = await handle();
  expect([first.isOpen, second.isOpen, (await handle()) === second, log.mock.calls.length]).toEqual([
    false,
    true,
    true,
    1,
  ]);
});

it('the old SQLite handle stays open until the app closes, if a new write-ahead log exists', async () => {
  const { handle, close } = await open();
  const first = await handle();
  deleteWal();
  writeFileSync(`${file}-wal`, '');
  const second = await handle();
  expect([first.isOpen, first === second]).toEqual([true, false]);
  await close();
  expect([first.isOpen, second.isOpen]).toEqual([false, false]);
});

it('a transaction is rolled back if its write-ahead log is deleted before the commit', async () => {
  const { database, run } = await open();
  await expect(database.transaction((query) => query('CREATE TABLE t (id)').then(deleteWal))).rejects.toThrow();
  await database.transaction((query) => query('CREATE TABLE u (id)'));
  expect(await run('SELECT name FROM sqlite_master')).toEqual([{ name: 'u' }]);
});

it('the next call reopens a SQLite file if reopening has failed', async () => {
  const { handle } = await open();
  deleteWal();
  vi.spyOn(DatabaseSync.prototype, 'exec').mockImplementationOnce(() => {
    throw new Error('busy');
  });
  await expect(handle()).rejects.toMatchObject({ code: 'database-unavailable' });
  expect((await handle()).isOpen).toBe(true);
});

it('a deleted SQLite file is not created again', async () => {
  const { handle } = await open();
  deleteWal();
  rmSync(file);
  await handle();
  expect(existsSync(file)).toBe(false);
});

it('a closed SQLite file is not reopened', async () => {
  const { handle, close } = await open();
  deleteWal();
  await close();
  expect((await handle()).isOpen).toBe(false);
});

function reserveOn(driver: object) {
  const clock = new VirtualClock();
  const state = { outcome: 'waiting', held: 0 };
  const connect = () => (state.held++, { driver, query: () => [], release: () => state.held-- });
  betweenUserStatements(new Database({ dialect: 'sqlite', clock, connect }))
    .reserve()
    .then(
      () => (state.outcome = 'reserved'),
      () => (state.outcome = 'failed'),
    );
  return (ms: number) => clock.run(ms).then(() => state);
}

it.each(['inTransaction', 'isTransaction'])("a call waits while the user's handle has %s set", async (flag) => {
  const driver = { open: true, [flag]: true };
  const stateAfter = reserveOn(driver);
  expect(await stateAfter(12)).toEqual({ outcome: 'waiting', held: 0 });
  driver[flag] = false;
  expect(await stateAfter(5)).toEqual({ outcome: 'reserved', held: 1 });
});

it.each([{}, { open: false, inTransaction: true }, { isOpen: false, open() {}, isTransaction: true }])(
  "a call does not wait if the user's handle has no open transaction: %j",
  async (driver) => {
    expect((await reserveOn(driver)(0)).outcome).toBe('reserved');
  },
);

it("a call fails if the user's transaction lasts 5 seconds", async () => {
  const stateAfter = reserveOn({ inTransaction: true });
  expect((await stateAfter(4999)).outcome).toBe('waiting');
  expect(await stateAfter(1)).toEqual({ outcome: 'failed', held: 0 });
});

it('a SQLite path that is a directory is reported as a wrong URL', async () => {
  file = folder;
  await expect(open()).rejects.toThrow(URIError);
});
