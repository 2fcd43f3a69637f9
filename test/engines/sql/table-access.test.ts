import { expect, it } from 'vitest';
import { Database, type SqlDialect } from '../../../src/engines/sql/database.ts';
import type { DriverQuery } from '../../../src/engines/sql/query.ts';
import { statement } from '../../../src/engines/sql/statement.ts';
import { TableAccess } from '../../../src/engines/sql/table-access.ts';
import { inAppSchema } from '../../../src/engines/sql/table.ts';
import { fail, mockDatabase } from './mock-database.ts';

const LIMITS = { bytes: 16 * 1024 ** 2, most: 2 ** 31 - 1 };
const tables = {
  what: 'queue',
  schema: ['CREATE TABLE IF NOT EXISTS a (id)'],
  lastTable: 'a',
  sessionOf: (query: DriverQuery) => query,
};
const work = (query: DriverQuery) => statement('postgres', 'UPDATE')(query);

/** @param changes - mock results, keyed by a substring of the statement */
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
    access: new TableAccess({ database: mock.database, listen: undefined }, tables),
  };
}

it.each([
  ['read', 'EPIPE', 'failed', 1],
  ['transaction', 'EPIPE', 'failed', 1],
  ['autocommit', 'EPIPE', 'unknown', 1],
  ['read', '40001', 'failed', 3],
  ['autocommit', '40001', 'unknown', 3],
  ['transaction', '53100', 'unknown', 1],
] as const)(
  '%s() that fails with %s rejects with outcome %s after %i attempts',
  async (method, code, outcome, attempts) => {
    const { access, settle, sent } = setUp({ UPDATE: () => fail(code) });
    expect(await settle(access[method](undefined, work))).toMatchObject({ code: 'unavailable', outcome });
    expect(sent(/UPDATE/)).toHaveLength(attempts);
  },
);

it.each(['read', 'transaction'] as const)(
  '%s() reports the caller-specified outcome when the connection is lost',
  async (method) => {
    const { access } = setUp({ UPDATE: () => fail('EPIPE') });
    await expect(access[method](undefined, work, 'unknown')).rejects.toMatchObject({ outcome: 'unknown' });
  },
);

it.each([
  ['28P01', 'unauthorized'],
  ['3D000', 'wrong-server'],
  ['ECONNREFUSED', 'unavailable'],
])('`TableAccess` reports the connection error %s as %s', async (state, code) => {
  const database = new Database({ dialect: 'postgres', connect: () => fail(state) });
  await expect(
    new TableAccess({ database, listen: undefined }, tables).read(undefined, work, 'unknown'),
  ).rejects.toMatchObject({ code, outcome: 'failed' });
});

it.each([
  ['CREATE TABLE', '42501', 'no-permission'],
  ['UPDATE', '42501', 'no-permission'],
  ['UPDATE', '22003', '22003'],
])('when %s fails with SQLSTATE %s, `TableAccess.read` rejects with the code %s', async (text, state, code) => {
  await expect(setUp({ [text]: () => fail(state) }).access.read(undefined, work)).rejects.toMatchObject({ code });
});

it.each([
  ['server_encoding', 'EPIPE'],
  ['UPDATE', '42P01'],
])('`TableAccess` initializes again on the next call after %s fails with %s', async (text, code) => {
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
])('`TableAccess.autocommit` (safe server defaults: %s) opens %i explicit transactions', async (value, count) => {
  const { access, sent } = setUp({ transaction_isolation: () => [{ value }] });
  await access.autocommit(undefined, work);
  expect(sent(/= 'read committed' AND NOT .*synchronous_commit/)).toHaveLength(1);
  expect(sent(/BEGIN ISOLATION LEVEL READ COMMITTED/)).toHaveLength(count);
  expect(sent(/WHEN .*'synchronous_commit', 'on', true/)).toHaveLength(count);
});

it.each(['COMMIT', 'ROLLBACK'])('`TableAccess` restores MySQL session settings after %s', async (end) => {
  const { access, log, settle } = setUp({ UPDATE: () => end === 'ROLLBACK' && fail(1062) }, 'mysql');
  await settle(access.transaction(undefined, work));
  expect(log.join()).toContain(
    `READ COMMITTED,START TRANSACTION,UPDATE,${end},SET SESSION wait_timeout = @quorate_silence`,
  );
});

