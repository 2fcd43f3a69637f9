/**
 * Builds the batched SQL writes of the transaction table. A row's `due` column holds the time at which the transaction
 * can be claimed or, once it has ended, its negated end time; so `due > 0` selects unfinished transactions.
 */
import type { SqlDialect } from '../../../engines/sql/database.ts';
import { classifySqlError } from '../../../engines/sql/errors.ts';
import type { Query, Row } from '../../../engines/sql/query.ts';
import { statement } from '../../../engines/sql/statement.ts';
import { NOW_MICROS_SQL } from '../../../engines/sql/time.ts';
import { hasEnded, statesBefore, type NewTransaction, type TransactionChange, type TransactionState } from './store.ts';

/**
 * Milliseconds since the Unix epoch, by the clock of the database. Local time would repeat when clocks are set back.
 */
export const NOW: Readonly<Record<SqlDialect, string>> = {
  postgres: 'CAST(extract(epoch FROM statement_timestamp()) * 1000 AS bigint)',
  mysql: `${NOW_MICROS_SQL.mysql} DIV 1000`,
  sqlite: "CAST((julianday('now') - 2440587.5) * 86400000 AS integer)",
};

/** A suffix for a SELECT that must see rows committed since its transaction began. */
export const READ_LATEST: Readonly<Record<SqlDialect, string>> = {
  postgres: '',
  mysql: 'LOCK IN SHARE MODE',
  sqlite: '',
};

/** The arguments of `update` or `suspend`. */
export interface Update {
  readonly id: string;
  readonly token: number;
  readonly change: TransactionChange;
  /** For `suspend`: the names of the records that make the transaction due at once if any of them is stored. */
  readonly wakeOn?: readonly string[];
}

/** A change to a transaction's row, without step records. */
export type RowChange = Omit<TransactionChange, 'steps'>;

/** The maximum characters and step records of a batched write. Databases limit statement size and parameter count. */
export const [MAX_BULK_LENGTH, MAX_BULK_STEPS] = [4000, 8];

/** Whether a change is small enough to be batched. */
export function isSmall({ output = '', problem, steps = [] }: TransactionChange): boolean {
  const length = steps.reduce((sum, { value }) => sum + value.length, output.length + (problem?.length ?? 0));
  return length <= MAX_BULK_LENGTH && steps.length <= MAX_BULK_STEPS;
}

/** Collects the parameter values of a statement. */
export class Parameters {
  readonly values: unknown[] = [];

  /** @returns the value's placeholder */
  readonly add = (value: unknown): string => `$${this.values.push(value)}`;

  list(values: readonly unknown[]): string {
    return values.map(this.add).join(', ');
  }
}

/** The `INTO ... VALUES ...` clause that inserts new transactions. */
export function intoTransactions(
  dialect: SqlDialect,
  table: string,
  transactions: readonly NewTransaction[],
  parameters: Parameters,
): string {
  const now = NOW[dialect];
  const rows = transactions.map(
    ({ id, name, input, state = 'open', owner = null, dueInMs }) =>
      `(${parameters.list([id, name, state, owner, input])}, 1, 0, ${now}, ${now} + ${parameters.add(Math.ceil(dueInMs))})`,
  );
  return `INTO ${table} (id, name, state, owner, input, token, attempts, began, due) VALUES ${rows.join(', ')}`;
}

/**
 * The assignments of the `SET` clause for a change.
 *
 * @param valueOf - returns the SQL for a column's value, which `read` extracts from a change
 */
export function assignments(
  dialect: SqlDialect,
  change: RowChange,
  valueOf: (column: string, read: (change: RowChange) => unknown) => string,
): string[] {
  const { dueInMs, state } = change;
  const columns = (['output', 'attempts', 'problem', 'state'] as const).filter((name) => change[name] !== undefined);
  const set = columns.map((column) => `${column} = ${valueOf(column, (item) => item[column])}`);
  if (state !== undefined && hasEnded(state)) set.push('owner = NULL', `due = -${NOW[dialect]}`);
  else if (dueInMs !== undefined)
    set.push('owner = NULL', `due = ${NOW[dialect]} + ${valueOf('due', (item) => Math.ceil(item.dueInMs!))}`);
  return set;
}

/** Writes many transactions with a few statements, within an open database transaction. */
export class BulkWrites {
  readonly #dialect: SqlDialect;
  readonly #table: string;
  readonly #steps: string;

  constructor(dialect: SqlDialect, table: string, steps: string) {
    this.#dialect = dialect;
    this.#table = table;
    this.#steps = steps;
  }

  /** Inserts transactions, and returns the inserted ids. In MySQL, one duplicate id prevents all inserts. */
  async create(query: Query, transactions: readonly NewTransaction[]): Promise<Set<unknown>> {
    const parameters = new Parameters();
    const insert = `INSERT ${intoTransactions(this.#dialect, this.#table, transactions, parameters)}`;
    if (this.#dialect !== 'mysql') {
      const rows = await this.#run(query, `${insert} ON CONFLICT DO NOTHING RETURNING id`, parameters);
      return new Set(rows.map(({ id }) => id));
    }
    try {
      await this.#run(query, insert, parameters);
      return new Set(transactions.map(({ id }) => id));
    } catch (error) {
      if (classifySqlError(error) === 'duplicate') return new Set();
      throw error;
    }
  }

