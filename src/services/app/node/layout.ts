/**
 * Determines which schemas hold an app's tables, by the rule of `engines/sql/locate.ts`, and which kind of key-value store
 * the app uses. On PostgreSQL the store is either that of `connectPostgres`, or the plain tables of `sqlStore`.
 */
import { QuorateError } from '../../../core/errors.ts';
import type { Warner } from '../../../core/report.ts';
import { localBounds, type Database } from '../../../engines/sql/database.ts';
import { classifySqlError } from '../../../engines/sql/errors.ts';
import { lostDataError } from '../../../engines/sql/format.ts';
import {
  ambiguousTableError,
  APP_SCHEMA,
  findMysqlDatabase,
  findTable,
  hasOwnPath,
  listSchemas,
  qualifierIn,
  schemaHas,
  type Schema,
} from '../../../engines/sql/locate.ts';
import { readPostgresUrl } from '../../../engines/sql/postgres-url.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { SET_IDLE_TIMEOUT } from '../../../engines/sql/table-access.ts';
import { createSchemaSql } from '../../coordination/postgres/schema.ts';
import { storeSchemaOf } from '../../coordination/sql/tables.ts';
import { appTableNames, type ServerLocation } from './location.ts';

/** The schema and table prefix that the user configured. */
export interface TableNaming {
  readonly schema: string | undefined;
  readonly prefix: string | undefined;
}

export function parseTableNaming({ url, schema, prefix }: ServerLocation): TableNaming {
  return { schema: schema ?? (url.startsWith('postgres') ? readPostgresUrl(url).schema : undefined), prefix };
}

export type AppPartName = keyof ReturnType<typeof appTableNames>;

export interface Layout {
  /** The schema that has the tables of a part, or will get them. SQLite has none. */
  readonly schemaOf: (part: AppPartName) => string | undefined;
  /** Whether the key-value store is that of `connectPostgres`, in the schema that is named after the prefix. */
  readonly hasStoreSchema: boolean;
  /** Call it once all tables exist, so that a later start can notice if they are gone. */
  readonly markComplete?: () => Promise<void>;
}

interface AppSchema extends Schema {
  /** Whether the schema holds a `connectPostgres` store. */
  readonly store: boolean;
  readonly comment: string | null;
  /** Whether this role has the permissions of the schema's owner. */
  readonly owned: boolean;
}

const APP_SCHEMA_COLUMNS = `, obj_description(n.oid, 'pg_namespace') AS comment, pg_has_role(nspowner, 'USAGE') AS owned,
  EXISTS (SELECT FROM pg_proc WHERE pronamespace = n.oid AND proname = 'next_revision') AS store`;

/**
 * Whether the schema `$1` can be created, is empty, or is the schema that apps with other prefixes share, and no
 * statement of the user would find names in it.
 */
const IS_SCHEMA_FREE_SQL = `SELECT 1 WHERE to_regrole(quote_ident($1)) IS NULL AND current_setting('search_path') !~* ('\\m' || $1 || '\\M')
  AND COALESCE((SELECT has_schema_privilege(n.oid, 'CREATE') AND (SELECT count(*) = 0
      OR (nspname = '${APP_SCHEMA}' AND bool_or(relname ~ '_jobs_jobs$')) FROM pg_class WHERE relnamespace = n.oid)
    FROM pg_namespace n WHERE nspname = $1), has_database_privilege(current_database(), 'CREATE'))`;

const isSchemaFree = async (query: Query, name: string): Promise<boolean> =>
  (await query(IS_SCHEMA_FREE_SQL, [name])).length > 0;

const LOCK_TIMEOUT_MS = 5000;

/** The SQL comment on a store's schema, which shows that the other tables of an app have existed. */
const APP_COMMENT = 'The store of a quorate app. Back it up together with the other tables of the app.';

/** The table by which each part is found. */
function keyTablesOf(prefix: string | undefined): Record<AppPartName, string> {
  const { store, jobs, streams, ...others } = appTableNames(prefix);
  return { ...others, store: `${store}_head`, jobs: `${jobs}_jobs`, streams: `${streams}_records` };
}

/**
 * Finds the schemas of an app's tables. On PostgreSQL, the first process also chooses the schema and the kind of store,
 * and creates them, so that later processes follow that choice.
 *
 * @throws QuorateError with code `missing-table` if a part of the app is lost, or `invalid-option` if it is ambiguous
 */
