import { EventEmitter } from 'node:events';
import { expect, it } from 'vitest';
import { TimeoutError } from '../../../src/core/errors.ts';
import { markAsMaintenance } from '../../../src/engines/client/engine-calls.ts';
import { Database } from '../../../src/engines/sql/database.ts';
import { postgresDatabase } from '../../../src/engines/sql/drivers.ts';
import { killStatement } from '../../../src/engines/sql/kill-statement.ts';
import { LeasedConnection } from '../../../src/engines/sql/leased-connection.ts';
import { withSeparateShare, scopeToCall } from '../../../src/engines/sql/pool-share.ts';
import { registerPool } from '../../../src/engines/sql/pools.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Outbox } from '../../../src/entries/transaction.ts';

/** Creates a mock `pg` pool whose statements block until the test answers them. */
function setUp(max: number) {
  const clock = new VirtualClock();
  const log: string[] = [];
  const running = new Map<string, PromiseWithResolvers<object[]> & { tag: string; client: EventEmitter }>();
  const server = { keeps: false, silent: 0, ended: [] as string[] };
  class Pool extends EventEmitter {
    readonly options = { max };
    free = Promise.resolve();
    async connect() {
      await this.free;
      const release = (isBroken: boolean) => void log.push(isBroken ? 'closed' : 'kept');
      const client = Object.assign(new EventEmitter(), { release, query });
      async function query(text: string): Promise<object[]> {
        const tag = /quorate \w+/.exec(text)![0];
        const answer = Promise.withResolvers<object[]>();
        if (!text.includes('pg_terminate_backend')) running.set(text.split(' ')[0]!, { ...answer, tag, client });
        else if (server.silent-- <= 0) {
          server.ended.push(tag);
          return server.keeps ? [{}] : [];
        }
        return answer.promise;
      }
      this.emit('connect');
      return client;
    }
    end = async () => void log.push('ended');
  }
  const pool = new Pool();
  const send = (name: string, signal?: AbortSignal) =>
    scopeToCall(postgresDatabase(pool, { clock }), signal)
      .connection((query) => query(`${name} 1`))
      .catch((error: unknown) => error);
  const call = (name: string) => {
    const caller = new AbortController();
    const result = send(name, name === name.toUpperCase() ? markAsMaintenance(caller.signal) : caller.signal);
    return { result, giveUp: () => caller.abort(new TimeoutError('it', 1)) };
  };
  /** Advances the clock, and returns the names of the statements sent so far. Upper-case names are renewals. */
  const after = async (ms: number) => {
    await clock.run(ms);
    return [...running.keys()].join('');
  };
  return { pool, log, running, server, send, call, after, answer: (name: string) => running.get(name)!.resolve([]) };
}

it.each([
  [1, 'a'],
  [2, 'a'],
  [3, 'ab'],
  [4, 'abX'],
  [10, 'abcdefgX'],
  [0, 'abcdefghijXY'],
])('a pool of size %i runs the calls %s concurrently, and tags each statement uniquely', async (max, names) => {
  const { call, after, running } = setUp(max);
  for (const name of 'abcdefghijXY') call(name);
  expect(await after(1)).toBe(names);
  expect(new Set([...running.values()].map(({ tag }) => tag)).size).toBe(names.length);
});

it('`withSeparateShare` gives a database its own connection quota within a shared pool', async () => {
  const { pool, call, after } = setUp(5);
  for (const name of 'abcd') call(name);
  await after(1);
  const beside = withSeparateShare(postgresDatabase(pool, { clock: new VirtualClock() }), 2);
  for (const name of 'pqr') void beside.connection((query) => query(`${name} 1`));
  await after(1);
  call('X');
  expect(await after(1)).toBe('abcpqX');
});

it('a shared pool serves lease renewals first, then other calls in order, skipping aborted calls', async () => {
  const { call, after, answer } = setUp(1);
  [...'abcdX'].map(call)[2]!.giveUp();
  for (const name of 'aXb') await after(1).then(() => answer(name));
  expect(await after(1)).toBe('aXbd');
});

it.each([
  ['a', 240, ['kept']],
  ['a', 260, ['closed', 'kept']],
  ['X', 1990, ['kept']],
  ['X', 2010, ['closed', 'kept']],
])(
  'a shared pool cleans up when call %s completes %i ms after being aborted (events: %j)',
  async (name, ms, expected) => {
    const { call, after, answer, log } = setUp(4);
    await after(1).then(call(name).giveUp);
    await after(ms).then(() => answer(name));
    await after(1);
    expect(log).toEqual(expected);
  },
);

it('an aborted statement occupies its pool slot until the server stops running the statement', async () => {
  const { call, after, server, running } = setUp(1);
  const [first] = [...'ab'].map(call);
  server.keeps = true;
  await after(1).then(first!.giveUp);
  expect(await after(5000)).toBe('a');
  expect(await first!.result).toMatchObject({ code: 'database-unavailable' });
  server.keeps = false;
  expect(await after(1000)).toBe('ab');
  expect([...running.values()].map(({ tag }) => server.ended.includes(tag))).toEqual([true, false]);
});

it.each([
  [3, 3],
  [Infinity, 20],
])('a pool with %d unresponsive connections runs only lease renewals until %i are closed', async (silent, closed) => {
  const { call, after, server, log } = setUp(10);
  server.silent = silent;
  await after(1).then(call('a').giveUp);
  await after(1);
  for (const name of 'bX') call(name);
  expect([await after(closed * 1000), await after(300)]).toEqual(['aX', 'aXb']);
  expect(log.filter((entry) => entry === 'closed')).toHaveLength(1 + closed);
});

