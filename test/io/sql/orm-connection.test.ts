import Sqlite from 'libsql';
import { describe, expect, it } from 'vitest';
import {
  affectedRows,
  connectionOf,
  postgresDatabase,
  sqliteDatabase,
  templateQuery,
} from '../../../src/entries/sql.js';
import { rowsOf } from '../../../src/io/sql/query.js';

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
