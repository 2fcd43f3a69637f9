import { expect, it } from 'vitest';
import { Access } from '../../../src/io/sql/access.js';
import { Database, type SqlDialect } from '../../../src/io/sql/database.js';
import type { DriverQuery } from '../../../src/io/sql/query.js';
import { statement } from '../../../src/io/sql/statement.js';
import { fail, mockDatabase } from './mock-database.js';

const LIMITS = { bytes: 16 * 1024 ** 2, most: 2 ** 31 - 1 };
const tables = {
  what: 'queue',
  schema: ['CREATE TABLE IF NOT EXISTS a (id)'],
  lastTable: 'a',
  isDurable: true,
  sessionOf: (query: DriverQuery) => query,
};
const work = (query: DriverQuery) => statement('postgres', 'UPDATE')(query);

/** @param changes - answers, each under a part of its statement */
function setUp(changes: Record<string, () => unknown> = {}, dialect: SqlDialect = 'postgres') {
  const answers: typeof changes = {
    server_encoding: () => [{ value: 'UTF8' }],
    transaction_isolation: () => [{ value: 'true' }],
    max_allowed_packet: () => [LIMITS],
    ...changes,
  };
  const mock = mockDatabase(dialect, (text) => Object.entries(answers).find(([part]) => text.includes(part))?.[1]());
  return {
    ...mock,
    access: new Access({ database: mock.database, listen: undefined }, tables),
  };
}

it.each([
  ['read', 'EPIPE', 'failed', 1],
  ['transaction', 'EPIPE', 'failed', 1],
  ['alone', 'EPIPE', 'unknown', 1],
  ['read', '40001', 'failed', 3],
  ['alone', '40001', 'unknown', 3],
  ['transaction', '53100', 'unknown', 1],
] as const)('%s that meets %s has the outcome %s after %i attempts', async (method, code, outcome, attempts) => {
  const { access, settle, sent } = setUp({ UPDATE: () => fail(code) });
  expect(await settle(access[method](undefined, work))).toMatchObject({ code: 'unavailable', outcome });
  expect(sent(/UPDATE/)).toHaveLength(attempts);
});

it.each(['read', 'transaction'] as const)(
  '%s has the outcome that its caller gives for a lost connection',
  async (method) => {
    const { access } = setUp({ UPDATE: () => fail('EPIPE') });
    await expect(access[method](undefined, work, 'unknown')).rejects.toMatchObject({ outcome: 'unknown' });
  },
);

it.each([
  ['28P01', 'unauthorized'],
  ['3D000', 'wrong-server'],
  ['ECONNREFUSED', 'unavailable'],
])('reports %s at connecting as %s', async (state, code) => {
  const database = new Database({ dialect: 'postgres', connect: () => fail(state) });
  await expect(
    new Access({ database, listen: undefined }, tables).read(undefined, work, 'unknown'),
  ).rejects.toMatchObject({ code, outcome: 'failed' });
});

it.each([
  ['CREATE TABLE', '42501', 'no-permission'],
  ['UPDATE', '42501', 'no-permission'],
  ['UPDATE', '22003', '22003'],
])('reports %s that fails with %s as %s', async (text, state, code) => {
  await expect(setUp({ [text]: () => fail(state) }).access.read(undefined, work)).rejects.toMatchObject({ code });
});

it.each([
  ['server_encoding', 'EPIPE'],
  ['UPDATE', '42P01'],
])('prepares once more after %s has failed with %s', async (text, code) => {
  let calls = 0;
  const { access, sent } = setUp({ [text]: () => (calls++ === 0 ? fail(code) : [{ value: 'UTF8' }]) });
  await expect(access.read(undefined, work)).rejects.toThrow(code);
  await access.read(undefined, work);
  await access.read(undefined, work);
  expect(sent(/server_encoding/)).toHaveLength(2);
});

