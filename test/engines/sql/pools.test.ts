import { EventEmitter } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import { mysqlDatabase, postgresDatabase } from '../../../src/engines/sql/drivers.ts';
import { listenerOf } from '../../../src/engines/sql/listen.ts';
import { connectionOf } from '../../../src/engines/sql/orm-connection.ts';
import { knownPoolOf, poolOf, registerPool, sharedPool } from '../../../src/engines/sql/pools.ts';
import { borrowConnections } from '../../../src/engines/sql/table-access.ts';
import { fail, mockDatabase } from './mock-database.ts';

describe('pg pool', () => {
  it('adds one error listener to the pool, and one to a client while it is checked out', async () => {
    const client = Object.assign(new EventEmitter(), { query: async () => [], release() {} });
    const pool = Object.assign(new EventEmitter(), { connect: async () => client });
    postgresDatabase(pool);
    const whileLent = await postgresDatabase(pool).connection(async () => client.listenerCount('error'));
    expect([pool.listenerCount('error'), whileLent, client.listenerCount('error')]).toEqual([1, 1, 0]);
  });

  function listening() {
    const client = Object.assign(new EventEmitter(), { connect: vi.fn(), query: vi.fn(), end: vi.fn(async () => {}) });
    const Client = vi.fn(function () {
      return client;
    });
    return { client, Client, listen: listenerOf({ Client: Client, options: 'settings' })! };
  }

  it('listens for notifications on a dedicated client until stopped', async () => {
    const { client, Client, listen } = listening();
    const heard: string[] = [];
    const stop = await listen(
      's.jobs',
      (text) => heard.push(text),
      () => heard.push('end'),
    );
    for (const payload of 'ab') client.emit('notification', { channel: 's.jobs', payload });
    client.emit('error');
    await stop();
    expect([Client.mock.calls, client.query.mock.calls, heard]).toEqual([
      [['settings']],
      [['LISTEN "s.jobs"']],
      ['a', 'b', 'end'],
    ]);
    expect(client.end).toHaveBeenCalledOnce();
  });

  it('closes the client if LISTEN fails', async () => {
    const { client, listen } = listening();
    client.query.mockRejectedValue(new Error('no'));
    await expect(listen('jobs', vi.fn(), vi.fn())).rejects.toThrow('no');
    expect(client.end).toHaveBeenCalledOnce();
  });
});

describe('postgres.js pool', () => {
  it('passes query parameters, and releases the connection', async () => {
    const connection = { unsafe: vi.fn(async () => []), release: vi.fn() };
    await postgresDatabase({ reserve: async () => connection }).connection((query) => query('SELECT', [1, 2]));
    expect([connection.unsafe.mock.calls, connection.release.mock.calls]).toEqual([[['SELECT', [1, 2]]], [[]]]);
  });

  it.each([
    ['25006', 1],
    ['22003', 0],
  ])('after error %s, destroys the connection %i times', async (code, times) => {
    const connection = { destroy: vi.fn() };
    const reserve = async () => ({ unsafe: () => Object.assign(fail(code), { connection }), release() {} });
    await expect(postgresDatabase({ reserve }).connection((query) => query('UPDATE'))).rejects.toThrow(code);
    expect(connection.destroy).toHaveBeenCalledTimes(times);
  });

  it('calls `onEnd` when the listener reconnects', async () => {
    const onEnd = vi.fn();
    const unlisten = vi.fn();
    let connected = () => {};
    const listen = listenerOf({ listen: async (_, __, onListen) => ((connected = onListen), { unlisten }) })!;
    const stop = await listen('jobs', vi.fn(), onEnd);
    expect([1, 2].map(() => (connected(), onEnd.mock.calls.length))).toEqual([0, 1]);
    expect(onEnd).toHaveBeenCalledWith(true);
    await stop();
    expect(unlisten).toHaveBeenCalledOnce();
  });
});

describe('mysql2 pool', () => {
  function open(length: number) {
    const query = vi.fn(async (_text: string, _values: unknown[]) => [{ length }]);
    const connection = { query, connection: {}, release: vi.fn(), destroy: vi.fn() };
    return { ...connection, database: mysqlDatabase({ getConnection: async () => connection }) };
  }

  it('overrides completion_type on COMMIT and ROLLBACK', async () => {
    const { database, query } = open(1);
    await database.transaction(() => {});
    expect(query).toHaveBeenLastCalledWith('COMMIT AND NO CHAIN NO RELEASE', []);
    await expect(database.transaction(() => fail(1064))).rejects.toThrow('1064');
    expect(query).toHaveBeenLastCalledWith('ROLLBACK AND NO CHAIN NO RELEASE', []);
  });

  it('leaves escaping to the driver when backslash escapes are enabled', async () => {
    const { database, query } = open(1);
    await database.borrow((run) => run('SELECT', ["\\'"]));
    expect(query).toHaveBeenLastCalledWith('SELECT', ["\\'"]);
  });

  it('destroys a connection whose first query fails', async () => {
    const { database, query, destroy } = open(1);
    query.mockRejectedValue(new Error('no'));
    await expect(database.transaction(() => {})).rejects.toMatchObject({ code: 'database-unavailable' });
    expect(destroy).toHaveBeenCalledOnce();
  });
});

