import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'libsql';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { notLoaded } from '../../../src/base/core/optional-package.js';
import { isQuorateError } from '../../../src/entries/core.js';
import { openMember } from '../../../src/entries/state/node.js';
import {
  replicatedTransactions,
  sqliteDatabase,
  transactionState,
  TransactionTable,
} from '../../../src/entries/transaction.js';
import { runCommand } from '../../../src/tools/cli/run.js';
import { drivers, openByFirst } from '../../../src/tools/cli/transactions/load.js';
import { freePorts } from '../../process/free-ports.js';
import { dialectsHere, startDatabase, type DatabaseHost } from '../../services/transaction/databases.js';

async function quorate(...args: readonly string[]): Promise<{ code: number; out: string; error: string }> {
  let [out, error] = ['', ''];
  const streams = { out: (text: string) => void (out += text), error: (text: string) => void (error += text) };
  return { code: await runCommand(['transactions', ...args], streams), out, error };
}

const linesOf = (out: string): unknown[] =>
  out
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as unknown);

describe.each(dialectsHere)('quorate transactions on %s', (dialect) => {
  let host: DatabaseHost;
  let store: TransactionTable;
  let address: string;
  const call = (...args: readonly string[]): ReturnType<typeof quorate> => quorate('--database', address, ...args);

  beforeAll(async () => {
    host = await startDatabase(dialect);
    address = host.address;
    store = new TransactionTable(host.open());
    await store.createTables();
  });
  afterAll(() => host.stop());
  beforeEach(async () => {
    await store.database.connection((query) => query('DELETE FROM quorate_transactions'));
    await store.create({ id: 't1', name: 'transfer', input: '{"value":5}', dueInMs: 3_600_000 });
    await store.create({ id: 't2', name: 'transfer', input: '{"value":6}', dueInMs: 3_600_000 });
    const steps = [{ name: 'debit', value: '{"value":1}' }];
    await store.update('t2', 1, { attempts: 7, problem: 'credit fails:\nno \u001b[31manswer', steps });
  });

  it('lists what is open, the stuck ones first, and counts them', async () => {
    const { code, out, error } = await call();
    expect({ code, error }).toEqual({ code: 0, error: '' });
    const rows = out.split('\n').map((line) => line.split(/ {2,}/));
    expect(rows[1]).toEqual(['transfer', 't2', 'open', '0 s', '7', 'credit fails: no [31manswer']);
    expect(rows[2]!.slice(0, 3)).toEqual(['transfer', 't1', 'open']);
    expect(rows[5]!.slice(0, 3)).toEqual(['transfer', '2', '1']);
  });

  it('lists only those that are stuck, as JSON', async () => {
    const { out } = await call('--stuck', '--json');
    expect(linesOf(out)).toMatchObject([
      { type: 'transaction', id: 't2', attempts: 7 },
      { type: 'total', name: 'transfer', open: 2, stuck: 1 },
    ]);
  });

  it('lists no more than the limit, though the stuck one is not the oldest', async () => {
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

  it('lets a transaction go on at once', async () => {
    const { code, out } = await call('retry', 't2');
    expect(code).toBe(0);
    expect(out).toMatch(/^retry transfer t2, open, 0 s old: it is retried now.*\ndone: /);
    const { attempts, dueInMs } = (await store.get('t2'))!;
    expect(attempts).toBe(0);
    expect(dueInMs).toBeLessThanOrEqual(0);
  });

  it('says that a retry changes nothing while a coordinator has the transaction', async () => {
    await store.create({ id: 't3', name: 'transfer', input: '{}', dueInMs: 3_600_000, owner: 'coordinator' });
    expect(JSON.parse((await call('retry', 't3', '--json')).out)).toMatchObject({ changed: false });
  });

  it('aborts a transaction with a reason, and says when nothing changes', async () => {
    expect((await call('abort', 't1', '--reason', 'it was a test')).out).toContain('done: it is aborting');
    expect(await store.get('t1')).toMatchObject({ state: 'aborting' });
    expect((await store.get('t1'))!.output).toContain('it was a test');
    const again = await call('abort', 't1', '--json');
    expect(JSON.parse(again.out)).toEqual({ id: 't1', name: 'transfer', state: 'aborting', changed: false });
  });

  it('settles what was decided, and refuses to settle the rest', async () => {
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

  it('works with each driver that is installed', async () => {
    const scheme = address.slice(0, address.indexOf(':') + 1);
    const missing: string[] = [];
    for (const [name, open] of Object.entries(drivers[scheme]!)) {
      try {
        const { database, close } = await openByFirst({ [name]: open }, address);
        expect(await new TransactionTable(database).list()).toHaveLength(2);
        await close();
      } catch (error) {
        if (!isQuorateError(error, 'missing-package')) throw error;
        missing.push(name);
      }
    }
    expect(['node:sqlite', 'better-sqlite3']).toEqual(expect.arrayContaining(missing));
  });

  it('creates no table, and says what to do', async () => {
    const { code, error } = await call('--table', 'others');
    expect(code).toBe(1);
    expect(error).toMatch(/the database has no table others; give the table of your coordinators with --table/);
    await expect(new TransactionTable(store.database, { table: 'others' }).count()).rejects.toMatchObject({
      code: 'missing-table',
    });
  });
});

describe('quorate transactions', () => {
  let folder: string;
  beforeAll(async () => void (folder = await mkdtemp(join(tmpdir(), 'quorate-transactions-'))));
  afterAll(() => rm(folder, { recursive: true }));

  it('says how many a long list leaves out', async () => {
    const path = join(folder, 'many.db');
    const handle = new Sqlite(path);
    const store = new TransactionTable(sqliteDatabase(handle));
    await store.createTables();
    for (const id of ['a', 'b', 'c']) await store.create({ id, name: 'transfer', input: '{}', dueInMs: 0 });
    handle.close();
    expect((await quorate('--database', `sqlite:${path}`, '--limit', '2')).out).toContain(
      '\nshowing 2 of 3 open transactions;',
    );
    expect((await quorate('--database', `sqlite:${path}`, '--stuck')).out).toBe('no transaction is stuck\n');
  });

  it('works with a replicated store', async () => {
    const [port] = await freePorts(1);
    const members = { a: `127.0.0.1:${port}` };
    const timing = { electionTimeoutMs: 150, heartbeatIntervalMs: 30 };
    const directory = join(folder, 'member');
    await using member = await openMember({ id: 'a', members, directory, state: transactionState, ...timing });
    await member.ready();
    await replicatedTransactions(member.state).create({ id: 't1', name: 'transfer', input: '{}', dueInMs: 0 });
    const call = (...args: readonly string[]) => quorate('--member', `a=${members.a}`, '--json', ...args);
    expect(linesOf((await call('abort', 't1')).out)).toMatchObject([{ state: 'aborting', changed: true }]);
    expect(linesOf((await call()).out)).toMatchObject([{ id: 't1' }, { type: 'total', open: 1 }]);
  });

  it('makes no file of SQLite', async () => {
    const path = join(folder, 'absent.db');
    const { code, error } = await quorate('--database', `sqlite:${path}`);
    expect({ code, error }).toEqual({ code: 2, error: expect.stringContaining(`does not exist: ${path}`) as string });
    expect(existsSync(path)).toBe(false);
  });

  it('refuses a file that is not a database', async () => {
    const { code, error } = await quorate('--database', 'sqlite:package.json');
    expect({ code, error }).toEqual({ code: 2, error: expect.stringContaining('SQLite cannot read') as string });
  });

  it('names the driver that is missing', async () => {
    const missing = (name: string) => () =>
      Promise.reject(notLoaded(name, 'a test', new Error(`Cannot find package '${name}'`)));
    await expect(openByFirst({ one: missing('one'), two: missing('two') }, 'one:')).rejects.toMatchObject({
      code: 'missing-package',
      message: 'this database needs the package one or two; install it beside quorate: npm install one',
    });
  });

  it.each([
    [[], 'no store is given'],
    [['--member', 'a=b:1', '--table', 'x'], 'cannot be combined with --database or --table'],
    [['--database', 'sqlite:x', '--secret-file', 'x'], '--secret-file works only with --member'],
    [['--database', 'oracle://ann:secret@bank/x'], 'found bank/x'],
    [['--database', 'sqlite:x', 'undo', 't1'], 'found undo'],
    [['--database', 'sqlite:x', 'abort'], 'transactions abort takes one id, found nothing'],
    [['--database', 'sqlite:x', 'show', 't1', 't2'], 'takes one id, found t1 t2'],
    [['--database', 'sqlite:x', 'retry', 't1', '--reason', 'x'], '--reason is only for transactions abort'],
    [['--database', 'sqlite:x', 'show', 't1', '--stuck'], '--stuck and --limit are only for listing transactions'],
    [['--database', 'sqlite:x', '--limit', '0'], '--limit must be a whole number'],
  ])('refuses %j, and says why', async (args, why) => {
    const { code, error } = await quorate(...args);
    expect(code).toBe(2);
    expect(error).toContain(why);
  });

  it('explains itself', async () => {
    const { out } = await quorate('--help');
    expect(out).toContain('quorate transactions settle ID');
    expect(out).not.toContain('quorate kv');
  });
});
