import { describe, expect, it, vi } from 'vitest';
import { autocommitWrite } from '../../../src/engines/sql/autocommit.ts';
import { changedRows, rowsOf, withSnakeCaseColumns } from '../../../src/engines/sql/query.ts';
import { afterCommit } from '../../../src/engines/sql/statements.ts';
import { mysqlDatabase, postgresDatabase, TransactionTable } from '../../../src/entries/transaction.ts';
import { connectionReset } from '../../services/transaction/intercept.ts';

/** Creates mock pg and mysql2 pools that log statements, and whether each connection was kept or closed. */
function pools(answer: (text: string) => unknown) {
  const log: string[] = [];
  const query = async (text: string) => (log.push(text.replace(' AND NO CHAIN NO RELEASE', '')), answer(log.at(-1)!));
  const back = (isBroken = false): void => void log.push(isBroken ? 'closed' : 'kept');
  const pg = postgresDatabase({ connect: async () => ({ query, release: back }) });
  const mysql = mysqlDatabase({ getConnection: async () => ({ query, release: back, destroy: () => back(true) }) });
  return { log, pg, mysql };
}

describe.each(['pg', 'mysql'] as const)('%s pool', (driver) => {
  it.each([
    ['SELECT', 'database-unavailable', 'failed'],
    ['COMMIT', 'commit-unknown', 'unknown'],
  ])('closes a connection lost at %s, and does not retry the transaction', async (at, code, outcome) => {
    const { log, [driver]: database } = pools((text) => (text === at ? Promise.reject(connectionReset()) : []));
    await expect(database.transaction((query) => query('SELECT'))).rejects.toMatchObject({ code, outcome });
    expect([log.filter((text) => text === 'SELECT').length, log.at(-1)]).toEqual([1, 'closed']);
  });

  it('rolls back and keeps the connection when the callback throws', async () => {
    const { log, [driver]: database } = pools(() => []);
    await expect(database.transaction(() => Promise.reject(new Error('no')))).rejects.toThrow('no');
    expect(log.slice(1)).toEqual(['ROLLBACK', 'kept']);
  });

  it("retries after each deadlock, and calls only the last attempt's afterCommit listeners", async () => {
    const deadlock = Object.assign(new Error('deadlock'), driver === 'pg' ? { code: '40P01' } : { errno: 1213 });
    const { log, [driver]: database } = pools((text) => (/UPDATE [12]/.test(text) ? Promise.reject(deadlock) : []));
    let attempts = 0;
    await database.transaction(async (query) => {
      const attempt = ++attempts;
      afterCommit(query, () => log.push(`told ${attempt}`));
      await query(`UPDATE ${attempt}`);
    });
    const begin = driver === 'pg' ? 'BEGIN' : 'START TRANSACTION';
    expect(log.join()).toBe(
      ['1,ROLLBACK', '2,ROLLBACK', '3,COMMIT,told 3'].map((rest) => `${begin},UPDATE ${rest},kept`).join(),
    );
  });

  it('does not commit after an unawaited statement fails', async () => {
    const { log, [driver]: database } = pools((text) => (text === 'UPDATE 2' ? Promise.reject(connectionReset()) : []));
    const work = database.transaction((query) => {
      for (const n of [1, 2, 3]) query(`UPDATE ${n}`).catch(() => {});
    });
    await expect(work).rejects.toMatchObject({ code: 'database-unavailable' });
    expect(log.filter((text) => /UPDATE|COMMIT/.test(text))).toEqual(['UPDATE 1', 'UPDATE 2']);
  });

  it('reports an unknown outcome when the reply to a single write is lost', async () => {
    const store = new TransactionTable(pools(() => Promise.reject(connectionReset()))[driver]);
    await expect(store.renew('a', ['t1'], 1000)).rejects.toMatchObject({ code: 'commit-unknown', outcome: 'unknown' });
  });
});

it('a PostgreSQL transaction is not committed if its callback swallows an error', async () => {
  const { log, pg } = pools((text) => (text.startsWith('SELECT') ? Promise.reject(new Error(text)) : []));
  await expect(pg.transaction((query) => query('SELECT nonsense').catch(() => {}))).rejects.toThrow('nonsense');
  expect(log).not.toContain('COMMIT');
});

it.each([
  [2, false],
  [1, true],
  [undefined, true],
])(
  'the MySQL server status %s determines whether COMMIT follows a single write (%s)',
  async (serverStatus, commits) => {
    const { log, mysql } = pools(() => [{ affectedRows: 1, serverStatus }, undefined]);
    await new TransactionTable(mysql).renew('a', ['t1'], 1000);
    expect(log.includes('COMMIT')).toBe(commits);
  },
);

it('`Database` normalizes rows, row counts and column names across drivers', async () => {
  const rows = [{ a: 1 }, { a: 2 }];
  for (const result of [rows, { rows }, [rows, ['a']]]) expect(rowsOf(result)).toEqual(rows);
  const ask = () => [{ changed: 7n }];
  expect(await changedRows('mysql', ask, rowsOf([{ affectedRows: 0 }, undefined]))).toBe(0);
  expect(await changedRows('mysql', ask, rowsOf([]))).toBe(7);
  for (const name of ['messageId', 'MessageId', 'message-id'])
    expect(withSnakeCaseColumns([{ [name]: 1 }])).toEqual([{ message_id: 1 }]);
});

it('a MySQL transaction is retried if its callback swallows a deadlock error', async () => {
  const deadlock = Object.assign(new Error('deadlock'), { errno: 1213 });
  const { log, mysql } = pools(() => (log.length === 2 ? Promise.reject(deadlock) : []));
  await mysql.transaction(async (query) => {
    for (const text of ['UPDATE a', 'UPDATE b']) await query(text).catch(() => {});
  });
  expect(log.join()).toBe('START TRANSACTION,UPDATE a,ROLLBACK,kept,START TRANSACTION,UPDATE a,UPDATE b,COMMIT,kept');
});

it('`Database` enables MySQL autocommit for a single write, and restores it even on failure', async () => {
  const { log, mysql } = pools((text) => (text === 'UPDATE' ? Promise.reject(new Error('no')) : [{ autocommit: 0 }]));
  await expect(autocommitWrite(mysql, (query) => query('UPDATE'))).rejects.toThrow('no');
  expect(log.slice(1, 4)).toEqual(['SET autocommit = 1', 'UPDATE', 'SET autocommit = 0']);
});

it.each([
  ['sqlite', 'changes()'],
  ['mysql', 'ROW_COUNT()'],
] as const)('`changedRows` queries %s with %s if the driver reports no row count', async (dialect, call) => {
  const query = vi.fn(() => [{ changed: 3 }]);
  expect(await changedRows(dialect, query, [])).toBe(3);
  expect(query).toHaveBeenCalledWith(`SELECT ${call} AS changed`, []);
});
