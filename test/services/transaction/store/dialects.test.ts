import { expect, it, vi } from 'vitest';
import { TransactionTable, type Query } from '../../../../src/entries/transaction.ts';
import { BulkWrites } from '../../../../src/services/transaction/store/bulk-writes.ts';
import { SharedWrites } from '../../../../src/services/transaction/store/shared-writes.ts';
import { connectionReset } from '../intercept.ts';
import { driverError, scriptedDatabase, type SqlResponses } from '../scripted-database.ts';

const one = (query: Query, text: string) => query(text);

it('a bulk insert in MySQL creates all transactions or none', async () => {
  const create = (answers: SqlResponses) =>
    new BulkWrites('mysql', 't', 's').create(
      scriptedDatabase('mysql', answers).query,
      ['a', 'b'].map((id) => ({ id, name: 'n', input: '1', dueInMs: 0 })),
    );
  expect([await create({}), await create({ INSERT: driverError(1062) })]).toEqual([new Set(['a', 'b']), new Set()]);
  await expect(create({ INSERT: driverError(1213) })).rejects.toThrow('1213');
});

it.each(['postgres', 'mysql'] as const)(
  'a bulk update in %s checks tokens under a lock, and keeps earlier results',
  async (dialect) => {
    const { query, sent } = scriptedDatabase(dialect, {
      'ORDER BY id FOR UPDATE': [{ id: 'a', token: '2', state: 'open', due: '9' }],
    });
    const updates = [1, 2, 3].map((token) => ({ id: 'a', token, change: { steps: [{ name: 'x', value: '1' }] } }));
    expect(await new BulkWrites(dialect, 't', 's').update(query, updates)).toEqual([false, true, false]);
    expect(sent.at(-1)).toMatch(dialect === 'mysql' ? /UPDATE step = step$/ : /DO NOTHING$/);
  },
);

it.each([true, false])(
  'an unbatched write skips the transaction only if it is a single statement: %s',
  async (isSingle) => {
    const { database, sent } = scriptedDatabase('postgres');
    await new SharedWrites(database).add({ one, isSingle: () => isSingle }, 'write');
    expect(sent.includes('COMMIT')).toBe(!isSingle);
  },
);

it('an unbatched write whose response is lost has an unknown outcome, and is not retried', async () => {
  const { database, sent } = scriptedDatabase('postgres', { write: connectionReset() });
  await expect(new SharedWrites(database).add({ one }, 'write')).rejects.toMatchObject({ outcome: 'unknown' });
  expect(sent.filter((text) => text === 'write')).toHaveLength(1);
});

it('an unbatched write is retried after a serialization failure', async () => {
  const kind = { one: vi.fn(async () => 'done').mockRejectedValueOnce(driverError('40001')) };
  expect(await new SharedWrites(scriptedDatabase('postgres').database).add(kind, null)).toBe('done');
});

it.each(['postgres', 'mysql'] as const)('a claim in %s locks the rows that it reads', async (dialect) => {
  const { database } = scriptedDatabase(dialect, {
    'AS found': [{}],
    'FOR UPDATE SKIP LOCKED': [{ id: 'a', token: '2' }],
  });
  expect(await new TransactionTable(database).claim({ owner: 'me', names: ['n'], leaseMs: 7, limit: 3 })).toMatchObject(
    [{ id: 'a', token: 3 }],
  );
});

const steps = [{ name: 'x', value: '1' }];

it.each([{ steps }, { state: 'committing' as const }, { state: 'committing' as const, steps }])(
  'on PostgreSQL, the update %j commits synchronously, and succeeds only if its row matches',
  async (change) => {
    for (const rows of [[], [{}]]) {
      const { database, sent } = scriptedDatabase('postgres', { 'AND token =': rows });
      expect(await new TransactionTable(database).update('a', 2, change)).toBe(rows.length > 0);
      expect(sent.join()).not.toContain('synchronous_commit');
    }
  },
);

it.each([
  [[], true],
  [steps, false],
])(
  'updateUnforced with the steps %j turns synchronous_commit off for its transaction: %s',
  async (given, isUnforced) => {
    const { database, sent } = scriptedDatabase('postgres');
    await new TransactionTable(database).updateUnforced('a', 2, { state: 'committed', steps: given });
    expect(sent.join().includes("'synchronous_commit', 'off', true")).toBe(isUnforced);
  },
);

it.each(['postgres', 'mysql'] as const)(
  "on %s, a step is recorded while holding a share lock on its transaction's row",
  async (dialect) => {
    const { database, query, sent } = scriptedDatabase(dialect, { SELECT: [{}] });
    await new TransactionTable(database).updateIn(query, 'a', 2, { steps });
    expect(sent[0]).toMatch(/due > 0 (FOR SHARE|LOCK IN SHARE MODE)/);
  },
);

