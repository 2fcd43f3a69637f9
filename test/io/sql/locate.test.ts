import { expect, it } from 'vitest';
import { resetWarnings } from '../../../src/base/core/report.ts';
import { TableAccess } from '../../../src/io/sql/table-access.ts';
import { mysqlDatabase } from '../../../src/io/sql/drivers.ts';
import { locate, qualifyTables } from '../../../src/io/sql/locate.ts';
import { registerPool } from '../../../src/io/sql/pools.ts';
import { readPostgresUrl } from '../../../src/io/sql/postgres-url.ts';
import { SqlSession } from '../../../src/io/sql/session.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { fail, mockDatabase } from './mock-database.ts';

it.each([
  [{}, 'own', false, 0],
  [{ visible: 'own' }, 'own', false, 0],
  [{ visible: 'own', other: 'public' }, 'own', true, 0],
  [{ visible: 'public', other: 'public' }, 'own', true, 1],
  [{ visible: 'public', other: 'public', writable: false }, 'public', false, 0],
  [{ visible: 'public', other: 'public', switched: true }, 'public', false, 1],
  [{ visible: 'own', switched: true }, 'own', true, 0],
  [{ visible: 'own', other: 'public', switched: true }, 'own', true, 1],
  [{ switched: true }, 'own', true, 1],
])('`locate` resolves the PostgreSQL search path %j to the schema %s', async (row, schema, mayVary, warned) => {
  resetWarnings();
  const warnings = catchWarnings();
  const location = await locate(
    mockDatabase('postgres', () => []).database,
    async () => [{ first: 'own', writable: true, ...row }],
    'jobs',
  );
  expect([location, warnings.length]).toMatchObject([{ qualifier: `"${schema}".`, mayVary }, warned]);
});

it.each([
  ['jobs', 'my-shop', '`my-shop`.'],
  ['jobs', 'a`b', ''],
  ['work.jobs', 'shop', ''],
])('on MySQL, `locate` gives the table %s in the database %s the qualifier "%s"', async (table, name, qualifier) => {
  expect(await locate(mockDatabase('mysql', () => []).database, async () => [{ name }], table)).toMatchObject({
    qualifier,
  });
});

it.each([
  ['shop', 'tenant', 1],
  ['Shop', 'shop', 0],
  [undefined, 'tenant', 0],
])('a MySQL pool configured for %s whose connection uses %s emits %i warnings', async (database, name, warned) => {
  resetWarnings();
  const warnings = catchWarnings();
  const pool = { getConnection: () => expect.unreachable(), pool: { config: { connectionConfig: { database } } } };
  await locate(mysqlDatabase(pool), async () => [{ name }], 'jobs');
  expect(warnings).toHaveLength(warned);
});

it('`qualifyTables` adds the schema to CREATE TABLE, CREATE INDEX and ALTER TABLE statements', () => {
  const on = (table: string) =>
    ['CREATE TABLE IF NOT EXISTS', 'CREATE INDEX IF NOT EXISTS i ON', 'ALTER TABLE'].map(
      (start) => `${start} ${table}`,
    );
  expect(qualifyTables(on('a'), { qualifier: 's.', mayVary: false })).toEqual(on('s.a'));
});

it.each([
  [{}, undefined, ['"one".q_a', '"one".q_a', '"one".q_a']],
  [{ other: 'tenant' }, undefined, ['"one".q_a', '"one".q_a', 'q_a']],
  [{}, 'url', ['"url".q_a', '"url".q_a', '"url".q_a']],
])('with search path %j and schema %s, `TableAccess` queries the tables %j', async (more, schema, names) => {
  const paths = ['one', 'two'].map((first) => ({ first, visible: first, ...more }));
  const { database, query, sent } = mockDatabase('postgres', (text) => {
    if (text.includes('search_path')) return [paths.shift()];
    return text.includes('format >') ? [] : [{ value: 'UTF8' }];
  });
  const connections = { database, listen: undefined, schema };
  const tables = { what: 'queue', schema: ['CREATE TABLE IF NOT EXISTS q_a (id)'], lastTable: 'q_a' };
  const open = () =>
    new TableAccess(connections, { ...tables, sessionOf: (...given) => new SqlSession('postgres', 'q', ...given) });
  const work = (session: SqlSession<string>) => session.run`${session.table('a')}`;
  await open().read(undefined, work);
  await open().read(undefined, work);
  await open().inUserTransaction(query, undefined, work);
  expect(sent(/q_a$/)).toEqual(names);
});

