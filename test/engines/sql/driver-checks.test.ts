import { beforeEach, describe, expect, it, vi } from 'vitest';
import { openApp } from '../../../src/entries/app.ts';
import { connectPostgres } from '../../../src/entries/coordination/postgres.ts';
import { mysqlDatabase, postgresDatabase } from '../../../src/entries/sql.ts';
import { fakePackage } from '../../support/fake-package.ts';
import { quorate } from '../../tools/cli/in-process.ts';

const refusalOf = (name: string) => ({
  code: 'missing-package',
  message: expect.stringContaining(`npm install ${name}@latest`) as string,
});

describe('postgres 3', () => {
  const url = 'postgres://127.0.0.1:1/db';
  beforeEach(() => fakePackage('postgres', 'export default () => ({ reserve() {}, file() {} })'));

  it.each<[string, () => unknown]>([
    ['postgresDatabase', () => postgresDatabase({ reserve() {}, file() {} } as never)],
    ['openApp, although pg is installed', () => openApp(url)],
    ['connectPostgres', () => connectPostgres({ url })],
  ])('is refused by %s', async (_, open) => {
    await expect(Promise.try(open)).rejects.toMatchObject(refusalOf('postgres'));
  });

  it('is refused by the command line', async () => {
    const { code, error } = await quorate('transactions', 'list', '--database', url);
    expect([code === 0, error]).toEqual([false, expect.stringContaining('npm install postgres@latest')]);
  });
});

describe('mysql2', () => {
  /** A pool whose server answers the probe of escaping with `row`. */
  function setUp(row: object) {
    const connection = { connection: {}, query: vi.fn(async () => [[row], []]), release() {}, destroy: vi.fn() };
    const [database, log] = [mysqlDatabase({ getConnection: async () => connection }), vi.fn()];
    database.ownerLogging = { log };
    return { database, connection, log };
  }

  it('is refused before any statement if the server misreads its escapes', async () => {
    const { database, connection } = setUp({ length: 2 });
    await expect(database.transaction((query) => query('SELECT ?', ["'"]))).rejects.toMatchObject(refusalOf('mysql2'));
    expect([connection.query.mock.calls.length, connection.destroy.mock.calls.length]).toEqual([1, 1]);
  });

  it('is refused by openApp without waiting for the server', async () => {
    await expect(openApp(setUp({ length: 2 }).database)).rejects.toMatchObject(refusalOf('mysql2'));
  });

  it('is probed once for each connection', async () => {
    const { database, connection } = setUp({ length: 1 });
    await database.connection(async () => {});
    await database.connection(async () => {});
    expect(connection.query).toHaveBeenCalledOnce();
  });

  it.each([
    ['rowsAsArray', [1]],
    ['nestTables', { '': { length: 1 } }],
  ])('is refused with %s', async (_, row) => {
    await expect(setUp(row).database.connection(async () => {})).rejects.toMatchObject({ code: 'wrong-server' });
  });

  it('is refused again if the pool returns the same connection', async () => {
    const { database } = setUp({ length: 2 });
    await database.connection(async () => {}).catch(() => {});
    await expect(database.connection(async () => {})).rejects.toMatchObject(refusalOf('mysql2'));
  });
});

it.each([
  ['a client from postgres 4', { reserve() {}, file() {}, stats() {} }],
  ['a custom pool with `reserve`', { reserve() {} }],
])('`postgresDatabase` accepts %s', (_, pool) => {
  expect(() => postgresDatabase(pool as never)).not.toThrow();
});
