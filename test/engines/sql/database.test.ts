import { describe, expect, it, vi } from 'vitest';
import { autocommitWrite } from '../../../src/engines/sql/autocommit.ts';
import type { Query } from '../../../src/engines/sql/query.ts';
import { afterCommit, statementsOf } from '../../../src/engines/sql/statements.ts';
import { fail, mockDatabase } from './mock-database.ts';
import { muteWarnings } from './statement-cases.ts';

const running =
  (...texts: string[]) =>
  async (query: Query) => {
    for (const text of texts) await query(text);
  };
const failingAt = (at: string, code: string | number) => mockDatabase('mysql', (text) => text === at && fail(code));

describe('a MySQL connection with autocommit off', () => {
  it.each(['UPDATE,SELECT', 'SELECT,UPDATE', 'INSERT INTO a SELECT 1'])(
    'rejects with `commit-unknown` if the connection drops at COMMIT after the statements %s',
    async (texts) => {
      const { database } = failingAt('COMMIT', 'EPIPE');
      await expect(database.connection(running(...texts.split(',')))).rejects.toMatchObject({ code: 'commit-unknown' });
    },
  );

  it('is closed without an error if COMMIT fails after reads', async () => {
    const { database, log } = failingAt('COMMIT', 1180);
    await database.connection(running('SELECT', ' select'));
    expect(log.slice(2)).toEqual(['COMMIT', 'closed']);
  });

  it('returns to the pool if COMMIT is rejected inside an XA branch', async () => {
    const { database, log } = failingAt('COMMIT', 1399);
    await database.connection(running('XA START'));
    expect(log.at(-1)).toBe('kept');
  });

  it('sends COMMIT if a later statement opens a new transaction', async () => {
    const { database, log } = mockDatabase('mysql', (text) => ({ serverStatus: text === 'a' ? 2 : 3 }));
    await database.connection(running('a', 'b'));
    expect(log.join()).toBe('a,b,COMMIT,kept');
  });

  it.each([
    [/^b/, 'kept'],
    [/^b|ROLLBACK/, 'closed'],
  ])('rolls back when the statements that match %s fail, and the connection is then %s', async (failing, end) => {
    const { database, log } = mockDatabase('mysql', (text) => failing.test(text) && fail(1064));
    await expect(database.connection(running('a', 'b'))).rejects.toThrow('1064');
    expect(log).toEqual(['a', 'b', 'ROLLBACK', end]);
  });
});

it.each(['connection', 'borrow'] as const)(
  '`Database.%s` closes a connection that its callback discards',
  async (method) => {
    const { database, log } = mockDatabase('postgres');
    await database[method](async (_, discard) => discard());
    expect(log).toEqual(['closed']);
  },
);

it('`Database` refuses a query issued after its connection was released', async () => {
  const { database, log } = mockDatabase('postgres');
  const late = await database.connection(async (query) => query);
  await expect(late('SELECT')).rejects.toMatchObject({ code: 'transaction-over' });
  expect(log.join()).toBe('kept');
});

it('`autocommitWrite` retries a deadlock `maxRetries` times without changing autocommit', async () => {
  const { database, sent, settle } = mockDatabase('mysql', (text) =>
    text === 'UPDATE' ? fail(1213) : [{ autocommit: 1 }],
  );
  expect(await settle(autocommitWrite(database, running('UPDATE')))).toMatchObject({ errno: 1213 });
  expect(sent(/UPDATE|SET/).join()).toBe('UPDATE,UPDATE,UPDATE');
});

