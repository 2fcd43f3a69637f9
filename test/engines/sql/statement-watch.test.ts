import { expect, it, vi } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import { Database, type SqlDialect } from '../../../src/engines/sql/database.ts';
import { handlerTransaction } from '../../../src/engines/sql/handler-share.ts';
import { registerPool, sharedPool } from '../../../src/engines/sql/pools.ts';
import type { Query } from '../../../src/engines/sql/query.ts';
import { Traffic } from '../../stress/traffic/harness.ts';

const LOST = 'database-unavailable';
const SERVER = { id: 7, isRunning: false, isConnected: false, hasPooler: false, isDown: false };
const noop = (): unknown => undefined;

/** A pool of 10 on a mock server that answers the statement `slow` only when `answer` is called. */
function setUp(slow: string, state: Partial<typeof SERVER> = {}, dialect: SqlDialect = 'postgres') {
  const { clock } = new Traffic();
  const server = { ...SERVER, ...state, checks: [] as string[], closed: 0, held: 0, onCheck: noop, onConnect: noop };
  let response = Promise.withResolvers<object[]>();
  const rowsIf = (condition: boolean) => (condition ? [{}] : []);
  async function query(text: string): Promise<object[]> {
    if (!text.includes('/* quorate')) return text === slow ? response.promise : [];
    server.checks.push(text);
    await server.onCheck();
    if (server.isDown) throw new Error('refused');
    if (/pg_is_in_recovery|read_only/.test(text)) return rowsIf(!server.isRunning);
    if (text.includes('NOT EXISTS')) return rowsIf(!server.isConnected);
    return rowsIf(!text.includes('terminate') && (server.hasPooler || !text.endsWith(`<> ${server.id}`)));
  }
  const release = (isBroken: boolean) => (server.held--, (server.closed += Number(isBroken)));
  const connect = async () => (await server.onConnect(), server.held++, { query, release, sessionId: () => server.id });
  const database = registerPool({}, new Database({ dialect, connect, clock }), sharedPool(10, connect));
  async function outcomeAfter(ms: number, call: Promise<unknown>): Promise<unknown> {
    let outcome: unknown = 'waiting';
    call.then(
      () => (outcome = 'done'),
      (error: NodeJS.ErrnoException) => (outcome = error.code),
    );
    await clock.run(ms);
    return outcome;
  }
  const answer = () => void (response.resolve([]), (response = Promise.withResolvers()));
  return { database, server, clock, answer, outcomeAfter };
}

const update = (query: Query) => query('UPDATE');

it.each([
  ['BEGIN', { hasPooler: true }],
  ['UPDATE', { hasPooler: true }],
  ['UPDATE', { id: 0 }],
  ['UPDATE', { isConnected: true }],
  ['COMMIT', { isRunning: true }],
  ['COMMIT', { isDown: true }],
])("a transaction keeps waiting for an unanswered %s when the server's state is %o", async (text, state) => {
  const { database, outcomeAfter } = setUp(text, state);
  expect(await outcomeAfter(70_000, database.transaction(update))).toBe('waiting');
});

it.each([
  ['SELECT', { hasPooler: true }],
  ['BEGIN; INSERT; COMMIT', { isConnected: true }],
])(
  "a connection keeps waiting for the unanswered statement `%s` when the server's state is %o",
  async (text, state) => {
    const { database, outcomeAfter } = setUp(text, state);
    const call = database.connection((query) => query(text));
    expect(await outcomeAfter(70_000, call)).toBe('waiting');
  },
);

it.each([
  ['BEGIN', { isConnected: true }, LOST],
  ['UPDATE', {}, LOST],
  ['COMMIT', { hasPooler: true }, 'commit-unknown'],
])('a lost %s fails at the second check of the server, whose state is %o', async (text, state, code) => {
  const { database, server, outcomeAfter } = setUp(text, state);
  const call = database.transaction(update);
  expect([await outcomeAfter(10_000, call), await outcomeAfter(2000, call)]).toEqual(['waiting', code]);
  expect(server.closed).toBe(1);
});

it("behind a pooler, a handler's statement fails once the server has not run it for a minute", async () => {
  const { database, outcomeAfter } = setUp('UPDATE', { hasPooler: true });
  const call = handlerTransaction(database, update);
  expect([await outcomeAfter(60_000, call), await outcomeAfter(2000, call)]).toEqual(['waiting', LOST]);
});

