import { expect, it, vi } from 'vitest';
import { Database } from '../../../src/io/sql/database.ts';
import {
  findSchema,
  parseTableNaming,
  prepareLayout,
  type TableNaming,
} from '../../../src/services/app/node/layout.ts';

/** Schemas in the order of the search path. Each has a list of app parts, and of the flags that `setUp` reads. */
type Catalog = Record<string, string>;

const APP = 'jobs streams transactions';
const FULL = `${APP} store`;
const NAMING: TableNaming = { schema: undefined, prefix: undefined, isUrl: true };

/** A fake PostgreSQL. The flag `functions` marks a store of `connectPostgres`; `hidden` is off the search path. */
function setUp(initial: Catalog, naming: Partial<TableNaming> = {}) {
  const [catalog, log, onLock] = [{ ...initial }, vi.fn(), vi.fn()];
  const flagged = (flag: string) => Object.keys(catalog).find((name) => catalog[name]!.includes(flag));
  const rowOf = ([name, words]: [string, string], position: number) => ({
    name,
    position: words.includes('hidden') ? null : position + 1,
    writable: !words.includes('read-only'),
    personal: words.includes('personal'),
    store: words.includes('functions'),
    parts: words || null,
  });
  const query = (text: string) => {
    const visible = flagged('located');
    if (text.includes('AS inherited')) return visible ? [{ visible, inherited: flagged('inherited') }] : [];
    if (text.includes('AS personal')) return Object.entries(catalog).map(rowOf);
    if (text.startsWith('SELECT 1 WHERE')) return 'quorate' in catalog ? [] : [{}];
    if (text.includes("hashtext('quorate app')")) onLock();
    if (text.includes('CREATE SCHEMA')) catalog['quorate'] = 'hidden functions';
    const created = /^CREATE TABLE.* "(\w+)"\.quorate_store_head/.exec(text)?.[1];
    if (created !== undefined) catalog[created] += ' store';
    return [];
  };
  const database = new Database({ dialect: 'postgres', connect: () => ({ query, release() {} }) });
  return { catalog, log, onLock, database, prepare: () => prepareLayout(database, { ...NAMING, ...naming }, { log }) };
}

type Case<Result> = [condition: string, result: Result, catalog: Catalog, naming?: Partial<TableNaming>];
const STORE = { quorate: 'hidden functions' };

it.for<Case<string>>([
  ['the setup is the default', 'quorate', { public: '' }],
  ["it runs on the user's pool", 'public', { public: '' }, { isUrl: false }],
  ['it is not in the schema public', 'a', { a: '', public: '' }],
  ['the schema quorate has another use', 'public', { public: '', quorate: 'hidden' }],
  ['its other tables are in a read-only schema', 'quorate', { a: `${APP} read-only` }],
  ['a store schema is unused', 'quorate', { a: '', b: FULL, ...STORE }],
  ['a store schema belongs to another app', 'a', { a: '', b: FULL, c: APP, ...STORE }],
  ['it already shares a store schema', 'quorate', { a: APP, b: APP, ...STORE }],
  ['it has store tables beside a store schema', 'a', { a: FULL, ...STORE }],
  [
    'other schemas have only some parts',
    'quorate',
    { a: '', b: 'jobs streams', c: 'jobs transactions', d: 'streams transactions', ...STORE },
  ],
])("if %s, an app's store is in the schema %s", async ([, expected, initial, naming]) => {
  const { prepare, catalog } = setUp(initial, naming);
  const { hasStoreSchema, schemaOf } = await prepare();
  expect(hasStoreSchema ? 'quorate' : schemaOf('store')).toBe(expected);
  expect(catalog[expected]).toMatch(/store|functions/);
});

it.for<Case<string>>([
  ['a later schema has an app', 'a a', { off: 'hidden', a: '', b: FULL }],
  ['its jobs are found in a later schema', 'b b', { a: '', b: `${FULL} located` }],
  ['an earlier schema has tables too', 'b a', { a: 'jobs streams', b: `${FULL} located` }],
  ['its schema is read-only', 'a b', { a: 'jobs store read-only', off: 'streams hidden', b: 'streams' }],
  ['it names a schema', 'b b', { a: `${FULL} located`, public: FULL, b: 'hidden' }, { schema: 'b' }],
  ['it names a read-only schema', 'b public', { a: FULL, public: FULL, b: 'jobs read-only' }, { schema: 'b' }],
  ['a store schema precedes it', 'b b', { quorate: 'functions', a: '', b: APP }],
  ['there is only a store schema', 'quorate quorate', { quorate: 'functions', a: '' }],
  ['the store schema has jobs', 'quorate quorate', { quorate: 'functions jobs', a: APP }],
  ['it names the store schema', 'quorate quorate', { quorate: 'functions', public: APP }, { schema: 'quorate' }],
])("if %s, an app's jobs and streams are in the schemas %s", async ([, expected, catalog, naming]) => {
  const { schemaOf } = await setUp(catalog, naming).prepare();
  expect(`${schemaOf('jobs')} ${schemaOf('streams')}`).toBe(expected);
});

it.for<Case<number>>([
  ['it shadows its older tables', 1, { a: `${FULL} located`, b: `${FULL} inherited` }],
  ['its store schema shadows its older tables', 1, { quorate: `${FULL} functions`, b: FULL }],
  ['it exists beside a separate app', 0, { a: FULL, b: APP }],
  ['it is created before an app on the search path', 1, { a: '', b: FULL }],
  ["it is created beside an app in a role's schema", 1, { a: '', b: `${FULL} hidden personal` }],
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
  ['its schema is empty and read-only', 'no-permission', { public: 'read-only' }],
  ['its schema is missing', 'wrong-server', { public: '' }, { schema: 'typo' }],
  ['the search path is empty', 'wrong-server', { public: 'hidden' }],
])('if %s, an app fails with %s', async ([, code, catalog, naming]) => {
  await expect(setUp(catalog, naming).prepare()).rejects.toMatchObject({ code });
});

it.each([false, true])('an app uses a store that is created concurrently (duplicate error: %s)', async (fails) => {
  const { prepare, catalog, onLock } = setUp({ public: '' }, { isUrl: false });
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

it('`findSchema` returns the schema of a future app without creating anything', async () => {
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
  const { schemaOf, hasStoreSchema } = await prepareLayout(database, { ...NAMING, schema }, {});
  expect([schemaOf('jobs'), hasStoreSchema]).toEqual([expected, false]);
});

it.each([
  ['postgres://db/shop?schema=a', 'a'],
  ['mysql://db/shop?schema=a', undefined],
])('the URL %s names the schema %s', (url, schema) => {
  expect(parseTableNaming({ url, prefix: 'p' } as never)).toEqual({ schema, prefix: 'p', isUrl: true });
});
