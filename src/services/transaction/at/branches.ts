import { QuorateError } from '../../../base/core/errors.js';
import { checkFunction } from '../../../base/core/options.js';
import type { Database, SqlDialect } from '../../../io/sql/database.js';
import { isLockedByBranch } from '../../../io/sql/errors.js';
import type { Query } from '../../../io/sql/query.js';
import { statement } from '../../../io/sql/statement.js';
import { checkTable, columnTypes, SqlTable, tableOf } from '../../../io/sql/table.js';
import type { Branch, BranchContext, BranchWork } from '../branch.js';
import { BranchFence } from '../fence.js';
import { lockTimeout, nameOf } from '../finish.js';
import { createImages, CURRENT, LOG, recorders, UNDOING } from './recorder.js';
import { describeTable, refuseCascades, type TrackedTable } from './tracked-table.js';
import { forgetChanges, undoChanges } from './undo.js';

/** Statements around the work of a branch: they say to the triggers whose it is. `$1` is the transaction, `$2` the branch. */
const settings: Readonly<Record<SqlDialect, { readonly begin: readonly string[]; readonly end: readonly string[] }>> = {
  postgres: {
    begin: ["SELECT set_config('quorate.transaction', $1, true), set_config('quorate.branch', $2, true)"],
    end: [], // they end with the transaction
  },
  mysql: {
    begin: ['SET @quorate_transaction = $1, @quorate_branch = $2'],
    end: ['SET @quorate_transaction = NULL, @quorate_branch = NULL'],
  },
  sqlite: {
    begin: [
      `INSERT INTO ${CURRENT} (transaction_id, branch) VALUES ($1, $2)`,
      'PRAGMA recursive_triggers = ON', // or REPLACE would delete rows without a trigger
    ],
    end: ['PRAGMA recursive_triggers = OFF', `DELETE FROM ${CURRENT}`],
  },
};

/** Options of {@link AtBranches}. */
export interface AtOptions {
  /** The table of the fence. @defaultValue `'quorate_fence'` */
  readonly table?: string;
}

/**
 * Branches whose work is committed at once, and undone by itself when the transaction aborts (known as AT, automatic transactions). Triggers record
 * what rows were before and after; no undo steps are needed. Until the transaction ends, others can read these rows, and cannot change them.
 *
 * For PostgreSQL, MariaDB, MySQL and SQLite. Only changes of tables given to `install` are undone.
 */
export class AtBranches {
  readonly #database: Database;
  readonly #fence: BranchFence;
  readonly #tables: readonly SqlTable[];

  /** @throws InvalidOptionError */
  constructor(database: Database, options: AtOptions = {}) {
    const table = tableOf('AtBranches', options, 'quorate_fence');
    this.#database = database;
    this.#fence = new BranchFence(database, { table });
    const names = (name: string): string[] => [`transaction_id ${name} NOT NULL`, `branch ${name} NOT NULL`];
    const log = new SqlTable(
      database,
      LOG,
      ({ serial, name }) => [`seq ${serial}`, ...names(name), `table_name ${name} NOT NULL`],
      'transaction_id',
    );
    const current = new SqlTable(database, CURRENT, ({ name }) => names(name), null);
    this.#tables = database.dialect === 'sqlite' ? [log, current] : [log];
  }

  /** The statements that create the tables that all branches share, for your own migrations. `install` creates more. */
  get schema(): readonly string[] {
    return [...this.#fence.schema, ...this.#tables.flatMap((table) => table.schema)];
  }

  /** Creates these tables unless they are there. `install` does so, too. */
  async createTables(): Promise<void> {
    await this.#fence.createTable();
    for (const table of this.#tables) await table.create();
  }

  /**
   * Has changes of a table recorded, by triggers and two tables beside it. Call it again after you change its columns, while no branch writes to it.
   *
   * @throws InvalidOptionError when its changes cannot be undone, such as without a primary key
   * @throws QuorateError with code `table-in-use` while a branch that changed it has not ended
   */
  async install(table: string): Promise<void> {
    checkTable('table', table);
    await this.createTables();
    await this.#database.connection(async (query) => {
      const described = await describeTable(this.#database, query, table);
      await refuseCascades(this.#database, query, table);
      await this.#remove(query, described);
      const { dialect } = this.#database;
      const images = createImages(described, columnTypes[dialect].name);
      for (const text of [...images, ...recorders[dialect].create(described)]) await query(text);
    });
  }

  /**
   * Removes what `install` created.
   *
   * @throws as `install`
   */
  async uninstall(table: string): Promise<void> {
    checkTable('table', table);
    await this.#database.connection(async (query) => {
      await this.#remove(query, await describeTable(this.#database, query, table));
    });
  }

  async #remove(query: Query, table: TrackedTable): Promise<void> {
    const { dialect } = this.#database;
    const open = await statement(dialect, `SELECT seq FROM ${LOG} WHERE table_name = $1 LIMIT 1`)(query, table.name);
    if (open.length > 0) {
      const message = `transactions that changed ${table.name} have not ended; try again when they have`;
      throw new QuorateError('table-in-use', message);
    }
    for (const text of recorders[dialect].drop(table)) await query(text);
    for (const name of [table.undo, table.lock]) await query(`DROP TABLE IF EXISTS ${name}`);
  }

  /**
   * Makes a branch whose work is done by statements in this database.
   *
   * `run` throws `branch-ended` when it comes after `cancel`, and `lock-timeout` when another transaction has changed a row and does not end; it tries
   * as often as the `maxRetries` of the database says. `cancel` throws `row-changed` when others changed a row in spite of the triggers.
   */
  branch<Result>(work: BranchWork<Result>): Required<Branch<Result>> {
    checkFunction('work', work);
    return {
      run: async (context) => this.#run(context, work),
      confirm: (context) => this.#database.transaction((query) => forgetChanges(this.#database, query, context)),
      cancel: (context) => this.#cancel(context),
    };
  }

  async #run<Result>(context: BranchContext, work: BranchWork<Result>): Promise<Result> {
    const { transaction, branch } = context;
    const running = this.#fence.run({ transaction, branch, operation: 'run' }, (query) =>
      this.#as(query, transaction, branch, () => work(query, context)),
    );
    const { verdict, result } = await running.catch((error: unknown) => {
      throw isLockedByBranch(error) ? lockTimeout(context, error) : error;
    });
    if (verdict !== 'late') return result as Result;
    throw new QuorateError('branch-ended', `${nameOf(context)} was cancelled before its work began; begin another one`);
  }

  async #cancel(context: BranchContext): Promise<void> {
    const { transaction, branch } = context;
    await this.#fence.run({ transaction, branch, operation: 'cancel', undoes: 'run' }, (query) =>
      this.#as(query, UNDOING, branch, async () => {
        await undoChanges(this.#database, query, context);
        await forgetChanges(this.#database, query, context);
      }),
    );
  }

  /** Says to the triggers for whom they record, while `work` runs. */
  async #as<Result>(
    query: Query,
    transaction: string,
    branch: string,
    work: () => Result | Promise<Result>,
  ): Promise<Result> {
    const { dialect } = this.#database;
    const set = settings[dialect];
    for (const text of set.begin) await statement(dialect, text)(query, transaction, branch);
    try {
      return await work();
    } finally {
      for (const text of set.end) await query(text).catch(() => {}); // the connection or the transaction may be gone
    }
  }
}
