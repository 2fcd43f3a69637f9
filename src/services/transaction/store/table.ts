import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { classifySqlError } from '../../../engines/sql/errors.ts';
import type { Listen } from '../../../engines/sql/listen.ts';
import { scopeToCall } from '../../../engines/sql/pool-share.ts';
import { changedRows, type Query, type Row } from '../../../engines/sql/query.ts';
import { statement } from '../../../engines/sql/statement.ts';
import { checkName, inAppSchema, SqlTable, readTableOption } from '../../../engines/sql/table.ts';
import { selectsEnded } from './browse.ts';
import {
  assignments,
  BulkWrites,
  intoTransactions,
  isSmall,
  READ_LATEST,
  MAX_BULK_LENGTH,
  MAX_BULK_STEPS,
  NOW,
  Parameters,
  type Update,
} from './bulk-writes.ts';
import { wakeByNotify } from './postgres-wakes.ts';
import { renewLeases } from './renewal.ts';
import { SharedWrites, type WriteKind } from './shared-writes.ts';
import {
  checkFreshHistory,
  idToFind,
  LIST_OPTIONS,
  statesBefore,
  type AwaitedRecords,
  type BrowsePosition,
  type BrowseQuery,
  type ClaimOptions,
  type FreshHistory,
  type ListOptions,
  type NewTransaction,
  type StepRecord,
  type TransactionChange,
  type TransactionCount,
  type TransactionHistory,
  type TransactionRecord,
  type TransactionState,
  type TransactionStore,
} from './store.ts';
import { recordOf } from './table-row.ts';

/** Options of {@link TransactionTable}. */
export interface TransactionTableOptions {
  /**
   * The table of transactions. The table of their steps has the same name with the suffix `_steps`.
   *
   * @defaultValue `'quorate_transactions'`
   */
  readonly table?: string;
}

/** The databases that an app's table uses for ordinary calls and for lease renewals. */
interface TableConnections {
  readonly calls: Database;
  readonly renewals: Database;
  readonly listen?: Listen | undefined;
}

/** Turns off PostgreSQL's synchronous commit for the current transaction only. */
const ASYNC_COMMIT = "set_config('synchronous_commit', 'off', true)";

/**
 * Keeps transactions in two tables of a database, which any number of processes share. Needs PostgreSQL, MariaDB 10.6,
 * MySQL 8 or SQLite 3.35, or a later version.
 *
 * Its calls stay within the share of the pool that jobs and streams use, and fail after 30 s without a connection or an
 * answer. Lease renewals go first. On PostgreSQL, one connection outside the pool listens for changes, for all parts that use the pool.
 *
 * A transaction of n steps takes this many forced writes (writes that wait for the disk):
 *
 * - Functions with `undo`: n + 2 in the store, plus those of the services.
 * - `inDatabase`: 2n + 2. It is n with `run`, if this table and the steps' `BranchFence` get the same `Database`
 * object. Two steps then take 11 statements.
 * - XA: 3n + 2 in PostgreSQL, and 3n + 3 in MariaDB. Two steps take 17 and 24 statements.
 *
 * The textbook protocols take n + 2 for a saga of `inDatabase` steps, 2n + 2 for functions with their services, and
 * 2n + 1 for XA.
 */
export class TransactionTable implements TransactionStore {
  readonly database: Database;
  readonly #calls: Database;
  readonly #renewals: Database;
  readonly #table: SqlTable;
  readonly #steps: SqlTable;
  readonly #columns: string;
  readonly #writes: SharedWrites;
  /**
   * A separate batch for unforced writes, which do not wait for the disk. PostgreSQL's synchronous commit applies to a
   * whole transaction.
   */
  readonly #unforcedWrites: SharedWrites;
  readonly #bulk: BulkWrites;

