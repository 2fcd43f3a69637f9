import { warn, type LogOptions } from '../../base/core/report.js';
import type { Database, SqlDialect } from './database.js';
import { isForbidden } from './errors.js';
import { configuredNameOf } from './pools.js';
import type { Query, Row } from './query.js';
import { textOf } from './template.js';

/** Where tables are, or will be created. */
export interface Location {
  /** The prefix for table names: a quoted schema and a dot, or an empty string. */
  readonly qualifier: string;
  /** Whether each tenant may have its own tables, so that a user's transaction must use unqualified names. */
  readonly mayVary: boolean;
  /** Set if the application picks a tenant by switching its connection: see {@link currentQualifier}. */
  readonly followsSession?: true;
}

const FOLLOWING = { followsSession: true } as const;

export const AS_NAMED: Location = { qualifier: '', mayVary: false };

const PATH_SOURCE = "(SELECT source FROM pg_settings WHERE name = 'search_path')";

/** Whether the first schema in the search path was chosen deliberately, to isolate this connection from table `c`. */
const IS_KEPT_APART = `(${PATH_SOURCE} IN ('client', 'session')
  OR ${PATH_SOURCE} IN ('user', 'database user') AND pg_get_userbyid(relowner) <> current_user AND current_schema() <> current_user)`;

const IN_POSTGRES = `SELECT current_schema()::text AS first, has_schema_privilege(current_schema(), 'CREATE') AS writable,
    ${PATH_SOURCE} = 'session' AS switched, bool_and(${IS_KEPT_APART}) AS apart,
    min(nspname::text) FILTER (WHERE pg_table_is_visible(c.oid)) AS visible,
    min(nspname::text) FILTER (WHERE nspname <> current_schema()) AS other,
    (current_schemas(false))[min(array_position(current_schemas(false), nspname)) FILTER (
      WHERE nspname <> current_schema() AND has_table_privilege(c.oid, 'INSERT') AND NOT ${IS_KEPT_APART})]::text AS inherited
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relname = lower($1)::name`;

const IN_MYSQL = 'SELECT table_schema AS name FROM information_schema.tables WHERE table_name = ?';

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
  isChosen = false,
  owner: LogOptions = database.ownerLogging,
): Promise<Location> {
  const { dialect } = database;
  if (dialect === 'sqlite' || table.includes('.')) return AS_NAMED;
  if (dialect === 'mysql') {
    const [row] = await query('SELECT DATABASE() AS name');
    const name = row?.['name'];
    const configured = configuredNameOf(database);
    const differs = String(name).toLowerCase() !== configured?.toLowerCase();
    const hasTwin = !configured && (await query(IN_MYSQL, [table])).length > 1;
    const follows = configured === undefined ? hasTwin : differs;
    if (differs && (configured || (configured === '' && hasTwin)))
      warnOfChoice(owner, table, name, ` instead of ${configured || 'another'}, because of USE`);
    return { qualifier: qualifierIn(dialect, name), mayVary: true, ...(follows && FOLLOWING) };
  }
  const { schema, first, switched, apart, visible, other } = await findInPostgres(query, table, isChosen);
  const hasTwin = typeof other === 'string' && other !== schema;
  const isNew = schema !== visible;
  const isInDoubt =
    switched === true ? isNew || hasTwin || schema !== first : isNew && hasTwin && (apart !== true || visible !== null);
  if (isInDoubt) {
    const twin = hasTwin ? `, and the schema ${other} has a separate one` : ', because of SET search_path';
    warnOfChoice(owner, table, schema, twin);
  }
  const isOfSession = switched === true && schema === first;
  const follows = isOfSession && (hasTwin || !isChosen);
  return { qualifier: qualifierIn(dialect, schema), mayVary: hasTwin || isOfSession, ...(follows && FOLLOWING) };
}

/**
 * Returns the row of {@link POSTGRES_LOOKUP} plus the resolved `schema`, or an empty row if the role may not read the
 * catalog. `inherited` is a later schema in the search path whose table this connection should share.
 */
export async function findInPostgres(query: Query, table: string, isChosen: boolean): Promise<Row> {
  const [row] = await query(IN_POSTGRES, [table]).catch((error: unknown): Row[] => {
    if (isForbidden(error)) return [];
    throw error;
  });
  if (row === undefined) return {};
  const { first, writable, switched, visible, inherited } = row;
  const takesVisible = (switched === true && !isChosen) || writable !== true || visible === inherited;
  return { ...row, schema: takesVisible ? (visible ?? first) : first };
}

/** The qualifier of the schema that a connection is switched to now, or `undefined` if that schema lacks the table. */
export async function currentQualifier(dialect: SqlDialect, query: Query, table: string): Promise<string | undefined> {
  const text =
    dialect === 'mysql'
      ? `${IN_MYSQL} AND table_schema = DATABASE()`
      : 'SELECT schemaname::text AS name FROM pg_tables WHERE tablename = lower($1)::name AND schemaname = current_schema()';
  const [row] = await query(text, [table]);
  return row && qualifierIn(dialect, textOf(row['name']));
}

function warnOfChoice(owner: LogOptions, table: string, schema: unknown, detail: string): void {
  const remedy = 'so that all processes use the same table, name the schema in the option prefix or table';
  warn(owner, 'unsafe-setting', `the table ${table} in the schema ${String(schema)} is used${detail}; ${remedy}`);
}

/** Returns `''` for a schema name that would need escaping, so that the connection's own schema applies. */
export function qualifierIn(dialect: SqlDialect, schema: unknown): string {
  const quote = dialect === 'mysql' ? '`' : '"';
  return typeof schema === 'string' && /^[\p{L}\w-]+$/u.test(schema) ? `${quote}${schema}${quote}.` : '';
}

/** The statements of `createMissing`, with the schema before the name of each table. */
export function qualified(statements: readonly string[], { qualifier }: Location): readonly string[] {
  const beforeTable = /^(CREATE TABLE IF NOT EXISTS|CREATE .*? ON|ALTER TABLE) /;
  return statements.map((text) => text.replace(beforeTable, `$&${qualifier}`));
}
