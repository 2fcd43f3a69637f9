/**
 * The SQL storage of `SqlRateLimiter`. Each row holds the time at which a key's full limit is available again, and the
 * time until then is the key's "debt". A "charge" adds the cost of one or more calls to that debt.
 */
import type { Clock } from '../../../core/clock.ts';
import { isQuorateError } from '../../../core/errors.ts';
import { type Report, type ReportOptions, Reporter } from '../../../core/report.ts';
import { sha256, systemClock } from '../../../core/system.ts';
import { autocommitWrite } from '../../../engines/sql/autocommit.ts';
import type { Database, SqlDialect } from '../../../engines/sql/database.ts';
import { classifySqlError } from '../../../engines/sql/errors.ts';
import { scopeToCall } from '../../../engines/sql/pool-share.ts';
import { markPrepared } from '../../../engines/sql/prepared.ts';
import type { Query, Row } from '../../../engines/sql/query.ts';
import { statement, type Statement } from '../../../engines/sql/statement.ts';
import { MAX_NAME_LENGTH, SqlTable } from '../../../engines/sql/table.ts';
import { NOW_MICROS_SQL } from '../../../engines/sql/time.ts';
import { DEBT_CEILING, debtAfter, escapeKey, type Charge, type LimitStore } from './limit-store.ts';

/**
 * A SQL expression for the current time in microseconds since the Unix epoch. On PostgreSQL it keeps advancing while a
 * statement waits for a lock.
 */
const NOW: Readonly<Record<SqlDialect, string>> = {
  ...NOW_MICROS_SQL,
  postgres: "(date_part('epoch', clock_timestamp()) * 1000000::float8)::bigint",
};

/**
 * Settings of the sweep that deletes expired rows. Each sweep scans `rows` rows. The next runs after `afterCharges`
 * charges (each may add a row) or after `afterMs`, whichever comes first.
 */
const SWEEP = { rows: 1000, afterCharges: 500, afterMs: 1000, afterFailureMs: 60_000 };

/**
 * Defines the table of rate limits, with one row per key. `full_at` is the time when the key's token bucket is full
 * again. It is not indexed, because every call would have to update the index. The `debt` column lets a PostgreSQL
 * upsert return how far the bucket was from full before the update.
 */
export function limitTable(database: Database, name: string): SqlTable {
  const debt = (): string[] => (database.dialect === 'postgres' ? ['debt bigint NOT NULL DEFAULT 0'] : []);
  const table = new SqlTable(
    database,
    name,
    (types) => [`id ${types.name} PRIMARY KEY`, 'full_at bigint NOT NULL', ...debt()],
    null,
  );
  table.isDisposable = true;
  return table;
}

/** A request's charges, by row id. */
type Charges = ReadonlyMap<string, readonly Charge[]>;

/**
 * Keeps the debt of each key (the time until its full limit is back) in a table. All requests lock their rows in the
 * order of the ids, so they cannot deadlock. They read the clock while they hold the lock, so time never goes back for
 * a row.
 */
export class SqlStore implements LimitStore {
  readonly name = 'the database';
  readonly timeoutMs = 2000;
  readonly batchSize = 250;
  readonly isPooled = true;
  readonly prefix: string;
  readonly #table: SqlTable;
  /** The PostgreSQL statements for a single charge, for one charge per key, and for several charges per key. */
  #upserts: Readonly<Record<'single' | 'oneEach' | 'manyEach', Upsert> & { table: string }> | undefined;
  readonly #clock: Clock;
  readonly #report: Report;
  /** Whether PostgreSQL has shown that its default isolation is stricter than READ COMMITTED. */
  #hasStrictIsolation = false;
  #sweepCursor = '';
  #sweepAt = -Infinity;
  #chargesUntilSweep = 0;

  constructor(table: SqlTable, prefix: string, options: ReportOptions & { readonly clock?: Clock }) {
    this.prefix = prefix;
    this.#table = table;
    this.#clock = options.clock ?? systemClock;
    this.#report = new Reporter(options).failures(`could not delete expired rows from ${table.name}`);
  }

  async charge(charges: readonly Charge[], capacity: number, signal?: AbortSignal): Promise<readonly number[]> {
    const ids: string[] = [];
    const byId = new Map<string, Charge[]>();
    for (const charge of charges) {
      const fullKey = this.prefix + escapeKey(charge.key);
      // Long keys are hashed. No key prefix begins with `#`, so a hashed id cannot collide with a plain id.
      const id = fullKey.length <= MAX_NAME_LENGTH ? fullKey : `#${await sha256(fullKey)}`;
      ids.push(id);
      if (byId.get(id)?.push(charge) === undefined) byId.set(id, [charge]);
    }
    await this.#table.checkFormat();
    const database = scopeToCall(this.#table.database, signal);
    const rows = await this.#write(database, byId, capacity).catch(async (error: unknown) => {
      if (!isQuorateError(error, 'missing-table')) throw error;
      await this.#table.create();
      return this.#write(database, byId, capacity);
    });
    this.#chargesUntilSweep -= charges.length;
    if (this.#chargesUntilSweep <= 0 || this.#clock.now() >= this.#sweepAt) await this.#sweep(database);
    const debts = new Map(rows.map((row) => [String(row['id']), Number(row['debt'])]));
    return ids.map((id, at) => {
      const debt = debts.get(id)!;
      debts.set(id, Math.floor(debtAfter(debt, charges[at]!, capacity)));
      return debt;
    });
  }