it.each([
  ['SELECT', ['closed', 'kept']],
  ['CREATE', []],
])('a shared pool handles a %s that hangs for 30 s without an abort signal (events: %j)', async (name, expected) => {
  const { send, after, log } = setUp(4);
  void send(name);
  await after(29_000);
  expect(log).toEqual([]);
  await after(2000);
  expect(log).toEqual(expected);
});

it('only lease renewals open an extra connection when the pool is exhausted, one at a time', async () => {
  const { pool, call, after, answer, log } = setUp(10);
  const free = Promise.withResolvers<void>();
  pool.free = free.promise;
  pool.on('connect', () => log.push('set up'));
  const [other] = [...'aXY'].map(call);
  expect([await after(90), await after(20)]).toEqual(['', 'X']);
  answer('X');
  expect([await after(1), log.splice(0)]).toEqual(['XY', ['set up', 'kept', 'ended', 'set up']]);
  other!.giveUp();
  free.resolve();
  await after(1);
  expect(log.filter((entry) => entry === 'kept')).toHaveLength(3);
});

it('a lease renewal that gets both a pooled and an extra connection releases both', async () => {
  const clock = new VirtualClock();
  const free = Promise.withResolvers<void>();
  let releases = 0;
  const connect = () => free.promise.then(() => ({ query: () => [], release: () => void releases++ }));
  const database = registerPool({}, new Database({ dialect: 'postgres', connect, clock }), {
    share: 3,
    connect,
    connectExtra: connect,
  });
  const renewal = scopeToCall(database, markAsMaintenance(new AbortController().signal)).connection((query) =>
    query('SELECT 1'),
  );
  await clock.run(200);
  free.resolve();
  await renewal;
  await clock.run(1);
  expect(releases).toBe(2);
});

it('an aborted statement is killed through an extra connection when the pool is exhausted', async () => {
  const { pool, call, after, server, running } = setUp(4);
  await after(1).then(call('a').giveUp);
  pool.free = Promise.withResolvers<void>().promise;
  await after(6000);
  expect(server.ended).toEqual([running.get('a')!.tag]);
});

it('outbox relays blocked on a locked table do not exceed the pool share', async () => {
  const clock = new VirtualClock();
  const unlocked = Promise.withResolvers<object[]>();
  let held = 0;
  const client = {
    query: (text: string) => (text.includes('quorate_outbox') ? unlocked.promise : Promise.resolve([])),
    release: () => void held--,
  };
  const pool = { options: { max: 3 }, connect: async () => (held++, client) };
  const outbox = new Outbox(postgresDatabase(pool, { clock }));
  const relays = [1, 2, 3].map(() => outbox.relay(() => {}, { onError() {} }));
  const listing = outbox.failing();
  await clock.run(1000);
  expect(held).toBe(2);
  unlocked.resolve([]);
  await Promise.all([listing, ...relays.map((relay) => relay.close()), clock.run(1000)]);
});

it('a failed connection attempt frees its pool slot for the next call', async () => {
  const { pool, call } = setUp(1);
  pool.free = Promise.reject(new Error('refused'));
  for (const name of 'aXb') expect(await call(name).result).toMatchObject({ code: 'database-unavailable' });
});

it.each([
  ['SyncRepWaitForLSN', { code: 'unavailable', outcome: 'unknown' }],
  ['exec_stmt_raise', []],
])('when the PostgreSQL routine %s sends a notice, the running statement ends with %j', async (routine, expected) => {
  const { call, after, answer, running } = setUp(1);
  const { result } = call('a');
  await after(1);
  const { client } = running.get('a')!;
  client.emit('notice', { routine });
  answer('a');
  expect([await result, client.listenerCount('notice')]).toMatchObject([expected, 0]);
});

it('`LeasedConnection` adds its tag comment to a MySQL UPDATE, but not to a COMMIT', async () => {
  const loan = new LeasedConnection(
    { query: (text) => [{ text }], release() {} },
    { dialect: 'mysql', tag: 'tag', onRelease() {} },
  );
  expect([await loan.query('COMMIT'), await loan.query('UPDATE a')]).toEqual([
    [{ text: 'COMMIT' }],
    [{ text: 'UPDATE /* tag */ a' }],
  ]);
  loan.release();
  await expect(loan.query('COMMIT', [])).rejects.toMatchObject({ code: 'database-unavailable' });
});

it.each([
  ['mysql', / tag .*,KILL 7$/],
  ['postgres', /SyncRep.* THEN false.*'role', 'none', true.*state <> 'idle' AND .* tag /s],
] as const)(
  '`killStatement` on %s kills only the session whose statement carries the given tag',
  async (dialect, pattern) => {
    const sent: string[] = [];
    const query = (text: string) => sent.push(text) && [{ id: 7 }];
    expect(await killStatement(dialect, { query, release() {} }, 'tag')).toBe(true);
    expect(sent.join()).toMatch(pattern);
    const posix = /'([^']*)'$/.exec(sent[0]!)![1]!;
    const finds = new RegExp(posix.replace('[:space:]', ' ').replace('[:alpha:]', 'A-Z'));
    const texts = [
      ' SELECT /* tag */ 1',
      'SELECT /* tag2 */ 1',
      'EXPLAIN SELECT /* tag */ 1',
      "DO 'SELECT /* tag */ 1'",
    ];
    expect(texts.filter((text) => finds.test(text))).toEqual([texts[0]]);
  },
);
