import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { Database, type SqlDialect } from '../../../../src/engines/sql/database.ts';
import { limitTable, SqlStore } from '../../../../src/traffic/resilience/fleet/sql-store.ts';

/** Creates a store on a mock database, whose replies are keyed by statement prefix. */
function setUp(dialect: SqlDialect, replies: Record<string, (object[] | Error)[]> = {}) {
  const clock = new VirtualClock();
  const statements: { text: string; values: unknown }[] = [];
  const query = async (text: string, values?: unknown): Promise<object[]> => {
    statements.push({ text, values });
    const reply = Object.entries(replies)
      .find(([start]) => text.startsWith(start))?.[1]
      .shift();
    if (reply instanceof Error) throw reply;
    return reply ?? (text.startsWith('SELECT count') ? [{ size: 0 }] : []);
  };
  const database = new Database({ dialect, clock, connect: () => ({ query, release: () => {} }) });
  const onError = vi.fn();
  const store = new SqlStore(limitTable(database, 'limits'), 'p:', { clock, onError });
  const charge = (...keys: string[]) =>
    store.charge(
      keys.map((key) => ({ key, cost: 7, times: 2 })),
      100,
    );
  const valuesOf = (words: string) => statements.filter(({ text }) => text.includes(words)).map(({ values }) => values);
  return { clock, onError, charge, valuesOf };
}

describe('rate limit store on PostgreSQL', () => {
  it('sends all charges grouped by key, and matches result rows by id', async () => {
    const { charge, valuesOf } = setUp('postgres', {
      INSERT: [
        [
          { id: 'p:a', debt: '3' },
          { id: 'p:b', debt: '5' },
        ],
      ],
    });
    expect(await charge('b', 'a', 'b', 'b')).toEqual([5, 3, 19, 33]);
    expect(valuesOf('WITH RECURSIVE')).toEqual([['{"p:b":[7,2,7,2,7,2],"p:a":[7,2]}', 100]]);
  });

  it('sends a single charge without JSON, and prepares each kind of statement', async () => {
    const { charge, valuesOf } = setUp('postgres');
    for (const keys of ['a', 'aa', 'ab']) await charge(...keys);
    expect(valuesOf('/* prepared')).toEqual([
      ['p:a', 100, 7, 2, 14],
      ['{"p:a":[7,2,7,2]}', 100],
      ['{"p:a":[7,2],"p:b":[7,2]}', 100],
    ]);
  });

  it('keeps using READ COMMITTED after a serialization failure', async () => {
    const { charge, valuesOf } = setUp('postgres', {
      INSERT: [Object.assign(new Error('conflict'), { code: '40001' })],
    });
    for (const key of ['a', 'b', 'c']) await charge(key);
    expect(valuesOf('READ COMMITTED')).toHaveLength(3);
    expect(valuesOf('/* prepared')).toHaveLength(1);
  });

  it('does not retry a charge after an unexpected error', async () => {
    const { charge } = setUp('postgres', { INSERT: [new Error('no answer')] });
    await expect(charge('a')).rejects.toThrow('no answer');
  });
});

it('the MySQL store locks rows in key order, and keeps a debt beyond the capacity', async () => {
  const rows = Object.entries({ 'p:a': 0, 'p:b': 1005, 'p:c': 9000 }).map(([id, at]) => ({
    id,
    full_at: at,
    moment: 1000,
  }));
  const { charge, valuesOf } = setUp('mysql', { 'SELECT id': [rows] });
  expect(await charge('c', 'b', 'a', 'b')).toEqual([8000, 5, 0, 19]);
  expect(valuesOf('full_at = full_at')).toEqual([['p:a', 0, 'p:b', 0, 'p:c', 0]]);
  expect(valuesOf('VALUES(full_at)')).toEqual([['p:a', 1014, 'p:b', 1033, 'p:c', 9000]]);
});

describe('the sweep of expired rows', () => {
  it('pages through the table, then starts over', async () => {
    const pages = [
      [{ size: 1000, last: 'f', least: 5 }],
      [{ size: 1000, last: 'm', least: -5 }],
      [{ size: 999, last: 'z', least: 0 }],
    ];
    const { clock, charge, valuesOf } = setUp('postgres', { 'SELECT count': pages });
    for (let i = 0; i < 8; i++) {
      await charge('a');
      clock.advance(500);
    }
    expect(valuesOf('SELECT count').flat()).toEqual(['', 'f', 'm', '']);
    expect(valuesOf('DELETE')).toEqual([
      ['f', 'm'],
      ['m', 'z'],
    ]);
  });

  it('runs more often when there are many charges', async () => {
    const { charge, valuesOf } = setUp('postgres');
    for (let i = 0; i < 3; i++) await charge(...'a'.repeat(250));
    expect(valuesOf('SELECT count')).toHaveLength(2);
  });

  it('reports a failure, and tries again after a minute', async () => {
    const { clock, onError, charge, valuesOf } = setUp('postgres', { 'SELECT count': [new Error('broken')] });
    for (const ms of [0, 30_000, 30_000]) {
      clock.advance(ms);
      await charge('a');
    }
    expect(onError).toHaveBeenCalledOnce();
    expect(valuesOf('SELECT count')).toHaveLength(2);
  });
});