describe('Database.transaction', () => {
  const bounds = { begin: running('begin'), end: running('end'), undo: running('undo') };

  it('closes the connection when `closes` is set, even after a failure', async () => {
    const { database, log } = mockDatabase('postgres');
    await expect(database.transaction(() => fail('22000'), { ...bounds, closes: true })).rejects.toThrow('22000');
    expect(log.join()).toBe('begin,undo,closed');
  });

  it('calls no afterCommit listener when COMMIT fails', async () => {
    const listener = vi.fn();
    await expect(
      failingAt('COMMIT', 1180).database.transaction((query) => afterCommit(query, listener)),
    ).rejects.toThrow('1180');
    expect(listener).not.toHaveBeenCalled();
  });

  it("copies a statement's parameters when it is queued", async () => {
    const { database } = mockDatabase('postgres', (_, [id]) => [{ id }]);
    const values = [0];
    const rows = await database.transaction((query) =>
      Promise.all([1, 2, 3].map((id) => query('SELECT', values.fill(id)))),
    );
    expect(rows.flat()).toEqual([{ id: 1 }, { id: 2 }, { id: 3 }]);
  });

  it.each([
    ['TRUNCATE a', 'begin,begin,UPDATE,UPDATE'],
    ['LOCK TABLES a', 'begin,UPDATE,UPDATE'],
  ])('continues after %s causes an implicit commit (statements sent: %s)', async (text, expected) => {
    muteWarnings();
    const { database, sent } = mockDatabase('mysql');
    await database.transaction(running(text, 'UPDATE', 'UPDATE'), bounds);
    expect(sent(/begin|UPDATE/).join()).toBe(expected);
  });

  it.each([
    ['mysql', 'BEGIN', 1568],
    ['postgres', 'SELECT 1; COMMIT', '25P01'],
  ] as const)('fails an `indivisible` transaction on %s if the callback runs %s', async (dialect, text, code) => {
    const { database } = mockDatabase(dialect, (sent) => /READ WRITE|^SAVEPOINT/.test(sent) && fail(code));
    await expect(database.transaction(running(text), { ...bounds, indivisible: true })).rejects.toMatchObject({
      code: 'transaction-over',
    });
  });

  it.each([
    ['open', 1568, 'COMMIT'],
    ['ended', 0, 'ROLLBACK'],
    ['unknown', 1105, 'ROLLBACK'],
  ])(
    'chooses COMMIT or ROLLBACK when the MySQL transaction state is %s after a caught error',
    async (_, probe, end) => {
      const { database, log, settle } = mockDatabase('mysql', (text) =>
        text === 'CALL' ? fail(1644) : text.startsWith('SET') && probe > 0 && fail(probe),
      );
      await settle(database.transaction((query) => query('CALL').catch(() => {})));
      expect(log.at(-2)).toBe(end);
    },
  );

  it('reports PostgreSQL\'s first error, not the subsequent "transaction aborted" errors', async () => {
    const { database } = mockDatabase('postgres', (text) => /^\d/.test(text) && fail(text));
    await expect(database.transaction((query) => query('23505').catch(() => query('25P02')))).rejects.toThrow('23505');
  });
});

it('`Database` closes a connection that was discarded during a transaction', async () => {
  const { database, log } = mockDatabase('postgres');
  await database.transaction((query) => statementsOf(query)!.discardConnection());
  expect(log).toEqual(['BEGIN', 'COMMIT', 'closed']);
});

it('`Database` does not retry a deadlocked transaction after an implicit commit in MySQL', async () => {
  muteWarnings();
  const { database, sent, settle } = failingAt('TRUNCATE a', 1213);
  expect(await settle(database.transaction(running('UPDATE', 'TRUNCATE a')))).toMatchObject({ errno: 1213 });
  expect(sent(/UPDATE/)).toHaveLength(1);
});

it("a PostgreSQL transaction sends no more statements after the callback's own COMMIT fails", async () => {
  const { database, sent } = mockDatabase('postgres', (text) =>
    text === 'commit' ? fail('23505') : text.startsWith('SAVEPOINT') && fail('25P01'),
  );
  await expect(database.transaction((query) => query('commit').catch(() => query('UPDATE')))).rejects.toThrow('23505');
  expect(sent(/UPDATE/)).toEqual([]);
});

it('a transaction with several fatal errors rejects with the first error', async () => {
  const ended = mockDatabase('postgres').database.transaction((query) => {
    for (const message of ['first', 'second']) statementsOf(query)!.fail(new Error(message));
  });
  await expect(ended).rejects.toThrow('first');
});

it('`autocommitWrite` returns its result even if restoring the autocommit setting fails', async () => {
  const { database } = mockDatabase('mysql', (text) =>
    text === 'SET autocommit = 0' ? fail('EPIPE') : [{ autocommit: 0 }],
  );
  expect(await autocommitWrite(database, async () => 'written')).toBe('written');
});

it('a connection whose BEGIN times out is closed, and gets no further statement', async () => {
  const { database, log, settle } = mockDatabase('postgres', (text) =>
    text.startsWith('BEGIN') ? new Promise(() => {}) : [],
  );
  database.beginTimeoutMs = 100;
  expect(await settle(database.transaction(running('a')))).toMatchObject({ code: 'database-unavailable' });
  expect(new Set(log.filter((text) => !text.startsWith('BEGIN')))).toEqual(new Set(['closed']));
});

it('`beginTimeoutMs` does not limit a transaction with a custom `begin` function', async () => {
  const { database, settle } = mockDatabase('postgres');
  database.beginTimeoutMs = 100;
  const begin = () => new Promise<void>((resolve) => database.clock.after(500, resolve));
  expect(await settle(database.transaction(async () => 'done', { begin, async end() {}, async undo() {} }))).toBe(
    'done',
  );
});