export async function prepareLayout(database: Database, naming: TableNaming, warner: Warner): Promise<Layout> {
  if (database.dialect !== 'postgres') {
    const schema = await database.connection((query) => findSchema(database, query, naming));
    return { schemaOf: () => schema, hasStoreSchema: false };
  }
  // Decide under an advisory lock: processes with different database roles could otherwise choose differently.
  const create = async (query: Query): Promise<void> => {
    await query(`SELECT ${SET_IDLE_TIMEOUT}, pg_advisory_xact_lock(hashtext('quorate app'))`);
    const locked = await scanSchemas(query, naming);
    if (locked.store === undefined || locked.needsAppSchema) await createApp(query, locked, naming);
  };
  let scan = await database.connection((query) => scanSchemas(query, naming));
  if (scan.loss !== undefined) throw scan.loss;
  if (scan.store === undefined || scan.needsAppSchema) {
    await database.transaction(create, localBounds('BEGIN ISOLATION LEVEL READ COMMITTED')).catch((error: unknown) => {
      if (classifySqlError(error) !== 'duplicate') throw error; // another opener was faster
    });
    scan = await database.connection((query) => scanSchemas(query, naming));
  }
  if (scan.warning !== undefined) warner.warn('unsafe-setting', scan.warning);
  return {
    schemaOf: (part) => scan.schemaOf(part).name,
    hasStoreSchema: scan.store === 'schema',
    markComplete: () => markStoreSchema(database, scan),
  };
}

async function markStoreSchema(database: Database, { store, storeSchema }: SchemaScan): Promise<void> {
  if (store !== 'schema' || storeSchema?.comment !== null || !storeSchema.owned) return;
  const text = `COMMENT ON SCHEMA "${storeSchema.name}" IS '${APP_COMMENT}'`;
  // The app works without the comment, for example on a read-only server. The next start tries again.
  await database.connection((query) => query(text)).catch(() => {});
}

/** The schema of an app's jobs. It changes nothing. */
export async function findSchema(database: Database, query: Query, naming: TableNaming): Promise<string | undefined> {
  if (database.dialect === 'sqlite') return undefined;
  if (database.dialect === 'postgres') return (await scanSchemas(query, naming)).schemaOf('jobs').name;
  return naming.schema ?? findMysqlDatabase(database, query, keyTablesOf(naming.prefix).jobs);
}

interface SchemaScan {
  readonly schemaOf: (part: AppPartName) => AppSchema;
  /** Whether the app is new, and the schema `quorate` is to be created for it. */
  readonly needsAppSchema: boolean;
  /** Whether the app's store is in plain tables or in its own schema; `undefined` if it does not exist yet. */
  readonly store: 'tables' | 'schema' | undefined;
  /** The schema named after the prefix, if it holds a `connectPostgres` store. */
  readonly storeSchema: AppSchema | undefined;
  /** Whether jobs, streams and sagas all have tables. */
  readonly isComplete: boolean;
  /** Set if the store or all other tables are gone, as when a migration tool or a dump covers only one schema. */
  readonly loss: QuorateError | undefined;
  readonly warning: string | undefined;
}

