import { expect, it, vi } from 'vitest';
import { NOW_MICROS_SQL } from '../../../src/engines/sql/time.ts';
import { transactionControlOf, mayEndTransaction } from '../../../src/engines/sql/transaction-state.ts';
import { Database, type Query } from '../../../src/entries/transaction.ts';
import { NOW } from '../../../src/services/transaction/store/bulk-writes.ts';
import { connectionReset } from '../../services/transaction/intercept.ts';
import { ignore, muteWarnings } from './statement-cases.ts';

it('`Database` warns and does not retry when a callback ends its own transaction', async () => {
  const warnings = muteWarnings();
  const busy = Object.assign(new Error('deadlock'), { errno: 1213 });
  const database = new Database({ dialect: 'mysql', connect: () => ({ query: () => [], release: ignore }) });
  const work = vi.fn((query: Query) => query('TRUNCATE notes').then(() => Promise.reject(busy)));
  await expect(database.transaction(work)).rejects.toBe(busy);
  expect(work).toHaveBeenCalledOnce();
  expect(warnings.mock.calls).toMatchObject([[/no longer atomic/, { code: 'transaction-divided' }]]);
});

it.each(['postgres', 'mysql'] as const)(
  'sends no more statements to %s once the connection is lost',
  async (dialect) => {
    const sent: string[] = [];
    const query = (text: string) => (sent.push(text), text === 'SELECT 1' ? Promise.reject(connectionReset()) : []);
    const database = new Database({ dialect, connect: () => ({ query, release: ignore }) });
    const ended = database.transaction((run) => Promise.allSettled([run('SELECT 1'), run('SELECT 2')]));
    await expect(ended).rejects.toMatchObject({ code: 'database-unavailable' });
    expect(sent.slice(1)).toEqual(['SELECT 1', 'ROLLBACK']);
  },
);

it.each([
  ['/* why */ commit', 'commit'],
  ['-- why\nROLLBACK', 'rollback'],
  ['rollback work to a', undefined],
  ['ROLLBACK TO SAVEPOINT a', undefined],
  ['start  transaction read only', 'begin'],
  ['BEGIN NOT ATOMIC SELECT 1; END', undefined],
])('`transactionControlOf` detects whether %j begins or ends a transaction', (text, control) => {
  expect(transactionControlOf(text)).toBe(control);
});

it('`mayEndTransaction` flags statements that can end a MySQL or PostgreSQL transaction', () => {
  const texts = ['(SELECT 1);', 'SET @a = 1', 'SET autocommit = 1', 'CALL pay()', 'SELECT 1; COMMIT'];
  expect(texts.map((text) => mayEndTransaction('mysql', text))).toEqual([false, false, true, true, true]);
  expect(texts.map((text) => mayEndTransaction('postgres', text))).toEqual([false, false, false, false, true]);
});

it.each([
  ['microseconds', NOW_MICROS_SQL],
  ['milliseconds', NOW],
])('the MySQL expression for the current time in %s uses UTC, not the session time zone', (_, { mysql }) => {
  expect(mysql).toMatch(/'1970-01-01', UTC_TIMESTAMP\([36]\)/);
});
