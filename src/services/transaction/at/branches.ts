/**
 * AT (automatic transaction) branches. A branch commits its SQL at once, while triggers record each changed row and
 * lock it. Confirming the branch discards those records; cancelling it restores the rows from them.
 */
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { type LogOptions, Reporter } from '../../../core/report.ts';
import type { Database, SqlDialect } from '../../../engines/sql/database.ts';
import { fullReasonOf, isLockedByBranch } from '../../../engines/sql/errors.ts';
import { prepareTables } from '../../../engines/sql/format.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { statement } from '../../../engines/sql/statement.ts';
import { statementsOf } from '../../../engines/sql/statements.ts';
import { SqlTable } from '../../../engines/sql/table.ts';
import { asBuiltIn, callOf, reusedIdError, type Branch, type BranchContext, type BranchWork } from '../branch.ts';
import { BranchFence } from '../fence.ts';
import { lockTimeoutError, nameOf, type BranchNames } from '../finish.ts';
import type { SetupAndTeardown, Dialect } from './dialect.ts';
import { mysql } from './dialects/mysql.ts';
import { postgres } from './dialects/postgres.ts';
import { sqlite } from './dialects/sqlite.ts';
import { Installer } from './installer.ts';
import { releaseChanges, readLog } from './log.ts';
import { CURRENT_BRANCH, LOG } from './names.ts';
import { SchemaWatch } from './schema-watch.ts';
import { isTransientUndoError, Undo, undoRefused, type UndoStrategy } from './undo.ts';

const dialects: Readonly<Record<SqlDialect, Dialect>> = { postgres, mysql, sqlite };

/** Options of {@link AtBranches}. */
export interface AtOptions extends LogOptions {
  /** The name of the table that the branch fence uses. @defaultValue `'quorate_fence'` */
  readonly table?: string;
}

/**
 * Branches that commit their work at once, and undo it automatically if the transaction aborts (known as AT, automatic
 * transactions). Triggers record each row before and after a change, so you write no compensations. Until the
 * transaction ends, others can read these rows but cannot change them.
 *
 * For PostgreSQL, MariaDB, MySQL and SQLite. `install` and `run` refuse a table that an undo might not restore exactly.
 * Only changes of installed tables are undone. In PostgreSQL, `run` refuses work that writes to any other table, except
 * quorate's own. The other databases do not show such writes.
 *
 * In MariaDB and MySQL, each undo checks for lost triggers and new cascades, and warns with `inexact-undo`, naming the
 * transaction and the table. It refuses to undo an insert or a key update while other rows refer to that row through a
 * cascading foreign key. An install that replaces lost triggers also warns.
 *
 * That check covers the default database, and those in which this process has used an installed table. It needs
 * `TRIGGER` on the database, granted directly to the user, and warns without it. It cannot see a cascade that was
 * dropped again before the undo.
 *
 * - PostgreSQL runs no triggers with `session_replication_role = replica`, so `run` throws in that mode.
 * - If a MariaDB or MySQL `timestamp` falls in the repeated hour at the end of daylight saving time, the undo runs in
 *   UTC. Your triggers see that time zone.
 * - If a column is missing and a new one has its position, `install` treats it as renamed. In MariaDB and MySQL, call
 *   `install` between dropping the last column and adding one of the same type.
 */
export class AtBranches {
  readonly #database: Database;
  readonly #dialect: Dialect;
  readonly #installer: Installer;
  readonly #schemaWatch: SchemaWatch;
  readonly #fence: BranchFence;
  readonly #tables: readonly SqlTable[];

  /** @throws InvalidOptionError */
  constructor(database: Database, options: AtOptions = {}) {
    checkOptionKeys('AtBranches', options, 'table log');
    const { table = 'quorate_fence' } = options;
    this.#database = database;
    this.#fence = new BranchFence(database, { table });
    this.#dialect = dialects[database.dialect];
    this.#installer = new Installer(database, this.#dialect, { fenceTable: table, warner: new Reporter(options) });
    this.#schemaWatch = new SchemaWatch(database, this.#dialect, this.#installer);
    const names = (name: string): string[] => [`transaction_id ${name} NOT NULL`, `branch ${name} NOT NULL`];
    const log = new SqlTable(
      database,
      LOG,
      ({ serial, name }) => [`seq ${serial}`, ...names(name), `table_name ${name} NOT NULL`],
      'transaction_id',
    );
    const current = new SqlTable(database, CURRENT_BRANCH, ({ name }) => names(name), null);
    this.#tables = database.dialect === 'sqlite' ? [log, current] : [log];
  }

