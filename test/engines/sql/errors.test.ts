import { expect, it } from 'vitest';
import {
  classifySqlError,
  fullReasonOf,
  isForbidden,
  isLockedByBranch,
  isLockTimeout,
  isPermanent,
  isRefusedLogin,
  LOCKED_BY_BRANCH,
  preparedFaultOf,
} from '../../../src/engines/sql/errors.ts';
import { statement } from '../../../src/engines/sql/statement.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { BranchFence, Database } from '../../../src/entries/transaction.ts';

const error = (fields: object, message = ''): Error => Object.assign(new Error(message), fields);

it('a connection error is wrapped only once when one `Database` wraps another', async () => {
  const below = new Database({ dialect: 'postgres', connect: () => Promise.reject(error({}, 'refused')) });
  const above = new Database({ dialect: 'postgres', connect: () => below.connection(() => expect.unreachable()) });
  await expect(above.transaction(() => null)).rejects.toThrow(/^the database cannot be reached: refused; try again$/);
});

it.each<[string, Error]>([
  ['a lost connection', error({ code: 'ECONNRESET' })],
  ['a deadlock', error({ code: '40P01' })],
  ['a read-only server', error({ code: '25006' })],
  ['a prepared statement name clash behind a pooler', error({ code: '42P05' })],
  ['a MySQL connection limit', error({ code: 'ER_USER_LIMIT_REACHED', errno: 1226, sqlState: '42000' })],
  ['a busy SQLite database', error({ code: 'SQLITE_BUSY' })],
  [
    'a transaction that another statement left open in SQLite',
    error({ code: 'SQLITE_ERROR' }, 'cannot start a transaction within a transaction'),
  ],
  ['a pooler without a free connection', error({ code: '08P01', severity: 'FATAL' })],
  ['a cached plan invalidated by a migration', error({ code: '0A000', routine: 'RevalidateCachedQuery' })],
  ['a numeric error code from another service', error({ code: 21211 })],
  ['an error without a code', new Error('socket hang up')],
])('`isPermanent` returns false for %s', (_, found) => {
  expect(isPermanent(found)).toBe(false);
});

it('a write to a read-only SQLite file is classified as a permanent error', () => {
  expect(isPermanent(error({ code: 'SQLITE_READONLY' }))).toBe(true);
  expect(isPermanent(error({ code: 'ERR_SQLITE_ERROR', errcode: 8 }))).toBe(true);
});

const wrapInOrmError = (cause: Error): Error => new Error(`Failed query: UPDATE ${'x'.repeat(2000)}`, { cause });

it.each([
  [{ code: '40P01' }, 'conflict', false],
  [{ errno: 1213, sqlState: '40001' }, 'conflict', false],
  [{ code: '23505' }, 'duplicate', true],
  [{ errno: 1146, sqlState: '42S02' }, 'missing', true],
  [{ code: '23514' }, 'other', true],
  [{ errno: 3819, sqlState: 'HY000' }, 'other', true],
  [{ code: '57P01' }, 'lost', false],
])('the SQL error %o keeps its classification when an ORM wraps it twice', (fields, fault, permanent) => {
  for (const found of [error(fields), wrapInOrmError(wrapInOrmError(error(fields)))])
    expect([classifySqlError(found), isPermanent(found)]).toEqual([fault, permanent]);
});

it('SQL error classification ignores the `cause` of a `QuorateError`', () => {
  const timeout = new QuorateError('lock-timeout', 'it waited too long', { cause: error({ code: '55P03' }) });
  expect([classifySqlError(timeout), classifySqlError(wrapInOrmError(timeout))]).toEqual(['other', 'other']);
});

it("`fullReasonOf` includes the database's message exactly once, even for a long statement", () => {
  const refused = error({ code: '23514' }, 'violates check constraint');
  expect(fullReasonOf(wrapInOrmError(refused)).slice(0, 1000)).toMatch(/^Failed query: .*: violates check constraint$/);
  expect(fullReasonOf(new Error(`no: ${refused.message}`, { cause: refused }))).toBe('no: violates check constraint');
});

it.each([
  ['no-permission', { code: '42501' }],
  ['no-permission', { errno: 1142 }],
  ['missing-table', { code: '42P01' }],
])('`BranchFence.enter` rejects with %s when an ORM query fails with %o', async (code, fields) => {
  const database = new Database({ dialect: 'postgres', connect: () => expect.unreachable() });
  const fence = new BranchFence(database, { table: 'shop.fence' });
  const query = () => Promise.reject(wrapInOrmError(error(fields, 'the words of the database')));
  await expect(fence.enter(query, { transaction: 't1', branch: 'a', operation: 'run' })).rejects.toMatchObject({
    code,
    message: expect.stringContaining('the words of the database') as string,
  });
});

it("`classifySqlError` ignores parameter values quoted in an ORM's error message", () => {
  const quoting = new Error('Failed query: INSERT\nparams: connection lost', { cause: error({ code: '22P02' }) });
  expect(classifySqlError(quoting)).toBe('other');
});

it('`statement` treats $1 as a placeholder only outside identifiers and quotes', async () => {
  const text = 'SELECT over_$100, `$3`, "$4", \'$5\' WHERE a = $2 AND b=$1';
  const rows = await statement('mysql', text)((written, values) => [{ written, values }], 'one', 'two');
  expect(rows).toEqual([{ written: text.replace('$2 AND b=$1', '? AND b=?'), values: ['two', 'one'] }]);
});

