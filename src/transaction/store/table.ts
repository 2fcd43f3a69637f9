import { checkNumber, checkOptions } from '../../core/index.js';
import type { Database, SqlDialect } from '../sql/database.js';
import { faultOf } from '../sql/errors.js';
import { changedRows, type Query, type Row } from '../sql/query.js';
import { statement } from '../sql/statement.js';
import { checkName, SqlTable } from '../sql/table.js';
import { SharedWrites, writeBare } from './shared-writes.js';
import {
  hasEnded,
  statesBefore,
  type ClaimOptions,
  type ListOptions,
  type NewTransaction,
  type StepRecord,
  type TransactionChange,
  type TransactionCount,
  type TransactionHistory,
  type TransactionRecord,
  type TransactionState,
  type TransactionStore,
} from './store.js';

/** Options of {@link TransactionTable}. */
export interface TransactionTableOptions {
  /** The table of transactions; that of their steps has `_steps` behind it. @defaultValue `'quorate_transactions'` */
  readonly table?: string;
}

/** Milliseconds since the Unix epoch, by the clock of the database. Local time would come twice when clocks are set back. */
const NOW: Readonly<Record<SqlDialect, string>> = {
  postgres: 'CAST(extract(epoch FROM statement_timestamp()) * 1000 AS bigint)',
  mysql: "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(3)) DIV 1000",
  sqlite: "CAST((julianday('now') - 2440587.5) * 86400000 AS integer)",
};

/**
 * Keeps transactions in two tables of a database, which any number of processes share. Needs PostgreSQL, MariaDB 10.6, MySQL 8 or SQLite 3.35, or
 * a later version.
 */
export class TransactionTable implements TransactionStore {
  readonly database: Database;
  readonly #table: SqlTable;
  readonly #steps: SqlTable;
  readonly #columns: string;
  readonly #writes: SharedWrites;

