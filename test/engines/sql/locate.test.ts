import { expect, it } from 'vitest';
import { mysqlDatabase } from '../../../src/engines/sql/drivers.ts';
import { locate, qualifyTables, type Schema } from '../../../src/engines/sql/locate.ts';
import { readPostgresUrl } from '../../../src/engines/sql/postgres-url.ts';
import { TableAccess } from '../../../src/engines/sql/table-access.ts';
import { fail, mockDatabase } from './mock-database.ts';

/** A catalog in which `*` marks a schema with the table `jobs`, `-` one off the path, and `!` a read-only one. */
const catalogOf = (source: string, schemas: string) =>
  schemas.split(' ').map((word, index) => ({
    name: word.replace(/\W/g, ''),
    position: word.includes('-') ? null : index + 1,
    writable: !word.includes('!'),
    tables: word.includes('*') ? 'jobs' : null,
    source,
  })) satisfies Schema[];

const schemaOrRefusal = (locating: ReturnType<typeof locate>): Promise<string> =>
  locating.then(
    ({ qualifier }) => qualifier.slice(1, -2),
    (error: { code: string }) => (error.code === 'invalid-option' ? 'refused' : error.code),
  );

it.each([
  ['default', 'own public', 'own'],
  ['default', 'own public*', 'public'],
  ['default', 'own* public*', 'own'],
  ['default', 'public quorate*-', 'quorate'],
  ['default', 'public* quorate*-', 'public'],
  ['default', 'public staging*-', 'public'],
  ['database', 'own public*', 'public'],
  ['client', 'staging public*- quorate*-', 'staging'],
  ['client', 'staging* public*', 'staging'],
  ['client', 'staging public*', 'refused'],
  ['user', 'staging public quorate*-', 'refused'],
  ['user', 'public extensions quorate*-', 'quorate'],
  ['database user', 'staging! public*', 'public'],
  ['session', 'tenant', 'refused'],
  ['session', 'tenant*', 'tenant'],
  ['session', 'tenant public*', 'public'],
  ['session', 'tenant public quorate*-', 'quorate'],
  ['session', 'tenant public*-', 'refused'],
  ['session', 'tenant* public*-', 'refused'],
  ['session', 'public', 'public'],
])('with a search path from "%s" and the schemas "%s", `locate` gives %s', async (source, schemas, expected) => {
  const locating = locate(mockDatabase('postgres').database, async () => catalogOf(source, schemas), 'jobs');
  expect(await schemaOrRefusal(locating)).toBe(expected);
});

it.each([
  ['Shop', 'shop', [], 'shop'],
  ['shop', 'tenant', [], 'refused'],
  ['shop', 'tenant', ['shop'], 'refused'],
  ['shop', 'tenant', ['tenant', 'shop'], 'refused'],
  ['shop', 'tenant', ['tenant'], 'tenant'],
  [undefined, 'tenant', [], 'refused'],
])(
  'on a MySQL pool for %s that uses %s, with tables in %j, `locate` gives %s',
  async (database, current, copies, expected) => {
    const pool = { getConnection: () => expect.unreachable(), pool: { config: { connectionConfig: { database } } } };
    const query = async (text: string) => (text.includes('DATABASE()') ? [current] : copies).map((name) => ({ name }));
    expect(await schemaOrRefusal(locate(mysqlDatabase(pool), query, 'jobs'))).toBe(expected);
  },
);

it.each([
  ['jobs', 'my-shop', '`my-shop`.'],
  ['jobs', 'a`b', ''],
  ['work.jobs', 'shop', ''],
])('on MySQL, `locate` gives the table %s in the database %s the qualifier "%s"', async (table, name, qualifier) => {
  expect(await locate(mockDatabase('mysql', () => []).database, async () => [{ name }], table)).toMatchObject({
    qualifier,
  });
});

it('`qualifyTables` adds the schema to CREATE TABLE, CREATE INDEX and ALTER TABLE statements', () => {
  const on = (table: string) =>
    ['CREATE TABLE IF NOT EXISTS', 'CREATE INDEX IF NOT EXISTS i ON', 'ALTER TABLE'].map(
      (start) => `${start} ${table}`,
    );
  expect(qualifyTables(on('a'), 's.')).toEqual(on('s.a'));
});

it('`locate` falls back to an unqualified table name only after a permission error', async () => {
  const after = (code: string) => locate(mockDatabase('postgres').database, () => fail(code), 'jobs');
  await expect(after('42501')).resolves.toMatchObject({ qualifier: '' });
  await expect(after('57014')).rejects.toMatchObject({ code: '57014' });
});

/** A `TableAccess` whose sessions are their qualifiers. Each lookup of the schemas takes the next catalog. */
function accessTo(catalogs: Schema[][], schema?: string) {
  const { database, query } = mockDatabase('postgres', (text) => {
    if (text.includes('search_path')) return catalogs.shift();
    return text.includes('quorate_formats') ? [] : [{ value: 'UTF8' }];
  });
  const tables = { what: 'queue', schema: ['CREATE TABLE IF NOT EXISTS jobs (id)'], lastTable: 'jobs' };
  const access = new TableAccess<string>(
    { database, listen: undefined, schema },
    { ...tables, sessionOf: (_, qualifier) => qualifier },
  );
  const echo = async (qualifier: string) => qualifier;
  return {
    access,
    read: () => access.read(undefined, echo),
    join: () => access.inUserTransaction(query, undefined, echo),
  };
}

it.each([
  [undefined, '"one".'],
  ['named', '"named".'],
])('`TableAccess` with the schema %s keeps the qualifier %s when the search path changes', async (schema, expected) => {
  const { access, read, join } = accessTo([catalogOf('client', 'one*'), catalogOf('client', 'two*')], schema);
  const first = await join();
  await access.createTables();
  expect([first, await read(), await join()]).toEqual([expected, expected, expected]);
});

it("`TableAccess` finds its tables on the pool if its first call is in a tenant's transaction", async () => {
  const { join } = accessTo([catalogOf('session', 'tenant public*-'), catalogOf('default', 'public*')]);
  expect(await join()).toBe('"public".');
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

it("`locate` refuses tables in a later schema of a role's search path for one database", async () => {
  const catalog = catalogOf('database user', 'staging public*');
  expect(await schemaOrRefusal(locate(mockDatabase('postgres').database, async () => catalog, 'jobs'))).toBe('refused');
});
