import Sqlite from 'libsql';
import { describe, expect, it, vi } from 'vitest';
import {
  affectedRows,
  connectionOf,
  postgresDatabase,
  sqliteDatabase,
  templateQuery,
} from '../../../src/entries/sql.js';
import { rowsOf } from '../../../src/io/sql/query.js';
import { mockDatabase } from './mock-database.js';

const over = expect.objectContaining({ code: 'transaction-over' }) as Error;

describe('the handle of SQLite in a transaction', () => {
  function open() {
    const handle = new Sqlite(':memory:');
    handle.exec('CREATE TABLE notes (id integer CHECK (id > 0))');
    return { database: sqliteDatabase(handle), notes: () => handle.prepare('SELECT id FROM notes').all() };
  }

  it('counts rows, and is refused afterwards', async () => {
    const { database, notes } = open();
    const insert = await database.transaction(async (query) => {
      const prepared = connectionOf<Sqlite.Database>(query).prepare('INSERT INTO notes VALUES (1), (2)');
      expect([prepared.run().changes, affectedRows(await query('DELETE FROM notes WHERE id = 1'))]).toEqual([2, 1]);
      return prepared;
    });
    expect(() => insert.run()).toThrow(over);
    expect(notes()).toEqual([{ id: 2 }]);
  });

  it('is refused after an error that has rolled back', async () => {
    const { database, notes } = open();
    const ended = database.transaction((query) => {
      const handle = connectionOf<Sqlite.Database>(query);
      expect(() => handle.prepare('INSERT OR ROLLBACK INTO notes VALUES (-1)').run()).toThrow();
      handle.exec('INSERT INTO notes VALUES (1)');
    });
    await expect(ended).rejects.toThrow(/^CHECK/);
    expect(notes()).toEqual([]);
  });

  it('is not found by a function that wraps the query', async () => {
    const ended = open().database.transaction((query) => connectionOf((text) => query(text)));
    await expect(ended).rejects.toThrow(/query is .* the query function/);
  });
});

describe('the client of pg in a transaction', () => {
  async function send(...texts: string[]) {
    const sent: string[] = [];
    const client = { query: async (text: string) => void sent.push(text), release() {} };
    const ended = postgresDatabase({ connect: async () => client }).transaction(async (query) => {
      for (const text of texts)
        await connectionOf<typeof client>(query)
          .query(text)
          .catch(() => {});
    });
    await ended.catch(() => {});
    return sent;
  }

  it('makes a savepoint of a transaction', async () => {
    expect((await send('begin', 'commit;')).slice(1, 3)).toEqual([
      'SAVEPOINT quorate_orm',
      'RELEASE SAVEPOINT quorate_orm',
    ]);
  });

  it.each(['BEGIN,BEGIN', 'COMMIT', 'BEGIN ISOLATION LEVEL SERIALIZABLE'])('rolls all back after %s', async (texts) => {
    expect((await send(...texts.split(','))).at(-1)).toBe('ROLLBACK');
  });
});

it('tells the affected rows of pg, postgres, mysql2 and mariadb', () => {
  const ofPostgres = Object.assign([], { count: 3, command: 'UPDATE' });
  const results = [{ rows: [{}], rowCount: 3 }, ofPostgres, [{ affectedRows: 3 }, undefined], { affectedRows: 3 }, []];
  expect(results.map((result) => affectedRows(rowsOf(result)))).toEqual([3, 3, 3, 3, undefined]);
});

it.each([
  ["SELECT $2, '$1?', $1, $2", ['SELECT ', ", '$1?', ", ', ', ''], ['b', 'a', 'b']],
  ['SELECT ?, `?`, ?', ['SELECT ', ', `?`, ', ''], ['a', 'b']],
])('makes a template of %s', (text, parts, values) => {
  expect(templateQuery((given, ...rest) => [[...given], rest])(text, ['a', 'b'])).toEqual([parts, values]);
});

it('does not count selected rows as affected', () => {
  const results = [
    { rows: [{}], rowCount: 1, command: 'SELECT' },
    Object.assign([{}], { count: 1, command: 'SELECT' }),
  ];
  expect(results.map((result) => affectedRows(rowsOf(result)))).toEqual([undefined, undefined]);
});

describe('a lent driver', () => {
  const lend = <Driver>(driver: Driver, work: (lent: Driver) => unknown) =>
    mockDatabase('postgres', undefined, driver).database.transaction((query) => work(connectionOf<Driver>(query)));

  it.each([{ text: 'BEGIN' }, { sql: 'BEGIN' }])('makes a savepoint of %o', async (statement) => {
    const query = vi.fn<(statement: object) => unknown>();
    await lend({ query }, (lent) => lent.query(statement));
    expect(query.mock.calls).toEqual([['SAVEPOINT quorate_orm']]);
  });

  it('returns cursors and streams at once', async () => {
    const query = (...given: unknown[]) => given;
    const cursor = [{ submit() {} }, [1], () => {}];
    await lend({ query, connection: { query } }, (lent) => {
      expect(lent.query(...cursor)).toEqual(cursor);
      expect(lent.connection.query('SELECT', [1])).toEqual(['SELECT', [1]]);
    });
  });

  it('keeps its class, and stays guarded in a chain of calls', async () => {
    await lend(new Set<number>(), (lent) => {
      expect(lent.constructor).toBe(Set);
      expect(lent.add(1) === lent).toBe(true);
    });
  });

  it('returns the helpers of postgres as they are', async () => {
    const helper = (name: string) => ({ name });
    expect(await lend(helper, (lent) => lent('notes'))).toEqual({ name: 'notes' });
  });

  it('is refused if the connection has none', async () => {
    await expect(lend(undefined, vi.fn())).rejects.toMatchObject({ code: 'invalid-option' });
  });

  it.each(['inTransaction', 'isTransaction'])('fails the work when %s of SQLite turns false', async (flag) => {
    const handle = { [flag]: false, exec() {} };
    const { database } = mockDatabase('sqlite', undefined, handle);
    await expect(database.transaction((query) => connectionOf<typeof handle>(query).exec())).rejects.toEqual(over);
  });
});
