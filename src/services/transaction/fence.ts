/**
 * Deduplicates the operations of transaction branches with one database row per operation. A compensation that arrives
 * first inserts the row of the operation that it undoes, which blocks that operation. The `inserted_by` column tells
 * the two cases apart.
 */
import { tryOrUndefined } from '../../core/callback-results.ts';
import { parseStored, stringifyStored } from '../../core/codec/stored-json.ts';
import { mapInstances } from '../../core/codec/value-types.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import type { Database } from '../../engines/sql/database.ts';
import { classifySqlError } from '../../engines/sql/errors.ts';
import { changedRows, type DriverQuery, type Query } from '../../engines/sql/query.ts';
import type { Statement } from '../../engines/sql/statement.ts';
import { checkName, inAppSchema, OWN_SCHEMA, SqlTable, readTableOption } from '../../engines/sql/table.ts';
import { encodeValue, valueOf, type StoredValue } from './stored-value.ts';

/**
 * Identifies an operation of a branch, which the fence lets happen at most once. Each name has at most 128 characters.
 */
export interface FencedOperation {
  /** The id of the transaction that spans several services. */
  readonly transaction: string;
  /** The part of the transaction that this service does, such as `debit`. */
  readonly branch: string;
  /** What is done with the branch, such as `try`, `confirm` or `cancel`. */
  readonly operation: string;
  /** The operation that this one undoes, if any: `cancel` undoes `try`. */
  readonly undoes?: string;
}

/**
 * The verdict of a {@link BranchFence} on an operation. `first`: do the work now. `repeated`: the work was already
 * done. `empty`: the operation undoes work that was never done, and that work is now blocked. `late`: the operation
 * arrived after its compensation. Do the work only for `first`; for the other verdicts, report success to the caller.
 */
export type FenceVerdict = 'first' | 'repeated' | 'empty' | 'late';

/** What {@link BranchFence.run} resolves with. */
export interface FenceAnswer<Result> {
  readonly verdict: FenceVerdict;
  /** What the work returned, in this call or an earlier call; `undefined` if the work was not done. */
  readonly result: Result | undefined;
}

/**
 * The longest result that is reused as a prediction. A fence row is inserted before its operation runs, prefilled with
 * the previous operation's result; if the actual result is the same, no UPDATE is needed.
 */
const MAX_PREDICTED_LENGTH = 100;

/** Options of a {@link BranchFence}. */
export interface BranchFenceOptions {
  /** The name of the fence's table. @defaultValue `'quorate_fence'` */
  readonly table?: string;
}

/**
 * Lets each operation of a distributed transaction happen at most once in a database, even if calls are repeated or
 * reordered. The fence inserts a row that identifies the operation, in the same transaction as the work. The first call
 * wins, and concurrent calls wait for it.
 */
export class BranchFence {
  readonly database: Database;
  readonly #table: SqlTable;
  readonly #insert: Statement;
  /**
   * `#insert` without RETURNING, because that clause makes the insert twice as slow in SQLite. Used only on connections
   * of a `Database`, because other drivers might reject it.
   */
  readonly #insertWithoutReturning: Statement;
  readonly #select: Statement;
  readonly #updateResult: Statement;
  /** The predicted encoded result of the next operation. If the prediction is right, the row needs no second write. */
  #predictedResult: string | null = null;

