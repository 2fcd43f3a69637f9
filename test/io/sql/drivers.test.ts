import { describe, expect, it } from 'vitest';
import { mysqlDatabase, postgresDatabase, sqliteDatabase, TransactionTable } from '../../../src/entries/transaction.js';
import { changedRows, rowsOf, withWrittenNames } from '../../../src/io/sql/query.js';
import { cut } from '../../services/transaction/intercept.js';

/** A pool of each driver that notes statements, and how each connection came back. */
function pools(answer: (text: string) => unknown) {
  const log: string[] = [];
  const query = async (text: string) => (log.push(text.replace(' AND NO CHAIN NO RELEASE', '')), answer(log.at(-1)!));
  const back = (isBroken = false): void => void log.push(isBroken ? 'closed' : 'kept');
  const pg = postgresDatabase({ connect: async () => ({ query, release: back }) });
  const mysql = mysqlDatabase({ getConnection: async () => ({ query, release: back, destroy: () => back(true) }) });
  return { log, pg, mysql };
}

describe.each(['pg', 'mysql'] as const)('a pool of %s', (driver) => {
  it.each([
    ['SELECT', 'database-unavailable', 'failed'],
    ['COMMIT', 'commit-unknown', 'unknown'],
  ])('closes a connection that ended at %s, and does not work again', async (at, code, outcome) => {
    const { log, [driver]: database } = pools((text) => (text === at ? Promise.reject(cut()) : []));
    await expect(database.transaction((query) => query('SELECT'))).rejects.toMatchObject({ code, outcome });
    expect([log.filter((text) => text === 'SELECT').length, log.at(-1)]).toEqual([1, 'closed']);
  });

  it('rolls back and keeps the connection when the work throws', async () => {
    const { log, [driver]: database } = pools(() => []);
    await expect(database.transaction(() => Promise.reject(new Error('no')))).rejects.toThrow('no');
    expect(log.slice(1)).toEqual(['ROLLBACK', 'kept']);
  });

  it('does not call a single write failed whose answer was lost', async () => {
    const store = new TransactionTable(pools(() => Promise.reject(cut()))[driver]);
    await expect(store.renew('a', ['t1'], 1000)).rejects.toMatchObject({ code: 'commit-unknown', outcome: 'unknown' });
  });
});

it('does not commit in PostgreSQL after the work has swallowed an error', async () => {
  const { log, pg } = pools((text) => (text.startsWith('SELECT') ? Promise.reject(new Error(text)) : []));
  await expect(pg.transaction((query) => query('SELECT nonsense').catch(() => {}))).rejects.toThrow('nonsense');
  expect(log).not.toContain('COMMIT');
});

it.each([
  [2, false],
  [1, true],
  [undefined, true],
])('after a single write with the status %s of MySQL, COMMIT follows: %s', async (serverStatus, commits) => {
  const { log, mysql } = pools(() => [{ affectedRows: 1, serverStatus }, undefined]);
  await new TransactionTable(mysql).renew('a', ['t1'], 1000);
  expect(log.includes('COMMIT')).toBe(commits);
});

it('reads the results of each driver', async () => {
  const rows = [{ a: 1 }, { a: 2 }];
  for (const result of [rows, { rows }, [rows, ['a']]]) expect(rowsOf(result)).toEqual(rows);
  const ask = () => [{ changed: 7n }];
  expect(await changedRows('mysql', ask, rowsOf([{ affectedRows: 0 }, undefined]))).toBe(0);
  expect(await changedRows('mysql', ask, rowsOf([]))).toBe(7);
  for (const name of ['messageId', 'MessageId', 'message-id'])
    expect(withWrittenNames([{ [name]: 1 }])).toEqual([{ message_id: 1 }]);
});

it.each([mysqlDatabase, postgresDatabase, sqliteDatabase])('%o refuses what is not of its driver', (open) => {
  expect(() => open('postgres://localhost' as never)).toThrow(expect.objectContaining({ code: 'invalid-option' }));
});
