import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { missingPackageError } from '../../../src/core/optional-package.ts';
import { openMember } from '../../../src/entries/state/node.ts';
import {
  replicatedTransactions,
  sqliteDatabase,
  transactionState,
  TransactionTable,
} from '../../../src/entries/transaction.ts';
import { openWithFirstDriver } from '../../../src/services/app/node/databases.ts';
import { parseTransactionCommand } from '../../../src/tools/cli/transactions/arguments.ts';
import { CLI_POOL_SETTINGS } from '../../../src/tools/cli/transactions/load.ts';
import { historyText, outcomeText } from '../../../src/tools/cli/transactions/text.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { onSqlite } from '../../services/transaction/databases.ts';
import { linesOf, quorate, transactionCommandCases } from './transaction-command-cases.ts';

onSqlite('quorate transactions', transactionCommandCases);

describe('quorate transactions', () => {
  let folder: string;
  beforeAll(async () => void (folder = await mkdtemp(join(tmpdir(), 'quorate-transactions-'))));
  afterAll(() => rm(folder, { recursive: true }));

  it('reports how many transactions are shown when --limit truncates the list', async () => {
    const path = join(folder, 'many.db');
    const handle = new DatabaseSync(path);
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

  it('does not create a missing SQLite file', async () => {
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
      Promise.reject(missingPackageError(name, 'a test', new Error(`Cannot find package '${name}'`)));
    await expect(
      openWithFirstDriver({ one: missing('one'), two: missing('two') }, 'one:', CLI_POOL_SETTINGS),
    ).rejects.toMatchObject({
      code: 'missing-package',
      message: 'this database needs the package one or two; install it beside quorate: npm install one',
    });
  });

  it.each([
    [[], 'no store is given'],
    [['--member', 'a=b:1', '--table', 'x'], 'cannot be combined with --database or --table'],
    [['--database', 'sqlite:x', '--secret-file', 'x'], '--secret-file works only with --member'],
    [['--database', 'oracle://ann:secret@bank/x'], 'found oracle://;'],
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

  it('prints its own help with --help', async () => {
    const { out } = await quorate('--help');
    expect(out).toContain('quorate transactions settle ID');
    expect(out).not.toContain('quorate kv');
  });
});

it.each(['oracle://ann:hidden@bank/x', 'oracle://bank/x?password=hidden', 'host=bank password=hidden'])(
  'refuses --database %s without showing the password',
  async (address) => {
    const { error } = await quorate('--database', address);
    expect(error).toContain('--database must begin with');
    expect(error).not.toContain('hidden');
  },
);

it.each([
  [missingPackageError('one', 'a test', new Error('wrong processor')), 'loading it failed: wrong processor'],
  [Object.assign(new Error('one://ann:hidden@'), { code: 'ERR_INVALID_URL' }), '--database is not a valid address'],
])('does not report a driver as missing when it fails with %s', async (failure, message) => {
  await expect(openWithFirstDriver({ one: () => Promise.reject(failure) }, 'one:', CLI_POOL_SETTINGS)).rejects.toThrow(
    message,
  );
});

it.each([
  [{ dueInMs: -120_000, owner: 'gone' }, 'has waited 2 min for a coordinator'],
  [{ dueInMs: 5000, owner: 'one' }, 'coordinator one is running it'],
  [{ dueInMs: 7_200_000, owner: null }, 'next attempt in 2 h'],
  [{ dueInMs: null, output: '42' }, /attempts +0\ninput +1\noutput +42/],
])('`historyText` formats a transaction with %j to match %s', (more, text) => {
  const history = { id: 't', name: 'n', state: 'open', ageMs: 0, attempts: 0, problem: null, input: '1', output: null };
  expect(historyText({ ...history, steps: [], ...more } as never)).toMatch(text);
});

it.each(['retry', 'abort'] as const)('`outcomeText` reports "nothing changed" when `%s` had no effect', (type) => {
  expect(outcomeText(type, 'aborting', false)).toMatch(/^nothing changed/);
});

it.each(['member', 'node'])('accepts --cluster and --secret-file with --%s', (option) => {
  const args = `transactions --${option} a=a:1 --cluster shop --secret-file s`.split(' ');
  expect(parseTransactionCommand(args, {})).toMatchObject({ at: { cluster: 'shop', secretFile: 's' } });
});

it('`quorate transactions` prefers --database to QUORATE_DATABASE', () => {
  const parse = (...flags: string[]) => parseTransactionCommand(['transactions', ...flags], { QUORATE_DATABASE: 'x' });
  expect([parse(), parse('--database', 'y')]).toMatchObject([{ at: { database: 'x' } }, { at: { database: 'y' } }]);
});

it.each([
  ['--group g', '--group works only with --member or --node'],
  ['list t1', 'takes options only'],
  ['--member a=a:1 --database x', 'cannot be combined'],
  ['--limit 1.5', '--limit must be'],
  ['--limit 1000001', '--limit must be'],
])('transactions %s is a usage error', (line, message) => {
  expect(() => parseTransactionCommand(`transactions ${line}`.split(' '), { QUORATE_DATABASE: 'x' })).toThrow(message);
});
