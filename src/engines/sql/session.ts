import type { SqlDialect } from './database.ts';
import type { DriverQuery, Row } from './query.ts';
import { toBatches, joinSql, raw, sql, type Sql, type Value } from './template.ts';
import { NOW_MICROS_SQL } from './time.ts';

/** Values keyed by column name. */
export type Columns = Readonly<Record<string, Value | undefined>>;

/** Whether to wait for locked rows or to skip them. */
export type Locking = 'wait' | 'skip';

/** An empty SQL fragment. */
export const NOTHING = raw('');

/**
 * Builds and runs statements on one connection, for tables that share a prefix. Hides the differences between dialects.
 */
export class SqlSession<Table extends string> {
  readonly dialect: SqlDialect;
  readonly prefix: string;
  readonly #qualifier: string;
  readonly #query: DriverQuery;

  /** @param qualifier - the schema and a dot, if `prefix` has none */
  constructor(dialect: SqlDialect, prefix: string, query: DriverQuery, qualifier = '') {
    this.#qualifier = qualifier;
    this.dialect = dialect;
    this.prefix = prefix;
    this.#query = query;
  }

  /** A template tag that runs a statement. */
  run(parts: readonly string[], ...values: readonly Value[]): Promise<readonly Row[]> {
    return sql(parts, ...values).run(this.dialect, this.#query);
  }

  /** A SQL expression for the current time, in milliseconds since the Unix epoch. */
  get now(): Sql {
    return raw(`(${NOW_MICROS_SQL[this.dialect]} ${this.dialect === 'mysql' ? 'DIV' : '/'} 1000)`);
  }

  /** A table reference. MySQL gets an index hint, because a full scan would block on every uncommitted inserted row. */
  table(name: Table, index?: 'PRIMARY' | `by_${string}`): Sql {
    return raw(
      `${this.#qualifier}${this.prefix}_${name}${index && this.dialect === 'mysql' ? ` FORCE INDEX (${index})` : ''}`,
    );
  }

  /** The locking clause of a query. Empty for SQLite, which has a single writer. */
  lock(locking: Locking | undefined): Sql {
    if (locking === undefined || this.dialect === 'sqlite') return NOTHING;
    return raw(locking === 'skip' ? 'FOR UPDATE SKIP LOCKED' : 'FOR UPDATE');
  }

  /**
   * Selects the first `limit` rows of a query that is ordered by an index.
   *
   * If PostgreSQL expects fewer rows than the limit, as after a bulk insert, it ignores the index and sorts all rows.
   * So the inner LIMIT is a subquery, whose value the planner cannot see. The constant outer LIMIT keeps the estimated
   * cost low, which prevents JIT compilation.
   *
   * @param hiddenLimit - for PostgreSQL, a subquery that returns a smaller limit
   */
  first(limit: number, query: Sql, locking?: Locking, hiddenLimit = sql`(SELECT ${limit})`): Sql {
    if (this.dialect !== 'postgres') return sql`${query} LIMIT ${limit} ${this.lock(locking)}`;
    return sql`SELECT * FROM (${query} LIMIT ${hiddenLimit} ${this.lock(locking)}) found LIMIT ${limit}`;
  }

  /** Splits a list into batches, runs a query for each batch, and concatenates the rows. */
  async runBatched<Item>(items: readonly Item[], queryOf: (batch: readonly Item[]) => Sql): Promise<Row[]> {
    const rows: Row[] = [];
    for (const batch of toBatches(items)) rows.push(...(await this.run`${queryOf(batch)}`));
    return rows;
  }

  /** A statement that inserts rows with the same columns. */
  insertion(table: Table, rows: readonly Columns[]): Sql {
    const names = Object.keys(rows[0]!);
    const values = rows.map((row) => sql`(${names.map((name) => row[name] ?? null)})`);
    return sql`INSERT INTO ${this.table(table)} (${raw(names.join())}) VALUES ${values}`;
  }

  async insert(table: Table, rows: readonly Columns[]): Promise<void> {
    await this.runBatched(rows, (batch) => this.insertion(table, batch));
  }

  /** Inserts rows, or updates `columns` in rows that already exist. `key` and `columns` are comma-separated names. */
  async upsert(table: Table, key: string, columns: string, rows: readonly Columns[]): Promise<void> {
    const onConflict =
      this.dialect === 'mysql'
        ? `ON DUPLICATE KEY UPDATE ${columns.replace(/\w+/g, '$& = VALUES($&)')}`
        : `ON CONFLICT (${key}) DO UPDATE SET ${columns.replace(/\w+/g, '$& = excluded.$&')}`;
    await this.runBatched(rows, (batch) => sql`${this.insertion(table, batch)} ${raw(onConflict)}`);
  }

  /** Deletes rows by the first column of their primary key. */
  async delete(table: Table, column: string, keys: readonly Value[], condition = NOTHING): Promise<void> {
    const target = this.dialect === 'mysql' ? this.table(table) : NOTHING;
    await this.runBatched(keys, (batch) => sql`DELETE ${target} ${this.from(table, column, batch)} ${condition}`);
  }

  /**
   * Builds the FROM and WHERE clauses that select rows by the first column of their primary key. On MySQL it uses a
   * join, because with `IN` MySQL scans a small table in full and blocks on every locked row.
   */
  from(table: Table, column: string, keys: readonly Value[]): Sql {
    if (this.dialect !== 'mysql') return sql`FROM ${this.table(table)} WHERE ${raw(column)} IN (${keys})`;
    const keyRows = joinSql(
      keys.map((key) => sql`SELECT ${key} AS wanted`),
      ' UNION ALL ',
    );
    return sql`FROM (${keyRows}) given STRAIGHT_JOIN ${this.table(table, 'PRIMARY')} WHERE ${raw(column)} = wanted`;
  }
}
