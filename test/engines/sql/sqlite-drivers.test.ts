/** One table of cases for all three SQLite drivers, which must give the same results. */
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import Libsql from 'libsql';
import { describe, expect, it, onTestFinished } from 'vitest';
import { classifySqlError, isForbidden, isPermanent } from '../../../src/engines/sql/errors.ts';
import { rowReader } from '../../../src/engines/sql/sqlite-statement.ts';
import { affectedRows, sqliteDatabase, type SqliteHandle } from '../../../src/entries/sql.ts';
import { SqliteBackend } from '../../../src/tools/testing/app/database/sqlite.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';

type Handle = SqliteHandle & { exec(text: string): unknown; close(): unknown };
type Driver = new (path: string, options?: object) => Handle & { defaultSafeIntegers?(): unknown };

const importDriver = async (name: string) => ((await import(name)) as { default: Driver }).default;
const DRIVERS = {
  'node:sqlite': DatabaseSync as Driver,
  libsql: Libsql as Driver,
  'better-sqlite3': await importDriver('better-sqlite3'), // it has no type declarations
};

const [MAX, BYTES] = [2n ** 63n - 1n, Buffer.from([0, 1, 255])];

/** A parameter, the value that comes back, and its type in SQLite. */
const STORED: readonly (readonly [string, unknown, unknown, string])[] = [
  ['a string', "it's ? 😀", "it's ? 😀", 'text'],
  ['an integer', 3000, 3000, 'real'],
  ['the largest safe integer', 2 ** 53 - 1, 2 ** 53 - 1, 'real'],
  ['a number above the safe integers', 1e30, 1e30, 'real'],
  ['a fraction', -1.5, -1.5, 'real'],
  ['Infinity', Infinity, Infinity, 'real'],
  ['a small bigint', 7n, 7, 'integer'],
  ['the largest bigint', MAX, MAX, 'integer'],
  ['the smallest bigint', -MAX - 1n, -MAX - 1n, 'integer'],
  ['true', true, 1, 'real'],
  ['false', false, 0, 'real'],
  ['null', null, null, 'null'],
  ['undefined', undefined, null, 'null'],
  ['a Buffer', BYTES, BYTES, 'blob'],
  ['part of a Uint8Array', new Uint8Array([9, 0, 1, 255, 9]).subarray(1, 4), BYTES, 'blob'],
  ['an ArrayBuffer', new Uint8Array(BYTES).buffer, BYTES, 'blob'],
  ['no bytes', new Uint8Array(), Buffer.alloc(0), 'blob'],
];

const REFUSED: readonly (readonly [string, unknown])[] = [
  ['a Date', new Date(0)],
  ['an object', { a: 1 }],
  ['an empty object', {}],
  ['an array', [1]],
  ['an empty array', []],
  ['NaN', NaN],
  ['a bigint above 64 bits', MAX + 1n],
  ['a bigint below 64 bits', -MAX - 2n],
  ['a function', () => 1],
  ['a symbol', Symbol('a')],
];

/** Statements that return the row `{ a: 'x', b: 'y' }`. */
const SELECTS: readonly (readonly [string, unknown[]])[] = [
  ['SELECT ?2 AS a, ?1 AS b', ['y', 'x']],
  ['SELECT $2 AS a, $1 AS b WHERE $2 = $2', ['y', 'x']],
  ['SELECT ?1 AS a, ? AS b', ['x', 'y']],
  ['SELECT :a AS a, @b AS b WHERE $a = :a', [{ b: 'y', a: 'x' }]],
  ["SELECT ? AS a, 'y' AS b;", ['x']],
  [" ; SELECT ? AS a, 'y' AS b ;; -- done; really?\n /* ; ? */ ", ['x']],
  ["SELECT ? AS a, 'y' AS b /* open; ?", ['x']],
  ["SELECT [;?] AS a, `?;` AS b FROM (SELECT ? AS \";?\", 'y' AS \"?;\", 'it''s; ?' AS c$1)", ['x']],
];

const MISMATCHES: readonly (readonly [string, unknown[]])[] = [
  ['INSERT INTO t VALUES (?, ?)', [1]],
  ['INSERT INTO t VALUES (?, ?)', [1, 2, 3]],
  ['INSERT INTO t VALUES (?, ?)', []],
  ['INSERT INTO t VALUES (1, 2)', [1]],
  ['INSERT INTO t VALUES (?1, ?3)', [1, 2]],
  ['INSERT INTO t VALUES (?0, ?1)', [1]],
  ['INSERT INTO t VALUES (:a, :b)', [{ a: 1 }]],
  ['INSERT INTO t VALUES (:a, :b)', [1, 2]],
  ['INSERT INTO t VALUES (:a, ?)', [{ a: 1 }]],
];