it.each([
  ['START TRANSACTION', false, LOST],
  ['UPDATE', false, 'waiting'],
  ['UPDATE', true, LOST],
  ['CALL', true, 'waiting'],
])(
  'on MySQL, an unanswered %s that the server is not running (in a handler: %s) has the result %s',
  async (text, isHandler, outcome) => {
    const { database, outcomeAfter } = setUp(text, {}, 'mysql');
    const work = (query: Query) => query(text);
    const call = isHandler ? handlerTransaction(database, work) : database.transaction(work);
    expect(await outcomeAfter(12_000, call)).toBe(outcome);
  },
);

it('the checks for a lost statement start over with each statement of a transaction', async () => {
  const { database, answer, outcomeAfter } = setUp('UPDATE');
  const call = database.transaction((query) => update(query).then(() => update(query)));
  await outcomeAfter(9000, call);
  answer();
  expect(await outcomeAfter(9000, call)).toBe('waiting');
});

it('a transaction continues if its statement is answered during the last check', async () => {
  const { database, server, clock, answer, outcomeAfter } = setUp('UPDATE');
  const call = database.transaction((query) => update(query).then(() => sleep(clock, 20_000)));
  await outcomeAfter(10_000, call);
  server.onCheck = answer;
  expect(await outcomeAfter(30_000, call)).toBe('done');
});

it('the lost-statement check searches for statements as old as half the wait, and sessions as old as the whole wait', async () => {
  const { database, server, outcomeAfter } = setUp('UPDATE');
  await outcomeAfter(12_000, database.transaction(update));
  expect(server.checks.join().match(/[-\d.]+(?= seconds)/g)).toEqual(['2.5', '5', '10']);
});

it.each([500, 5500])('a transaction that ends after %i ms leaves no recurring timer', async (ms) => {
  const { database, server, clock, answer, outcomeAfter } = setUp('COMMIT', { isRunning: true });
  const call = handlerTransaction(database, update);
  await outcomeAfter(ms, call);
  if (ms < 1000) answer();
  else server.onCheck = () => (answer(), sleep(clock, 100));
  expect(await outcomeAfter(2000, call)).toBe('done');
  const after = vi.spyOn(clock, 'after');
  await clock.run(5000);
  expect(after).not.toHaveBeenCalled();
});

it.each([{}, { isDown: true }])(
  "an aborted statement that cannot be killed fails when the server's state is %o",
  async (state) => {
    const { database, outcomeAfter } = setUp('UPDATE', state);
    expect(await outcomeAfter(3000, handlerTransaction(database, update, { signal: AbortSignal.abort() }))).toBe(LOST);
  },
);

it('a connection is not reused after an attempt to kill its statement', async () => {
  const { database, server, answer, outcomeAfter } = setUp('UPDATE', { isRunning: true });
  const call = handlerTransaction(database, update, { signal: AbortSignal.abort() });
  await outcomeAfter(3000, call);
  answer();
  expect([await outcomeAfter(1, call), server.closed]).toEqual(['done', 1]);
});

it('an aborted statement is not killed if it is answered before the check has a connection', async () => {
  const { database, server, clock, answer, outcomeAfter } = setUp('UPDATE');
  const call = handlerTransaction(database, update, { signal: AbortSignal.abort() });
  await outcomeAfter(1000, call);
  server.onConnect = () => (answer(), sleep(clock, 100));
  expect([await outcomeAfter(2000, call), server.checks]).toEqual(['done', []]);
});

it("the handlers' connection quota returns to its original size after blocked handlers have finished", async () => {
  const { database, server, clock, answer } = setUp('DO 1', {}, 'mysql');
  const held: number[] = [];
  await handlerTransaction(database, update);
  for (const _ of [1, 2]) {
    for (let count = 0; count < 12; count++) void handlerTransaction(database, (query) => query('DO 1'));
    for (const ms of [100_000, 30_000]) held.push(await clock.run(ms).then(() => server.held));
    for (const ms of [1, 1]) await (answer(), clock.run(ms));
    held.push(server.held);
  }
  expect(held).toEqual([8, 9, 0, 8, 9, 0]);
});

it('handlers keep their slots while they wait for BEGIN', async () => {
  const { database, server, clock } = setUp('BEGIN');
  for (let count = 0; count < 12; count++) void handlerTransaction(database, update);
  await clock.run(3000);
  expect(server.held).toBe(8);
});

it('a handler runs on a database that has no known pool', async () => {
  const database = new Database({ dialect: 'postgres', connect: () => ({ query: () => [], release: noop }) });
  expect(await handlerTransaction(database, () => 'handled')).toBe('handled');
});
