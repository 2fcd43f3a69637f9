import { createDecoder, encoder } from '../../base/core/utf8.js';
import type { SqlDialect } from './database.js';
import type { DriverQuery, Row } from './query.js';
import { statement } from './statement.js';

/** In a statement, a text becomes a parameter, a number is written out, and a list gets commas. */
export type Value = string | number | null | Sql | readonly Value[];

/** What MySQL takes as it is, whatever the character set of the connection and `sql_mode`. Other texts are sent as bytes. */
const PLAIN = /^[ -~]+$/;

/** A statement, or a part of one. */
export class Sql {
  readonly #parts: readonly string[];
  readonly #values: readonly Value[];

  constructor(parts: readonly string[], values: readonly Value[]) {
    this.#parts = parts;
    this.#values = values;
  }

  /** Runs it. @throws QuorateError with code `missing-table` or `no-permission`; what the driver throws */
  run(dialect: SqlDialect, query: DriverQuery): Promise<readonly Row[]> {
    const parameters: string[] = [];
    const write = (value: Value): string => {
      if (typeof value === 'string')
        return dialect === 'mysql' && !PLAIN.test(value) ? `X'${hexOf(value)}'` : `$${parameters.push(value)}`;
      if (value === null) return 'NULL';
      if (typeof value === 'number') return value < 0 ? `(${value})` : `${value}`;
      if (!(value instanceof Sql)) return value.map(write).join();
      return value.#parts.reduce((text, part, at) => text + write(value.#values[at - 1]!) + part);
    };
    return statement(dialect, write(this))(query, ...parameters);
  }
}

/** The tag of statements. */
export const sql = (parts: readonly string[], ...values: readonly Value[]): Sql => new Sql(parts, values);

/** Words of our own, such as the name of a column. */
export const raw = (text: string): Sql => new Sql([text], []);

/** Parts with words between them. */
export function joined(parts: readonly Sql[], between: string): Sql {
  return new Sql(['', ...parts.map((_, at) => (at === parts.length - 1 ? '' : between))], parts);
}

/** SQLite joins at most 500 queries, and MariaDB plans a list of 1,000 values as a join. */
export function inParts<Item>(items: readonly Item[]): (readonly Item[])[] {
  const size = 400;
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));
}

const decoder = /* @__PURE__ */ createDecoder({ ignoreBOM: true });

const DIGITS = encoder.encode('0123456789abcdef');

function hexOf(text: string): string {
  const bytes = encoder.encode(text);
  const digits = new Uint8Array(2 * bytes.length);
  for (let at = 0; at < bytes.length; at++) {
    digits[2 * at] = DIGITS[bytes[at]! >> 4]!;
    digits[2 * at + 1] = DIGITS[bytes[at]! & 15]!;
  }
  return decoder.decode(digits);
}

/** The text in a column. MySQL gives bytes. */
export function textOf(value: unknown): string {
  return typeof value === 'string' ? value : decoder.decode(value as Uint8Array);
}

/** The same for a column that may be NULL. */
export const textOrNull = (value: unknown): string | null => (value === null ? null : textOf(value));

/** The number in a column that may be NULL. Drivers give large ones as text. */
export const numberOrNull = (value: unknown): number | null => (value === null ? null : Number(value));