const TRIGGER = `CREATE TEMP TRIGGER copy AFTER INSERT ON t WHEN NEW.b IS NULL BEGIN
  UPDATE t SET b = CASE WHEN a = 1 THEN '; END;' END; -- END;
  UPDATE t SET a = a + 1;
END`;

const SEVERAL = [
  'INSERT INTO t VALUES (1, 2); INSERT INTO t VALUES (3, 4)',
  'INSERT INTO t VALUES (1, 2); -- next\n SELECT 1;',
  'BEGIN; INSERT INTO t VALUES (1, 2); COMMIT',
  `${TRIGGER}; INSERT INTO t VALUES (1, 2)`,
  'INSERT INTO t VALUES (1, 2)\0, (3, 4)',
];

/** A statement that fails, and the kind of its error. All these errors are permanent. */
const ERRORS = [
  ['INSERT INTO u VALUES (1, 2)', 'duplicate'],
  ['INSERT INTO u VALUES (2, 1) RETURNING id', 'duplicate'],
  ['ALTER TABLE u ADD name', 'duplicate'],
  ['SELECT * FROM absent', 'missing'],
  ['SELECT "absent" FROM u', 'missing'],
  ['INSERT INTO u (absent) VALUES (1)', 'missing'],
  ['INSERT INTO u VALUES (2, NULL)', 'other'],
  ["INSERT INTO u VALUES ('text', 2)", 'other'],
  ['INSERT INTO child VALUES (9)', 'other'],
  ['SELEC 1', 'other'],
] as const;

