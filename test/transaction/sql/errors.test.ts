import { createPool, type Pool } from 'mysql2/promise';
import pg from 'pg';
import { expect, it } from 'vitest';
import { Database, Fence, mysqlDatabase, postgresDatabase } from '../../../src/transaction/index.js';
import { isFinal } from '../../../src/transaction/coordinator/errors.js';
import { isPermanent } from '../../../src/transaction/sql/errors.js';
import { onEachDatabase, serversHere } from '../databases.js';

const error = (fields: object, message = ''): Error => Object.assign(new Error(message), fields);

it('says once that the database cannot be reached, also if one stands on another', async () => {
  const below = new Database({ dialect: 'postgres', connect: () => Promise.reject(error({}, 'refused')) });
  const above = new Database({ dialect: 'postgres', connect: () => below.connection(() => expect.unreachable()) });
  await expect(above.transaction(() => null)).rejects.toThrow(/^the database cannot be reached: refused; try again$/);
});

it.each<[string, Error]>([
  ['a lost connection', error({ code: 'ECONNRESET' })],
  ['a deadlock', error({ code: '40P01' })],
  ['a server that takes no writes', error({ code: '25006' })],
  ['a pooler that has given a prepared statement to others', error({ code: '42P05' })],
  ['a limit of connections in MySQL', error({ code: 'ER_USER_LIMIT_REACHED', errno: 1226, sqlState: '42000' })],
  ['a database of SQLite that is busy', error({ code: 'SQLITE_BUSY' })],
  [
    'a transaction that another statement left open in SQLite',
    error({ code: 'SQLITE_ERROR' }, 'cannot start a transaction within a transaction'),
  ],
  ['an error without a code', new Error('socket hang up')],
])('%s may be over the next time', (_, found) => {
  expect(isPermanent(found)).toBe(false);
});

it('a file of SQLite that may only be read stays so', () => {
  expect(isPermanent(error({ code: 'SQLITE_READONLY' }))).toBe(true);
  expect(isPermanent(error({ code: 'ERR_SQLITE_ERROR', errcode: 8 }))).toBe(true);
});

onEachDatabase(
  'permissions',
  (here) => {
    /** Connects, if nothing else is said as a user who may do next to nothing. */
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
    /** What a call rejects with. */
    const errorOf = (call: Promise<unknown>): Promise<unknown> =>
      call.then(
        () => null,
        (found: unknown) => found,
      );
    const operation = { transaction: 't1', branch: 'debit', operation: 'run' };

    it('says what to grant when the user may not use a table', async () => {
      await new Fence(here.database).createTable();
      await here.database.connection(async (query) => {
        if (here.dialect === 'postgres') return query('CREATE ROLE guest LOGIN');
        await query('CREATE TABLE notes (note integer)');
        await query("CREATE USER guest@'%'");
        return query("GRANT SELECT ON test.notes TO guest@'%'");
      });
      const main = here.dialect === 'postgres' ? 'postgres' : 'test';
      const refused = await errorOf(asGuest(main, (database) => new Fence(database).run(operation, () => null)));
      expect(refused).toMatchObject({
        code: 'no-permission',
        message: expect.stringMatching(/quorate_fence.*grant/) as string,
      });
      expect(isFinal(refused)).toBe(true);
    });

    it('says what to check when the database does not exist', async () => {
      const refused = await errorOf(asGuest('nowhere', (database) => database.transaction(() => null)));
      expect(refused).toMatchObject({
        code: 'database-unavailable',
        message: expect.stringMatching(/check host, user, password and database/) as string,
      });
      expect(isFinal(refused)).toBe(true);
    });

    it('says what to check when the login is refused, and repeats the step: the password may be on its way', async () => {
      const refused = await errorOf(asGuest('test', (database) => database.transaction(() => null), 'stranger'));
      expect(refused).toMatchObject({
        message: expect.stringMatching(/check host, user, password and database/) as string,
      });
      expect(isFinal(refused)).toBe(false);
    });
  },
  serversHere,
);
