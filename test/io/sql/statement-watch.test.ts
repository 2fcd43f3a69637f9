import { expect, it } from 'vitest';
import { deferred } from '../../../src/base/waiting/index.js';
import { Database, type SqlDialect } from '../../../src/io/sql/database.js';
import { handlerTransaction } from '../../../src/io/sql/handler-share.js';
import { registerPool, sharedPool } from '../../../src/io/sql/pools.js';
import type { Query } from '../../../src/io/sql/query.js';
import { Traffic } from '../../stress/traffic/harness.js';

const LOST = 'database-unavailable';
const SERVER = { id: 7, isRunning: false, isConnected: false, hasPooler: false, isDown: false, onCheck() {} };

/** A pool of 10 on a mock server that answers the statement `slow` only when `answer` is called. */
function setUp(slow: string, state: Partial<typeof SERVER> = {}, dialect: SqlDialect = 'postgres') {
  const { clock } = new Traffic();
  const server = { ...SERVER, ...state, checks: [] as string[], closed: 0, held: 0 };
  let response = deferred<object[]>();
  const rowsIf = (condition: boolean) => (condition ? [{}] : []);
  async function query(text: string): Promise<object[]> {
    if (!text.includes('/* quorate')) return text === slow ? response.promise : [];
    server.checks.push(text);
    server.onCheck();
    if (server.isDown) throw new Error('refused');
    if (/pg_is_in_recovery|read_only/.test(text)) return rowsIf(!server.isRunning);
    if (text.includes('NOT EXISTS')) return rowsIf(!server.isConnected);
    return rowsIf(!text.includes('terminate') && (server.hasPooler || !text.endsWith(`<> ${server.id}`)));
  }
  const release = (isBroken: boolean) => (server.held--, (server.closed += Number(isBroken)));
  const connect = async () => (server.held++, { query, release, sessionId: () => server.id });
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
  const answer = () => void (response.resolve([]), (response = deferred()));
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
])('a transaction keeps waiting for %s on a server with %o', async (text, state) => {
  const { database, outcomeAfter } = setUp(text, state);
  expect(await outcomeAfter(70_000, database.transaction(update))).toBe('waiting');
});

it.each([
  ['SELECT', { hasPooler: true }],
  ['BEGIN; INSERT; COMMIT', { isConnected: true }],
])('a connection keeps waiting for %s on a server with %o', async (text, state) => {
  const { database, outcomeAfter } = setUp(text, state);
  const call = database.connection((query) => query(text));
  expect(await outcomeAfter(70_000, call)).toBe('waiting');
});

it.each([
  ['BEGIN', { isConnected: true }, LOST],
  ['UPDATE', {}, LOST],
  ['COMMIT', { hasPooler: true }, 'commit-unknown'],
])('a lost %s on a server with %o fails at the second check', async (text, state, code) => {
  const { database, server, outcomeAfter } = setUp(text, state);
  const call = database.transaction(update);
  expect([await outcomeAfter(10_000, call), await outcomeAfter(2000, call)]).toEqual(['waiting', code]);
  expect(server.closed).toBe(1);
});

it("a handler's statement behind a pooler fails after a minute in which nothing ran", async () => {
  const { database, outcomeAfter } = setUp('UPDATE', { hasPooler: true });
  const call = handlerTransaction(database, update);
  expect([await outcomeAfter(60_000, call), await outcomeAfter(2000, call)]).toEqual(['waiting', LOST]);
});

it.each([
  ['START TRANSACTION', false, LOST],
  ['UPDATE', false, 'waiting'],
  ['UPDATE', true, LOST],
  ['CALL', true, 'waiting'],
])('on MySQL, a missing %s (in a handler: %s) is %s', async (text, isHandler, outcome) => {
  const { database, outcomeAfter } = setUp(text, {}, 'mysql');
  const work = (query: Query) => query(text);
  const call = isHandler ? handlerTransaction(database, work) : database.transaction(work);
  expect(await outcomeAfter(12_000, call)).toBe(outcome);
});
