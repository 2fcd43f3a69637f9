import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, vi } from 'vitest';
import { rowsOf } from '../../../src/engines/sql/query.ts';
import {
  affectedRows,
  connectionOf,
  postgresDatabase,
  sqliteDatabase,
  templateQuery,
} from '../../../src/entries/sql.ts';
import { mockDatabase } from './mock-database.ts';

const over = expect.objectContaining({ code: 'transaction-over' }) as Error;

describe('connectionOf with SQLite', () => {
  function open() {
    const handle = new DatabaseSync(':memory:');
    handle.exec('CREATE TABLE notes (id integer CHECK (id > 0))');
    return { database: sqliteDatabase(handle), notes: () => handle.prepare('SELECT id FROM notes').all() };
  }

  it('reports changed rows, and throws if the handle is used after the transaction', async () => {
    const { database, notes } = open();
    const insert = await database.transaction(async (query) => {
      const prepared = connectionOf<DatabaseSync>(query).prepare('INSERT INTO notes VALUES (1), (2)');
      expect([prepared.run().changes, affectedRows(await query('DELETE FROM notes WHERE id = 1'))]).toEqual([2, 1]);
      return prepared;
    });
    expect(() => insert.run()).toThrow(over);
    expect(notes()).toEqual([{ id: 2 }]);
  });

  it('blocks further writes after an error has rolled the transaction back', async () => {
    const { database, notes } = open();
    const ended = database.transaction((query) => {
      const handle = connectionOf<DatabaseSync>(query);
      expect(() => handle.prepare('INSERT OR ROLLBACK INTO notes VALUES (-1)').run()).toThrow();
      handle.exec('INSERT INTO notes VALUES (1)');
    });
    await expect(ended).rejects.toThrow(/^CHECK/);
    expect(notes()).toEqual([]);
  });

  it("throws if given a wrapper instead of the transaction's query function", async () => {
    const ended = open().database.transaction((query) => connectionOf((text) => query(text)));
    await expect(ended).rejects.toThrow(/query is .* the query function/);
  });
});

describe('connectionOf with pg', () => {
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

  it('turns a nested transaction into a savepoint', async () => {
    expect((await send('begin', 'commit;')).slice(1, 3)).toEqual([
      'SAVEPOINT quorate_orm',
      'RELEASE SAVEPOINT quorate_orm',
    ]);
  });

  it.each(['BEGIN,BEGIN', 'COMMIT', 'BEGIN ISOLATION LEVEL SERIALIZABLE'])(
    'rolls back the whole transaction after %s',
    async (texts) => {
      expect((await send(...texts.split(','))).at(-1)).toBe('ROLLBACK');
    },
  );
});

it('affectedRows reads the results of pg, postgres, mysql2 and mariadb', () => {
  const ofPostgres = Object.assign([], { count: 3, command: 'UPDATE' });
  const results = [{ rows: [{}], rowCount: 3 }, ofPostgres, [{ affectedRows: 3 }, undefined], { affectedRows: 3 }, []];
  expect(results.map((result) => affectedRows(rowsOf(result)))).toEqual([3, 3, 3, 3, undefined]);
});

it.each([
  ["SELECT $2, '$1?', $1, $2", ['SELECT ', ", '$1?', ", ', ', ''], ['b', 'a', 'b']],
  ['SELECT ?, `?`, ?', ['SELECT ', ', `?`, ', ''], ['a', 'b']],
])('`templateQuery` converts %s to a tagged template call', (text, parts, values) => {
  expect(templateQuery((given, ...rest) => [[...given], rest])(text, ['a', 'b'])).toEqual([parts, values]);
});

it('`affectedRows` returns undefined for the result of a SELECT', () => {
  const results = [
    { rows: [{}], rowCount: 1, command: 'SELECT' },
    Object.assign([{}], { count: 1, command: 'SELECT' }),
  ];
  expect(results.map((result) => affectedRows(rowsOf(result)))).toEqual([undefined, undefined]);
});

describe('the driver proxy from connectionOf', () => {
  const lend = <Driver>(driver: Driver, work: (lent: Driver) => unknown) =>
    mockDatabase('postgres', undefined, driver).database.transaction((query) => work(connectionOf<Driver>(query)));

  it.each([{ text: 'BEGIN' }, { sql: 'BEGIN' }])('turns %o into a savepoint', async (statement) => {
    const query = vi.fn<(statement: object) => unknown>();
    await lend({ query }, (lent) => lent.query(statement));
    expect(query.mock.calls).toEqual([['SAVEPOINT quorate_orm']]);
  });

  it('returns cursors and streams synchronously', async () => {
    const query = (...given: unknown[]) => given;
    const cursor = [{ submit() {} }, [1], () => {}];
    await lend({ query, connection: { query } }, (lent) => {
      expect(lent.query(...cursor)).toEqual(cursor);
      expect(lent.connection.query('SELECT', [1])).toEqual(['SELECT', [1]]);
    });
  });

  it('preserves the constructor, and returns the proxy from chainable methods', async () => {
    await lend(new Set<number>(), (lent) => {
      expect(lent.constructor).toBe(Set);
      expect(lent.add(1) === lent).toBe(true);
    });
  });

  it('returns the results of postgres.js helpers unchanged', async () => {
    const helper = (name: string) => ({ name });
    expect(await lend(helper, (lent) => lent('notes'))).toEqual({ name: 'notes' });
  });

  it('throws if the connection exposes no driver object', async () => {
    await expect(lend(undefined, vi.fn())).rejects.toMatchObject({ code: 'invalid-option' });
  });

  it.each(['inTransaction', 'isTransaction'])("fails the transaction when SQLite's %s becomes false", async (flag) => {
    const handle = { [flag]: false, exec() {} };
    const { database } = mockDatabase('sqlite', undefined, handle);
    await expect(database.transaction((query) => connectionOf<typeof handle>(query).exec())).rejects.toEqual(over);
  });
});