  /** Applies the charges to the table. Resolves with each row's `id` and its `debt` before the charges. */
  #write(database: Database, charges: Charges, capacity: number): Promise<readonly Row[]> {
    if (database.dialect !== 'postgres')
      return database.transaction((query) => this.#readAndWrite(query, charges, capacity));
    const { name: table } = this.#table;
    if (this.#upserts?.table !== table)
      this.#upserts = {
        table,
        single: buildSingleUpsert(table),
        oneEach: buildBatchUpsert(table, debtAfterOneSql),
        manyEach: buildBatchUpsert(table, debtAfterManySql),
      };
    const [id, [first, second]] = charges.entries().next().value!;
    if (charges.size === 1 && second === undefined) {
      const newDebt = Math.floor(debtAfter(0, first!, capacity));
      return this.#readCommitted(database, this.#upserts.single, [id, capacity, first!.cost, first!.times, newDebt]);
    }
    const lists = [...charges].map(
      ([id, list]) => `${JSON.stringify(id)}:[${list.map(({ cost, times }) => `${cost},${times}`).join()}]`,
    );
    const upsert = this.#upserts[[...charges.values()].some((list) => list.length > 1) ? 'manyEach' : 'oneEach'];
    return this.#readCommitted(database, upsert, [`{${lists.join()}}`, capacity]);
  }

  /**
   * Runs a PostgreSQL statement at READ COMMITTED. At stricter isolation levels, the statement fails whenever it has
   * waited for a row lock, so a hot key would look like an outage. After the first such failure, the level is set in an
   * explicit transaction, because session settings do not work behind a connection pooler.
   */
  async #readCommitted(database: Database, upsert: Upsert, values: readonly unknown[]): Promise<readonly Row[]> {
    try {
      if (!this.#hasStrictIsolation) return await database.connection((query) => upsert.autocommit(query, ...values));
    } catch (error) {
      if (classifySqlError(error) !== 'conflict') throw error;
      this.#hasStrictIsolation = true;
    }
    return database.transaction(async (query) => {
      await query('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
      return upsert.inTransaction(query, ...values);
    });
  }

  /**
   * Applies the charges on MySQL or SQLite in three statements: lock, read, write. One upsert is not enough, because
   * MySQL has no RETURNING, and reads its clock before a statement waits for locks.
   */
  async #readAndWrite(query: Query, charges: Charges, capacity: number): Promise<readonly Row[]> {
    const { name, database } = this.#table;
    const { dialect } = database;
    const run = (text: string, values: readonly unknown[]): Promise<readonly Row[]> =>
      statement(dialect, text)((dialectText) => query(dialectText, values));
    const insert = (rows: readonly unknown[][], onConflict: string): Promise<unknown> =>
      run(`INSERT INTO ${name} (id, full_at) VALUES ${rows.map(() => '(?, ?)').join()} ${onConflict}`, rows.flat());
    const ids = [...charges.keys()].sort();
    const [lockClause, overwriteClause] = ON_CONFLICT[dialect as keyof typeof ON_CONFLICT];
    await insert(
      ids.map((id) => [id, 0]),
      lockClause,
    );
    const storedRows = await run(
      `SELECT id, full_at, ${NOW[dialect]} AS moment FROM ${name} WHERE id IN (${ids.map(() => '?').join()})`,
      ids,
    );
    const rows = storedRows.map((row) => {
      const [id, now] = [String(row['id']), Number(row['moment'])];
      const debt = Math.min(Math.max(0, Number(row['full_at']) - now), Math.max(Math.floor(capacity), DEBT_CEILING));
      const after = charges.get(id)!.reduce((owed, charge) => Math.floor(debtAfter(owed, charge, capacity)), debt);
      return { id, debt, fullAt: now + after };
    });
    await insert(
      rows.map(({ id, fullAt }) => [id, fullAt]),
      overwriteClause,
    );
    return rows;
  }

