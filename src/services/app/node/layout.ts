/**
 * Determines which schemas hold an app's tables, and which kind of key-value store the app uses. On PostgreSQL the
 * store is either a schema of its own, or plain tables beside those of jobs, streams and sagas.
 */
import { QuorateError } from '../../../base/core/errors.ts';
import { warn, type LogOptions } from '../../../base/core/report.ts';
import { SET_IDLE_TIMEOUT } from '../../../io/sql/table-access.ts';
import { localBounds, type Database } from '../../../io/sql/database.ts';
import { classifySqlError } from '../../../io/sql/errors.ts';
import { warnOfLostData } from '../../../io/sql/format.ts';
import { findInPostgres, qualifierIn } from '../../../io/sql/locate.ts';
import { setsUpConnections } from '../../../io/sql/pools.ts';
import { readPostgresUrl } from '../../../io/sql/postgres-url.ts';
import type { Query, Row } from '../../../io/sql/query.ts';
import { textOrNull } from '../../../io/sql/template.ts';
import { createSchemaSql } from '../../coordination/postgres/schema.ts';
import { storeSchemaOf } from '../../coordination/sql/tables.ts';
import { appTableNames, type ServerLocation } from './location.ts';

/** The schema and table prefix that the user configured. */
export interface TableNaming {
  readonly schema: string | undefined;
  readonly prefix: string | undefined;
  /** Whether the app is opened by a URL, and not on the user's own `Database`. */
  readonly isUrl: boolean;
}

export function parseTableNaming({ url, prefix }: ServerLocation): TableNaming {
  return { schema: url.startsWith('postgres') ? readPostgresUrl(url).schema : undefined, prefix, isUrl: true };
}

export type AppPartName = keyof ReturnType<typeof appTableNames>;

export interface Layout {
  /** The schema that has the tables of a part, or will get them. SQLite has none. */
  readonly schemaOf: (part: AppPartName) => string | undefined;
  /**
   * Whether the key-value store has its own schema named after the prefix, as `connectPostgres` creates it, rather than
   * plain tables beside the app's other tables.
   */
  readonly hasStoreSchema: boolean;
  /** Call it once all tables exist, so that a later start can notice if they are gone. */
  readonly markComplete?: () => Promise<void>;
}

/** One schema, as described by the PostgreSQL catalog. */
interface Schema {
  readonly name: string;
  /** The schema's index in the search path; `null` if it is not on the path. */
  readonly position: number | null;
  readonly writable: boolean;
  /** Whether a role has the same name, which puts the schema first in that role's default search path. */
  readonly personal: boolean;
  /** Whether the schema holds a `connectPostgres` store. */
  readonly store: boolean;
  readonly comment: string | null;
  /** Whether this role has the permissions of the schema's owner. */
  readonly owned: boolean;
  /** The parts of this app that have tables in the schema, separated by spaces. */
  readonly parts: string | null;
}

const LIST_SCHEMAS_SQL = `SELECT nspname::text AS name, array_position(current_schemas(false), nspname) AS position,
    has_schema_privilege(n.oid, 'CREATE') AS writable, to_regrole(quote_ident(nspname)) IS NOT NULL AS personal,
    EXISTS (SELECT FROM pg_proc WHERE pronamespace = n.oid AND proname = 'next_revision') AS store,
    obj_description(n.oid, 'pg_namespace') AS comment, pg_has_role(nspowner, 'USAGE') AS owned,
    (SELECT string_agg(key, ' ') FROM json_each_text($1::text::json)
      JOIN pg_class ON relname = value::name AND relnamespace = n.oid) AS parts
  FROM pg_namespace n ORDER BY position, name`;

/** Whether a store can be created in the schema `$1` without changing name resolution for the user's statements. */
const CAN_CREATE_STORE_SQL = `SELECT 1 WHERE to_regrole(quote_ident($1)) IS NULL AND current_setting('search_path') !~* ('\\m' || $1 || '\\M')
  AND COALESCE((SELECT has_schema_privilege(n.oid, 'CREATE') AND NOT EXISTS (SELECT FROM pg_class WHERE relnamespace = n.oid)
    FROM pg_namespace n WHERE nspname = $1), has_database_privilege(current_database(), 'CREATE'))`;

const LOCK_TIMEOUT_MS = 5000;

/** The SQL comment that marks a store's schema as part of an app, whose other tables are in a different schema. */
const APP_COMMENT = 'The store of a quorate app. Back it up together with the other tables of the app.';

const hasPart = (schema: Schema | undefined, part: AppPartName): boolean => schema?.parts?.includes(part) === true;
const hasApp = (schema: Schema): boolean =>
  hasPart(schema, 'jobs') && hasPart(schema, 'streams') && hasPart(schema, 'transactions');

