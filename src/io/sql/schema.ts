import type { SqlDialect } from './database.js';

/**
 * Types of columns that give back what they got. Names are equal only byte by byte, also with spaces at their end. MySQL would convert a
 * text to the character set of the connection.
 */
export function exactTypes(dialect: SqlDialect, maxNameBytes = 512): { readonly name: string; readonly text: string } {
  if (dialect === 'mysql') return { name: `varbinary(${maxNameBytes})`, text: 'longblob' };
  return { name: dialect === 'postgres' ? 'text COLLATE "C"' : 'text', text: 'text' };
}

/** What a table is made of. */
export interface TableShape {
  readonly columns: string;
  /** MySQL calls them `by_` and their name, and has all rows in them. */
  readonly indexes?: readonly (readonly [name: string, columns: string, only?: string | undefined])[];
  /** Whether its rows come and go all the time. */
  readonly isBusy?: boolean;
}

/** Queries pass over the dead rows of PostgreSQL until they are vacuumed, by default only at a fifth of the table. */
const VACUUM = ' WITH (autovacuum_vacuum_scale_factor = 0.02)';

/** The statements that create a table with its indexes. */
export function creationOf(dialect: SqlDialect, name: string, { columns, indexes = [], isBusy }: TableShape): string[] {
  const create = `CREATE TABLE IF NOT EXISTS ${name} (${columns.replace(/\s+/g, ' ')}`;
  if (dialect === 'mysql')
    return [`${create}${indexes.map(([index, list]) => `, INDEX by_${index} (${list})`).join('')})`];
  const bare = name.slice(name.indexOf('.') + 1);
  return [
    `${create})${dialect === 'postgres' && isBusy === true ? VACUUM : ''}`,
    ...indexes.map(
      ([index, list, only]) =>
        `CREATE INDEX IF NOT EXISTS ${bare}_${index} ON ${name} (${list})${only ? ` WHERE ${only}` : ''}`,
    ),
  ];
}