it('on MySQL, a decision and its steps are written in one transaction', async () => {
  const { database, sent } = scriptedDatabase('mysql', { SELECT: [{}] });
  await new TransactionTable(database).update('a', 2, { state: 'committing', steps });
  expect(sent.join()).toMatch(/(BEGIN|START TRANSACTION).*UPDATE.*INSERT.*COMMIT/s);
});

it('on MySQL, a duplicate create reads the existing row with a locking read', async () => {
  const { database, query } = scriptedDatabase('mysql', {
    INSERT: driverError(1062),
    'LOCK IN SHARE MODE': [{ input: '1' }],
  });
  expect(
    await new TransactionTable(database).createIn(query, { id: 'a', name: 'n', input: '2', dueInMs: 0 }),
  ).toMatchObject({ input: '1' });
});

it('batched writes of different kinds each get their own result', async () => {
  const writes = new SharedWrites(scriptedDatabase('postgres').database);
  const [odd, even] = ['odd', 'even'].map((name) => ({
    one: async (_: Query, n: number) => `${name} ${n}`,
    many: async (_: Query, all: readonly number[]) => all.map((n) => `${name} ${n}/${all.length}`),
  }));
  const results = await Promise.all([0, 1, 2, 3, 4, 5].map((n) => writes.add(n % 2 ? odd! : even!, n)));
  expect(results).toEqual(['even 0', 'odd 1/3', 'even 2', 'odd 3/3', 'even 4', 'odd 5/3']);
});

it('a batched write that the database rejects does not fail the rest of the batch', async () => {
  const writes = new SharedWrites(scriptedDatabase('postgres', { wrong: driverError('22001') }).database);
  const ends = await Promise.allSettled(['a', 'b', 'wrong', 'c'].map((text) => writes.add({ one }, text)));
  expect(ends.map(({ status }) => status === 'fulfilled')).toEqual([true, true, false, true]);
});

it('unforced updates are never batched with forced updates', async () => {
  const { database } = scriptedDatabase('postgres');
  const transactions: string[][] = [];
  vi.spyOn(database, 'transaction').mockImplementation(async (work) => {
    const { query, sent } = scriptedDatabase('postgres');
    transactions.push(sent);
    return work(query);
  });
  const table = new TransactionTable(database);
  const change = { state: 'committed' } as const;
  await Promise.all([...'abcd'].flatMap((id) => [table.update(id, 1, change), table.updateUnforced(id, 1, change)]));
  expect(transactions.map((sent) => sent.join().includes('synchronous_commit')).sort()).toEqual([false, true]);
});

it('`claim` and `renew` send no SQL for an empty list', async () => {
  const { database, sent } = scriptedDatabase('postgres');
  const table = new TransactionTable(database);
  await table.claim({ owner: 'me', names: [], leaseMs: 7, limit: 3 });
  await table.renew('me', [], 7);
  expect(sent).toEqual([]);
});

it('cleaning on a server locks the rows that it will delete', async () => {
  const { database } = scriptedDatabase('postgres', {
    'AS found': [{}],
    'LIMIT 5 FOR UPDATE SKIP LOCKED': [{ id: 'a' }, { id: 'b' }],
  });
  expect(await new TransactionTable(database).clean(0, 5)).toBe(2);
});

it.each(['postgres', 'mysql', 'sqlite'] as const)(
  'on %s, `claim` and `clean` send only read queries when there is nothing to do',
  async (dialect) => {
    const { database, sent } = scriptedDatabase(dialect);
    const table = new TransactionTable(database);
    await table.claim({ owner: 'me', names: ['n'], leaseMs: 7, limit: 3 });
    await table.clean(0);
    expect(sent.join()).not.toMatch(/BEGIN|START|UPDATE/);
  },
);

it.each([
  ['postgres', /READ COMMITTED,UPDATE.*,SELECT transaction_id.*,COMMIT/s],
  ['mysql', /START TRANSACTION,UPDATE.*,SELECT transaction_id.*SHARE MODE,COMMIT/s],
] as const)('`suspend` in %s reads the latest records while it locks the row', async (dialect, expected) => {
  const { database, sent } = scriptedDatabase(dialect, { 'AND token =': [{}], ROW_COUNT: [{ changed: 1 }] });
  await new TransactionTable(database).suspend('a', 2, { dueInMs: 9 }, ['paid']);
  expect(sent.join()).toMatch(expected);
});

it('adding steps to a transaction that stays open does not rewrite its row', async () => {
  const { database, sent } = scriptedDatabase('postgres', {
    'ORDER BY id': [{ id: 'a', token: 2, state: 'open', due: 9 }],
  });
  const table = new TransactionTable(database);
  await Promise.all(Array.from({ length: 5 }, () => table.update('a', 2, { state: 'open', steps })));
  expect(sent.join()).not.toContain(' SET ');
});
