/**
 * Finds the database schema of the library's tables if the user has not named one. All processes must agree on the
 * tables, although their connections can have different search paths. A part applies this rule once, when it opens:
 *
 * - On the server's default path, the first schema with the tables is used, or else the schema `quorate`.
 * - On a path that the connection or its role configures, the first schema is used. Tables in a later one are refused.
 * - After `SET search_path` or `USE`, the tables are used only if they are on the path and are the only copy.
 */
import { QuorateError } from '../../core/errors.ts';
import type { Database, SqlDialect } from './database.ts';
import { isForbidden } from './errors.ts';
import { configuredNameOf } from './pools.ts';
import type { Query } from './query.ts';
import { textOf, textOrNull } from './template.ts';

/** The schema of new apps on PostgreSQL. It stands in for `public`, where migration tools drop unknown tables. */
export const APP_SCHEMA = 'quorate';

/** A PostgreSQL schema, as a connection sees it. */
export interface Schema {
  readonly name: string;
  /** The schema's index in the search path; `null` if it is not on the path. */
  readonly position: number | null;
  readonly writable: boolean;
  /** Which of the requested tables the schema has, separated by spaces. */
  readonly tables: string | null;
  /** Where the connection's search path was set, such as `default`, `user`, `client` or `session`. */
  readonly source: string;
}

/**
 * Lists all schemas, in the order of the search path.
 *
 * @param columns - more columns about the row `n` of `pg_namespace`, each after a comma
 */
export async function listSchemas<Listed extends Schema = Schema>(
  query: Query,
  tables: readonly string[],
  columns = '',
): Promise<readonly Listed[]> {
  const text = `SELECT nspname::text AS name, array_position(current_schemas(false), nspname) AS position,
      has_schema_privilege(n.oid, 'CREATE') AS writable,
      (SELECT string_agg(wanted, ' ') FROM unnest(string_to_array($1::text, ' ')) AS wanted
        JOIN pg_class ON relname = lower(wanted)::name AND relnamespace = n.oid) AS tables,
      (SELECT source FROM pg_settings WHERE name = 'search_path') AS source ${columns}
    FROM pg_namespace n WHERE nspname !~ '^pg_' ORDER BY position, name`;
  return (await query(text, [tables.join(' ')])) as unknown as readonly Listed[];
}

export const schemaHas = ({ tables }: Schema, table: string): boolean => tables?.split(' ').includes(table) === true;

/** Whether the connection or its role has a search path that selects another schema than `public`. */
export function hasOwnPath([first]: readonly Schema[]): boolean {
  const isPublic = first?.name === 'public' && first.position !== null;
  return !isPublic && ['session', 'client', 'user', 'database user'].includes(first?.source ?? '');
}

/**
 * Applies the rule to the result of {@link listSchemas}. Returns `undefined` if the table may be created.
 *
 * @throws QuorateError with code `invalid-option` if the user must name the schema
 */
export function findTable<Listed extends Schema>(schemas: readonly Listed[], table: string): Listed | undefined {
  const path = schemas.filter(({ position }) => position !== null);
  const isOwn = hasOwnPath(schemas);
  const reachesAppSchema = !isOwn || path.some(({ name }) => name === 'public');
  const copies = schemas.filter((schema) => schemaHas(schema, table));
  const found = copies.find(({ name, position }) => position !== null || (name === APP_SCHEMA && reachesAppSchema));
  const names = copies.map(({ name }) => name);
  if (schemas[0]?.source === 'session') {
    if (copies.length === 0 ? !isOwn : copies.length === 1 && found !== undefined) return found;
    throw ambiguousTableError(table, names, `SET search_path has switched the connection to ${path[0]?.name}`);
  }
  // A role that cannot create tables in its first schema can only mean the later ones.
  if (!isOwn || found === undefined || found === path[0] || !path[0]!.writable) return found;
  throw ambiguousTableError(table, names, `the search path of the connection begins with ${path[0]!.name}`);
}

/** The error for a table that processes could find in different schemas. */
export function ambiguousTableError(table: string, schemas: readonly string[], reason: string): QuorateError {
  const place = schemas.length === 0 ? 'does not exist yet' : `is in ${schemas.slice(0, 5).join(' and in ')}`;
  const remedy = `so that all processes use the same tables, name their schema in prefix or table, as in ${schemas[0] ?? 'SCHEMA'}.NAME`;
  return new QuorateError('invalid-option', `the table ${table} ${place}, but ${reason}; ${remedy}`);
}

/** The schema in which a table exists or will be created. */
export interface TableLocation {
  /** The prefix for table names: a quoted schema and a dot, or an empty string. */
  readonly qualifier: string;
  /** Set if the table's name reaches it only with the qualifier. */
  readonly isOffPath?: boolean;
}

/** Finds the schema of a table. @throws QuorateError with code `invalid-option` if the user must name the schema */
export async function locate(database: Database, query: Query, table: string): Promise<TableLocation> {
  const { dialect } = database;
  if (dialect === 'sqlite' || table.includes('.')) return { qualifier: '' };
  if (dialect === 'mysql') return { qualifier: qualifierIn(dialect, await findMysqlDatabase(database, query, table)) };
  const schemas = await listSchemas(query, [table]).catch((error: unknown): Schema[] => {
    if (isForbidden(error)) return []; // without the catalog, the server resolves the name
    throw error;
  });
  const schema = findTable(schemas, table) ?? schemas.find(({ position }) => position !== null);
  return { qualifier: qualifierIn(dialect, schema?.name), isOffPath: schema?.position === null };
}

/** Applies the rule on MySQL. Only a pool of `mysql2` shows whether its connection was switched with `USE`. */
export async function findMysqlDatabase(database: Database, query: Query, table: string): Promise<string | undefined> {
  const current = textOrNull((await query('SELECT DATABASE() AS name'))[0]?.['name']) ?? undefined;
  const isCurrent = (name: string): boolean => name.toLowerCase() === current?.toLowerCase();
  const configured = configuredNameOf(database);
  if (current === undefined || configured === undefined || isCurrent(configured)) return current;
  const rows = await query('SELECT table_schema AS name FROM information_schema.tables WHERE table_name = ?', [table]);
  const copies = rows.map((row) => textOf(row['name']));
  if (copies.length === 1 && isCurrent(copies[0]!)) return current;
  throw ambiguousTableError(table, copies, `USE has switched the connection to ${current}`);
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
export function qualifyTables(statements: readonly string[], qualifier: string): readonly string[] {
  const beforeTable = /^(CREATE TABLE IF NOT EXISTS|CREATE .*? ON|ALTER TABLE) /;
  return statements.map((text) => text.replace(beforeTable, `$&${qualifier}`));
}