  /**
   * Deletes expired rows from the next page. It runs within a request, so no background work outlives the user's pool.
   */
  async #sweep(database: Database): Promise<void> {
    const { name } = this.#table;
    const { dialect } = database;
    const page = `SELECT id, full_at FROM ${name} WHERE id > $1 ORDER BY id LIMIT ${SWEEP.rows}`;
    const pageStats = `SELECT count(*) AS size, max(id) AS last, min(full_at) - ${NOW[dialect]} AS least FROM (${page}) page`;
    const expiredRows = `FROM ${name} WHERE id > $1 AND id <= $2 AND full_at <= (SELECT ${NOW[dialect]})`;
    // Skip locked rows on PostgreSQL: it may visit rows in any order, so waiting for their locks could deadlock with a
    // charge.
    const remove =
      dialect === 'postgres'
        ? `DELETE FROM ${name} WHERE id = ANY(ARRAY(SELECT id ${expiredRows} FOR UPDATE SKIP LOCKED))`
        : `DELETE ${expiredRows}`;
    [this.#chargesUntilSweep, this.#sweepAt] = [SWEEP.afterCharges, this.#clock.now() + SWEEP.afterMs];
    try {
      this.#sweepCursor = await autocommitWrite(database, async (query) => {
        const {
          size,
          last: lastId,
          least: minRemaining,
        } = (await statement(dialect, pageStats)(query, this.#sweepCursor))[0]!;
        if (Number(minRemaining ?? 1) <= 0) await statement(dialect, remove)(query, this.#sweepCursor, lastId);
        return Number(size) < SWEEP.rows ? '' : String(lastId);
      });
    } catch (error) {
      [this.#chargesUntilSweep, this.#sweepAt] = [Infinity, this.#clock.now() + SWEEP.afterFailureMs];
      this.#report(error);
    }
  }
}

/** Two conflict clauses per dialect: the first only locks an existing row, and the second overwrites it. */
const ON_CONFLICT = {
  mysql: ['ON DUPLICATE KEY UPDATE full_at = full_at', 'ON DUPLICATE KEY UPDATE full_at = VALUES(full_at)'],
  sqlite: ['ON CONFLICT DO NOTHING', 'ON CONFLICT (id) DO UPDATE SET full_at = excluded.full_at'],
} as const;

/** {@link debtAfter} in PostgreSQL. `$2` is the capacity. */
function debtAfterSql(debt: string, cost: string, times: string): string {
  const fittingCalls = `floor(greatest(0, $2::float8 - ${debt}) / nullif(greatest(${cost}, 0), 0))`; // `least` ignores null
  return `greatest(0, floor(${debt} + ${cost} * least(${times}, ${fittingCalls})))::bigint`;
}

/** Like {@link debtAfterSql}, for the charge at an index of a JSON list. */
function debtAfterOneSql(debt: string, list: string, at = '0'): string {
  return debtAfterSql(debt, `(${list} -> ${at})::float8`, `(${list} -> (${at} + 1))::float8`);
}

/** Like {@link debtAfterSql}, for all charges of a JSON list. It takes longer to plan. */
function debtAfterManySql(debt: string, list: string): string {
  return `(WITH RECURSIVE steps (place, total) AS (
      SELECT 0, ${debt}::bigint UNION ALL
      SELECT place + 2, ${debtAfterOneSql('total', list, 'place')} FROM steps WHERE place < jsonb_array_length(${list}))
    SELECT total FROM steps ORDER BY place DESC LIMIT 1)`;
}

/** {@link LimitStore.charge} as a single PostgreSQL statement. */
interface Upsert {
  /**
   * The variant for use outside a transaction. It is a prepared statement, since planning takes several times as long
   * as running it.
   */
  readonly autocommit: Statement;
  readonly inTransaction: Statement;
}

/**
 * Builds the PostgreSQL statement that inserts `newRows`, or updates rows that already exist.
 *
 * @param newDebt - the SQL expression for an existing row's new debt, in terms of its current debt `owed`
 */
function buildUpsert(table: string, newRows: string, newDebt: string): Upsert {
  const text = `INSERT INTO ${table} AS stored (id, full_at) ${newRows}
    ON CONFLICT (id) DO UPDATE SET (debt, full_at) = (
      SELECT owed, moment + ${newDebt}
      FROM (SELECT ${NOW.postgres} AS moment) clock,
        LATERAL (SELECT least(greatest(0, stored.full_at - moment), greatest(floor($2::float8)::bigint, ${DEBT_CEILING})) AS owed) debts)
    RETURNING id, debt`;
  return { autocommit: statement('postgres', markPrepared(text)), inTransaction: statement('postgres', text) };
}

/** The upsert for a single charge. The parameters are id, capacity, cost, times, and the debt of a new row. */
function buildSingleUpsert(table: string): Upsert {
  return buildUpsert(
    table,
    `VALUES ($1, ${NOW.postgres} + $5::float8::bigint)`,
    debtAfterSql('owed', '$3::float8', '$4::float8'),
  );
}

/**
 * The upsert for several charges. `$1` is a JSON object that maps each row id to a flat list:
 * `[cost, times, cost, times, ...]`.
 */
function buildBatchUpsert(table: string, newDebtSql: (debt: string, list: string) => string): Upsert {
  const newRows = `SELECT key, ${NOW.postgres} + ${newDebtSql('0', 'value')}
    FROM jsonb_each($1::text::jsonb) ORDER BY key COLLATE "C"`;
  return buildUpsert(table, newRows, newDebtSql('owed', '$1::text::jsonb -> stored.id'));
}
