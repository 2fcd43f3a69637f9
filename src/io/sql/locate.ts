/**
 * Decides which database schema holds the library's tables if the user has not named one. Different connections can
 * have different default schemas, for example one per tenant, and all processes must still agree on the table.
 */
import { warn, type LogOptions } from '../../base/core/report.ts';
import type { Database, SqlDialect } from './database.ts';
import { isForbidden } from './errors.ts';
import { configuredNameOf } from './pools.ts';
import type { Query, Row } from './query.ts';
import { textOf } from './template.ts';

/** The database schema in which quorate's tables exist or will be created. */
export interface TableLocation {
  /** The prefix for table names: a quoted schema and a dot, or an empty string. */
  readonly qualifier: string;
  /**
   * Whether each tenant may have a copy of the tables in its own schema. Statements in a user's transaction must then
   * omit the qualifier, so that they reach the current tenant's copy.
   */
  readonly mayVary: boolean;
  /**
   * Set if the application selects a tenant with `SET search_path` or `USE`. The schema must then be looked up on each
   * connection: see {@link currentQualifier}.
   */
  readonly followsSession?: true;
}

const FOLLOWS_SESSION = { followsSession: true } as const;

export const UNQUALIFIED: TableLocation = { qualifier: '', mayVary: false };

/** A SQL expression for where PostgreSQL's `search_path` was set, such as `session`, `client` or `user`. */
const PATH_SOURCE = "(SELECT source FROM pg_settings WHERE name = 'search_path')";

/**
 * A SQL condition: the search path was set deliberately, on the connection or its role, so the connection should not
 * share the existing table (`pg_class c`) from a later schema in the path.
 */
const IS_ISOLATED = `(${PATH_SOURCE} IN ('client', 'session')
  OR ${PATH_SOURCE} IN ('user', 'database user') AND pg_get_userbyid(relowner) <> current_user AND current_schema() <> current_user)`;

/**
 * Finds the schemas that have a table named `$1`. The columns are:
 *
 * - `first`: the first schema in the search path, and `writable`: whether the role may create tables there.
 * - `switched`: whether the path comes from `SET search_path`.
 * - `apart`: whether `IS_ISOLATED` holds for all such tables.
 * - `visible`: the schema to which the unqualified name resolves.
 * - `other`: any schema besides the first that has the table.
 * - `inherited`: a later schema in the path whose table this connection should share.
 */
const POSTGRES_LOOKUP = `SELECT current_schema()::text AS first, has_schema_privilege(current_schema(), 'CREATE') AS writable,
    ${PATH_SOURCE} = 'session' AS switched, bool_and(${IS_ISOLATED}) AS apart,
    min(nspname::text) FILTER (WHERE pg_table_is_visible(c.oid)) AS visible,
    min(nspname::text) FILTER (WHERE nspname <> current_schema()) AS other,
    (current_schemas(false))[min(array_position(current_schemas(false), nspname)) FILTER (
      WHERE nspname <> current_schema() AND has_table_privilege(c.oid, 'INSERT') AND NOT ${IS_ISOLATED})]::text AS inherited
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relname = lower($1)::name`;

const MYSQL_LOOKUP = 'SELECT table_schema AS name FROM information_schema.tables WHERE table_name = ?';

/**
 * Resolves the schema of an unqualified table name.
 *
 * - After `SET search_path`, as used to switch tenants, a visible table is used and no second table is created to
 *   shadow it.
 * - A search path configured on the pool, or on a role other than the table's owner, is the user's choice of schema.
 * - A schema that is first for any other reason, such as `$user`, never shadows a table that the role may write.
 *
 * Compatibility: released programs find their data by these rules. Do not add cases; new programs name the schema.
 *
 * @param honorsSessionPath - whether a path from `SET` also counts as the user's choice of schema
 */
