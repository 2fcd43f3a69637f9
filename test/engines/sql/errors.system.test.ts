import { createPool, type Pool } from 'mysql2/promise';
import pg from 'pg';
import { expect, it } from 'vitest';
import { BranchFence, type Database, mysqlDatabase, postgresDatabase } from '../../../src/entries/transaction.ts';
import { isNonRetryable } from '../../../src/services/transaction/coordinator/errors.ts';
import { ALL_SERVERS, onDatabases } from '../../services/transaction/databases.ts';

onDatabases(ALL_SERVERS, 'permissions', (here) => {
  /** Runs `work` on a new pool, by default as a user with almost no permissions. */
  async function asGuest(
    name: string,
    work: (database: Database) => Promise<unknown>,
    user = 'guest',
  ): Promise<unknown> {
    const login = { host: '127.0.0.1', port: here.server!.port, user, database: name };
    const isPostgres = here.dialect === 'postgres';
    const pool = isPostgres ? new pg.Pool(login) : createPool(login);
    const database = isPostgres ? postgresDatabase(pool as pg.Pool) : mysqlDatabase(pool as Pool);
    return work(database).finally(() => pool.end());
  }
  /** Returns the error that a call rejects with, or `null` on success. */
  const errorOf = (call: Promise<unknown>): Promise<unknown> =>
    call.then(
      () => null,
      (found: unknown) => found,
    );
  const operation = { transaction: 't1', branch: 'debit', operation: 'run' };

  it('explains what to grant when the user lacks permission on a table', async () => {
    await new BranchFence(here.database).createTable();
    await here.database.connection(async (query) => {
      if (here.dialect === 'postgres') return query('CREATE ROLE guest LOGIN');
      await query('CREATE TABLE notes (note integer)');
      await query("CREATE USER guest@'%'");
      return query("GRANT SELECT ON test.notes TO guest@'%'");
    });
    const main = here.dialect === 'postgres' ? 'postgres' : 'test';
    const refused = await errorOf(asGuest(main, (database) => new BranchFence(database).run(operation, () => null)));
    expect(refused).toMatchObject({
      code: 'no-permission',
      message: expect.stringMatching(/quorate_fence.*grant/) as string,
    });
    expect(isNonRetryable(refused)).toBe(true);
  });

  it('suggests checking the connection settings when the database does not exist', async () => {
    const refused = await errorOf(asGuest('nowhere', (database) => database.transaction(() => null)));
    expect(refused).toMatchObject({
      code: 'database-unavailable',
      message: expect.stringMatching(/check host, user, password and database/) as string,
    });
    expect(isNonRetryable(refused)).toBe(true);
  });

  it('explains a rejected login, and treats it as retryable since the password may be changing', async () => {
    const refused = await errorOf(asGuest('test', (database) => database.transaction(() => null), 'stranger'));
    expect(refused).toMatchObject({
      message: expect.stringMatching(/check host, user, password and database/) as string,
    });
    expect(isNonRetryable(refused)).toBe(false);
  });
});