  /** @throws InvalidOptionError */
  constructor(database: Database, options: BranchFenceOptions = {}) {
    const name = readTableOption('BranchFence', options, 'quorate_fence');
    const { dialect } = database;
    this.database = database;
    this.#table = new SqlTable(database, inAppSchema(database, name), (types) => [
      `transaction_id ${types.name} NOT NULL`,
      `branch ${types.name} NOT NULL`,
      `operation ${types.name} NOT NULL`,
      `inserted_by ${types.name} NOT NULL`,
      `result ${types.text}`,
      'PRIMARY KEY (transaction_id, branch, operation)',
    ]);
    const table = OWN_SCHEMA + this.#table.name;
    const matchesOperation = 'transaction_id = $1 AND branch = $2 AND operation = $3';
    // MySQL reports an existing row only by an error, which does not abort the transaction.
    const onConflict = dialect === 'mysql' ? '' : ' ON CONFLICT DO NOTHING';
    const returning = dialect === 'mysql' ? '' : ' RETURNING 1 AS inserted';
    const columns = 'transaction_id, branch, operation, inserted_by, result';
    const insert = `INSERT INTO ${table} (${columns}) VALUES ($1, $2, $3, $4, $5)${onConflict}`;
    this.#insert = this.#table.statement(`${insert}${returning}`);
    this.#insertWithoutReturning = dialect === 'sqlite' ? this.#table.statement(insert) : this.#insert;
    // A plain SELECT of MySQL may not see what was committed since the transaction began.
    const lock = dialect === 'mysql' ? ' LOCK IN SHARE MODE' : '';
    this.#select = this.#table.statement(`SELECT inserted_by, result FROM ${table} WHERE ${matchesOperation}${lock}`);
    this.#updateResult = this.#table.statement(`UPDATE ${table} SET result = $4 WHERE ${matchesOperation}`);
  }

  /** The statements that create the table, for your own migrations. */
  get schema(): readonly string[] {
    return [...this.#table.schema];
  }

  /** The name of the fence's table. @internal */
  get table(): string {
    return this.#table.name;
  }

  /** The table, for statements on it. @internal */
  get sqlTable(): SqlTable {
    return this.#table;
  }

  /** Creates the fence's table if it is missing. */
  createTable(): Promise<void> {
    return this.#table.create();
  }

  /**
   * Runs the work of an operation in a transaction, together with the row that records the operation. Retries if the
   * connection ends before COMMIT is answered. So either the work happens once, or the call throws and nothing
   * happened.
   *
   * @param work - does the work, using the function that it gets to run statements. Its result is stored as JSON, with
   * any dates and bigints, and repeated calls return that result. An instance of a class comes back as its JSON
   * @throws whatever `work` throws
   * @throws QuorateError with code `not-encodable` if JSON would lose data of the result, such as a `Map` or bytes. The work is rolled back
   * @throws InvalidOptionError; QuorateError with code `missing-table` if the fence's table does not exist; the same
   * errors as {@link Database.transaction}
   */
  async run<Result>(
    operation: FencedOperation,
    work: (query: Query) => Result | Promise<Result>,
  ): Promise<FenceAnswer<Result>> {
    operation = { ...operation };
    await this.#table.checkFormat();
    let mayHaveCommitted = false;
    const attempt = (): Promise<FenceAnswer<Result>> =>
      this.database.transaction((query) =>
        this.runIn(query, operation, (...args) => {
          mayHaveCommitted = false; // no fence row existed, so no earlier attempt committed
          return work(...args);
        }),
      );
    try {
      return await attempt();
    } catch (error) {
      if (!isQuorateError(error, 'commit-unknown')) throw error;
      mayHaveCommitted = true;
      return attempt().catch((retryError: unknown) => {
        throw mayHaveCommitted ? error : retryError;
      });
    }
  }

  /** Like {@link run}, but within an open transaction. @internal */
  async runIn<Result>(
    query: Query,
    operation: FencedOperation,
    work: (query: Query) => Result | Promise<Result>,
  ): Promise<FenceAnswer<Result>> {
    const rowKey = rowKeyOf(operation);
    const predicted = this.#predictedResult;
    const verdict = await this.#enter(query, operation, this.#insertWithoutReturning, predicted);
    if (verdict === 'first') {
      const result = await work(query);
      const text = encodeResult(result);
      if (text !== predicted) await this.#updateResult(query, ...rowKey, text);
      this.#predictedResult = text !== null && text.length > MAX_PREDICTED_LENGTH ? null : text;
      return { verdict, result };
    }
    const [row] = verdict === 'repeated' ? await this.#select(query, ...rowKey) : [];
    const text = row?.['result'];
    return { verdict, result: typeof text === 'string' ? (decodeResult(text) as Result) : undefined };
  }

  /**
   * Checks, inside your own transaction, whether to do the work of an operation. Roll back if the work fails.
   *
   * @param query - runs a statement in that transaction
   * @throws InvalidOptionError for names that are empty or too long
   * @throws QuorateError with code `missing-table` if the fence's table does not exist
   */
  enter(query: DriverQuery, operation: FencedOperation): Promise<FenceVerdict> {
    return this.#enter(query, operation, this.#insert, null);
  }

  /**
   * Inserts the operation's fence row, and returns the verdict on whether to do its work.
   *
   * @param result - the initial value of the row's `result` column, if there is work to do
   */
  async #enter(
    query: DriverQuery,
    operation: FencedOperation,
    insert: Statement,
    result: string | null,
  ): Promise<FenceVerdict> {
    const rowKey = rowKeyOf(operation);
    const { undoes } = operation;
    const hasNothingToUndo =
      undoes !== undefined && !(await this.#wasDone(query, { ...operation, operation: undoes }, rowKey[2]));
    const isNew = await this.#insertRow(query, rowKey, rowKey[2], insert, hasNothingToUndo ? null : result);
    if (isNew) return hasNothingToUndo ? 'empty' : 'first';
    return (await this.#readInsertedBy(query, rowKey)) === rowKey[2] ? 'repeated' : 'late';
  }

  /** Whether an operation was done. If not, inserts its row, which blocks it permanently. */
  async #wasDone(query: DriverQuery, operation: FencedOperation, insertedBy: string): Promise<boolean> {
    const rowKey = rowKeyOf(operation);
    return (
      !(await this.#insertRow(query, rowKey, insertedBy)) && (await this.#readInsertedBy(query, rowKey)) === rowKey[2]
    );
  }

  /** @returns `true` if the row was inserted, `false` if it already existed */
  async #insertRow(
    query: DriverQuery,
    rowKey: RowKey,
    insertedBy: string,
    insert: Statement = this.#insert,
    result: string | null = null,
  ): Promise<boolean> {
    const { dialect } = this.database;
    try {
      const rows = await insert(query, ...rowKey, insertedBy, result);
      if (dialect === 'sqlite' && insert === this.#insertWithoutReturning)
        return (await changedRows(dialect, query, rows)) > 0;
      return dialect === 'mysql' || rows.length > 0;
    } catch (error) {
      if (classifySqlError(error) === 'duplicate') return false;
      throw error;
    }
  }

  async #readInsertedBy(query: DriverQuery, rowKey: RowKey): Promise<unknown> {
    const [row] = await this.#select(query, ...rowKey);
    return row?.['inserted_by'];
  }

  /**
   * Finds out whether an operation was done. If it was not, blocks the operation: a later call for it gets the verdict
   * `late`. Use this method for recovery after a lost response.
   *
   * @throws the same errors as {@link Database.transaction}
   */
  async settle(operation: FencedOperation): Promise<boolean> {
    operation = { ...operation };
    await this.#table.checkFormat();
    return this.database.transaction((query) =>
      this.#wasDone(query, operation, `settle ${operation.operation}`.slice(0, 128)),
    );
  }

  /** Lists the operations of a transaction that have committed. Does not wait for open operations. @internal */
  async doneIn(transaction: string): Promise<FencedOperation[]> {
    await this.#table.checkFormat();
    const text = `SELECT branch, operation FROM ${OWN_SCHEMA}${this.table} WHERE transaction_id = $1 AND inserted_by = operation`;
    const rows = await this.database.connection((query) => this.#table.statement(text)(query, transaction));
    return rows.map((row) => ({ transaction, branch: String(row['branch']), operation: String(row['operation']) }));
  }

  /**
   * Deletes up to `limit` rows that are older than `olderThanMs`. Keep rows for longer than any call can be repeated.
   *
   * @returns the number of deleted rows; call again while that number equals `limit`
   */
  clean(olderThanMs: number, limit = 1000): Promise<number> {
    return this.#table.clean(olderThanMs, limit);
  }
}

/** Precedes a result that is stored as a {@link StoredValue}. No JSON begins with it. */
const WITH_BIGINTS = 'bigints:';

function decodeResult(text: string): unknown {
  if (!text.startsWith(WITH_BIGINTS)) return parseStored(text);
  return valueOf(JSON.parse(text.slice(WITH_BIGINTS.length)) as StoredValue);
}

/** @throws QuorateError with code `not-encodable` if JSON would lose data */
function encodeResult(result: unknown): string | null {
  if (result === undefined) return null;
  const withBigints = encodeValue('the result of the work', result, { isTyped: false, outcome: 'failed' });
  mapInstances([result], (part) => {
    if (!ArrayBuffer.isView(part)) return part;
    throw new QuorateError('not-encodable', 'the result of the work has bytes; return them as a base64 string');
  });
  return tryOrUndefined(() => stringifyStored(result)) ?? WITH_BIGINTS + withBigints;
}

type RowKey = readonly [transaction: string, branch: string, operation: string];

function rowKeyOf({ transaction, branch, operation }: FencedOperation): RowKey {
  return [checkName('transaction', transaction), checkName('branch', branch), checkName('operation', operation)];
}
