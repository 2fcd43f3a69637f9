import type { SqlDialect } from '../../../io/sql/database.js';
import type { DriverQuery, Row } from '../../../io/sql/query.js';
import { bytesOf, ENTRY, entryOf, JOB, type Entry } from './rows.js';
import { inParts, joined, raw, sql, type Sql, type Value } from './sql.js';
import { nowIn, type Table } from './tables.js';

/** Values by the names of their columns. */
export type Columns = Readonly<Record<string, Value | undefined>>;

/** Whether to wait for rows that others have locked, or to leave them out. */
type Locking = 'wait' | 'skip';

const NOTHING = raw('');

/** The tables by one connection, and all that the dialects write differently. */
export class Session {
  readonly dialect: SqlDialect;
  readonly prefix: string;
  readonly #query: DriverQuery;

  constructor(dialect: SqlDialect, prefix: string, query: DriverQuery) {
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
    return raw(nowIn(this.dialect));
  }

  /** A table. MySQL is told the index: a scan would wait for each row that an open transaction has added. */
  table(name: Table, index?: 'PRIMARY' | 'by_path' | 'by_order' | 'by_line'): Sql {
    return raw(`${this.prefix}_${name}${index && this.dialect === 'mysql' ? ` FORCE INDEX (${index})` : ''}`);
  }

  /** The end of a query that locks its rows. SQLite has one writer anyway. */
  lock(locking: Locking | undefined): Sql {
    if (locking === undefined || this.dialect === 'sqlite') return NOTHING;
    return raw(locking === 'skip' ? 'FOR UPDATE SKIP LOCKED' : 'FOR UPDATE');
  }

  /**
   * The first rows of a query that is in the order of an index. If PostgreSQL expects fewer rows than the limit, as after a bulk add, it reads
   * and sorts them all. So the inner limit is hidden from its planner, and the outer one keeps it from compiling the statement.
   */
  first(limit: number, query: Sql, locking?: Locking): Sql {
    if (this.dialect !== 'postgres') return sql`${query} LIMIT ${limit} ${this.lock(locking)}`;
    return sql`SELECT * FROM (${query} LIMIT (SELECT ${limit}) ${this.lock(locking)}) found LIMIT ${limit}`;
  }

  /** A query for the jobs of a stage, in their order. */
  inStage(columns: Sql, queue: string, stage: number, condition = NOTHING): Sql {
    return sql`SELECT ${columns} FROM ${this.table('jobs', 'by_order')}
      WHERE queue = ${queue} AND stage = ${stage} ${condition} ORDER BY tier, moment, seq`;
  }

  /** The columns of an {@link Entry} with its size. */
  get sized(): Sql {
    return sql`${ENTRY}, ${bytesOf(this.dialect)}`;
  }

  async entries(query: Sql): Promise<Entry[]> {
    return (await this.run`${query}`).map(entryOf);
  }

  /** Runs a query for each part of a list, and joins the rows. */
  async each<Item>(items: readonly Item[], queryOf: (part: readonly Item[]) => Sql): Promise<Row[]> {
    const rows: Row[] = [];
    for (const part of inParts(items)) rows.push(...(await this.run`${queryOf(part)}`));
    return rows;
  }

  /** The jobs that are there, by their paths. */
  async find(paths: readonly string[], locking?: Locking): Promise<Map<string, Entry>> {
    const isLockedAtOnce = this.dialect !== 'mysql' || locking === undefined;
    const rows = await this.each(paths, (part) => {
      const found = sql`SELECT ${ENTRY} FROM ${this.table('jobs', 'by_path')} WHERE path IN (${part})`;
      return isLockedAtOnce && locking ? sql`${found} ORDER BY path ${this.lock(locking)}` : found;
    });
    // MySQL would lock the next path too, which an open transaction may have added.
    const entries = isLockedAtOnce ? rows : await this.reread(rows.map(entryOf), ENTRY, locking);
    return new Map(entries.map(entryOf).map((entry) => [entry.path, entry]));
  }

  /** Columns of those jobs that are still there, in their order. */
  async reread(entries: readonly Entry[], columns = JOB, locking?: Locking): Promise<Row[]> {
    const seqs = entries.map(({ seq }) => seq);
    const rows = await this.each(
      seqs,
      (part) => sql`SELECT ${columns} ${this.from('jobs', 'seq', part)} ${this.lock(locking)}`,
    );
    const bySeq = new Map(rows.map((row) => [Number(row['seq']), row]));
    return entries.filter(({ seq }) => bySeq.has(seq)).map(({ seq }) => bySeq.get(seq)!);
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

  /** Inserts rows, or sets one column of those that are there. */
  async upsert(table: Table, key: string, column: string, rows: readonly Columns[]): Promise<void> {
    const otherwise =
      this.dialect === 'mysql'
        ? `ON DUPLICATE KEY UPDATE ${column} = VALUES(${column})`
        : `ON CONFLICT (${key}) DO UPDATE SET ${column} = excluded.${column}`;
    await this.each(rows, (part) => sql`${this.insertion(table, part)} ${raw(otherwise)}`);
  }

  /** Changes jobs, each in its own way. No value may use another column: MySQL would see the new one. */
  async update(changes: readonly (Columns & { readonly seq: number })[]): Promise<void> {
    await this.each(changes, (part) => {
      const names = new Set(part.flatMap((row) => Object.keys(row).filter((name) => row[name] !== undefined)));
      names.delete('seq');
      const assignments = [...names].map((name) => {
        if (part.every((row) => row[name] === part[0]![name])) return sql`${raw(name)} = ${part[0]![name]!}`;
        const cases = part.flatMap((row) => (row[name] === undefined ? [] : sql`WHEN ${row.seq} THEN ${row[name]}`));
        return sql`${raw(name)} = CASE seq ${joined(cases, ' ')} ELSE ${raw(name)} END`;
      });
      return sql`UPDATE ${this.table('jobs', 'PRIMARY')} SET ${assignments} WHERE seq IN (${part.map(({ seq }) => seq)})`;
    });
  }

  /** Deletes rows by the first column of their primary key. */
  async delete(table: Table, column: string, keys: readonly Value[], condition = NOTHING): Promise<void> {
    const target = this.dialect === 'mysql' ? this.table(table) : NOTHING;
    await this.each(keys, (part) => sql`DELETE ${target} ${this.from(table, column, part)} ${condition}`);
  }

  /** Deletes jobs, with the outcomes of their children. */
  async erase(entries: readonly Entry[]): Promise<void> {
    const [seqs, paths] = [entries.map(({ seq }) => seq), entries.map(({ path }) => path)];
    const families = entries.flatMap(({ family }) => family ?? []);
    await this.delete('jobs', 'seq', seqs);
    await this.delete('children', 'family', families);
    if (this.dialect === 'mysql') await this.delete('ids', 'path', paths);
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

  /** Takes the lock of a queue until the transaction ends, and says whether it has it. No transaction of a user ever holds it. */
  async lockQueue(queue: string, locking: Locking): Promise<boolean> {
    const find = sql`SELECT 1 AS found FROM ${this.table('queues')} WHERE queue = ${queue}`;
    const lock = async (): Promise<boolean> => (await this.run`${find} ${this.lock(locking)}`).length > 0;
    if (await lock()) return true;
    if (locking === 'skip' && (await this.run`${find}`).length > 0) return false;
    await this.upsert('queues', 'queue', 'queue', [{ queue }]);
    return true;
  }
}
