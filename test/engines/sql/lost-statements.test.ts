import { expect, it, vi } from 'vitest';
import { LeasedConnection } from '../../../src/engines/sql/leased-connection.ts';
import { Database } from '../../../src/entries/sql.ts';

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
  ['unknown', [`SELECT 1;${UPDATE}`]],
  ['unknown', [UPDATE, 'BEGIN', 'ROLLBACK']],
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

it.each([
  ['unknown', 'postgres'],
  ['failed', undefined],
] as const)(
  'a revoked write and the next statement, which is not sent, have the outcome %s if the autocommit dialect is %s',
  async (outcome, autocommitDialect) => {
    const query = vi
      .fn()
      .mockReturnValueOnce(new Promise(() => {}))
      .mockResolvedValue([]);
    const connection = Object.assign(new LeasedConnection({ query, release() {} }), {
      autocommitDialect,
      isWatched: true,
    });
    const write = connection.query(UPDATE);
    connection.revoke();
    await expect(write).rejects.toMatchObject({ code: 'database-unavailable', outcome });
    await expect(connection.query('SELECT 1')).rejects.toMatchObject({ code: 'database-unavailable', outcome });
    expect(query).toHaveBeenCalledOnce();
  },
);

it.each([
  ['postgres', 'COMMIT', 'unknown'],
  ['postgres', 'CREATE TABLE copy (id int)', 'failed'],
  ['mysql', 'CREATE TABLE copy (id int)', 'unknown'],
  ['mysql', UPDATE, 'failed'],
] as const)(
  'a transaction on %s that loses its connection at %j has the outcome %s',
  async (dialect, last, outcome) => {
    const query = async (text: string): Promise<[]> => {
      if (text === last) throw Object.assign(new Error('the statement failed'), { code: 'ECONNRESET' });
      return [];
    };
    const database = new Database({ dialect, connect: async () => ({ query, release() {} }) });
    await expect(database.transaction((run) => run(last))).rejects.toMatchObject({
      code: 'database-unavailable',
      outcome,
    });
  },
);
