/** Builds CREATE TABLE and CREATE INDEX statements for each SQL dialect. */
import type { SqlDialect } from './database.ts';

/**
 * Column types that round-trip exactly. Names compare byte by byte, including trailing spaces. MySQL gets binary types,
 * because it would convert text to the connection's character set.
 */
export function exactTextTypes(
  dialect: SqlDialect,
  maxNameBytes = 512,
): { readonly name: string; readonly text: string } {
  if (dialect === 'mysql') return { name: `varbinary(${maxNameBytes})`, text: 'longblob' };
  return { name: dialect === 'postgres' ? 'text COLLATE "C"' : 'text', text: 'text' };
}

/** The definition of a table. */
export interface TableShape {
  readonly columns: string;
  /** In MySQL, index names get the prefix `by_`, and the partial-index condition `only` is ignored. */
  readonly indexes?: readonly (readonly [name: string, columns: string, only?: string | undefined])[];
  /** Whether rows are inserted and deleted at a high rate. */
  readonly isBusy?: boolean;
}

/**
 * Makes autovacuum run once 2% of a table's rows are dead, instead of the default 20%. Until it runs, queries have to
 * scan the dead rows.
 */
const VACUUM = ' WITH (autovacuum_vacuum_scale_factor = 0.02)';

/** The statements that create a table with its indexes. */
export function createTableSql(
  dialect: SqlDialect,
  name: string,
  { columns, indexes = [], isBusy: hasHighChurn }: TableShape,
): string[] {
  const create = `CREATE TABLE IF NOT EXISTS ${name} (${columns.replace(/\s+/g, ' ')}`;
  if (dialect === 'mysql')
    return [`${create}${indexes.map(([index, indexColumns]) => `, INDEX by_${index} (${indexColumns})`).join('')})`];
  const unqualifiedName = name.slice(name.indexOf('.') + 1);
  return [
    `${create})${dialect === 'postgres' && hasHighChurn === true ? VACUUM : ''}`,
    ...indexes.map(
      ([index, indexColumns, only]) =>
        `CREATE INDEX IF NOT EXISTS ${unqualifiedName}_${index} ON ${name} (${indexColumns})${only ? ` WHERE ${only}` : ''}`,
    ),
  ];
}