it.each([
  ['', '', undefined],
  ['?schema=public', '', undefined],
  ['?sslmode=require&schema=Shop&pgbouncer=true&a=%20&connection_limit=5', '?sslmode=require&a=%20', 'Shop'],
])('parses a PostgreSQL URL with the query string "%s"', (given, kept, schema) => {
  expect(readPostgresUrl(`postgres://a,b/db${given}`)).toEqual({ url: `postgres://a,b/db${kept}`, schema });
});

it('`readPostgresUrl` rejects a schema name that would need escaping', () => {
  expect(() => readPostgresUrl('postgres://a/db?schema=a"b')).toThrow(/schema in the url/);
});

it.each([
  [[], {}, '"public".q_a'],
  [[], { listeners: () => [] }, '"public".q_a'],
  [[], { listeners: () => [() => {}] }, '"a".q_a'],
  [[], { options: { onConnect() {} } }, '"a".q_a'],
  [['a', 'a'], {}, '"a".q_a'],
  [['a', 'b', 'b'], {}, 'q_a'],
])(
  'after `createTables` in the tenant schemas %j on pool %o, `TableAccess` queries %s',
  async (tenants, pool, name) => {
    catchWarnings();
    const path = { first: 'a', visible: 'public', writable: true, switched: true };
    const { database, sent } = mockDatabase('postgres', (text) => {
      if (text.includes('search_path')) return [path];
      return text.includes('format >') ? [] : [{ value: 'UTF8' }];
    });
    const access = new TableAccess(
      { database: registerPool(pool, database, undefined), listen: undefined },
      {
        what: 'queue',
        schema: ['CREATE TABLE IF NOT EXISTS q_a (id)'],
        lastTable: 'q_a',
        sessionOf: (...given) => new SqlSession<string>('postgres', 'q', ...given),
      },
    );
    for (const tenant of tenants) {
      path.first = tenant;
      await access.createTables();
    }
    await access.read(undefined, (session) => session.run`${session.table('a')}`);
    expect(sent(/q_a$/)).toEqual([name]);
  },
);

it('`locate` falls back to an unqualified table name only after a permission error', async () => {
  const after = (code: string) => locate(mockDatabase('postgres').database, () => fail(code), 'jobs');
  await expect(after('42501')).resolves.toMatchObject({ qualifier: '' });
  await expect(after('57014')).rejects.toMatchObject({ code: '57014' });
});

it('`locate` sets `followsSession` for a schema chosen on connect only if another schema also has the table', async () => {
  catchWarnings();
  const row = { first: 'own', visible: 'own', writable: true, switched: true };
  const follows = async (other: string | null) =>
    (await locate(mockDatabase('postgres').database, async () => [{ ...row, other }], 'jobs', true)).followsSession;
  expect([await follows(null), await follows('tenant')]).toEqual([undefined, true]);
});

it('`locate` sets `followsSession` on a custom MySQL pool only if another database also has the table', async () => {
  const follows = async (...names: string[]) =>
    (await locate(mockDatabase('mysql').database, async () => names.map((name) => ({ name })), 'jobs')).followsSession;
  expect([await follows('own'), await follows('own', 'tenant')]).toEqual([undefined, true]);
});

it('`locate` keeps using a table that the search path inherits from another schema', async () => {
  const row = { first: 'own', writable: true, visible: 'public', other: 'public', inherited: 'public' };
  expect(await locate(mockDatabase('postgres').database, async () => [row], 'jobs')).toEqual({
    qualifier: '"public".',
    mayVary: false,
  });
});

it('`locate` sets `followsSession` on MySQL only if the connection uses a database other than the configured one', async () => {
  catchWarnings();
  const pool = {
    getConnection: () => expect.unreachable(),
    pool: { config: { connectionConfig: { database: 'shop' } } },
  };
  const follows = async (name: string) =>
    (await locate(mysqlDatabase(pool), async () => [{ name }], 'jobs')).followsSession;
  expect([await follows('shop'), await follows('tenant')]).toEqual([undefined, true]);
});

it("after `createTables`, `TableAccess` still switches to the session's schema if that schema has the tables", async () => {
  const current = [[], [{ name: 'b' }], []];
  const { database } = mockDatabase('postgres', (text) => {
    if (text.includes('search_path')) return [{ first: 'a', visible: 'a', writable: true, switched: true }];
    if (text.includes('schemaname::text')) return current.shift();
    return text.includes('format >') ? [] : [{ value: 'UTF8' }];
  });
  const tables = { what: 'queue', schema: ['CREATE TABLE IF NOT EXISTS q_a (id)'], lastTable: 'q_a' };
  const access = new TableAccess<string>(
    { database, listen: undefined },
    { ...tables, sessionOf: (_, qualifier) => qualifier },
  );
  const used = () => access.read(undefined, async (qualifier) => qualifier);
  await used();
  await access.createTables();
  expect([await used(), await used()]).toEqual(['"b".', '"a".']);
});
