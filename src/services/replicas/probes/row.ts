import { QuorateError } from '../../../core/errors.ts';
import type { Query } from '../../../engines/sql/query.ts';

/**
 * Queries one row, and returns its values as strings, whatever types the driver uses. NULL becomes the empty string.
 */
export async function queryStrings<Column extends string>(
  query: Query,
  columns: Readonly<Record<Column, string>>,
  from = '',
): Promise<Record<Column, string>> {
  const names = Object.keys(columns) as Column[];
  const [row] = await query(
    `SELECT ${names.map((name) => `${columns[name]} AS "${name}"`).join(', ')} ${from} LIMIT 1`,
  );
  if (row === undefined || !names.every((name) => name in row)) {
    const remedy = 'use a pool that returns rows as unchanged objects, or pass such a pool in the option monitors';
    throw new QuorateError('wrong-server', `the pool returns rows without their column names; ${remedy}`);
  }
  const textOf = (value: unknown): string => (value as { toString(): string } | null)?.toString() ?? '';
  return Object.fromEntries(names.map((name) => [name, textOf(row[name])])) as Record<Column, string>;
}