export async function locate(
  database: Database,
  query: Query,
  table: string,
  honorsSessionPath = false,
  logOptions: LogOptions = database.ownerLogging,
): Promise<TableLocation> {
  const { dialect } = database;
  if (dialect === 'sqlite' || table.includes('.')) return UNQUALIFIED;
  if (dialect === 'mysql') {
    const [row] = await query('SELECT DATABASE() AS name');
    const name = row?.['name'];
    const configured = configuredNameOf(database);
    const differs = String(name).toLowerCase() !== configured?.toLowerCase();
    const hasDuplicate = !configured && (await query(MYSQL_LOOKUP, [table])).length > 1;
    const followsSession = configured === undefined ? hasDuplicate : differs;
    if (differs && (configured || (configured === '' && hasDuplicate)))
      warnAmbiguousSchema(logOptions, table, name, ` instead of ${configured || 'another'}, because of USE`);
    return { qualifier: qualifierIn(dialect, name), mayVary: true, ...(followsSession && FOLLOWS_SESSION) };
  }
  const {
    schema,
    first: currentSchema,
    switched: isPathSetBySession,
    apart: isIsolated,
    visible: visibleSchema,
    other: otherSchema,
  } = await findInPostgres(query, table, honorsSessionPath);
  const hasDuplicate = typeof otherSchema === 'string' && otherSchema !== schema;
  const isNew = schema !== visibleSchema;
  // Warn if another process could resolve the same name to a different table.
  const isAmbiguous =
    isPathSetBySession === true
      ? isNew || hasDuplicate || schema !== currentSchema
      : isNew && hasDuplicate && (isIsolated !== true || visibleSchema !== null);
  if (isAmbiguous) {
    const detail = hasDuplicate ? `, and the schema ${otherSchema} has a separate one` : ', because of SET search_path';
    warnAmbiguousSchema(logOptions, table, schema, detail);
  }
  const isFromSession = isPathSetBySession === true && schema === currentSchema;
  const followsSession = isFromSession && (hasDuplicate || !honorsSessionPath);
  return {
    qualifier: qualifierIn(dialect, schema),
    mayVary: hasDuplicate || isFromSession,
    ...(followsSession && FOLLOWS_SESSION),
  };
}

/**
 * Returns the row of {@link POSTGRES_LOOKUP} plus the resolved `schema`, or an empty row if the role may not read the
 * catalog. `inherited` is a later schema in the search path whose table this connection should share.
 */
export async function findInPostgres(query: Query, table: string, honorsSessionPath: boolean): Promise<Row> {
  const [row] = await query(POSTGRES_LOOKUP, [table]).catch((error: unknown): Row[] => {
    if (isForbidden(error)) return [];
    throw error;
  });
  if (row === undefined) return {};
  const {
    first: currentSchema,
    writable,
    switched: isPathSetBySession,
    visible: visibleSchema,
    inherited: inheritedSchema,
  } = row;
  const usesVisible =
    (isPathSetBySession === true && !honorsSessionPath) || writable !== true || visibleSchema === inheritedSchema;
  return { ...row, schema: usesVisible ? (visibleSchema ?? currentSchema) : currentSchema };
}

/** The qualifier of the schema that a connection is switched to now, or `undefined` if that schema lacks the table. */
export async function currentQualifier(dialect: SqlDialect, query: Query, table: string): Promise<string | undefined> {
  const text =
    dialect === 'mysql'
      ? `${MYSQL_LOOKUP} AND table_schema = DATABASE()`
      : 'SELECT schemaname::text AS name FROM pg_tables WHERE tablename = lower($1)::name AND schemaname = current_schema()';
  const [row] = await query(text, [table]);
  return row && qualifierIn(dialect, textOf(row['name']));
}

function warnAmbiguousSchema(logOptions: LogOptions, table: string, schema: unknown, detail: string): void {
  const remedy = 'so that all processes use the same table, name the schema in the option prefix or table';
  warn(logOptions, 'unsafe-setting', `the table ${table} in the schema ${String(schema)} is used${detail}; ${remedy}`);
}

/**
 * Returns the quoted schema name and a dot, to put before a table name. Returns `''` for a name that would need
 * escaping, so that the connection's default schema applies.
 */
export function qualifierIn(dialect: SqlDialect, schema: unknown): string {
  const quote = dialect === 'mysql' ? '`' : '"';
  return typeof schema === 'string' && /^[\p{L}\w-]+$/u.test(schema) ? `${quote}${schema}${quote}.` : '';
}

/** The statements of `createMissing`, with the schema before the name of each table. */
export function qualifyTables(statements: readonly string[], { qualifier }: TableLocation): readonly string[] {
  const beforeTable = /^(CREATE TABLE IF NOT EXISTS|CREATE .*? ON|ALTER TABLE) /;
  return statements.map((text) => text.replace(beforeTable, `$&${qualifier}`));
}