/** Reads the PostgreSQL catalog to find the schema of each part, and any other apps with the same prefix. */
async function scanSchemas(query: Query, naming: TableNaming): Promise<SchemaScan> {
  const { schema, prefix = 'quorate' } = naming;
  const tables = keyTablesOf(prefix);
  const all = await listSchemas<AppSchema>(query, Object.values(tables), APP_SCHEMA_COLUMNS);
  const schemaNamed = (name: string): AppSchema | undefined => all.find((each) => each.name === name);
  const has = (each: Schema, part: AppPartName): boolean => schemaHas(each, tables[part]);
  const hasApp = (each: Schema): boolean => has(each, 'jobs') && has(each, 'streams') && has(each, 'transactions');
  const first = schema === undefined ? all.find(({ position }) => position !== null) : schemaNamed(schema);
  const appSchema = schemaNamed(APP_SCHEMA);
  const find = (part: AppPartName): AppSchema | undefined => {
    if (schema === undefined) return findTable(all, tables[part]);
    // Stored format: a role that may not create tables in the named schema can have some of its parts in `public`.
    const searched = first?.writable === false && part !== 'jobs' ? [first, schemaNamed('public')] : [first];
    return searched.find((each) => each !== undefined && has(each, part));
  };
  const existing = find('jobs') ?? find('streams') ?? find('transactions') ?? find('store');
  const isForAppSchema = existing === undefined && schema === undefined && !hasOwnPath(all);
  const needsAppSchema = isForAppSchema && appSchema === undefined && (await isSchemaFree(query, APP_SCHEMA));
  const main = (schema === undefined ? existing : first) ?? (isForAppSchema && appSchema?.writable ? appSchema : first);
  if (main === undefined) throw missingSchemaError(schema);
  // A table of `SqlRateLimiter` alone does not decide where the app is.
  const schemaOf = (part: AppPartName): AppSchema =>
    part !== 'limits' && all.some((each) => has(each, part)) ? (find(part) ?? main) : main;

  const others = all.filter((each) => each !== main && hasApp(each));
  const storeSchema = schemaNamed(prefix)?.store === true ? schemaNamed(prefix) : undefined;
  /** Another app that uses the store in `storeSchema`. */
  const storeUser = others.find((each) => !has(each, 'store'));
  const hasPlainStore = has(schemaOf('store'), 'store');
  const usesSchema = storeSchema !== undefined && (hasApp(main) || storeUser === undefined);
  const store = hasPlainStore ? 'tables' : usesSchema ? 'schema' : undefined;
  if (schema === undefined && !hasOwnPath(all) && appSchema?.position === null && hasApp(appSchema)) {
    // An app with plain store tables was put there by name. Any other would be hidden by tables on the path.
    const part = (['jobs', 'streams', 'transactions', 'store'] as const).find((each) => schemaOf(each) !== appSchema);
    if (part !== undefined && !has(appSchema, 'store'))
      throw ambiguousTableError(tables[part], [schemaOf(part).name], `the schema ${APP_SCHEMA} has an app too`);
  }

  let loss: QuorateError | undefined;
  // Only `openApp` creates the rate limit table along with the others. Without it, there may never have been a store.
  if (store === undefined && hasApp(main) && has(main, 'limits'))
    loss = lostDataError(
      `the schema ${main.name} has the app's jobs, streams and sagas, but its store of keys, locks and id counters is missing there and in the schema ${prefix}`,
      `call createTables() of a sqlStore with the prefix ${main.name}.${prefix}_store`,
    );
  else if (
    store === 'schema' &&
    storeSchema?.comment === APP_COMMENT &&
    !all.some((each) => has(each, 'jobs') && !has(each, 'store'))
  )
    loss = lostDataError(
      `the schema ${prefix} has an app's store, but the app's other tables are missing`,
      `run COMMENT ON SCHEMA "${prefix}" IS NULL`,
    );

  // Stored format: 0.3.0 could split an app over two schemas, or let two apps share a store. Both still open.
  const hiddenApp = others.find(({ position }) => position !== null);
  let warning: string | undefined;
  if (schema === undefined && main === storeSchema && main.position !== null && hiddenApp !== undefined)
    warning = `this app has tables in two schemas: it uses those in ${main.name}, and does not see the jobs, records and sagas in ${hiddenApp.name}; follow "Recover a split app" in docs/guide/upgrading-older.md`;
  else if (storeUser !== undefined && store === 'schema' && naming.prefix === undefined)
    warning = `the apps in the schemas ${main.name} and ${storeUser.name} share the store in the schema quorate; add prefix=quorate to the URL to keep it so, or separate them as docs/guide/engines/app-sql.md shows`;
  return { schemaOf, needsAppSchema, store, storeSchema, isComplete: hasApp(main), loss, warning };
}

/**
 * Creates the app's schema, and the store's schema or else its first table. That is enough for other processes to
 * detect the choice.
 */
async function createApp(query: Query, scan: SchemaScan, naming: TableNaming): Promise<void> {
  if (scan.needsAppSchema) await query(`CREATE SCHEMA ${APP_SCHEMA}`);
  const { schemaOf, store, isComplete } = scan.needsAppSchema ? await scanSchemas(query, naming) : scan;
  if (store !== undefined) return;
  const [{ name, writable }, { prefix = 'quorate' }] = [schemaOf('store'), naming];
  // The database's default app gets the store of `connectPostgres`, so that both share their locks.
  const isDefaultApp = writable ? name === APP_SCHEMA || name === 'public' : isComplete;
  if (isDefaultApp && (await isSchemaFree(query, prefix)))
    return void (await query(createSchemaSql(prefix, LOCK_TIMEOUT_MS)));
  if (!writable) {
    const remedy = 'grant it CREATE on that schema, or open the app once with a role that has this permission';
    throw new QuorateError(
      'no-permission',
      `this role may not create the app's tables in the schema ${name}; ${remedy}`,
    );
  }
  await query(storeSchemaOf('postgres', qualifierIn('postgres', name) + appTableNames(prefix).store)[0]!);
}

function missingSchemaError(name: string | undefined): QuorateError {
  const problem =
    name === undefined
      ? 'no schema of the search path exists that this role may use'
      : `the schema ${name} does not exist`;
  return new QuorateError('wrong-server', `${problem}; check the name, or run CREATE SCHEMA first`);
}
