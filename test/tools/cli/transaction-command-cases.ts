import { beforeAll, beforeEach, expect, it } from 'vitest';
import { TransactionTable } from '../../../src/entries/transaction.ts';
import { runCommand } from '../../../src/tools/cli/run.ts';
import { drivers, openWithFirstDriver } from '../../../src/services/app/node/databases.ts';
import { CLI_POOL_SETTINGS } from '../../../src/tools/cli/transactions/load.ts';
import type { DatabaseFixture } from '../../services/transaction/databases.ts';

export async function quorate(...args: readonly string[]): Promise<{ code: number; out: string; error: string }> {
  let [out, error] = ['', ''];
  const streams = { out: (text: string) => void (out += text), error: (text: string) => void (error += text) };
  return { code: await runCommand(['transactions', ...args], streams), out, error };
}

export const linesOf = (out: string): unknown[] =>
  out
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as unknown);

export function transactionCommandCases(fixture: DatabaseFixture): void {
  let store: TransactionTable;
  let address: string;
  const call = (...args: readonly string[]): ReturnType<typeof quorate> => quorate('--database', address, ...args);

  beforeAll(async () => {
    address = fixture.address;
    store = new TransactionTable(fixture.database);
    await store.createTables();
  });
  beforeEach(async () => {
    await store.database.connection((query) => query('DELETE FROM quorate_transactions'));
    await store.create({ id: 't1', name: 'transfer', input: '{"value":5}', dueInMs: 3_600_000 });
    await store.create({ id: 't2', name: 'transfer', input: '{"value":6}', dueInMs: 3_600_000 });
    const steps = [{ name: 'debit', value: '{"value":1}' }];
    await store.update('t2', 1, { attempts: 7, problem: 'credit fails:\nno \u001b[31manswer', steps });
  });

  it('lists open transactions, stuck ones first, with totals', async () => {
    const { code, out, error } = await call();
    expect({ code, error }).toEqual({ code: 0, error: '' });
    const rows = out.split('\n').map((line) => line.split(/ {2,}/));
    expect(rows[1]).toEqual(['transfer', 't2', 'open', '0 s', '7', 'credit fails: no [31manswer']);
    expect(rows[2]!.slice(0, 3)).toEqual(['transfer', 't1', 'open']);
    expect(rows[5]!.slice(0, 3)).toEqual(['transfer', '2', '1']);
  });

  it('escapes the control characters of an id, and keeps its spaces', async () => {
    await store.create({ id: 'a  b\n\u202e', name: 'transfer', input: '{}', dueInMs: 3_600_000 });
    expect((await call()).out).toContain('a  b\\n\\u202e');
  });

  it('lists only stuck transactions with --stuck --json', async () => {
    const { out } = await call('--stuck', '--json');
    expect(linesOf(out)).toMatchObject([
      { type: 'transaction', id: 't2', attempts: 7 },
      { type: 'total', name: 'transfer', open: 2, stuck: 1 },
    ]);
  });

  it('prefers a stuck transaction to older transactions when --limit truncates the list', async () => {
    const { out } = await call('--limit', '1', '--json');
    expect(linesOf(out)).toMatchObject([{ id: 't2' }, { type: 'total' }]);
  });

  it('shows a transaction with its steps', async () => {
    const { out } = await call('show', 't2');
    expect(out).toMatch(/^input +\{"value":6\}$/m);
    expect(out).toMatch(/^debit +\{"value":1\}$/m);
    expect(JSON.parse((await call('show', 't2', '--json')).out)).toMatchObject({
      id: 't2',
      steps: [{ name: 'debit' }],
    });
  });

  it('`retry` makes a transaction due immediately', async () => {
    const { code, out } = await call('retry', 't2');
    expect(code).toBe(0);
    expect(out).toMatch(/^retry transfer t2, open, 0 s old: it is retried now.*\ndone: /);
    const { attempts, dueInMs } = (await store.get('t2'))!;
    expect(attempts).toBe(0);
    expect(dueInMs).toBeLessThanOrEqual(0);
  });

  it('reports that `retry` changes nothing while a coordinator owns the transaction', async () => {
    await store.create({ id: 't3', name: 'transfer', input: '{}', dueInMs: 3_600_000, owner: 'coordinator' });
    expect(JSON.parse((await call('retry', 't3', '--json')).out)).toMatchObject({ changed: false });
  });

  it('`abort` records the reason, and reports no change when repeated', async () => {
    expect((await call('abort', 't1', '--reason', 'it was a test')).out).toContain('done: it is aborting');
    expect(await store.get('t1')).toMatchObject({ state: 'aborting' });
    expect((await store.get('t1'))!.output).toContain('it was a test');
    const again = await call('abort', 't1', '--json');
    expect(JSON.parse(again.out)).toEqual({ id: 't1', name: 'transfer', state: 'aborting', changed: false });
  });

  it('`settle` accepts only a transaction whose outcome is decided', async () => {
    expect(await call('settle', 't1')).toMatchObject({
      code: 1,
      error: expect.stringContaining('is open, so it cannot be settled'),
    });
    await store.update('t1', 1, { state: 'committing' });
    expect(await call('abort', 't1')).toMatchObject({
      code: 1,
      error: expect.stringContaining('the decision to commit is already made'),
    });
    expect((await call('settle', 't1')).out).toContain('done: it is committed');
    expect(await call('retry', 't1')).toMatchObject({ code: 1, error: expect.stringContaining('nothing to retry') });
  });

  it('says when there is no such transaction', async () => {
    expect(await call('show', 't3')).toMatchObject({ code: 1, error: expect.stringContaining('no transaction t3') });
  });

  /** Two drivers of SQLite in one process must not share a file. */
  async function addressFor(driver: string): Promise<string> {
    if (driver !== 'node:sqlite') return address;
    const { database, close } = await openWithFirstDriver(drivers['sqlite:']!, address, CLI_POOL_SETTINGS);
    await database.connection((query) => query(`VACUUM INTO '${address.slice('sqlite:'.length)}-copy'`));
    await close();
    return `${address}-copy`;
  }

  it('works with each driver', async () => {
    const scheme = address.slice(0, address.indexOf(':') + 1);
    for (const [name, open] of Object.entries(drivers[scheme]!)) {
      const { database, close } = await openWithFirstDriver(
        { [name]: open },
        await addressFor(name),
        CLI_POOL_SETTINGS,
      );
      expect(await new TransactionTable(database).list()).toHaveLength(2);
      await close();
    }
  });

  it('suggests --table instead of creating a missing table', async () => {
    const { code, error } = await call('--table', 'others');
    expect(code).toBe(1);
    expect(error).toMatch(/the database has no table others; give the table of your coordinators with --table/);
    await expect(new TransactionTable(store.database, { table: 'others' }).count()).rejects.toMatchObject({
      code: 'missing-table',
    });
  });
}
