import Sqlite from 'libsql';
import { expect, it } from 'vitest';
import {
  AtBranches,
  BranchFence,
  Database,
  Fence,
  inDatabase,
  Inbox,
  Notifications,
  Outbox,
  sqliteDatabase,
  TransactionTable,
} from '../../src/transaction/index.js';
import { VirtualClock } from '../../src/testing/index.js';
import { processHolds } from '../../src/waiting/process-hold.js';
import { startDatabase } from './databases.js';

it('commits on a connection that had found the database busy', async () => {
  const host = await startDatabase('sqlite');
  const [first, second] = [host.open(), host.open()];
  await first.connection((query) => query('CREATE TABLE notes (note text)'));
  let waiting: Promise<unknown> | undefined;
  await first.transaction(async (query) => {
    await query("INSERT INTO notes VALUES ('first')");
    waiting = second.transaction((again) => again("INSERT INTO notes VALUES ('second')"));
    await new Promise((resolve) => setImmediate(resolve)); // it begins meanwhile, and is refused
  });
  await waiting;
  expect(await first.connection((query) => query('SELECT note FROM notes'))).toHaveLength(2);
  await host.stop();
});

it('transactions on one handle do not mix when they wait in the middle', async () => {
  const database = sqliteDatabase(new Sqlite(':memory:'));
  await database.connection((query) => query('CREATE TABLE notes (note text)'));
  const add = (note: string, end: () => unknown) =>
    database.transaction(async (query) => {
      await query('INSERT INTO notes VALUES (?)', [note]);
      await new Promise((resolve) => setImmediate(resolve));
      await end();
    });
  const failing = add('undone', () => Promise.reject(new Error('no')));
  await Promise.all([expect(failing).rejects.toThrow('no'), add('first', () => {}), add('second', () => {})]);
  const notes = await database.connection((query) => query('SELECT note FROM notes'));
  expect(notes).toEqual([{ note: 'first' }, { note: 'second' }]);
});

it.each([AtBranches, BranchFence, Inbox, Notifications, Outbox, TransactionTable])(
  '%o says what to pass in place of the handle of a driver',
  (Kind) => {
    expect(() => new Kind(new Sqlite(':memory:') as never)).toThrow(/the database is .* sqliteDatabase\(handle\)/);
  },
);

it('refuses a branch without a fence or without work', () => {
  const database = sqliteDatabase(new Sqlite(':memory:'));
  expect(() => inDatabase(database as never, { run: () => 1 })).toThrow('such as new BranchFence(database)');
  expect(() => inDatabase(new BranchFence(database), (() => 1) as never)).toThrow('run');
});

it('still has BranchFence by its old name', () => {
  const fence: BranchFence = new Fence(sqliteDatabase(new Sqlite(':memory:'))) satisfies Fence;
  expect([Fence, fence]).toEqual([BranchFence, expect.any(BranchFence)]);
});

const busy = Object.assign(new Error('database is locked'), { code: 'SQLITE_BUSY' });

it('keeps the process alive between the attempts of a transaction', async () => {
  const database = sqliteDatabase(new Sqlite(':memory:'));
  const holds = processHolds();
  let isBusy = true;
  const ended = database.transaction(() => (isBusy ? Promise.reject(busy) : 'done'));
  await new Promise((resolve) => setImmediate(resolve));
  expect(processHolds()).toBe(holds + 1);
  isBusy = false;
  expect([await ended, processHolds()]).toEqual(['done', holds]);
});

it.each([
  [0, [0, 4, 12, 28]],
  [1, [0, 8, 24, 56]],
])('repeats a transaction maxRetries times, also behind an ORM; chance %d sets the pauses', async (chance, times) => {
  const clock = new VirtualClock();
  const connect = () => ({ query: () => [], release() {} });
  const database = new Database({ dialect: 'sqlite', connect, clock, maxRetries: 3, random: () => chance });
  const [attempts, wrapped] = [[] as number[], new Error('Failed query', { cause: busy })];
  const ended = database.transaction(() => (attempts.push(clock.now()), Promise.reject(wrapped)));
  await Promise.all([expect(ended).rejects.toBe(wrapped), clock.run(1000)]);
  expect(attempts).toEqual(times);
});

it('refuses statements after the end of their transaction', async () => {
  const query = await sqliteDatabase(new Sqlite(':memory:')).transaction((given) => ({ given }));
  await expect(query.given('SELECT 1')).rejects.toMatchObject({ code: 'transaction-over' });
});