  /**
   * The statements that create the tables that all branches share, for your own migrations. `install` creates further
   * tables and triggers, which are not included.
   */
  get schema(): readonly string[] {
    return [...this.#fence.schema, ...this.#tables.flatMap((table) => table.schema)];
  }

  /** Creates the tables that all branches share, if they are missing. `install` also creates them. */
  async createTables(): Promise<void> {
    await this.#fence.createTable();
    // Create the tables in the connection's current schema, without looking for them elsewhere, because the triggers'
    // helper tables are created there too.
    for (const table of this.#tables) await prepareTables(this.#database, table.schema);
  }

  /**
   * Installs triggers and helper tables that record the changes of a table, and of the tables that its foreign keys
   * cascade to. Call it again after you change the table's columns. You can call it while branches are open. It does
   * not lock a table that is up to date.
   *
   * If a trigger refuses changes, or its writes break a constraint, an undo in PostgreSQL (as the table's owner) or
   * SQLite disables it within its own transaction. In MariaDB and MySQL, the trigger must allow the undo's writes.
   *
   * A trigger or policy can detect an undo by `current_setting('quorate.undoing', true) <> ''` in PostgreSQL, by
   * `@quorate_undoing IS NOT NULL` in MariaDB and MySQL, and by `EXISTS (SELECT 1 FROM quorate_undoing)` in SQLite.
   *
   * In PostgreSQL, call `install` between changing a column's type and dropping the old type. `quorate_undo_TABLE` uses
   * that type too.
   *
   * @param table - the name as written in SQL: `accounts`, `shop."Order lines"`
   * @throws InvalidOptionError if changes to the table might not be undone exactly, for example because it, or a table
   * that it cascades to, has no primary key
   * @throws QuorateError with code `table-in-use` if other transactions keep the table locked, or its primary key has
   * changed while branches are open
   * @throws QuorateError with code `no-permission` if the database user may not change the triggers of these tables
   */
  async install(table: string): Promise<void> {
    const name = await this.#installer.find(table);
    await this.createTables();
    await this.#installer.install(name);
    this.#schemaWatch.include(name);
  }

  /**
   * Removes what `install` created for this one table.
   *
   * @throws QuorateError with code `table-in-use` if a branch that changed the table has not ended; also the errors of
   * `install`
   */
  async uninstall(table: string): Promise<void> {
    await this.#installer.uninstall(await this.#installer.find(table));
  }

  /**
   * Makes a branch whose work is done by statements in this database.
   *
   * `run` throws `invalid-option`, and changes nothing, if the work could not be undone exactly. It throws `id-reused`
   * if the fence has this step of an earlier saga with the same id.
   *
   * `run` throws `branch-ended` if it is called after `cancel`. It throws `lock-timeout` if another transaction has
   * changed a row and is still open after the database's `maxRetries` retries. `cancel` restores all rows exactly, or
   * changes nothing: it throws `row-changed` when others changed a row in spite of the triggers, and `undo-refused`
   * when a rule of the database forbids the undo.
   */
  branch<Result>(work: BranchWork<Result>): Required<Branch<Result>> {
    const branch: Required<Branch<Result>> = {
      run: async (context) => this.#run(context, work),
      confirm: (context) => this.#database.transaction((query) => releaseChanges(this.#dialect, query, context)),
      cancel: (context) => this.#cancel(context),
    };
    return asBuiltIn(branch, 'AT');
  }

  async #run<Result>(context: BranchContext, work: BranchWork<Result>): Promise<Result> {
    const { transaction, branch } = context;
    const attempt = () =>
      this.#fence.run({ transaction, branch, operation: 'run' }, (query) =>
        this.#withSessionState(this.#dialect.branch, query, context, async () => {
          callOf(context).isFirst = false; // from now on, a fence row may be from this call
          const result = await work(query, context);
          await this.#schemaWatch.check(query, context);
          return result;
        }),
      );
    const { verdict, result } = await this.#schemaWatch.withCurrentTables(attempt).catch((error: unknown) => {
      throw isLockedByBranch(error) ? lockTimeoutError(context, error) : error;
    });
    if (verdict === 'repeated' && callOf(context).isFirst === true) throw reusedIdError(context);
    if (verdict !== 'late') return result as Result;
    throw new QuorateError(
      'branch-ended',
      `${nameOf(context)} was cancelled before its work began; begin another transaction`,
    );
  }

  /**
   * Undoes the branch's changes, trying one `UndoStrategy` after another, starting with the newest change first
   * (`backward`). Each runs in its own database transaction, so a failed attempt changes nothing.
   */
  async #cancel(context: BranchContext): Promise<void> {
    if ((await this.#undo(context, 'backward')) === null) return;
    const installFailure = await this.#updateTables(context);
    const undoError = await this.#undo(context, 'backward');
    if (undoError === null) return;
    if (undoError.code === 'undo-refused') {
      for (const strategy of ['forward', 'unguarded', 'in-place'] as const)
        if ((await this.#undo(context, strategy)) === null) return;
    }
    if (installFailure === null) throw undoError;
    const message = `${undoError.message}. If a table or its triggers have changed, call install for it first. The automatic install failed: ${installFailure}`;
    throw new QuorateError(undoError.code, message, { cause: undoError.cause });
  }

  /**
   * Tries to restore the branch's rows with one strategy.
   *
   * @returns the reason why the strategy failed, or `null` on success
   */
  async #undo(context: BranchContext, strategy: UndoStrategy): Promise<QuorateError | null> {
    const { transaction, branch } = context;
    const dialect = this.#dialect;
    let hasBegun = false;
    const undo = async (query: Query): Promise<void> => {
      hasBegun = true;
      await new Undo(dialect, query, context, strategy).run((tables) =>
        this.#schemaWatch.checkUndo(query, context, tables),
      );
      await releaseChanges(dialect, query, context);
    };
    try {
      await this.#fence.run({ transaction, branch, operation: 'cancel', undoes: 'run' }, (query) =>
        this.#withSessionState(dialect.branch, query, context, () =>
          this.#withSessionState(dialect.undo, query, context, () => undo(query)),
        ),
      );
      return null;
    } catch (error) {
      if (isQuorateError(error, 'row-changed') || isQuorateError(error, 'undo-refused')) return error;
      if (!hasBegun || isTransientUndoError(error) || isQuorateError(error)) throw error;
      return undoRefused(context, fullReasonOf(error), error);
    }
  }

  /**
   * Reinstalls the branch's tables whose columns or triggers have changed.
   *
   * @returns the reason for the first failure, or `null`
   */
  async #updateTables(names: BranchNames): Promise<string | null> {
    let installFailure: string | null = null;
    for (const { name } of await this.#database.transaction((query) => readLog(this.#dialect, query, names))) {
      await this.#installer.update(name).catch((error: unknown) => {
        if (isTransientUndoError(error)) throw error;
        installFailure ??= fullReasonOf(error);
      });
    }
    return installFailure;
  }

  /** Runs `work` between the statements that set and clear the session state that the triggers read. */
  async #withSessionState<Result>(
    { begin, end }: SetupAndTeardown,
    query: Query,
    names: BranchNames,
    work: () => Promise<Result>,
  ): Promise<Result> {
    for (const text of begin)
      await statement(this.#dialect.name, text)(
        query,
        ...(text.includes('$1') ? [names.transaction, names.branch] : []),
      );
    try {
      return await work();
    } finally {
      // Clearing the session state fails if the transaction has already ended. In MariaDB and MySQL the variables would
      // then stay set and attribute later writes to this branch, so discard the connection.
      for (const text of end) await query(text).catch(() => statementsOf(query)?.discardConnection());
    }
  }
}
