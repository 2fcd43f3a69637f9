import type { SqlDialect } from './database.js';
import type { DriverQuery, Row } from './query.js';
import { inParts, joined, raw, sql, type Sql, type Value } from './template.js';
import { MICROS } from './time.js';

/** Values by the names of their columns. */
export type Columns = Readonly<Record<string, Value | undefined>>;

/** Whether to wait for rows that others have locked, or to leave them out. */
export type Locking = 'wait' | 'skip';

/** An empty part of a statement. */
export const NOTHING = raw('');

/** Tables with one prefix by one connection, and all that the dialects write differently. */
export class SqlSession<Table extends string> {
  readonly dialect: SqlDialect;
  readonly prefix: string;
  readonly qualifier: string;
  readonly #query: DriverQuery;

  /** @param qualifier - the schema and a dot, if `prefix` has none */
  constructor(dialect: SqlDialect, prefix: string, query: DriverQuery, qualifier = '') {
    this.qualifier = qualifier;
    this.dialect = dialect;
    this.prefix = prefix;
    this.#query = query;
  }

  /** The tag that runs a statement. */
  run(parts: readonly string[], ...values: readonly Value[]): Promise<readonly Row[]> {
    return sql(parts, ...values).run(this.dialect, this.#query);
  }

  /** Milliseconds since the Unix epoch. */
  get now(): Sql {
    return raw(`(${MICROS[this.dialect]} ${this.dialect === 'mysql' ? 'DIV' : '/'} 1000)`);
  }

  /** A table. MySQL is told the index: a scan would wait for each row that an open transaction has added. */
  table(name: Table, index?: 'PRIMARY' | `by_${string}`): Sql {
    return raw(
      `${this.qualifier}${this.prefix}_${name}${index && this.dialect === 'mysql' ? ` FORCE INDEX (${index})` : ''}`,
    );
  }

  /** The end of a query that locks its rows. SQLite has one writer anyway. */
  lock(locking: Locking | undefined): Sql {
    if (locking === undefined || this.dialect === 'sqlite') return NOTHING;
    return raw(locking === 'skip' ? 'FOR UPDATE SKIP LOCKED' : 'FOR UPDATE');
  }

  /**
   * The first rows of a query that is in the order of an index. If PostgreSQL expects fewer rows than the limit, as after a bulk add, it reads
   * and sorts them all. So the inner limit is hidden from its planner, and the outer one keeps it from compiling the statement.
   *
   * @param hidden - for PostgreSQL, a subquery that gives a lower limit
   */
  first(limit: number, query: Sql, locking?: Locking, hidden = sql`(SELECT ${limit})`): Sql {
    if (this.dialect !== 'postgres') return sql`${query} LIMIT ${limit} ${this.lock(locking)}`;
    return sql`SELECT * FROM (${query} LIMIT ${hidden} ${this.lock(locking)}) found LIMIT ${limit}`;
  }

  /** Runs a query for each part of a list, and joins the rows. */
  async each<Item>(items: readonly Item[], queryOf: (part: readonly Item[]) => Sql): Promise<Row[]> {
    const rows: Row[] = [];
    for (const part of inParts(items)) rows.push(...(await this.run`${queryOf(part)}`));
    return rows;
  }

  /** A statement that inserts rows with the same columns. */
  insertion(table: Table, rows: readonly Columns[]): Sql {
    const names = Object.keys(rows[0]!);
    const values = rows.map((row) => sql`(${names.map((name) => row[name] ?? null)})`);
    return sql`INSERT INTO ${this.table(table)} (${raw(names.join())}) VALUES ${values}`;
  }

  async insert(table: Table, rows: readonly Columns[]): Promise<void> {
    await this.each(rows, (part) => this.insertion(table, part));
  }

  /** Inserts rows, or sets some columns of those that are there. Names have commas between them. */
  async upsert(table: Table, key: string, columns: string, rows: readonly Columns[]): Promise<void> {
    const otherwise =
      this.dialect === 'mysql'
        ? `ON DUPLICATE KEY UPDATE ${columns.replace(/\w+/g, '$& = VALUES($&)')}`
        : `ON CONFLICT (${key}) DO UPDATE SET ${columns.replace(/\w+/g, '$& = excluded.$&')}`;
    await this.each(rows, (part) => sql`${this.insertion(table, part)} ${raw(otherwise)}`);
  }

  /** Deletes rows by the first column of their primary key. */
  async delete(table: Table, column: string, keys: readonly Value[], condition = NOTHING): Promise<void> {
    const target = this.dialect === 'mysql' ? this.table(table) : NOTHING;
    await this.each(keys, (part) => sql`DELETE ${target} ${this.from(table, column, part)} ${condition}`);
  }

  /** Finds rows by the first column of their primary key. For `IN`, MySQL reads a small table whole, and waits for each of its rows. */
  from(table: Table, column: string, keys: readonly Value[]): Sql {
    if (this.dialect !== 'mysql') return sql`FROM ${this.table(table)} WHERE ${raw(column)} IN (${keys})`;
    const given = joined(
      keys.map((key) => sql`SELECT ${key} AS wanted`),
      ' UNION ALL ',
    );
    return sql`FROM (${given}) given STRAIGHT_JOIN ${this.table(table, 'PRIMARY')} WHERE ${raw(column)} = wanted`;
  }
}
