import { expect, it, vi } from 'vitest';
import { processWarner, Reporter } from '../../../src/core/report.ts';
import { Database } from '../../../src/engines/sql/database.ts';
import {
  findSchema,
  parseTableNaming,
  prepareLayout,
  type TableNaming,
} from '../../../src/services/app/node/layout.ts';
import { readAppUrl } from '../../../src/services/app/node/location.ts';

/** Schemas in the order of the search path. Each has a list of app parts, and of the flags that `setUp` reads. */
type Catalog = Record<string, string>;

const APP = 'jobs streams transactions';
const FULL = `${APP} store`;
const NAMING: TableNaming = { schema: undefined, prefix: undefined };

const TABLES: Record<string, string> = {
  jobs: 'quorate_jobs_jobs',
  streams: 'quorate_stream_records',
  transactions: 'quorate_transactions',
  store: 'quorate_store_head',
};

/**
 * A fake PostgreSQL. A schema with `functions` has a store of `connectPostgres`, one with `own` has the user's tables,
 * and a `hidden` one is off the search path. `configured` marks a connection's own path, and `role` a role named quorate.
 */
function setUp(initial: Catalog, naming: Partial<TableNaming> = {}) {
  const [catalog, log, onLock] = [{ ...initial }, vi.fn(), vi.fn()];
  const rowOf = ([name, words]: [string, string], position: number) => ({
    name,
    position: words.includes('hidden') ? null : position + 1,
    writable: !words.includes('read-only'),
    source: words.includes('configured') ? 'client' : 'default',
    store: words.includes('functions'),
    comment: null,
    tables: words.replace(/\w+/g, (word) => TABLES[word] ?? ''),
  });
  const query = (text: string, [name]: unknown[]) => {
    if (text.includes('AS position')) return Object.entries(catalog).map(rowOf);
    if (text.startsWith('SELECT 1 WHERE'))
      return Object.values(catalog).join().includes('role') || catalog[name as string]?.includes('own') ? [] : [{}];
    if (text.includes("hashtext('quorate app')")) onLock();
    if (text.includes('CREATE SCHEMA')) catalog['quorate'] = text.startsWith('DO') ? 'hidden functions' : 'hidden';
    const created = /^CREATE TABLE.* "(\w+)"\.quorate_store_head/.exec(text)?.[1];
    if (created !== undefined) catalog[created] += ' store';
    return [];
  };
  const database = new Database({ dialect: 'postgres', connect: () => ({ query, release() {} }) });
  return {
    catalog,
    log,
    onLock,
    database,
    prepare: () => prepareLayout(database, { ...NAMING, ...naming }, new Reporter({ log })),
  };
}

type Case<Result> = [condition: string, result: Result, catalog: Catalog, naming?: Partial<TableNaming>];
const STORE = { quorate: 'hidden functions' };

it.for<Case<string>>([
  ['the setup is the default', 'quorate', { public: '' }],
  ['a role is named quorate', 'public', { public: 'role' }],
  ['its connection has a search path', 'a', { a: 'configured', public: '' }],
  ['the schema quorate has another use', 'public', { public: '', quorate: 'hidden own read-only' }],
  ['its other tables are in a read-only schema', 'quorate', { a: `${APP} read-only` }],
  ['a store schema is unused', 'quorate', { a: 'configured', b: `${FULL} hidden`, ...STORE }],
  [
    'a store schema belongs to another app',
    'a',
    { a: 'configured', b: `${FULL} hidden`, c: `${APP} hidden`, ...STORE },
  ],
  ['it already shares a store schema', 'quorate', { a: APP, b: APP, ...STORE }],
  ['it has store tables beside a store schema', 'a', { a: FULL, ...STORE }],
])("if %s, an app's store is in the schema %s", async ([, expected, initial, naming]) => {
  const { prepare, catalog } = setUp(initial, naming);
  const { hasStoreSchema, schemaOf } = await prepare();
  expect(hasStoreSchema ? 'quorate' : schemaOf('store')).toBe(expected);
  expect(catalog[expected]).toMatch(/store|functions/);
});