describe('a connection shared with an ORM', () => {
  type Method = (...given: unknown[]) => unknown;

  it.each(['query', 'execute', 'batch', 'prepare', 'queryStream'])(
    'forwards %s() only during the transaction',
    async (name) => {
      const method = vi.fn();
      const late = await mockDatabase('mysql', undefined, { [name]: method }).database.transaction(async (query) => {
        const call = connectionOf<Record<string, Method>>(query)[name]!;
        await call('UPDATE', [1]);
        return call;
      });
      await expect(Promise.resolve('UPDATE').then(late)).rejects.toMatchObject({ code: 'transaction-over' });
      expect(method.mock.calls).toEqual([['UPDATE', [1]]]);
    },
  );

  it('turns consecutive nested transactions into savepoints, and ignores release()', async () => {
    const raw = vi.fn<Method>();
    const client = { query: vi.fn<Method>(), beginTransaction: raw, commit: raw, rollback: raw, release: raw };
    await mockDatabase('postgres', undefined, client).database.transaction(async (query) => {
      for (const name of ['beginTransaction', 'rollback', 'beginTransaction', 'commit', 'release'] as const)
        await connectionOf<typeof client>(query)[name]();
    });
    expect(client.query.mock.calls).toEqual(
      ['', 'ROLLBACK TO ', '', 'RELEASE '].map((verb) => [`${verb}SAVEPOINT quorate_orm`]),
    );
    expect(raw).not.toHaveBeenCalled();
  });

  it('passes results and errors to callbacks, and does not commit after a fatal error', async () => {
    const error = new Error('rolled back');
    const client = {
      connection: { query: (text: string, done: Method) => done(text === 'UPDATE' ? error : null, 'rows', 'fields') },
    };
    const done = vi.fn();
    const { database, settle } = mockDatabase('mysql', undefined, client);
    const ended = database.transaction((query) => {
      for (const text of ['SELECT', 'UPDATE']) connectionOf<typeof client>(query).connection.query(text, done);
    });
    expect(await settle(ended)).toBe(error);
    expect(done.mock.calls).toEqual([[null, 'rows', 'fields'], [error]]);
  });

  it('does not commit in PostgreSQL after an error that only the ORM saw', async () => {
    const { database } = mockDatabase('postgres', (text) => text === 'SELECT 1' && fail('25P02'), {});
    await expect(database.transaction((query) => void connectionOf(query))).rejects.toThrow('25P02');
  });

  it.each(['tag', 'unsafe'])('detects a postgres.js connection lost during a %s query', async (way) => {
    const tag = Object.assign(() => fail('EPIPE'), { unsafe: () => fail('EPIPE') });
    const ended = mockDatabase('postgres', undefined, tag).database.transaction((query) => {
      const lent = connectionOf<typeof tag>(query);
      return (way === 'tag' ? lent() : lent.unsafe()).catch(() => {});
    });
    await expect(ended).rejects.toMatchObject({ code: 'database-unavailable' });
  });
});

it('`borrowConnections` delegates `listen` to the underlying pool', async () => {
  const pool = { reserve: vi.fn(), listen: vi.fn() };
  await borrowConnections(postgresDatabase(pool)).listen!('jobs', vi.fn(), vi.fn());
  expect(pool.listen).toHaveBeenCalledOnce();
});

it.each(['pg', 'mysql2'])(
  'the socket of a `%s` connection is destroyed only if it is released as broken',
  async (driver) => {
    const stream = { destroy: vi.fn() };
    const connect = async () => ({ connection: { stream }, query: async () => [[], []], release() {}, destroy() {} });
    const database =
      driver === 'pg' ? postgresDatabase({ connect } as never) : mysqlDatabase({ getConnection: connect });
    for (const isBroken of [false, true]) {
      await (await database.reserve()).release(isBroken);
      expect(stream.destroy).toHaveBeenCalledTimes(Number(isBroken));
    }
  },
);

it('for a Proxy around a database, `poolOf` returns the pool, but `knownPoolOf` returns undefined', () => {
  const [pool, known] = [{}, sharedPool(5, () => expect.unreachable())];
  const database = registerPool(pool, mockDatabase('postgres').database, known);
  const proxy = new Proxy(database, {});
  expect([poolOf(proxy) === pool, knownPoolOf(database), knownPoolOf(proxy)]).toEqual([true, known, undefined]);
});