it.each([
  ['true', 0],
  ['false', 1],
])('where the defaults fit (%s), a single statement needs %i durable transactions', async (value, count) => {
  const { access, sent } = setUp({ transaction_isolation: () => [{ value }] });
  await access.alone(undefined, work);
  expect(sent(/= 'read committed' AND NOT \(true AND/)).toHaveLength(1);
  expect(sent(/BEGIN ISOLATION LEVEL READ COMMITTED/)).toHaveLength(count);
  expect(sent(/WHEN true AND .*'synchronous_commit', 'on', true/)).toHaveLength(count);
});

it.each(['COMMIT', 'ROLLBACK'])('restores the settings of MySQL after %s', async (end) => {
  const { access, log, settle } = setUp({ UPDATE: () => end === 'ROLLBACK' && fail(1062) }, 'mysql');
  await settle(access.transaction(undefined, work));
  expect(log.join()).toContain(
    `READ COMMITTED,START TRANSACTION,UPDATE,${end},SET SESSION wait_timeout = @quorate_silence`,
  );
});

it.each([{ bytes: LIMITS.bytes - 1 }, { most: 1000 }, { bytes: undefined }])('refuses MySQL with %o', async (limit) => {
  const { access } = setUp({ max_allowed_packet: () => [{ ...LIMITS, ...limit }] }, 'mysql');
  await expect(access.createTables()).rejects.toMatchObject({ code: 'wrong-server' });
});

it('refuses PostgreSQL with another encoding', async () => {
  await expect(setUp({ server_encoding: () => [{ value: 'LATIN1' }] }).access.createTables()).rejects.toMatchObject({
    code: 'wrong-server',
  });
});

it('does no work that was aborted while its transaction began', async () => {
  const stop = new AbortController();
  const { access, sent, settle } = setUp({ 'BEGIN ISOLATION': () => stop.abort() });
  expect(await settle(access.transaction(stop.signal, work))).toBe(stop.signal.reason);
  expect(sent(/UPDATE/)).toEqual([]);
});

it('creates tables outside the transaction of the user, and works inside it', async () => {
  const { access, sent } = setUp();
  const user = mockDatabase('postgres');
  await access.within(user.query, undefined, work);
  expect([sent(/^CREATE.* a |UPDATE/), user.sent(/^CREATE|UPDATE/)]).toEqual([tables.schema, ['UPDATE']]);
});

it('refuses a transaction of the user once it is closed', async () => {
  const { access, query } = setUp();
  access.close();
  await expect(access.within(query, undefined, work)).rejects.toMatchObject({ code: 'closed' });
});

it('accepts PostgreSQL with the encoding SQL_ASCII', async () => {
  const { access, sent } = setUp({ server_encoding: () => [{ value: 'SQL_ASCII' }] });
  await access.createTables();
  expect(sent(/^CREATE.* a /)).toEqual(tables.schema);
});

it('a transaction that loses its connection at COMMIT has an unknown outcome', async () => {
  const { access } = setUp({ pg_class: () => [{}], BEGIN: () => [], COMMIT: () => fail('EPIPE') });
  await expect(access.transaction(undefined, work)).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
});

it('a single statement that loses its connection before it is sent has failed', async () => {
  const { access } = setUp({
    transaction_isolation: () => [{ value: 'false' }],
    'BEGIN ISOLATION': () => fail('EPIPE'),
  });
  await expect(access.alone(undefined, work)).rejects.toMatchObject({ code: 'unavailable', outcome: 'failed' });
});

it.each([
  ['postgres', { pg_class: () => [{}], 'SELECT name, format': () => fail('25P02') }],
  ['mysql', { quorate_formats: () => fail(1142) }],
] as const)('works in %s without a right on the table of formats', async (dialect, answers) => {
  const { access, sent } = setUp(answers, dialect);
  await access.read(undefined, work);
  expect(sent(/^UPDATE/)).toHaveLength(1);
});

it('does no work if the connection ends while it reads the format', async () => {
  const { access } = setUp({ quorate_formats: () => fail('EPIPE') }, 'mysql');
  await expect(access.read(undefined, work)).rejects.toMatchObject({ code: 'unavailable', outcome: 'failed' });
});

it('reads no format in a MySQL transaction of the user, which would begin its snapshot', async () => {
  const { access, query, sent } = setUp({}, 'mysql');
  await access.within(query, undefined, work);
  expect(sent(/quorate_formats/)).toEqual([]);
});

it.each([
  ['password authentication failed', 'unauthorized'],
  ['no such database', 'wrong-server'],
  ['no more connections allowed', 'unavailable'],
])('reports "%s" of a pooler as %s', async (message, code) => {
  const { access } = setUp({
    server_encoding: () => Promise.reject(Object.assign(new Error(message), { code: '08P01' })),
  });
  await expect(access.createTables()).rejects.toMatchObject({ code });
});
