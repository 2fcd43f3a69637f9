import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished } from 'vitest';
import { processHolds } from '../../../src/core/waiting/process-hold.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import {
  BranchFence,
  Database,
  inDatabase,
  sqliteDatabase,
  TransactionTable,
} from '../../../src/entries/transaction.ts';
import { startDatabase } from './databases.ts';
import { connectionReset, intercept } from './intercept.ts';

it('a transaction that finds the SQLite database busy is retried and commits', async () => {
  const host = await startDatabase('sqlite');
  const [first, second] = [host.open(), host.open()];
  await first.connection((query) => query('CREATE TABLE notes (note text)'));
  let waiting: Promise<unknown> | undefined;
  await first.transaction(async (query) => {
    await query("INSERT INTO notes VALUES ('first')");
    waiting = second.transaction((again) => again("INSERT INTO notes VALUES ('second')"));
    // Meanwhile the second transaction begins, and finds the database busy.
    await new Promise((resolve) => setImmediate(resolve));
  });
  await waiting;
  expect(await first.connection((query) => query('SELECT note FROM notes'))).toHaveLength(2);
  await host.stop();
});

it.each([
  ['SELECT * FROM notes', 'BEGIN EXCLUSIVE', 'connection'],
  ['INSERT INTO notes VALUES (1)', 'BEGIN IMMEDIATE', 'connection'],
  ['INSERT INTO notes VALUES (1) RETURNING id', 'BEGIN IMMEDIATE', 'connection'],
  ['INSERT INTO notes VALUES (1)', 'BEGIN IMMEDIATE', 'transaction'],
  ['INSERT INTO notes VALUES (1)', 'BEGIN; SELECT * FROM notes', 'transaction'],
] as const)(
  'a blocked SQLite statement leaves no lock behind (statement: "%s", lock: "%s", method: `%s()`)',
  async (text, lock, method) => {
    const folder = mkdtempSync(join(tmpdir(), 'busy-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const other = new DatabaseSync(join(folder, 'db'));
    const database = sqliteDatabase(new DatabaseSync(join(folder, 'db')), { maxRetries: 1 });
    const run = (sql: string) => database.connection((query) => query(sql));
    await run('CREATE TABLE notes (id integer)');
    other.exec(lock);
    await expect(database[method]((query) => query(text))).rejects.toThrow('locked');
    other.exec('ROLLBACK');
    await run('INSERT INTO notes VALUES (2)');
    other.exec('INSERT INTO notes VALUES (3)');
    expect(await run('SELECT id FROM notes')).toEqual([{ id: 2 }, { id: 3 }]);
  },
);

it('concurrent transactions on one SQLite handle do not interleave when they await', async () => {
  const database = sqliteDatabase(new DatabaseSync(':memory:'));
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

const busy = Object.assign(new Error('database is locked'), { code: 'SQLITE_BUSY' });

it('a transaction keeps the process alive between its attempts', async () => {
  const database = sqliteDatabase(new DatabaseSync(':memory:'));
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
])(
  'a transaction retries an ORM-wrapped busy error `maxRetries` times, with jitter (random: %d)',
  async (chance, times) => {
    const clock = new VirtualClock();
    const connect = () => ({ query: () => [], release() {} });
    const database = new Database({ dialect: 'sqlite', connect, clock, maxRetries: 3, random: () => chance });
    const [attempts, wrapped] = [[] as number[], new Error('Failed query', { cause: busy })];
    const ended = database.transaction(() => (attempts.push(clock.now()), Promise.reject(wrapped)));
    await Promise.all([expect(ended).rejects.toBe(wrapped), clock.run(1000)]);
    expect(attempts).toEqual(times);
  },
);

it('a query is rejected after its transaction has ended', async () => {
  const query = await sqliteDatabase(new DatabaseSync(':memory:')).transaction((given) => ({ given }));
  await expect(query.given('SELECT 1')).rejects.toMatchObject({ code: 'transaction-over' });
});

it('an inDatabase branch confirms once, and rejects a `run` that arrives after its cancel', async () => {
  const fence = new BranchFence(sqliteDatabase(new DatabaseSync(':memory:')));
  await fence.createTable();
  const log: string[] = [];
  const note = (what: string) => () => log.push(what);
  const branch = inDatabase(fence, { run: note('run'), confirm: note('confirm'), cancel: note('cancel') });
  const of = (transaction: string) => ({ transaction, branch: 'a', signal: new AbortController().signal });
  for (const call of [branch.run, branch.run, branch.confirm!, branch.confirm!]) await call(of('t1'));
  await branch.cancel!(of('t2'));
  await expect(branch.run(of('t2'))).rejects.toMatchObject({ code: 'final' });
  expect(log).toEqual(['run', 'confirm']);
});

it("`fence.run` rethrows the callback's error when retrying after a failed COMMIT", async () => {
  const plain = sqliteDatabase(new DatabaseSync(':memory:'));
  await new BranchFence(plain).createTable();
  const fence = new BranchFence(
    intercept(plain, (text, run) => (text === 'COMMIT' ? Promise.reject(connectionReset()) : run())),
  );
  let runs = 0;
  const work = () => (runs++ === 0 ? 'done' : Promise.reject(new Error('no money')));
  await expect(fence.run({ transaction: 't1', branch: 'a', operation: 'run' }, work)).rejects.toThrow('no money');
});

it('TransactionTable stores the rest of a batch when the database rejects one write', async () => {
  const store = new TransactionTable(sqliteDatabase(new DatabaseSync(':memory:')));
  await store.createTables();
  const rule = "BEFORE INSERT ON quorate_transactions WHEN NEW.id = 'c' BEGIN SELECT RAISE(ABORT, 'no'); END";
  await store.database.connection((query) => query(`CREATE TRIGGER refuse ${rule}`));
  const ends = await Promise.allSettled(
    [...'abcde'].map((id) => store.create({ id, name: 'n', input: '', dueInMs: 0 })),
  );
  expect(ends.map(({ status }) => status === 'fulfilled')).toEqual([true, true, false, true, true]);
  expect((await store.list()).map(({ id }) => id)).toEqual([...'abde']);
});

it('a fence rejects a result that is not JSON-serializable with a non-retryable error', async () => {
  const fence = new BranchFence(sqliteDatabase(new DatabaseSync(':memory:')));
  await fence.createTable();
  const cycle: unknown[] = [];
  cycle.push(cycle);
  const ended = fence.run({ transaction: 't1', branch: 'a', operation: 'run' }, () => cycle);
  await expect(ended).rejects.toMatchObject({ code: 'not-encodable' });
});