describe.each(Object.entries(DRIVERS))('%s', (name, Sqlite) => {
  function open(path = ':memory:', options = {}) {
    const handle = new Sqlite(path, options);
    onTestFinished(() => void handle.close());
    handle.exec(`PRAGMA busy_timeout = 0; CREATE TABLE IF NOT EXISTS t (a, b)`);
    const database = sqliteDatabase(handle, { maxRetries: 0 });
    const run = (text: string, values?: unknown[]) => database.connection((query) => query(text, values));
    return { handle, database, run };
  }

  describe.each(['a database', "a test app's database"])('%s', (kind) => {
    function setUp() {
      const { handle, run } = open();
      const backend = new SqliteBackend(handle);
      return kind === 'a database'
        ? run
        : async (text: string, values: unknown[] = []) => backend.execute({ text, values }).rows;
    }

    it.each(STORED)('stores %s', async (_, value, expected, type) => {
      const run = setUp();
      await run('INSERT INTO t (a) VALUES (?)', [value]);
      expect(await run('SELECT a, typeof(a) AS type FROM t')).toStrictEqual([{ a: expected, type }]);
    });

    it('binds a whole number as a float, so that it matches the rows that the driver itself wrote', async () => {
      const run = setUp();
      await run('CREATE TABLE texts (a text)');
      expect(await run('INSERT INTO texts VALUES (?) RETURNING a', [3000])).toEqual([{ a: '3000.0' }]);
    });

    it('writes after it has stored a row id that a number would round', async () => {
      const run = setUp();
      await run('CREATE TABLE ids (id integer PRIMARY KEY)');
      await run('INSERT INTO ids VALUES (?)', [MAX]);
      await run('DELETE FROM ids');
      expect(await run('SELECT id FROM ids')).toEqual([]);
    });

    it('names a column after its expression, with the placeholders as they were written', async () => {
      const rows = await setUp()('SELECT 1 + $1, 1 + $2, ?2', [10, 20]);
      expect(rows).toStrictEqual([{ '1 + $1': 11, '1 + $2': 21, '?2': 20 }]);
    });

    it('stores any typed array as its bytes', async () => {
      expect(await setUp()('SELECT hex(?) AS hex', [Float32Array.of(0, 1).subarray(1)])).toEqual([{ hex: '0000803F' }]);
    });

    it('takes named values with or without their prefix', async () => {
      const values = { ':a': 1, '@b': 2, $c: 3, d: 4 };
      expect(await setUp()('SELECT :a + @b + $c + :d AS sum', [values])).toEqual([{ sum: 10 }]);
    });

    it('returns a string with NUL whole, or refuses it on libsql, which would cut it', async () => {
      const rows = setUp()('SELECT ? AS a', ['a\0b']);
      if (name === 'libsql') await expect(rows).rejects.toMatchObject({ code: 'invalid-option' });
      else expect(await rows).toEqual([{ a: 'a\0b' }]);
    });

    it.each(REFUSED)('refuses %s in any position, and names the position', async (_, value) => {
      const run = setUp();
      await expect(run('INSERT INTO t (a) VALUES (?)', [value])).rejects.toThrow('SQL parameter 1 ');
      await expect(run('INSERT INTO t VALUES (?, ?)', [value, 1])).rejects.toThrow('SQL parameter 1 ');
      await expect(run('INSERT INTO t VALUES (?, ?)', [1, value])).rejects.toThrow('SQL parameter 2 ');
      expect(await run('SELECT * FROM t')).toEqual([]);
    });

    it.each(SELECTS)('runs %j', async (text, values) => {
      expect(await setUp()(text, values)).toEqual([{ a: 'x', b: 'y' }]);
    });

    it.each(MISMATCHES)('refuses %j with the values %j', async (text, values) => {
      await expect(setUp()(text, values)).rejects.toMatchObject({ code: 'invalid-option' });
    });

    it.each(['', ' ; ', '-- nothing'])('returns no rows for the empty statement %j', async (text) => {
      expect(await setUp()(text)).toEqual([]);
    });

    it.each([TRIGGER, `${TRIGGER}; -- done`])('creates a trigger with several statements: %#', async (text) => {
      const run = setUp();
      await run(text);
      await run('INSERT INTO t (a) VALUES (1)');
      expect(await run('SELECT * FROM t')).toEqual([{ a: 2, b: '; END;' }]);
    });

    it('refuses several statements that begin with a write', async () => {
      await expect(setUp()(SEVERAL[0]!)).rejects.toMatchObject({ code: 'invalid-option' });
    });
  });

  it.each(SEVERAL)('refuses %j, and runs no part of it', async (text) => {
    const { run } = open();
    await expect(run(text)).rejects.toMatchObject({ code: 'invalid-option' });
    expect(await run('SELECT a FROM t UNION SELECT name FROM sqlite_temp_master')).toEqual([]);
  });

  it('a refused value is a permanent error', async () => {
    await expect(open().run('SELECT ?', [new Date()])).rejects.toSatisfy(isPermanent);
  });

  it('returns every integer as a bigint if the handle is set to do so', async () => {
    const { handle, run } = open(':memory:', { readBigInts: true });
    handle.defaultSafeIntegers?.();
    expect(affectedRows(await run('INSERT INTO t VALUES (1, 1.5)'))).toBe(1);
    expect(await run('SELECT * FROM t')).toEqual([{ a: 1n, b: 1.5 }]);
  });

  it('reports how many rows each statement changed', async () => {
    const { run } = open();
    const texts = [
      'INSERT INTO t VALUES (1, 2), (3, 4)',
      'CREATE TABLE u (a)',
      'DELETE FROM t WHERE a = 9',
      'SELECT 1',
    ];
    expect(await Array.fromAsync(texts, async (text) => affectedRows(await run(text)))).toEqual([2, 0, 0, undefined]);
  });

  it('a repeated write does not reuse the values of the previous run', async () => {
    const { run } = open();
    await run('INSERT INTO t VALUES (?, ?)', [1, 2]);
    await run('INSERT INTO t VALUES (?, ?)', [null, undefined]);
    expect(await run('SELECT b FROM t')).toEqual([{ b: 2 }, { b: null }]);
  });

  it.each(ERRORS)('%j fails as `%s`, and its transaction rolls back', async (text, fault) => {
    const { handle, database, run } = open();
    handle.exec(`CREATE TABLE u (id integer PRIMARY KEY, name NOT NULL UNIQUE); INSERT INTO u VALUES (1, 1);
      CREATE TABLE child (id REFERENCES u)`);
    const error = await database
      .transaction(async (query) => [await query('INSERT INTO t VALUES (1, 2)'), await query(text)])
      .catch((error: unknown) => error);
    expect([classifySqlError(error), isPermanent(error), await run('SELECT * FROM t')]).toEqual([fault, true, []]);
  });

  it('a transaction is over after a caught error of `OR ROLLBACK`', async () => {
    const { handle, database } = open();
    handle.exec('CREATE TABLE u (a NOT NULL)');
    const ending = database.transaction(async (query) => {
      await query('INSERT OR ROLLBACK INTO u VALUES (NULL)').catch(() => {});
      await expect(query('SELECT 1')).rejects.toMatchObject({ code: 'transaction-over' });
    });
    await expect(ending).rejects.toThrow('NOT NULL constraint failed');
  });

  it('a write to a read-only database counts as a missing permission', async () => {
    const { run } = open();
    await run('PRAGMA query_only = 1');
    await expect(run('INSERT INTO t VALUES (1, 2)')).rejects.toSatisfy(isForbidden);
  });

  it.each(['BEGIN IMMEDIATE', 'INSERT INTO t VALUES (1, 2)', 'DELETE FROM t RETURNING a', 'SELECT * FROM t'])(
    '%j is a conflict while the file is locked, and leaves no lock or effect',
    async (text) => {
      const file = join(await temporaryDirectory(), 'busy.db');
      const [ours, other] = [open(file), open(file)];
      other.handle.exec('BEGIN EXCLUSIVE; INSERT INTO t VALUES (0, 0)');
      const error = await ours.run(text).catch((error: unknown) => error);
      expect([classifySqlError(error), isPermanent(error)]).toEqual(['conflict', false]);
      other.handle.exec('COMMIT');
      await ours.database.transaction((query) => query('INSERT INTO t VALUES (5, 5)'));
      other.handle.exec('BEGIN EXCLUSIVE; COMMIT');
      expect(await other.run('SELECT a FROM t')).toEqual([{ a: 0 }, { a: 5 }]);
    },
  );

  it('binds `?` to the value after the highest numbered parameter before it', async () => {
    expect(await open().run('SELECT ?2 AS a, ?1 AS b, ? AS c', [1, 2, 3])).toEqual([{ a: 2, b: 1, c: 3 }]);
  });

  it('binds NULL for a named value that is `undefined`', async () => {
    expect(await open().run('SELECT :a AS a', [{ a: undefined }])).toEqual([{ a: null }]);
  });

  it('binds a parameter between two block comments', async () => {
    expect(await open().run('SELECT /* first */ ? AS a /* second */', ['x'])).toEqual([{ a: 'x' }]);
  });

  it.each([
    ['is not temporary', TRIGGER.replace('TEMP ', '')],
    ['is in lower case', TRIGGER.toLowerCase()],
    ['follows a comment', `-- copies\n${TRIGGER}`],
  ])('creates a trigger that %s', async (_, text) => {
    const { run } = open();
    await run(text);
    expect(await run('INSERT INTO t (a) VALUES (1)').then(() => run('SELECT a FROM t'))).toEqual([{ a: 2 }]);
  });

  it('refuses a statement after a trigger that ends in lower case', async () => {
    const text = `${TRIGGER.replace(/END$/, 'end')}; INSERT INTO t VALUES (1, 2)`;
    await expect(open().run(text)).rejects.toMatchObject({ code: 'invalid-option' });
  });

  it.each([
    [2n ** 53n - 1n, 2 ** 53 - 1],
    [2n ** 53n, 2n ** 53n],
    [1n - 2n ** 53n, 1 - 2 ** 53],
    [-(2n ** 53n), -(2n ** 53n)],
  ])('returns the integer %s as a number only if it is safe', async (stored, expected) => {
    expect(await open().run('SELECT ? AS a', [stored])).toEqual([{ a: expected }]);
  });
});

it('`rowReader` returns safe integers as numbers in rows that are arrays', () => {
  using handle = new DatabaseSync(':memory:');
  expect(rowReader(handle)(handle.prepare('SELECT 1, 2'), [], true)).toEqual([[1, 2]]);
});

it('a handle with `returnArrays` returns every row, as an object', async () => {
  using handle = new DatabaseSync(':memory:', { returnArrays: true });
  const rows = await sqliteDatabase(handle).connection((query) => query('SELECT 1 AS a UNION SELECT 2'));
  expect(rows).toEqual([{ a: 1 }, { a: 2 }]);
});

it('a custom handle returns rows even if its statements have neither `reader` nor `columns`', async () => {
  const database = sqliteDatabase({ prepare: () => ({ all: () => [{ a: 'x' }], run() {} }) });
  expect(await database.connection((query) => query('SELECT a FROM t'))).toEqual([{ a: 'x' }]);
});
