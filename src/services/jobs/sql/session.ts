import { affectedRows, type Row } from '../../../engines/sql/query.ts';
import { NOTHING, SqlSession, type Columns, type Locking } from '../../../engines/sql/session.ts';
import { toBatches, joinSql, raw, sql, type Sql } from '../../../engines/sql/template.ts';
import { bytesOf, ENTRY_COLUMNS, entryOf, JOB_COLUMNS, ENTRY_WITH_CANCEL_MARK, type JobEntry } from './rows.ts';
import type { Table } from './tables.ts';

/** New values for the job with this `seq`. */
export type JobChange = Columns & { readonly seq: number };

const byPath = (entries: readonly JobEntry[]) => new Map(entries.map((entry) => [entry.path, entry]));

/** Accesses the job tables through one connection. `tables.ts` explains the columns. */
export class JobSession extends SqlSession<Table> {
  /** Whether the transaction is the user's, which may stay open for long, and may read from an old snapshot. */
  inUserTransaction = false;
  /**
   * With an old snapshot: finds jobs on another connection, which sees past the snapshot without taking a lock. It
   * finds nothing if the pool has no connection to spare.
   */
  findCommitted: ((paths: readonly string[]) => Promise<ReadonlyMap<string, JobEntry>>) | undefined;

  /** Whether a read without a lock may miss committed changes that a write would see, as at MySQL's default level. */
  get hasOldSnapshot(): boolean {
    return this.inUserTransaction && this.dialect === 'mysql';
  }

  /**
   * A query for the jobs in a stage, in scheduling order: by rank (`tier`), then timestamp (`moment`), then insertion
   * (`seq`).
   */
  selectByStage(columns: Sql, queue: string, stage: number, condition = NOTHING): Sql {
    return sql`SELECT ${columns} FROM ${this.table('jobs', 'by_order')}
      WHERE queue = ${queue} AND stage = ${stage} ${condition} ORDER BY tier, moment, seq`;
  }

  /** An expression for the timestamp (`moment`) of the first job in a stage. */
  firstTime(queue: string, stage: number, condition?: Sql): Sql {
    return sql`(${this.first(1, this.selectByStage(raw('moment'), queue, stage, condition))})`;
  }

  /** A query for finished jobs, the newest first. */
  selectFinished(columns: Sql, queue: string, stage: number, condition = NOTHING): Sql {
    return sql`SELECT ${columns} FROM ${this.table('jobs', 'by_order')}
      WHERE queue = ${queue} AND stage = ${stage} AND tier = 0 ${condition} ORDER BY moment DESC, seq DESC`;
  }

  /**
   * A query for the jobs of one key (the column `line`). Write a condition on `standing`, a job's position within its
   * key, as a range: with `=`, PostgreSQL might scan the whole table by `seq`.
   */
  selectByKey(columns: Sql, key: Sql | string, condition: Sql, order: 'ASC' | 'DESC' = 'ASC'): Sql {
    return sql`SELECT ${columns} FROM ${this.table('jobs', 'by_line')}
      WHERE line = ${key} AND ${condition} ORDER BY standing ${raw(order)}, seq ${raw(order)}`;
  }

  /** An expression for the number of rows of a query. */
  count(query: Sql): Sql {
    return sql`(SELECT count(*) FROM (${query}) found)`;
  }

  async time(): Promise<number> {
    return Number((await this.run`SELECT ${this.now} AS now`)[0]!['now']);
  }

  /** The columns of a {@link JobEntry}, including its size in `bytes`. */
  get entryColumns(): Sql {
    return sql`${ENTRY_COLUMNS}, ${bytesOf(this.dialect)}`;
  }

  async entries(query: Sql): Promise<JobEntry[]> {
    return (await this.run`${query}`).map(entryOf);
  }