it('the error for a missing MySQL server public key suggests checking the connection settings', async () => {
  const refusal = Object.assign(new Error('no key'), { code: 'PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED', fatal: true });
  const database = new Database({ dialect: 'mysql', connect: () => Promise.reject(refusal) });
  await expect(database.transaction(() => null)).rejects.toThrow(/check host, user, password and database/);
});

it('`Database` discards a connection after MySQL rejects a write as read-only', async () => {
  const message = 'The MySQL server is running with the --read-only option so it cannot execute this statement';
  const released: boolean[] = [];
  const query = () => Promise.reject(Object.assign(new Error(message), { errno: 1290 }));
  const connect = () => ({ query, release: (isBroken: boolean) => released.push(isBroken) });
  const writing = new Database({ dialect: 'mysql', connect }).connection((run) => run('INSERT'));
  await expect(writing).rejects.toMatchObject({ code: 'database-unavailable' });
  expect(released).toEqual([true]);
});

it.each([
  ['conflict', ['40001', '55P03'], [1205, 1020, 1614, 3572]],
  ['duplicate', ['42P07', '42701', '42710'], [1050, 1060, 1062]],
  ['missing', ['42703'], [1054]],
  ['lost', ['25006', '25P03', '25P04', '57P02', '57P03', '57P04', '57P05'], [1053, 1927, 1792, 1836, 4031]],
  ['lost', ['08006', 'ETIMEDOUT', 'PROTOCOL_CONNECTION_LOST', 'ER_SOCKET_TIMEOUT', 'CONNECTION_CLOSED'], []],
  ['other', ['57014'], [1290]],
])(
  '`classifySqlError` returns %s for codes %j and errnos %j, even when Prisma wraps the error',
  (fault, codes, numbers) => {
    for (const code of codes) expect(classifySqlError(error({ code }))).toBe(fault);
    for (const errno of numbers) expect(classifySqlError(error({ errno }))).toBe(fault);
    for (const code of [...codes, ...numbers]) {
      const driverAdapterError = error({ cause: { originalCode: `${code}` } });
      expect(classifySqlError(driverAdapterError)).toBe(fault);
      expect(classifySqlError(error({ code: 'P2010', meta: { driverAdapterError } }))).toBe(fault);
    }
  },
);

it.each([
  [{ code: 'ERR_SQLITE_ERROR', errcode: 517 }, 'database is locked', 'conflict', false],
  [{ code: 'ERR_SQLITE_ERROR', errcode: 6 }, 'database table is locked', 'conflict', false],
  [{ code: 'ERR_SQLITE_ERROR', errcode: 1811 }, LOCKED_BY_BRANCH, 'conflict', false],
  [{ code: 'ERR_SQLITE_ERROR', errcode: 1555 }, '', 'duplicate', true],
  [{ code: 'ERR_SQLITE_ERROR', errcode: 2067 }, '', 'duplicate', true],
  [{ code: 'ERR_SQLITE_ERROR', errcode: 1 }, 'duplicate column name: a', 'duplicate', true],
  [{ code: 'ERR_SQLITE_ERROR', errcode: 13 }, 'database or disk is full', 'other', false],
  [{ code: 'SQLITE_CONSTRAINT' }, 'UNIQUE constraint failed: a.id', 'duplicate', true],
  [{ code: 'SQLITE_CONSTRAINT' }, 'CHECK constraint failed: id', 'other', true],
  [{ code: '08P01', routine: 'exec_bind_message', severity: 'ERROR' }, '', 'other', true],
  [{ code: '08P01', routine: 'PostgresMain', severity: 'FATAL' }, '', 'lost', false],
  [{ code: '08P01', severity: 'ERROR' }, '', 'lost', false],
  [{ code: 'UNDEFINED_VALUE' }, '', 'other', true],
  [{ fatal: true }, '', 'lost', false],
  [{}, 'Query read timeout', 'lost', false],
])('the SQL error %o with the message %j is classified as %s (permanent: %s)', (fields, message, fault, permanent) => {
  const found = error(fields, message);
  expect([classifySqlError(found), isPermanent(found)]).toEqual([fault, permanent]);
});

it.each([
  [isForbidden, { code: 'SQLITE_READONLY' }, { code: 'SQLITE_BUSY' }],
  [isForbidden, { code: 'ERR_SQLITE_ERROR', errcode: 8 }, { code: 'ERR_SQLITE_ERROR', errcode: 5 }],
  [isForbidden, { errno: 1143 }, { errno: 1146 }],
  [isRefusedLogin, { code: 'ER_ACCESS_DENIED_ERROR', sqlState: '28000' }, { sqlState: '08004' }],
  [isLockTimeout, { errno: 1205 }, { errno: 1213 }],
  [isLockTimeout, { code: '55P03' }, { code: '40P01' }],
  [isLockedByBranch, { code: '55P03', message: LOCKED_BY_BRANCH }, { code: '55P03' }],
])('the predicate %o matches the ORM-wrapped error %o, but not %o', (holds, yes, no) => {
  expect([yes, no].map((fields) => holds(wrapInOrmError(error(fields))))).toEqual([true, false]);
});

it('prepared transaction errors from PostgreSQL and MySQL are classified correctly', () => {
  expect(['42704', '55000', '53200'].map((code) => preparedFaultOf({ code }))).toEqual(['absent', 'not-now', 'full']);
  const ofMysql = [1397, 1402, 1440].map((errno) => preparedFaultOf({ errno, code: 'ER_XA' }));
  expect(ofMysql).toEqual(['absent', 'rolled-back', 'exists']);
});