  /** @throws InvalidOptionError */
  constructor(database: Database, options?: TransactionTableOptions);
  /** @internal */
  constructor(database: Database, options: TransactionTableOptions, connections: TableConnections);
  constructor(database: Database, options: TransactionTableOptions = {}, connections?: TableConnections) {
    const table = inAppSchema(database, readTableOption('TransactionTable', options, 'quorate_transactions'));
    this.database = database;
    this.#table = new SqlTable(
      connections?.calls ?? database,
      table,
      ({ name, text }) => [
        `id ${name} NOT NULL PRIMARY KEY`,
        `name ${name} NOT NULL`,
        'state varchar(10) NOT NULL',
        'token bigint NOT NULL',
        `owner ${name}`,
        `input ${text} NOT NULL`,
        `output ${text}`,
        'attempts integer NOT NULL',
        `problem ${text}`,
        'began bigint NOT NULL',
        // The due time or, once the transaction has ended, its negated end time. One index thus finds both due and
        // expired rows.
        'due bigint NOT NULL',
      ],
      'due',
    );
    this.#steps = new SqlTable(
      connections?.calls ?? database,
      `${table}_steps`,
      ({ name, text }) => [
        `transaction_id ${name} NOT NULL`,
        `step ${name} NOT NULL`,
        `value ${text} NOT NULL`,
        'PRIMARY KEY (transaction_id, step)',
      ],
      null,
    );
    this.#calls = connections?.calls ?? scopeToCall(database);
    this.#renewals = connections?.renewals ?? database;
    this.#writes = new SharedWrites(this.#calls);
    this.#unforcedWrites = new SharedWrites(this.#calls);
    this.#bulk = new BulkWrites(database.dialect, this.#table.name, this.#steps.name);
    this.#columns = `id, name, state, token, owner, input, output, attempts, problem, began, due, ${NOW[database.dialect]} AS now_ms`;
    wakeByNotify(this, this.#renewals, table, connections?.listen);
  }

  /** The statements that create the tables, for your own migrations. */
  get schema(): readonly string[] {
    return [...this.#table.schema, ...this.#steps.schema];
  }

  /** Creates the tables if they are missing. */
  async createTables(): Promise<void> {
    await this.#table.create();
    await this.#steps.create();
  }

  async create(transaction: NewTransaction): Promise<TransactionRecord | null> {
    checkName('id', transaction.id);
    checkName('name', transaction.name);
    const kind = transaction.input.length <= MAX_BULK_LENGTH ? this.#bulkCreate : this.#unbatchedCreate;
    await this.#table.checkFormat(this.#calls);
    return this.#writes.add(kind, transaction);
  }

  readonly #unbatchedCreate: WriteKind<NewTransaction, TransactionRecord | null> = {
    one: (query, transaction) => this.createIn(query, transaction),
  };

  readonly #bulkCreate: WriteKind<NewTransaction, TransactionRecord | null> = {
    ...this.#unbatchedCreate,
    many: async (query, transactions) => {
      const added = await this.#bulk.create(query, transactions);
      const existing: (TransactionRecord | null)[] = [];
      for (const transaction of transactions)
        existing.push(added.delete(transaction.id) ? null : await this.createIn(query, transaction));
      return existing;
    },
  };

  /** Like {@link create}, but within an open database transaction. @internal */
  async createIn(query: Query, transaction: NewTransaction): Promise<TransactionRecord | null> {
    const id = checkName('id', transaction.id);
    checkName('name', transaction.name);
    const parameters = new Parameters();
    const into = intoTransactions(this.database.dialect, this.#table.name, [transaction], parameters);
    if (await this.#insert(query, into, parameters.values)) return null;
    const select = `SELECT ${this.#columns} FROM ${this.#table.name} WHERE id = $1 ${READ_LATEST[this.database.dialect]}`;
    const [row] = await this.#run(query, select, [id]);
    return recordOf(row!);
  }

  /** Returns a transaction with the results of its steps, or `null` if no transaction has this id. */
  async get(id: string, names?: readonly string[]): Promise<TransactionHistory | null> {
    const wanted = idToFind(id);
    if (wanted === null) return null;
    await this.#table.checkFormat(this.#calls);
    return this.#calls.connection(async (query) => {
      const select = `SELECT ${this.#columns} FROM ${this.#table.name} WHERE id = $1`;
      const [row] = await this.#run(query, select, [wanted]);
      if (row === undefined) return null;
      return (await this.#withSteps(query, [recordOf(row)], names))[0]!;
    });
  }

  async claim({ owner, names, leaseMs, limit }: ClaimOptions): Promise<readonly TransactionHistory[]> {
    if (names.length === 0 || limit < 1) return [];
    const now = NOW[this.database.dialect];
    const due = `due > 0 AND due <= ${now} AND name IN (${placeholders(names, 1)}) ORDER BY due`;
    if (!(await this.#hasAny(due, names))) return [];
    return this.#writes.transaction(async (query) => {
      const found = await this.#run(query, this.#selectToLock(this.#columns, due, Math.floor(limit)), names);
      if (found.length === 0) return [];
      const claimed = found.map(recordOf).map((old) => ({ ...old, owner, token: old.token + 1, dueInMs: leaseMs }));
      await this.#run(
        query,
        `UPDATE ${this.#table.name} SET owner = $1, token = token + 1, due = ${now} + $2 WHERE id IN (${placeholders(claimed, 3)})`,
        [owner, Math.ceil(leaseMs), ...claimed.map(({ id }) => id)],
      );
      return this.#withSteps(query, claimed);
    });
  }

  async renew(owner: string, ids: readonly string[], leaseMs: number): Promise<void> {
    if (ids.length > 0) await renewLeases(this.#renewals, { table: this.#table.name, owner, ids, leaseMs });
  }

  update(id: string, token: number, change: TransactionChange): Promise<boolean> {
    return this.#write({ id, token, change });
  }

  /** Like `update`, but the transaction is due at once if it has a step record with a name in `wakeOn`. */
  suspend(id: string, token: number, change: TransactionChange, wakeOn: readonly string[]): Promise<boolean> {
    return this.#write({ id, token, change, wakeOn });
  }

  /** Gives a transaction a fresh history, unless it has changed since the caller read it. */
  async restart(id: string, token: number, next: FreshHistory): Promise<boolean> {
    checkFreshHistory(next);
    const { dialect } = this.database;
    const claimed = `FROM ${this.#table.name} WHERE id = $1 AND token = $2 AND ${transitionCondition('committing')}`;
    const records = `FROM ${this.#steps.name} WHERE transaction_id = $1`;
    return this.#writes.transaction(async (query) => {
      // Every write of a step record locks the transaction's row. So a concurrent record is either included in the
      // count below, or rejected afterwards because its token is stale.
      const lock = `SELECT id ${claimed} ${dialect === 'sqlite' ? '' : 'FOR UPDATE'}`;
      if ((await this.#run(query, lock, [id, token])).length === 0) return false;
      const [counted] = await this.#run(query, `SELECT COUNT(*) AS number ${records} ${READ_LATEST[dialect]}`, [id]);
      if (Number(counted!['number']) !== next.stepCount) return false;
      await this.#run(query, `DELETE ${records}`, [id]);
      const reset = "name = $1, token = token + 1, state = 'open', output = NULL, attempts = 0, problem = NULL";
      await this.#run(query, `UPDATE ${this.#table.name} SET ${reset} WHERE id = $2`, [next.name, id]);
      return this.updateIn(query, id, token + 1, { steps: next.steps, dueInMs: 0 });
    });
  }

  async #write(update: Update): Promise<boolean> {
    const { steps = [] } = update.change;
    for (const { name } of steps) checkName('step', name); // validate before joining a shared transaction
    if (steps.length > MAX_BULK_STEPS)
      return this.#writes.transaction((query) => this.#unbatchedUpdate.one(query, update));
    return this.#writes.add(isSmall(update.change) ? this.#bulkUpdate : this.#unbatchedUpdate, update);
  }

  readonly #unbatchedUpdate: WriteKind<Update, boolean> = {
    one: async (query, update) => {
      const isAllowed = await this.updateIn(query, update.id, update.token, update.change);
      if (isAllowed) await this.#bulk.wake(query, [update]);
      return isAllowed;
    },
    isSingle: ({ change, wakeOn }) =>
      !wakeOn?.length && (this.database.dialect === 'postgres' || hasOnlySteps(change) || !change.steps?.length),
  };

  readonly #bulkUpdate: WriteKind<Update, boolean> = {
    ...this.#unbatchedUpdate,
    many: (query, updates) => this.#bulk.update(query, updates),
  };

  /**
   * Like {@link update}, for a change that may be lost in a database crash. PostgreSQL commits it asynchronously.
   *
   * @internal
   */
  updateUnforced(id: string, token: number, change: TransactionChange): Promise<boolean> {
    const isShared = isSmall(change) && !change.steps?.length;
    if (!isShared) return this.update(id, token, change);
    return this.#unforcedWrites.add(this.#unforcedUpdates, { id, token, change });
  }

  readonly #unforcedUpdates: WriteKind<Update, boolean> = {
    one: (query, update) => this.#updateIfAllowed(query, update, ASYNC_COMMIT),
    many: async (query, updates) => {
      if (this.database.dialect === 'postgres') await query(`SELECT ${ASYNC_COMMIT}`);
      return this.#bulk.update(query, updates);
    },
  };

  /** Like {@link update}, but within an open database transaction. @internal */
  updateIn(query: Query, id: string, token: number, change: TransactionChange): Promise<boolean> {
    if (hasOnlySteps(change)) return this.#addSteps(query, id, token, change);
    return this.#updateIfAllowed(query, { id, token, change });
  }

  /** Adds records in one statement. */
  async #addSteps(query: Query, id: string, token: number, { state, steps = [] }: TransactionChange): Promise<boolean> {
    const { dialect } = this.database;
    const { add, values } = new Parameters();
    const rows = steps.map(
      ({ name, value }) => `SELECT ${add(checkName('step', name))} AS new_step, ${add(value)} AS new_value`,
    );
    const from = `${this.#table.name} AS claimed, (${rows.join(' UNION ALL ')}) AS records`;
    // The lock holds off a new claim, so that the new owner sees all records of the previous owner.
    const lock = { postgres: 'FOR SHARE OF claimed', mysql: 'LOCK IN SHARE MODE', sqlite: '' }[dialect];
    const source = `SELECT id, new_step, new_value FROM ${from} WHERE id = ${add(id)} AND token = ${add(token)} AND ${transitionCondition(state)} ${lock}`;
    const insert = `${this.#intoSteps} ${source}${dialect === 'mysql' ? ' ON DUPLICATE KEY UPDATE step = step' : ''}`;
    return (await this.#insert(query, insert, values)) || this.#allowsChange(query, id, token, state);
  }

  get #intoSteps(): string {
    return `INTO ${this.#steps.name} (transaction_id, step, value)`;
  }

  /** Updates a transaction if its token and state allow that. PostgreSQL then also evaluates `returning`. */
  async #updateIfAllowed(query: Query, { id, token, change }: Update, returning = '1'): Promise<boolean> {
    const { dialect } = this.database;
    const { state, steps = [] } = change;
    const { add, values } = new Parameters();
    // Even with nothing to set, the update must lock the row.
    const set = assignments(dialect, change, (_, read) => add(read(change))).join(', ') || 'token = token';
    const update = `UPDATE ${this.#table.name} SET ${set} WHERE id = ${add(id)} AND token = ${add(token)} AND ${transitionCondition(state)}`;
    if (dialect === 'postgres' && steps.length > 0 && steps.length <= MAX_BULK_STEPS) {
      const rows = steps.map(({ name, value }) => `(${add(checkName('step', name))}, ${add(value)})`).join(', ');
      const insert = `INSERT ${this.#intoSteps} SELECT * FROM changed, (VALUES ${rows}) AS results ON CONFLICT DO NOTHING`;
      const both = `WITH changed AS (${update} RETURNING id), added AS (${insert}) SELECT ${returning} AS done FROM changed`;
      return (await this.#run(query, both, values)).length > 0;
    }
    const text = dialect === 'postgres' ? `${update} RETURNING ${returning} AS done` : update;
    const rows = await this.#run(query, text, values);
    const isChanged =
      dialect === 'postgres'
        ? rows.length > 0
        : (await changedRows(dialect, query, rows)) > 0 || (await this.#allowsChange(query, id, token, state)); // a row that already had these values does not count as changed
    if (!isChanged) return false;
    for (const { name, value } of steps)
      await this.#insert(query, `${this.#intoSteps} VALUES ($1, $2, $3)`, [id, checkName('step', name), value]);
    return true;
  }

  /** Whether the token and state allow a change, which may already have been applied. */
  async #allowsChange(query: Query, id: string, token: number, state: TransactionState | undefined): Promise<boolean> {
    const select = `SELECT 1 AS found FROM ${this.#table.name} WHERE id = $1 AND token = $2 AND ${transitionCondition(state)} ${READ_LATEST[this.database.dialect]}`;
    return (await this.#run(query, select, [id, token])).length > 0;
  }

  /** Returns the ids of the transactions that have a step record with a name in their `wakeOn`. */
  async woken(waits: AwaitedRecords): Promise<readonly string[]> {
    const ids = waits.map(({ id }) => id);
    const names = [...new Set(waits.flatMap(({ wakeOn }) => wakeOn))];
    if (names.length === 0) return [];
    const condition = `transaction_id IN (${placeholders(ids, 1)}) AND step IN (${placeholders(names, ids.length + 1)})`;
    const rows = await this.#read(`SELECT transaction_id, step FROM ${this.#steps.name} WHERE ${condition}`, [
      ...ids,
      ...names,
    ]);
    const found = new Set(rows.map((row) => [row['transaction_id'], row['step']].join('\0')));
    return waits.filter(({ id, wakeOn }) => wakeOn.some((name) => found.has(`${id}\0${name}`))).map(({ id }) => id);
  }

  /** Returns the ids of the given transactions that have ended. */
  async endedAmong(ids: readonly string[]): Promise<readonly string[]> {
    const rows = await this.#read(`SELECT id, due FROM ${this.#table.name} WHERE id IN (${placeholders(ids, 1)})`, ids);
    return rows.filter((row) => Number(row['due']) < 0).map((row) => row['id'] as string);
  }

  /** Returns the names of the transactions that have been claimable for more than `overdueMs`. */
  async overdueNames(overdueMs: number): Promise<readonly string[]> {
    const select = `SELECT DISTINCT name FROM ${this.#table.name} WHERE due > 0 AND due < ${NOW[this.database.dialect]} - $1`;
    return (await this.#read(select, [Math.floor(overdueMs)])).map((row) => row['name'] as string);
  }

  async count(): Promise<readonly TransactionCount[]> {
    const now = NOW[this.database.dialect];
    const isWaiting = `state <> 'aborting' AND owner IS NULL AND attempts = 0 AND problem IS NULL AND due > ${now}`;
    const select = `SELECT name, COUNT(*) AS number, COUNT(problem) AS stuck, MIN(began) AS began, MIN(due) AS due,
      COUNT(CASE WHEN ${isWaiting} THEN 1 END) AS waiting, ${now} AS now_ms
      FROM ${this.#table.name} WHERE due > 0 GROUP BY name`;
    const rows = await this.#read(select);
    return rows.map((row) => ({
      name: row['name'] as string,
      open: Number(row['number']),
      stuck: Number(row['stuck']),
      ...(Number(row['waiting']) > 0 && { waiting: Number(row['waiting']) }),
      oldestMs: Number(row['now_ms']) - Number(row['began']),
      overdueMs: Math.max(Number(row['now_ms']) - Number(row['due']), 0),
    }));
  }

  async list(options: ListOptions = {}): Promise<readonly TransactionRecord[]> {
    const { stuck = false, limit = 100 } = checkOptionKeys('list', options, LIST_OPTIONS);
    const condition = `due > 0 ${stuck ? 'AND problem IS NOT NULL' : ''}`;
    const select = `SELECT ${this.#columns} FROM ${this.#table.name} WHERE ${condition} ORDER BY began, id LIMIT ${checkNumber('limit', limit, { min: 0 })}`;
    return (await this.#read(select)).map(recordOf);
  }

  /** Returns the positions of a page of transactions. */
  async browse({ filter, after, limit }: BrowseQuery): Promise<readonly BrowsePosition[]> {
    const { add, values } = new Parameters();
    const [time, range] = selectsEnded(filter) ? ['due', 'due < 0'] : ['began', 'due > 0'];
    const conditions = [range, filter === 'stuck' ? 'problem IS NOT NULL' : `state = ${add(filter)}`];
    if (after) conditions.push(`${time} >= ${add(after[0])}`, `(${time} > ${add(after[0])} OR id > ${add(after[1])})`);
    const select = `SELECT ${time}, id FROM ${this.#table.name} WHERE ${conditions.join(' AND ')} ORDER BY ${time}, id LIMIT ${limit}`;
    return (await this.#read(select, values)).map((row) => [Number(row[time]), row['id'] as string]);
  }

  async clean(olderThanMs: number, limit = 1000): Promise<number> {
    checkNumber('olderThanMs', olderThanMs, { min: 0 });
    checkNumber('limit', limit, { min: 1 });
    const old = `due < 0 AND due >= $1 - ${NOW[this.database.dialect]} ORDER BY due DESC`;
    const values = [Math.ceil(olderThanMs)];
    if (!(await this.#hasAny(old, values))) return 0;
    return this.#calls.transaction(async (query) => {
      const ids = (await this.#run(query, this.#selectToLock('id', old, limit), values)).map((row) => row['id']);
      if (ids.length === 0) return 0;
      await this.#run(query, `DELETE FROM ${this.#steps.name} WHERE transaction_id IN (${placeholders(ids, 1)})`, ids);
      await this.#run(query, `DELETE FROM ${this.#table.name} WHERE id IN (${placeholders(ids, 1)})`, ids);
      return ids.length;
    });
  }

  /**
   * Checks with a plain read whether any row matches. An idle coordinator thus avoids a transaction, which in SQLite
   * would take the write lock.
   */
  async #hasAny(condition: string, values: readonly unknown[]): Promise<boolean> {
    return (
      (await this.#read(`SELECT 1 AS found FROM ${this.#table.name} WHERE ${condition} LIMIT 1`, values)).length > 0
    );
  }

  #selectToLock(columns: string, condition: string, limit: number): string {
    const lock = this.database.dialect === 'sqlite' ? '' : 'FOR UPDATE SKIP LOCKED';
    return `SELECT ${columns} FROM ${this.#table.name} WHERE ${condition} LIMIT ${limit} ${lock}`;
  }

  async #read(select: string, values: readonly unknown[] = []): Promise<readonly Row[]> {
    await this.#table.checkFormat(this.#calls);
    return this.#calls.connection((query) => this.#run(query, select, values));
  }

  async #withSteps(
    query: Query,
    records: readonly TransactionRecord[],
    names?: readonly string[],
  ): Promise<TransactionHistory[]> {
    if (names?.length === 0) return records.map((record) => ({ ...record, steps: [] }));
    const named = names ? ` AND step IN (${placeholders(names, records.length + 1)})` : '';
    const select = `SELECT transaction_id, step, value FROM ${this.#steps.name} WHERE transaction_id IN (${placeholders(records, 1)})${named}`;
    const steps = new Map(records.map(({ id }): [string, StepRecord[]] => [id, []]));
    const rows = await this.#run(query, select, [...steps.keys(), ...(names ?? [])]);
    for (const row of rows)
      steps.get(row['transaction_id'] as string)?.push({ name: row['step'] as string, value: row['value'] as string });
    return records.map((record) => ({ ...record, steps: steps.get(record.id)! }));
  }

  #run(query: Query, text: string, values: readonly unknown[]): Promise<readonly Row[]> {
    return statement(this.database.dialect, text)(query, ...values);
  }

  /** Inserts a row unless its key exists. @returns whether the row was inserted */
  async #insert(query: Query, text: string, values: readonly unknown[]): Promise<boolean> {
    const { dialect } = this.database;
    if (dialect === 'postgres')
      return (await this.#run(query, `INSERT ${text} ON CONFLICT DO NOTHING RETURNING 1 AS added`, values)).length > 0;
    try {
      const insert = `INSERT ${text}${dialect === 'sqlite' ? ' ON CONFLICT DO NOTHING' : ''}`;
      return (await changedRows(dialect, query, await this.#run(query, insert, values))) > 0;
    } catch (error) {
      if (classifySqlError(error) === 'duplicate') return false;
      throw error;
    }
  }
}

/**
 * Whether a change only adds a few step records. The state `open` is only a precondition, because no other state leads
 * to it.
 */
function hasOnlySteps({ steps = [], state = 'open', ...others }: TransactionChange): boolean {
  return state === 'open' && steps.length > 0 && steps.length <= MAX_BULK_STEPS && Object.keys(others).length === 0;
}

/** One placeholder per item, numbered from `first`. */
function placeholders(items: readonly unknown[], first: number): string {
  return items.map((_, index) => `$${first + index}`).join(', ');
}

/** An SQL condition for the transactions that may change to `state`. */
function transitionCondition(state: TransactionState | undefined): string {
  if (state === undefined) return 'due > 0';
  return `state IN (${statesBefore[state].map((before) => `'${before}'`).join(', ')})`;
}
