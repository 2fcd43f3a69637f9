import { expect, it } from 'vitest';
import { Database } from '../../../src/entries/sql.js';

/** Runs the statements on one connection, whose last statement fails with a driver's error. */
function failLast(statements: readonly string[], code = 'ECONNRESET'): Promise<unknown> {
  let sent = 0;
  const query = async (): Promise<[]> => {
    if (++sent < statements.length) return [];
    throw Object.assign(new Error('the statement failed'), { code });
  };
  const database = new Database({ dialect: 'postgres', connect: async () => ({ query, release() {} }) });
  return database.connection(async (run) => {
    for (const text of statements) await run(text);
  });
}

const UPDATE = 'UPDATE accounts SET money = 0';

it.each([
  ['unknown', [UPDATE]],
  ['unknown', [UPDATE, 'SELECT 1']],
  ['unknown', ['SELECT debit(30)']],
  ['unknown', ['SELECT * INTO copy FROM accounts']],
  ['unknown', [`SELECT 1; ${UPDATE}`]],
  ['unknown', ['BEGIN', UPDATE, 'COMMIT']],
  ['unknown', ['BEGIN', 'ROLLBACK', UPDATE]],
  ['failed', ['SELECT 1', 'SELECT count(*) FROM accounts WHERE id IN (1, 2)']],
  ['failed', ['BEGIN', UPDATE]],
  ['failed', ['BEGIN', UPDATE, 'ROLLBACK', 'SELECT 1']],
])('a lost connection has the outcome %s after %j', async (outcome, statements) => {
  await expect(failLast(statements)).rejects.toMatchObject({ code: 'database-unavailable', outcome });
});

it('a write that a read-only server refuses has the outcome failed, unless an earlier write succeeded', async () => {
  await expect(failLast([UPDATE], '25006')).rejects.toMatchObject({ outcome: 'failed' });
  await expect(failLast([UPDATE, UPDATE], '25006')).rejects.toMatchObject({ outcome: 'unknown' });
});