it.each([{ bytes: LIMITS.bytes - 1 }, { most: 1000 }, { bytes: undefined }])(
  'rejects a MySQL server with the insufficient limit %o',
  async (limit) => {
    const { access } = setUp({ max_allowed_packet: () => [{ ...LIMITS, ...limit }] }, 'mysql');
    await expect(access.createTables()).rejects.toMatchObject({ code: 'wrong-server' });
  },
);

it('`TableAccess` rejects a PostgreSQL database with an unsupported encoding', async () => {
  await expect(setUp({ server_encoding: () => [{ value: 'LATIN1' }] }).access.createTables()).rejects.toMatchObject({
    code: 'wrong-server',
  });
});

it("`TableAccess` skips a transaction's callback if the signal aborts during BEGIN", async () => {
  const stop = new AbortController();
  const { access, sent, settle } = setUp({ 'BEGIN ISOLATION': () => stop.abort() });
  expect(await settle(access.transaction(stop.signal, work))).toBe(stop.signal.reason);
  expect(sent(/UPDATE/)).toEqual([]);
});

it("`inUserTransaction` runs statements in the user's transaction, but creates tables outside it", async () => {
  const { access, sent } = setUp();
  const user = mockDatabase('postgres');
  await access.inUserTransaction(user.query, undefined, work);
  expect([sent(/^CREATE.* a |UPDATE/), user.sent(/^CREATE|UPDATE/)]).toEqual([tables.schema, ['UPDATE']]);
});

it('`TableAccess.within` rejects after `close`', async () => {
  const { access, query } = setUp();
  access.close();
  await expect(access.inUserTransaction(query, undefined, work)).rejects.toMatchObject({ code: 'closed' });
});

it('`TableAccess` accepts a PostgreSQL database with the encoding SQL_ASCII', async () => {
  const { access, sent } = setUp({ server_encoding: () => [{ value: 'SQL_ASCII' }] });
  await access.createTables();
  expect(sent(/^CREATE.* a /)).toEqual(tables.schema);
});

it('a transaction that loses its connection at COMMIT has an unknown outcome', async () => {
  const { access } = setUp({ pg_class: () => [{}], BEGIN: () => [], COMMIT: () => fail('EPIPE') });
  await expect(access.transaction(undefined, work)).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
});

it('`TableAccess.autocommit` reports the outcome `failed` if the connection is lost at BEGIN', async () => {
  const { access } = setUp({
    transaction_isolation: () => [{ value: 'false' }],
    'BEGIN ISOLATION': () => fail('EPIPE'),
  });
  await expect(access.autocommit(undefined, work)).rejects.toMatchObject({ code: 'unavailable', outcome: 'failed' });
});

it.each([
  ['postgres', { pg_class: () => [{}], 'SELECT name, format': () => fail('25P02') }],
  ['mysql', { quorate_formats: () => fail(1142) }],
] as const)(
  '`TableAccess` works on %s without permission to read the format version table',
  async (dialect, answers) => {
    const { access, sent } = setUp(answers, dialect);
    await access.read(undefined, work);
    expect(sent(/^UPDATE/)).toHaveLength(1);
  },
);

it('a `TableAccess` call fails if the connection is lost while checking the table format', async () => {
  const { access } = setUp({ quorate_formats: () => fail('EPIPE') }, 'mysql');
  await expect(access.read(undefined, work)).rejects.toMatchObject({ code: 'unavailable', outcome: 'failed' });
});

it('`inUserTransaction` skips the table format check on MySQL', async () => {
  const { access, query, sent } = setUp({}, 'mysql');
  await access.inUserTransaction(query, undefined, work);
  expect(sent(/quorate_formats/)).toEqual([]);
});

it.each([
  ['password authentication failed', 'unauthorized'],
  ['no such database', 'wrong-server'],
  ['no more connections allowed', 'unavailable'],
])('`TableAccess` reports the connection pooler error "%s" as %s', async (message, code) => {
  const { access } = setUp({
    server_encoding: () => Promise.reject(Object.assign(new Error(message), { code: '08P01' })),
  });
  await expect(access.createTables()).rejects.toMatchObject({ code });
});

it('the schema of an app qualifies only table names without a schema', () => {
  const { database } = mockDatabase('postgres');
  database.qualifier = '"app".';
  expect(['outbox', 'own.outbox'].map((name) => inAppSchema(database, name))).toEqual(['"app".outbox', 'own.outbox']);
});

it('a connection lost while creating tables is reported as `unavailable`', async () => {
  await expect(setUp({ 'CREATE TABLE': () => fail('EPIPE') }).access.createTables()).rejects.toMatchObject({
    code: 'unavailable',
  });
});