  /** @throws InvalidOptionError */
  constructor(database: Database, options: TransactionTableOptions = {}) {
    const { table = 'quorate_transactions' } = checkOptions('options', options);
    this.database = database;
    this.#writes = new SharedWrites(database);
    this.#table = new SqlTable(
      database,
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
        // One index finds what is due and what is old: when it can be claimed; once it has ended, when it did, below 0.
        'due bigint NOT NULL',
      ],
      'due',
    );
    this.#steps = new SqlTable(
      database,
      `${table}_steps`,
      ({ name, text }) => [
        `transaction_id ${name} NOT NULL`,
        `step ${name} NOT NULL`,
        `value ${text} NOT NULL`,
        'PRIMARY KEY (transaction_id, step)',
      ],
      null,
    );
    this.#columns = `id, name, state, token, owner, input, output, attempts, problem, began, due, ${NOW[database.dialect]} AS now_ms`;
  }

  /** The statements that create the tables, for your own migrations. */
  get schema(): readonly string[] {
    return [...this.#table.schema, ...this.#steps.schema];
  }

  /** Creates the tables unless they are there. */
  async createTables(): Promise<void> {
    await this.#table.create();
    await this.#steps.create();
  }

  async create(transaction: NewTransaction): Promise<TransactionRecord | null> {
    checkName('id', transaction.id);
    checkName('name', transaction.name);
    return this.#writes.add((query) => this.createIn(query, transaction));
  }

  /** As {@link create}, in a transaction of the database that is under way. @internal */
  async createIn(query: Query, transaction: NewTransaction): Promise<TransactionRecord | null> {
    const { id, name, input, state = 'open', owner = null, dueInMs } = transaction;
    const now = NOW[this.database.dialect];
    const isAdded = await this.#insert(
      query,
      `INTO ${this.#table.name} (id, name, state, token, owner, input, attempts, began, due)
       VALUES ($1, $2, $3, 1, $4, $5, 0, ${now}, ${now} + $6)`,
      [checkName('id', id), checkName('name', name), state, owner, input, Math.ceil(dueInMs)],
    );
    if (isAdded) return null;
    const select = `SELECT ${this.#columns} FROM ${this.#table.name} WHERE id = $1 ${this.#latest}`;
    const [row] = await this.#run(query, select, [id]);
    return recordOf(row!);
  }

  /** Resolves with `null` if there is none with this id. */
  async get(id: string): Promise<TransactionHistory | null> {
    return this.database.connection(async (query) => {
      const select = `SELECT ${this.#columns} FROM ${this.#table.name} WHERE id = $1`;
      const [row] = await this.#run(query, select, [id]);
      if (row === undefined) return null;
      const [history] = await this.#withSteps(query, [recordOf(row)]);
      return history!;
    });
  }

  async claim({ owner, names, leaseMs, limit }: ClaimOptions): Promise<readonly TransactionHistory[]> {
    if (names.length === 0 || limit < 1) return [];
    const { dialect } = this.database;
    const now = NOW[dialect];
    return this.database.transaction(async (query) => {
      const found = await this.#run(
        query,
        `SELECT ${this.#columns} FROM ${this.#table.name} WHERE due > 0 AND due <= ${now} AND name IN (${list(names, 1)})
         ORDER BY due LIMIT ${Math.floor(limit)} ${dialect === 'sqlite' ? '' : 'FOR UPDATE SKIP LOCKED'}`,
        names,
      );
      if (found.length === 0) return [];
      const claimed = found.map(recordOf).map((old) => ({ ...old, owner, token: old.token + 1, dueInMs: leaseMs }));
      await this.#run(
        query,
        `UPDATE ${this.#table.name} SET owner = $1, token = token + 1, due = ${now} + $2 WHERE id IN (${list(claimed, 3)})`,
        [owner, Math.ceil(leaseMs), ...claimed.map(({ id }) => id)],
      );
      return this.#withSteps(query, claimed);
    });
  }

  async renew(owner: string, ids: readonly string[], leaseMs: number): Promise<void> {
    if (ids.length === 0) return;
    const due = `${NOW[this.database.dialect]} + $2`;
    const update = `UPDATE ${this.#table.name} SET due = ${due} WHERE owner = $1 AND due > 0 AND id IN (${list(ids, 3)})`;
    await this.#writes.add((query) => this.#run(query, update, [owner, Math.ceil(leaseMs), ...ids]));
  }

  async update(id: string, token: number, change: TransactionChange): Promise<boolean> {
    const { steps = [], ...others } = change;
    if (steps.length === 0) return this.#writes.add((query) => this.#change(query, id, token, others));
    if (steps.length === 1 && Object.keys(others).length === 0)
      return this.#writes.add((query) => this.#addStep(query, id, token, steps[0]!));
    const write = (query: Query): Promise<boolean> => this.updateIn(query, id, token, change);
    return steps.length === 1 ? this.#writes.add(write, false) : this.database.transaction(write);
  }

  /** As {@link update}, for a change that a crash of the database may take back: PostgreSQL then does not wait for its disk. @internal */
  updateUnforced(id: string, token: number, change: TransactionChange): Promise<boolean> {
    const { steps = [], ...others } = change;
    if (this.database.dialect !== 'postgres' || steps.length > 0) return this.update(id, token, change);
    const unforced = "set_config('synchronous_commit', 'off', true)"; // for the transaction of this statement alone
    return writeBare(this.database, (query) => this.#change(query, id, token, others, unforced));
  }

  /** As {@link update}, in a transaction of the database that is under way. @internal */
  async updateIn(query: Query, id: string, token: number, change: TransactionChange): Promise<boolean> {
    const { steps = [], ...others } = change;
    if (!(await this.#change(query, id, token, others))) return false;
    for (const { name, value } of steps)
      await this.#insert(query, `${this.#intoSteps} VALUES ($1, $2, $3)`, [id, checkName('step', name), value]);
    return true;
  }

  /** Adds a result in one statement. */
  async #addStep(query: Query, id: string, token: number, { name, value }: StepRecord): Promise<boolean> {
    // The lock lets a claim wait: what it reads is all that there will be of the former owner.
    const lock = { postgres: 'FOR SHARE', mysql: 'LOCK IN SHARE MODE', sqlite: '' }[this.database.dialect];
    const source = `SELECT id, $2, $3 FROM ${this.#table.name} WHERE id = $1 AND token = $4 AND due > 0 ${lock}`;
    const values = [id, checkName('step', name), value, token];
    return (
      (await this.#insert(query, `${this.#intoSteps} ${source}`, values)) || this.#allows(query, id, token, undefined)
    );
  }

  get #intoSteps(): string {
    return `INTO ${this.#steps.name} (transaction_id, step, value)`;
  }

  /** @param returning - what PostgreSQL computes if the row is changed */
  async #change(
    query: Query,
    id: string,
    token: number,
    change: Omit<TransactionChange, 'steps'>,
    returning = '1',
  ): Promise<boolean> {
    const { dueInMs, state, ...columns } = change;
    const now = NOW[this.database.dialect];
    const values: unknown[] = [id, token];
    const add = (value: unknown): string => `$${values.push(value)}`;
    const set = Object.entries(columns).map(([column, value]) => `${column} = ${add(value)}`);
    if (state !== undefined) set.push(`state = ${add(state)}`);
    if (state !== undefined && hasEnded(state)) set.push('owner = NULL', `due = -${now}`);
    else if (dueInMs !== undefined) set.push('owner = NULL', `due = ${now} + ${add(Math.ceil(dueInMs))}`);
    if (set.length === 0) set.push('token = token'); // locks the row
    const update = `UPDATE ${this.#table.name} SET ${set.join(', ')} WHERE id = $1 AND token = $2 AND ${allowing(state)}`;
    const { dialect } = this.database;
    if (dialect === 'postgres')
      return (await this.#run(query, `${update} RETURNING ${returning} AS done`, values)).length > 0;
    const rows = await this.#run(query, update, values);
    return (await changedRows(dialect, query, rows)) > 0 || this.#allows(query, id, token, state); // a row that was as wished does not count
  }

  /** Whether a change is allowed, or was made. */
  async #allows(query: Query, id: string, token: number, state: TransactionState | undefined): Promise<boolean> {
    const select = `SELECT 1 AS found FROM ${this.#table.name} WHERE id = $1 AND token = $2 AND ${allowing(state)} ${this.#latest}`;
    return (await this.#run(query, select, [id, token])).length > 0;
  }

  /** A plain SELECT of MySQL may not see what was committed since the transaction began. */
  get #latest(): string {
    return this.database.dialect === 'mysql' ? 'LOCK IN SHARE MODE' : '';
  }

  async count(): Promise<readonly TransactionCount[]> {
    const select = `SELECT name, COUNT(*) AS number, COUNT(problem) AS stuck, MIN(began) AS began, MIN(due) AS due, ${NOW[this.database.dialect]} AS now_ms
      FROM ${this.#table.name} WHERE due > 0 GROUP BY name`;
    const rows = await this.database.connection((query) => this.#run(query, select, []));
    return rows.map((row) => ({
      name: row['name'] as string,
      open: Number(row['number']),
      stuck: Number(row['stuck']),
      oldestMs: Number(row['now_ms']) - Number(row['began']),
      overdueMs: Math.max(Number(row['now_ms']) - Number(row['due']), 0),
    }));
  }

  async list({ stuck = false, limit = 100 }: ListOptions = {}): Promise<readonly TransactionRecord[]> {
    const which = `due > 0 ${stuck ? 'AND problem IS NOT NULL' : ''}`;
    const select = `SELECT ${this.#columns} FROM ${this.#table.name} WHERE ${which} ORDER BY began, id LIMIT ${checkNumber('limit', limit, { min: 1 })}`;
    return (await this.database.connection((query) => this.#run(query, select, []))).map(recordOf);
  }

  async clean(olderThanMs: number, limit = 1000): Promise<number> {
    checkNumber('olderThanMs', olderThanMs, { min: 0 });
    checkNumber('limit', limit, { min: 1 });
    const { dialect } = this.database;
    return this.database.transaction(async (query) => {
      const select = `SELECT id FROM ${this.#table.name} WHERE due < 0 AND due >= $1 - ${NOW[dialect]}
        ORDER BY due DESC LIMIT ${limit} ${dialect === 'sqlite' ? '' : 'FOR UPDATE SKIP LOCKED'}`;
      const ids = (await this.#run(query, select, [Math.ceil(olderThanMs)])).map((row) => row['id']);
      if (ids.length === 0) return 0;
      await this.#run(query, `DELETE FROM ${this.#steps.name} WHERE transaction_id IN (${list(ids, 1)})`, ids);
      await this.#run(query, `DELETE FROM ${this.#table.name} WHERE id IN (${list(ids, 1)})`, ids);
      return ids.length;
    });
  }

  async #withSteps(query: Query, records: readonly TransactionRecord[]): Promise<TransactionHistory[]> {
    const select = `SELECT transaction_id, step, value FROM ${this.#steps.name} WHERE transaction_id IN (${list(records, 1)})`;
    const rows = await this.#run(
      query,
      select,
      records.map(({ id }) => id),
    );
    const steps = new Map(records.map(({ id }): [string, StepRecord[]] => [id, []]));
    for (const row of rows)
      steps.get(row['transaction_id'] as string)?.push({ name: row['step'] as string, value: row['value'] as string });
    return records.map((record) => ({ ...record, steps: steps.get(record.id)! }));
  }

  #run(query: Query, text: string, values: readonly unknown[]): Promise<readonly Row[]> {
    return statement(this.database.dialect, text)(query, ...values);
  }

  /** Inserts a row unless there is one with this key. @returns whether there was none */
  async #insert(query: Query, text: string, values: readonly unknown[]): Promise<boolean> {
    const { dialect } = this.database;
    if (dialect === 'postgres')
      return (await this.#run(query, `INSERT ${text} ON CONFLICT DO NOTHING RETURNING 1 AS added`, values)).length > 0;
    try {
      const rows = await this.#run(
        query,
        `INSERT ${text}${dialect === 'sqlite' ? ' ON CONFLICT DO NOTHING' : ''}`,
        values,
      );
      return (await changedRows(dialect, query, rows)) > 0;
    } catch (error) {
      if (faultOf(error) === 'duplicate') return false;
      throw error;
    }
  }
}

/** Parameters for each item, beginning with this number. */
function list(items: readonly unknown[], first: number): string {
  return items.map((_, at) => `$${first + at}`).join(', ');
}

/** Which transactions may change to this state. */
function allowing(state: TransactionState | undefined): string {
  return state === undefined
    ? 'due > 0'
    : `state IN (${statesBefore[state].map((before) => `'${before}'`).join(', ')})`;
}

function recordOf(row: Row): TransactionRecord {
  const now = Number(row['now_ms']);
  const due = Number(row['due']);
  return {
    id: row['id'] as string,
    name: row['name'] as string,
    state: row['state'] as TransactionState,
    token: Number(row['token']),
    owner: row['owner'] as string | null,
    input: row['input'] as string,
    output: row['output'] as string | null,
    attempts: Number(row['attempts']),
    problem: row['problem'] as string | null,
    ageMs: now - Number(row['began']),
    dueInMs: due > 0 ? due - now : null,
  };
}