/**
 * Finds the schemas of an app's tables. On PostgreSQL, the first process also decides whether the store gets its own
 * schema or plain tables, and creates it, so that later processes follow that choice.
 */
export async function prepareLayout(database: Database, naming: TableNaming, logging: LogOptions): Promise<Layout> {
  if (database.dialect !== 'postgres') {
    const schema = await database.connection((query) => findSchema(database, query, naming));
    return { schemaOf: () => schema, hasStoreSchema: false };
  }
  const scan = (): Promise<SchemaScan> => database.connection((query) => scanSchemas(database, query, naming));
  let result = await scan();
  const loss = describeDataLoss(result, naming);
  if (result.store === undefined) {
    // Decide under an advisory lock: processes with different database roles could otherwise create different kinds of
    // store concurrently.
    const choose = async (query: Query): Promise<void> => {
      await query(`SELECT ${SET_IDLE_TIMEOUT}, pg_advisory_xact_lock(hashtext('quorate app'))`);
      const { store, mainSchema } = await scanSchemas(database, query, naming);
      if (store === undefined) await createStore(query, mainSchema, naming);
    };
    await database.transaction(choose, localBounds('BEGIN ISOLATION LEVEL READ COMMITTED')).catch((error: unknown) => {
      if (classifySqlError(error) !== 'duplicate') throw error; // another opener was faster
    });
    result = await scan();
  }
  if (loss !== undefined) warnOfLostData(logging, loss);
  const problem = layoutWarningOf(result, naming);
  if (problem !== undefined) warn(logging, 'unsafe-setting', problem);
  return {
    schemaOf: (part) => result.schemaOf(part).name,
    hasStoreSchema: result.store === 'schema',
    markComplete: () => markStoreSchema(database, result),
  };
}

/**
 * Describes a partial loss of the app's data: either the store or all other tables are missing. That can happen when a
 * migration tool or a dump covers only one of the two schemas. Returns `undefined` if nothing is missing.
 */
function describeDataLoss(
  { mainSchema, store, storeSchema, others }: SchemaScan,
  { prefix = 'quorate' }: TableNaming,
): string | undefined {
  // Only `openApp` creates the rate limit table along with the others. If it is missing, the jobs, streams and sagas
  // were opened separately, and there may never have been a store.
  if (store === undefined && hasApp(mainSchema) && hasPart(mainSchema, 'limits'))
    return `the schema ${mainSchema.name} has the app's jobs, streams and sagas, but its store of keys, locks and id counters is missing there and in the schema ${prefix}`;
  if (storeSchema?.comment === APP_COMMENT && !hasPart(mainSchema, 'jobs') && others.length === 0)
    return `the schema ${prefix} has an app's store, but the app's other tables are missing in the schema ${mainSchema.name}`;
  return undefined;
}

async function markStoreSchema(database: Database, { store, storeSchema }: SchemaScan): Promise<void> {
  if (store !== 'schema' || storeSchema?.comment !== null || !storeSchema.owned) return;
  const text = `COMMENT ON SCHEMA "${storeSchema.name}" IS '${APP_COMMENT}'`;
  // The app works without the comment, for example on a read-only server. The next start tries again.
  await database.connection((query) => query(text)).catch(() => {});
}

/** The schema of an app, or the one that it would be created in. It changes nothing. */
export async function findSchema(database: Database, query: Query, naming: TableNaming): Promise<string | undefined> {
  if (database.dialect === 'sqlite') return undefined;
  if (database.dialect === 'postgres') return (await scanSchemas(database, query, naming)).mainSchema.name;
  return naming.schema ?? textOrNull((await query('SELECT DATABASE() AS name'))[0]?.['name']) ?? undefined;
}

interface SchemaScan {
  /** The app's main schema, which holds its job tables. */
  readonly mainSchema: Schema;
  readonly schemaOf: (part: AppPartName) => Schema;
  /** Whether the app's store is in plain tables or in its own schema; `undefined` if it does not exist yet. */
  readonly store: 'tables' | 'schema' | undefined;
  /** The schema named after the prefix, if it holds a `connectPostgres` store. */
  readonly storeSchema: Schema | undefined;
  /** The other schemas that hold an app with this prefix. */
  readonly others: readonly Schema[];
  /** The schema in `others` that this process would use if `mainSchema` had no tables. */
  readonly shadowed: Schema | undefined;
}