  /** Returns the existing jobs by path. With `locking`, it also locks them and reads their cancellation marks. */
  async find(paths: readonly string[], locking?: Locking): Promise<Map<string, JobEntry>> {
    const columns = locking === undefined ? ENTRY_COLUMNS : ENTRY_WITH_CANCEL_MARK;
    const select = async (wanted: readonly string[], lock?: Locking): Promise<JobEntry[]> => {
      const rows = await this.runBatched(wanted, (batch) => {
        const found = sql`SELECT ${columns} FROM ${this.table('jobs', 'by_path')} WHERE path IN (${batch})`;
        return lock ? sql`${found} ORDER BY path ${this.lock(lock)}` : found;
      });
      return rows.map(entryOf);
    };
    if (this.dialect !== 'mysql' || locking === undefined) return byPath(await select(paths, locking));
    // MySQL locks by primary key instead. A next-key lock on the path could wait for another transaction's insert.
    const found = byPath((await this.reread(await select(paths), columns, locking)).map(entryOf));
    const missed = this.hasOldSnapshot ? paths.filter((path) => !found.has(path)) : [];
    return byPath([...found.values(), ...(await select(missed, locking))]);
  }

  /** Reads columns of the given jobs, in the given order. Skips jobs that no longer exist. */
  async reread(entries: readonly Pick<JobEntry, 'seq'>[], columns = JOB_COLUMNS, locking?: Locking): Promise<Row[]> {
    const seqs = entries.map(({ seq }) => seq);
    const rows = await this.runBatched(
      seqs,
      (batch) => sql`SELECT ${columns} ${this.from('jobs', 'seq', batch)} ${this.lock(locking)}`,
    );
    const bySeq = new Map(rows.map((row) => [Number(row['seq']), row]));
    return entries.filter(({ seq }) => bySeq.has(seq)).map(({ seq }) => bySeq.get(seq)!);
  }

  /**
   * Updates several jobs with individual values. No value may refer to another changed column, since MySQL would see
   * the new value. Returns the number of changed jobs, or 0 if the driver does not report it.
   */
  async update(changes: readonly JobChange[], condition = NOTHING): Promise<number> {
    let count = 0;
    for (const batch of toBatches(changes)) {
      const names = new Set(batch.flatMap((row) => Object.keys(row).filter((name) => row[name] !== undefined)));
      names.delete('seq');
      const assignments = [...names].map((name) => {
        if (batch.every((row) => row[name] === batch[0]![name])) return sql`${raw(name)} = ${batch[0]![name]!}`;
        const cases = batch.flatMap((row) => (row[name] === undefined ? [] : sql`WHEN ${row.seq} THEN ${row[name]}`));
        return sql`${raw(name)} = CASE seq ${joinSql(cases, ' ')} ELSE ${raw(name)} END`;
      });
      const rows = await this.run`UPDATE ${this.table('jobs', 'PRIMARY')} SET ${assignments}
        WHERE seq IN (${batch.map(({ seq }) => seq)}) ${condition}`;
      count += affectedRows(rows) ?? 0;
    }
    return count;
  }

  /** Deletes jobs, with the outcomes of their children, which are stored under the parent's `family` id. */
  async deleteJobs(entries: readonly JobEntry[]): Promise<void> {
    const [seqs, paths] = [entries.map(({ seq }) => seq), entries.map(({ path }) => path)];
    const families = entries.flatMap(({ family }) => family ?? []);
    await this.delete('jobs', 'seq', seqs);
    await this.delete('children', 'family', families);
    if (this.dialect === 'mysql') await this.delete('ids', 'path', paths);
  }

  /**
   * Locks a queue until the transaction ends, and returns whether it got the lock. A user's transaction holds this
   * lock only after it has cancelled a job that waits for its key or its children.
   */
  async lockQueue(queue: string, locking: Locking): Promise<boolean> {
    const find = sql`SELECT 1 AS found FROM ${this.table('queues')} WHERE queue = ${queue}`;
    const lock = async (): Promise<boolean> => (await this.run`${find} ${this.lock(locking)}`).length > 0;
    if (await lock()) return true;
    if (locking === 'skip' && (await this.run`${find}`).length > 0) return false;
    await this.upsert('queues', 'queue', 'queue', [{ queue }]);
    return true;
  }
}
