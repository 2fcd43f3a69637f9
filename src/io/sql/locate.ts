import { warn, type LogOptions } from '../../base/core/report.js';
import type { Database, SqlDialect } from './database.js';
import { isForbidden } from './errors.js';
import { configuredNameOf } from './pools.js';
import type { Query, Row } from './query.js';
import { textOf } from './template.js';

/** Where tables are, or will be created. */
export interface Location {
  /** What stands before their names: a quoted schema and a dot, or nothing. */
  readonly qualifier: string;
  /** Whether each tenant may have its own tables, so that a transaction of the user must find them by itself. */
  readonly mayVary: boolean;
  /** Set if the application picks a tenant by switching its connection: see {@link currentQualifier}. */
  readonly followsSession?: true;
}

const FOLLOWING = { followsSession: true } as const;

export const AS_NAMED: Location = { qualifier: '', mayVary: false };

const IN_POSTGRES = `SELECT current_schema()::text AS first, has_schema_privilege(current_schema(), 'CREATE') AS writable,
    (SELECT source = 'session' FROM pg_settings WHERE name = 'search_path') AS switched,
    min(nspname::text) FILTER (WHERE pg_table_is_visible(c.oid)) AS visible,
    min(nspname::text) FILTER (WHERE nspname <> current_schema()) AS other
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relname = lower($1)::name`;

const IN_MYSQL = 'SELECT table_schema AS name FROM information_schema.tables WHERE table_name = ?';

/**
 * Finds the schema of a table whose name has none. An application may switch a connection to a tenant with
 * `SET search_path`: a table that is visible then is used, and no second one is created in front of it. A path in the
 * settings of the pool or the role is the user's choice of where tables belong.
 *
 * Compatibility: released programs find their data by these rules. Add no case; new programs name the schema.
 *
 * @param isChosen - whether a path from `SET` is such a choice too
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
    return { qualifier: qualifierOf(name, '`'), mayVary: true, ...(follows && FOLLOWING) };
  }
  const [row = {}] = await query(IN_POSTGRES, [table]).catch((error: unknown): Row[] => {
    if (isForbidden(error)) return [];
    throw error;
  });
  const { first, writable, switched, visible, other } = row;
  const schema = (switched === true && !isChosen) || writable !== true ? (visible ?? first) : first;
  const hasTwin = typeof other === 'string' && other !== schema;
  const isNew = schema !== visible;
  const isInDoubt = switched === true ? isNew || hasTwin || schema !== first : isNew && hasTwin;
  if (isInDoubt) {
    const twin = hasTwin ? `, and the schema ${other} has a separate one` : ', because of SET search_path';
    warnOfChoice(owner, table, schema, twin);
  }
  const isOfSession = switched === true && schema === first;
  const follows = isOfSession && (hasTwin || !isChosen);
  return { qualifier: qualifierOf(schema, '"'), mayVary: hasTwin || isOfSession, ...(follows && FOLLOWING) };
}

/** The qualifier of the schema that a connection is switched to now, or `undefined` if that schema lacks the table. */
export async function currentQualifier(dialect: SqlDialect, query: Query, table: string): Promise<string | undefined> {
  const text =
    dialect === 'mysql'
      ? `${IN_MYSQL} AND table_schema = DATABASE()`
      : 'SELECT schemaname::text AS name FROM pg_tables WHERE tablename = lower($1)::name AND schemaname = current_schema()';
  const [row] = await query(text, [table]);
  return row && qualifierOf(textOf(row['name']), dialect === 'mysql' ? '`' : '"');
}

function warnOfChoice(owner: LogOptions, table: string, schema: unknown, detail: string): void {
  const remedy = 'so that all processes use the same table, name the schema in the option prefix or table';
  warn(owner, 'unsafe-setting', `the table ${table} in the schema ${String(schema)} is used${detail}; ${remedy}`);
}

/** A name that would need escaping is left to the connection. */
export function qualifierOf(schema: unknown, quote: string): string {
  return typeof schema === 'string' && /^[\p{L}\w-]+$/u.test(schema) ? `${quote}${schema}${quote}.` : '';
}

/** The statements of `createMissing`, with the schema before the name of each table. */
export function qualified(statements: readonly string[], { qualifier }: Location): readonly string[] {
  const beforeTable = /^(CREATE TABLE IF NOT EXISTS|CREATE .*? ON|ALTER TABLE) /;
  return statements.map((text) => text.replace(beforeTable, `$&${qualifier}`));
}