  /** Applies the updates as if in sequence. @returns whether each was allowed */
  async update(query: Query, updates: readonly Update[]): Promise<boolean[]> {
    const found = await this.#lock(query, updates);
    const changes = new Map<string, RowChange>();
    const results: string[][] = [];
    const allowed = updates.map(({ id, token, change: { steps = [], ...change } }) => {
      const row = found.get(id);
      if (row === undefined || Number(row['token']) !== token) return false;
      const changed = changes.get(id)?.state;
      const isOpen = Number(row['due']) > 0 && (changed === undefined || !hasEnded(changed));
      const before = changed ?? (row['state'] as TransactionState);
      if (!(change.state === undefined ? isOpen : statesBefore[change.state].includes(before))) return false;
      if (change.state === before && isOpen) delete change.state; // the state is only a precondition
      changes.set(id, { ...changes.get(id), ...change });
      for (const { name, value } of steps) results.push([id, name, value]);
      return true;
    });
    if (results.length > 0) await this.#addResults(query, results);
    for (const group of this.#groupByColumns(changes)) await this.#updateRows(query, group);
    await this.wake(
      query,
      updates.filter((_, index) => allowed[index]),
    );
    return allowed;
  }

  /**
   * Makes transactions due now if one of their `wakeOn` records exists. Their rows must be locked by an earlier
   * statement: a concurrent `send` has then either committed its record, or waits for the lock.
   */
  async wake(query: Query, updates: readonly Update[]): Promise<void> {
    const parameters = new Parameters();
    const awaited = updates.flatMap(({ id, wakeOn = [] }) =>
      wakeOn.length === 0 ? [] : `(transaction_id = ${parameters.add(id)} AND step IN (${parameters.list(wakeOn)}))`,
    );
    if (awaited.length === 0) return;
    const select = `SELECT transaction_id FROM ${this.#steps} WHERE ${awaited.join(' OR ')} ${READ_LATEST[this.#dialect]}`;
    const found = await this.#run(query, select, parameters);
    if (found.length === 0) return;
    const woken = new Parameters();
    const ids = woken.list(found.map((row) => row['transaction_id']));
    await this.#run(
      query,
      `UPDATE ${this.#table} SET due = ${NOW[this.#dialect]} WHERE due > 0 AND id IN (${ids})`,
      woken,
    );
  }

  /** Reads and locks the rows. A claim waits for the lock or skips the row, so tokens and states cannot change. */
  async #lock(query: Query, updates: readonly Update[]): Promise<Map<unknown, Row>> {
    const parameters = new Parameters();
    const ids = parameters.list(updates.map(({ id }) => id));
    const lock = this.#dialect === 'sqlite' ? '' : 'ORDER BY id FOR UPDATE';
    const select = `SELECT id, token, state, due FROM ${this.#table} WHERE id IN (${ids}) ${lock}`;
    return new Map((await this.#run(query, select, parameters)).map((row) => [row['id'], row]));
  }

  async #addResults(query: Query, results: readonly (readonly string[])[]): Promise<void> {
    const parameters = new Parameters();
    const rows = results.map((result) => `(${parameters.list(result)})`).join(', ');
    const onConflict = this.#dialect === 'mysql' ? 'ON DUPLICATE KEY UPDATE step = step' : 'ON CONFLICT DO NOTHING';
    const insert = `INSERT INTO ${this.#steps} (transaction_id, step, value) VALUES ${rows} ${onConflict}`;
    await this.#run(query, insert, parameters);
  }

  /** Groups the changes that set the same columns. */
  #groupByColumns(changes: ReadonlyMap<string, RowChange>): Iterable<Map<string, RowChange>> {
    const groups = new Map<string, Map<string, RowChange>>();
    for (const [id, change] of changes) {
      const setClause = assignments(this.#dialect, change, () => '?').join();
      if (setClause !== '') groups.getOrInsertComputed(setClause, () => new Map()).set(id, change);
    }
    return groups.values();
  }

  async #updateRows(query: Query, changes: ReadonlyMap<string, RowChange>): Promise<void> {
    const parameters = new Parameters();
    const [first] = changes.values();
    const set = assignments(this.#dialect, first!, (column, read) => {
      if ([...changes.values()].every((change) => read(change) === read(first!))) return parameters.add(read(first!));
      const cases = [...changes].map(([id, item]) => `WHEN ${parameters.add(id)} THEN ${parameters.add(read(item))}`);
      return `CASE id ${cases.join(' ')} ELSE ${column} END`; // ELSE tells PostgreSQL the type
    });
    const update = `UPDATE ${this.#table} SET ${set.join(', ')} WHERE id IN (${parameters.list([...changes.keys()])})`;
    await this.#run(query, update, parameters);
  }

  #run(query: Query, text: string, { values }: Parameters): Promise<readonly Row[]> {
    return statement(this.#dialect, text)(query, ...values);
  }
}