it.for<Case<string>>([
  ['it is new', 'quorate quorate', { public: '' }],
  ['it is new, and adopts a store', 'quorate quorate', { public: '', ...STORE }],
  ['it is new, and a role is named quorate', 'public public', { public: 'role' }],
  ['only its streams exist', 'public public', { public: 'streams' }],
  ['its jobs are in a later schema', 'b b', { a: '', b: FULL }],
  ['another app has named the schema quorate', 'public public', { public: FULL, quorate: `${FULL} hidden` }],
  ['its schema is read-only', 'a b', { a: 'jobs store read-only', off: 'streams hidden', b: 'streams' }],
  ['it names a schema', 'b b', { a: FULL, public: FULL, b: 'hidden' }, { schema: 'b' }],
  ['it names a read-only schema', 'b public', { a: FULL, public: FULL, b: 'jobs read-only' }, { schema: 'b' }],
  ['a store schema precedes it', 'b b', { quorate: 'functions', a: '', b: APP }],
  ['there is only a store schema', 'quorate quorate', { quorate: 'functions', a: '' }],
  ['the store schema has jobs', 'quorate quorate', { quorate: `functions ${APP}`, a: APP }],
  ['it names the store schema', 'quorate quorate', { quorate: 'functions', public: APP }, { schema: 'quorate' }],
])("if %s, an app's jobs and streams are in the schemas %s", async ([, expected, catalog, naming]) => {
  const { schemaOf } = await setUp(catalog, naming).prepare();
  expect(`${schemaOf('jobs')} ${schemaOf('streams')}`).toBe(expected);
});

it.for<Case<number>>([
  ['its store schema shadows its older tables', 1, { quorate: `${FULL} functions`, b: FULL }],
  ['it exists beside a separate app', 0, { a: FULL, b: APP }],
  ['it is created beside an app off the search path', 0, { a: '', b: `${FULL} hidden` }],
  ['it is created in a named schema', 0, { a: '', b: FULL }, { schema: 'a' }],
  ['it shares the default store schema', 1, { a: APP, b: APP, ...STORE }],
  ['it shares a named store schema', 0, { a: APP, b: APP, ...STORE }, { prefix: 'quorate' }],
  ['no other app uses its store schema', 0, { a: APP, b: FULL, ...STORE }],
])('if %s, an app logs %i warnings', async ([, count, catalog, naming]) => {
  const { prepare, log } = setUp(catalog, naming);
  await prepare();
  expect(log).toHaveBeenCalledTimes(count);
});

it.for<Case<string>>([
  ['its schema is empty and read-only', 'no-permission', { public: 'read-only role' }],
  ['its own search path has an app in a later schema', 'invalid-option', { a: 'configured', b: FULL }],
  [
    'tables on the path would hide the app in quorate',
    'invalid-option',
    { public: 'streams', quorate: `${APP} hidden functions` },
  ],
  ['its schema is missing', 'wrong-server', { public: '' }, { schema: 'typo' }],
  ['the search path is empty', 'wrong-server', { public: 'hidden' }],
])('if %s, an app fails with %s', async ([, code, catalog, naming]) => {
  await expect(setUp(catalog, naming).prepare()).rejects.toMatchObject({ code });
});

it.each([false, true])('an app uses a store that is created concurrently (duplicate error: %s)', async (fails) => {
  const { prepare, catalog, onLock } = setUp({ public: '' });
  onLock.mockImplementation(() => {
    Object.assign(catalog, STORE);
    if (fails) throw Object.assign(new Error('exists'), { code: '42P07' });
  });
  expect((await prepare()).hasStoreSchema).toBe(true);
});

it('an app takes no lock if its store exists', async () => {
  const { prepare, onLock } = setUp({ public: FULL });
  await prepare();
  expect(onLock).not.toHaveBeenCalled();
});

it('`findSchema` creates nothing for an app that does not exist', async () => {
  const { database, catalog } = setUp({ a: '' });
  expect([await database.connection((query) => findSchema(database, query, NAMING)), catalog]).toEqual([
    'a',
    { a: '' },
  ]);
});

it.each([
  ['mysql', undefined, 'current'],
  ['mysql', 'named', 'named'],
  ['sqlite', 'named', undefined],
] as const)('an app on %s with the schema option %s uses the schema %s', async (dialect, schema, expected) => {
  const database = new Database({ dialect, connect: () => ({ query: () => [{ name: 'current' }], release() {} }) });
  const { schemaOf, hasStoreSchema } = await prepareLayout(database, { ...NAMING, schema }, processWarner);
  expect([schemaOf('jobs'), hasStoreSchema]).toEqual([expected, false]);
});

it.each([
  ['postgres://db/shop?schema=a&prefix=p', 'a'],
  ['postgres://db/shop?schema=a&prefix=public.p', 'public'],
  ['mysql://db/shop?prefix=a.p', 'a'],
  ['mysql://db/shop?schema=a&prefix=p', undefined],
])('the URL %s names the schema %s', async (url, schema) => {
  expect(parseTableNaming((await readAppUrl(url)) as never)).toEqual({ schema, prefix: 'p' });
});
