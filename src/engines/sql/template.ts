/** A template tag for SQL, whose fragments can be nested and run on any dialect. */
import { encoder } from '../../core/utf8.ts';
import type { SqlDialect } from './database.ts';
import type { DriverQuery, Row } from './query.ts';
import { statement } from './statement.ts';

/** A value in a SQL template. Strings become parameters, numbers are inlined, and arrays are joined with commas. */
export type Value = string | number | null | Sql | readonly Value[];

/**
 * Strings that are safe in MySQL under any connection character set and `sql_mode`. Other strings are sent as hex
 * literals.
 */
const PRINTABLE_ASCII = /^[ -~]+$/;

/** A SQL statement or fragment. */
export class Sql {
  readonly #parts: readonly string[];
  readonly #values: readonly Value[];

  constructor(parts: readonly string[], values: readonly Value[]) {
    this.#parts = parts;
    this.#values = values;
  }

  /** Runs the statement. @throws QuorateError with code `missing-table` or `no-permission`; what the driver throws */
  run(dialect: SqlDialect, query: DriverQuery): Promise<readonly Row[]> {
    const parameters: string[] = [];
    const write = (value: Value): string => {
      if (typeof value === 'string')
        return dialect === 'mysql' && !PRINTABLE_ASCII.test(value)
          ? `X'${encoder.encode(value).toHex()}'`
          : `$${parameters.push(value)}`;
      if (value === null) return 'NULL';
      if (typeof value === 'number') return value < 0 ? `(${value})` : `${value}`;
      if (!(value instanceof Sql)) return value.map(write).join();
      return value.#parts.reduce((text, part, index) => text + write(value.#values[index - 1]!) + part);
    };
    return statement(dialect, write(this))(query, ...parameters);
  }
}

/** The template tag that builds a {@link Sql} fragment. */
export const sql = (parts: readonly string[], ...values: readonly Value[]): Sql => new Sql(parts, values);

/** Trusted SQL text that is inserted without escaping, such as a column name. */
export const raw = (text: string): Sql => new Sql([text], []);

/** Joins fragments with a separator. */
export function joinSql(parts: readonly Sql[], separator: string): Sql {
  return new Sql(['', ...parts.map((_, index) => (index === parts.length - 1 ? '' : separator))], parts);
}

/**
 * Splits items into batches: SQLite allows at most 500 queries in a UNION, and MariaDB plans a list of 1,000 values as
 * a join.
 */
export function toBatches<Item>(items: readonly Item[]): (readonly Item[])[] {
  const size = 400;
  return Array.from({ length: Math.ceil(items.length / size) }, (_, index) =>
    items.slice(index * size, (index + 1) * size),
  );
}

const decoder = /* @__PURE__ */ new TextDecoder('utf-8', { ignoreBOM: true });

/** Reads a text column, which MySQL returns as bytes. */
export function textOf(value: unknown): string {
  return typeof value === 'string' ? value : decoder.decode(value as Uint8Array);
}

/** Reads a nullable text column. */
export const textOrNull = (value: unknown): string | null => (value === null ? null : textOf(value));

/** Reads a nullable numeric column. Drivers return large numbers as strings. */
export const numberOrNull = (value: unknown): number | null => (value === null ? null : Number(value));