/** Reads the PostgreSQL catalog to find the schema of each part, and any other apps with the same prefix. */
async function scanSchemas(
  database: Database,
  query: Query,
  { schema, prefix = 'quorate' }: TableNaming,
): Promise<SchemaScan> {
  const names = appTableNames(prefix);
  const tables = {
    ...names,
    store: `${names.store}_head`,
    jobs: `${names.jobs}_jobs`,
    streams: `${names.streams}_records`,
  };
  const jobsTableLocation: Row =
    schema === undefined ? await findInPostgres(query, tables.jobs, setsUpConnections(database)) : { schema };
  const all = (await query(LIST_SCHEMAS_SQL, [JSON.stringify(tables)])) as unknown as readonly Schema[];
  const schemaNamed = (name: unknown): Schema | undefined => all.find((each) => each.name === name);
  const onPath = all.filter(({ position }) => position !== null);
  const first = 'schema' in jobsTableLocation ? schemaNamed(jobsTableLocation['schema']) : onPath[0];
  if (first === undefined) throw missingSchemaError(schema);
  const path = schema === undefined ? onPath : [first, ...all.filter(({ name }) => name === 'public')];
  const storeSchema = schemaNamed(prefix)?.store === true ? schemaNamed(prefix) : undefined;
  // Compatibility: the store schema that version 0.3.0 created may precede the app's schema in the search path.
  const isStoreFirst = schema === undefined && first === storeSchema;
  const shadowed = isStoreFirst
    ? path.find((each) => each !== first && hasApp(each))
    : schemaNamed(jobsTableLocation['inherited']);
  const mainSchema = isStoreFirst && !hasPart(first, 'jobs') ? (shadowed ?? first) : first;
  // Look past the main schema for a part's tables only if this role cannot create tables in the main schema.
  const searched = mainSchema.writable ? path.slice(0, path.indexOf(mainSchema) + 1) : path;
  const schemaOf = (part: AppPartName): Schema =>
    part === 'jobs' ? mainSchema : (searched.find((each) => hasPart(each, part)) ?? mainSchema);
  const others = all.filter((each) => each !== mainSchema && hasApp(each));
  // A new app takes over a store of `connectPostgres`, unless that belongs to another app.
  const usesSchema =
    storeSchema !== undefined && (hasApp(mainSchema) || others.every((each) => hasPart(each, 'store')));
  const store = hasPart(schemaOf('store'), 'store') ? 'tables' : usesSchema ? 'schema' : undefined;
  return { mainSchema, schemaOf, store, storeSchema, others, shadowed: others.find((each) => each === shadowed) };
}

/**
 * Creates the store's schema, or else its first table. That is enough for other processes to detect which kind of store
 * was chosen.
 */
async function createStore(
  query: Query,
  mainSchema: Schema,
  { prefix = 'quorate', isUrl }: TableNaming,
): Promise<void> {
  // Compatibility: a default setup gets the schema of `connectPostgres`, because existing programs call it with the
  // app's URL to share the app's locks.
  const isDefaultSetup = isUrl && (mainSchema.writable ? mainSchema.name === 'public' : hasApp(mainSchema));
  if (isDefaultSetup && (await query(CAN_CREATE_STORE_SQL, [prefix])).length > 0)
    return void (await query(createSchemaSql(prefix, LOCK_TIMEOUT_MS)));
  if (!mainSchema.writable) {
    const remedy = 'grant it CREATE on that schema, or open the app once with a role that has this permission';
    throw new QuorateError(
      'no-permission',
      `this role may not create the app's tables in the schema ${mainSchema.name}; ${remedy}`,
    );
  }
  await query(storeSchemaOf('postgres', qualifierIn('postgres', mainSchema.name) + appTableNames(prefix).store)[0]!);
}

/** Describes a layout that is probably a mistake: one app split over two schemas, or two apps that share a store. */
function layoutWarningOf({ mainSchema, store, others, shadowed }: SchemaScan, naming: TableNaming): string | undefined {
  const guide = 'docs/guide/engines/app-sql.md';
  if (shadowed !== undefined && hasApp(mainSchema))
    return `this app has tables in two schemas: it uses those in ${mainSchema.name}, and does not see the jobs, records and sagas in ${shadowed.name}; follow "Recover a split app" in docs/guide/upgrading.md`;
  const visibleApp = others.find(({ position, personal }) => position !== null || personal);
  if (visibleApp !== undefined && !hasPart(mainSchema, 'jobs') && naming.schema === undefined)
    return `a new app is created in the schema ${mainSchema.name}, separate from the app in ${visibleApp.name}; if they should be one, name its schema as ${guide} shows`;
  const sharingApp = others.find((each) => !hasPart(each, 'store'));
  if (sharingApp !== undefined && store === 'schema' && naming.prefix === undefined)
    return `the apps in the schemas ${mainSchema.name} and ${sharingApp.name} share the store in the schema quorate; add prefix=quorate to the URL to keep it so, or separate them as ${guide} shows`;
  return undefined;
}

function missingSchemaError(name: string | undefined): QuorateError {
  const problem =
    name === undefined
      ? 'no schema of the search path exists that this role may use'
      : `the schema ${name} does not exist`;
  return new QuorateError('wrong-server', `${problem}; check the name, or run CREATE SCHEMA first`);
}
