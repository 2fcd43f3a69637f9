/**
 * Prepares a user's table for automatic undo (AT). Installing a table creates an undo table for the old and new values
 * (images) of changed rows, a lock table, and the triggers that fill both.
 */
import { InvalidOptionError, isQuorateError, QuorateError } from '../../../core/errors.ts';
import type { Warner } from '../../../core/report.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { classifySqlError, fullReasonOf, isForbidden } from '../../../engines/sql/errors.ts';
import { isRecordedTable } from '../../../engines/sql/format.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { statement } from '../../../engines/sql/statement.ts';
import { isOurs, runAll, type Dialect, type LockTable, type TrackedTable, type Trigger } from './dialect.ts';
import { EVENTS } from './fragments.ts';
import { alterImages, createImages, isInUse, tableInUse } from './images.ts';
import { deleteOrphans, orphanedLocks } from './log.ts';
import { digestOf, LOG, parseName, SHARE_LOG_ADVICE, type TableName } from './names.ts';
import { describeTable, hasChangedColumns, type TableDescription } from './tracked-table.ts';
import { isWrittenByUndoAwareTrigger, triggerHazards } from './user-triggers.ts';

/** Options of an {@link Installer}. */
export interface InstallerOptions {
  readonly warner: Warner;
  /** The table of the branch fence, to which every branch writes. */
  readonly fenceTable: string;
}

/**
 * A stamp is a hash in each trigger's body that shows whether the trigger is up to date. This placeholder stands in for
 * it while the hash is computed.
 */
const STAMP_PLACEHOLDER = 'quorate-stamp';

const OTHER_LOG_MESSAGE = `its changes are recorded in another ${LOG} than that of this connection, and `;

/** Creates, updates and removes the triggers and helper tables that record changes to a table. */
export class Installer {
  readonly #database: Database;
  readonly #dialect: Dialect;
  readonly #options: InstallerOptions;

  constructor(database: Database, dialect: Dialect, options: InstallerOptions) {
    this.#database = database;
    this.#dialect = dialect;
    this.#options = options;
  }

  /**
   * Resolves a user-supplied table name. A name with capitals is found even without quotes.
   *
   * @throws InvalidOptionError
   */
  async find(text: string): Promise<TableName> {
    const keepsCase = true;
    const [name, exact] = [parseName(this.#dialect.name, text), parseName(this.#dialect.name, text, keepsCase)];
    if (name.sql === exact.sql) return name;
    return this.#database.connection(async (query) => {
      const exists = async (candidate: TableName): Promise<boolean> =>
        (await this.#dialect.columns(query, candidate, 'table')).length > 0;
      return !(await exists(name)) && (await exists(exact)) ? exact : name;
    });
  }

  /**
   * Installs a table and the tables that its changes cascade to, unless they are up to date.
   *
   * @throws InvalidOptionError if an undo might not restore them exactly
   */
  async install(name: TableName): Promise<void> {
    const dialect = this.#dialect;
    const tables = await this.#database.connection(async (query) => {
      await describeTable(dialect, query, name);
      const requirement = await dialect.unmetRequirement(query, name);
      if (requirement !== undefined) throw new InvalidOptionError('table', name.text, requirement);
      const { cascadeTables, problems } = await this.#collectCascade(query, name);
      refuseIfInexact(name, [...problems, ...(await triggerHazards(dialect, query, cascadeTables))]);
      return cascadeTables;
    });
    for (const table of tables.reverse()) await this.update(table);
  }

  /** Warns that a table might not be restored exactly, because of a change that has already happened. */
  warnInexact({ text }: TableName, problem: string): void {
    this.warn(`an undo might not restore ${text} exactly: ${problem}`);
  }

  warn(message: string): void {
    this.#options.warner.warn('inexact-undo', message);
  }

  /** Collects a table and all installable tables that its changes cascade to, with their problems. */
  async #collectCascade(query: Query, name: TableName): Promise<{ cascadeTables: TableName[]; problems: string[] }> {
    const dialect = this.#dialect;
    const [cascadeTables, problems]: [TableName[], string[]] = [[name], []];
    for (const table of cascadeTables) {
      problems.push(...(await dialect.hazards(query, table)));
      for (const dependent of await dialect.dependents(query, table)) {
        if (cascadeTables.some(({ sql }) => sql === dependent.sql)) continue;
        try {
          await describeTable(dialect, query, dependent);
          cascadeTables.push(dependent);
        } catch (error) {
          if (!(error instanceof InvalidOptionError)) throw error;
          problems.push(`its changes cascade to ${dependent.text}, which must be ${error.allowed}`);
        }
      }
    }
    return { cascadeTables, problems };
  }

  /**
   * Lists the tables that must be reinstalled for all changes to a table to be recorded, and the problems that
   * reinstalling would not fix.
   */
  async review(query: Query, name: TableName): Promise<{ outdated: TableName[]; problems: string[] }> {
    const dialect = this.#dialect;
    if ((await dialect.columns(query, name, 'undo')).length === 0) {
      const problem = 'it is not installed; call install for it, or for its new name if it was renamed';
      return { outdated: [], problems: (await this.#mayLackUndoTable(query, name)) ? [] : [problem] };
    }
    if ((await dialect.columns(query, name, 'table')).length === 0)
      return { outdated: [], problems: ['it is not found; if it was renamed, call install with its new name'] };
    const { cascadeTables, problems } = await this.#collectCascade(query, name);
    // PostgreSQL lists the tables that triggers write to like any others, so their bodies need no scan.
    if (dialect.name !== 'postgres') problems.push(...(await triggerHazards(dialect, query, cascadeTables)));
    const requirement = await dialect.unmetRequirement(query, name);
    if (requirement !== undefined) problems.push(`it must be ${requirement}`);
    const outdated: TableName[] = [];
    try {
      for (const table of cascadeTables) if (await this.#isOutdated(query, table)) outdated.push(table);
    } catch (error) {
      if (!(error instanceof InvalidOptionError)) throw error;
      problems.push(`it must be ${error.allowed}`);
    }
    return { outdated, problems };
  }

  /**
   * Whether a branch may write to a table whose undo table is not found. The table may be installed under another
   * spelling of its name, or belong to quorate, or to a trigger that undoes its own writes.
   */
  async #mayLackUndoTable(query: Query, name: TableName): Promise<boolean> {
    // Only PostgreSQL lists such tables as written. Elsewhere, this user cannot see the undo table.
    if (this.#dialect.name !== 'postgres') return true;
    return (
      name.table === parseName('postgres', this.#options.fenceTable).table ||
      (await this.#dialect.triggers(query, name)).some((trigger) => isOurs(trigger) && trigger.isEnabled) ||
      (await isRecordedTable('postgres', query, name.text)) ||
      isWrittenByUndoAwareTrigger(this.#dialect, query, name)
    );
  }

  async #isOutdated(query: Query, name: TableName): Promise<boolean> {
    const description = await describeTable(this.#dialect, query, name);
    if (this.#dialect.name === 'sqlite') return !(await this.#isCurrent(query, description));
    // On PostgreSQL and MySQL, do not compare trigger bodies: the triggers of every release record every change, and
    // this user may lack permission to read them.
    return hasChangedColumns(description) || (await this.#dialect.isUnrecorded?.(query, name)) === true;
  }

  /**
   * Deletes row images and locks that no log row refers to. Skipped if the triggers may write to the log table of
   * another schema, whose rows are not checked here.
   *
   * @returns whether the triggers write to such another log table
   */
  async #deleteOrphans(query: Query, name: TableName): Promise<boolean> {
    const log = await this.#dialect.logOf(query, name);
    if (log === 'own') await deleteOrphans(this.#dialect, query, name);
    else if ((await orphanedLocks(query, name)).length > 0) throw tableInUse(name, OTHER_LOG_MESSAGE);
    return log === 'other';
  }

  /**
   * Drops the triggers of renamed tables, which would keep writing to the undo and lock tables of their former name.
   */
  async #detachRenamedTables(query: Query, name: TableName): Promise<void> {
    for (const former of await this.#dialect.predecessors(query, name)) {
      await this.#dropTriggers(query, former);
      const message = `${former.text} was installed as ${name.text}, and is no longer recorded; install it if branches write to it`;
      this.warn(message);
    }
  }

  /**
   * Brings the triggers, images and locks of one table up to date. Does not lock a table that is already up to date.
   */
  update(name: TableName): Promise<void> {
    const dialect = this.#dialect;
    return this.#migrate(name, async (query, lock) => {
      const description = await describeTable(dialect, query, name);
      if (description.images.length === 0) await query(createImages(description.table));
      if (description.lockKey.length === 0) await runAll(query, dialect.createLock(description.table));
      const hasOtherLog = await this.#deleteOrphans(query, name);
      if (await this.#isCurrent(query, description)) return;
      await this.#detachRenamedTables(query, name);
      await lock();
      if (hasOtherLog) {
        if (await isInUse(query, name)) throw tableInUse(name, OTHER_LOG_MESSAGE);
        this.warn(`${name.text} was installed for another ${LOG}; ${SHARE_LOG_ADVICE}`);
      }
      // Only SQLite validates triggers when a table is altered. Elsewhere drop them last, because MariaDB and MySQL
      // cannot roll back DDL after a failure.
      if (dialect.name === 'sqlite') await this.#dropTriggers(query, name);
      for (const column of await alterImages(dialect, query, await describeTable(dialect, query, name)))
        this.warnInexact(name, `its column ${column} is gone, and open branches have values of it`);
      const { table } = await describeTable(dialect, query, name);
      const { statements } = await this.#buildTriggers(query, table);
      const recordingTriggers = (await this.#dropTriggers(query, name)).filter(({ isBefore }) => !isBefore);
      await runAll(query, statements);
      // Warn now, because a later undo can no longer detect that triggers were missing.
      if (
        dialect.withoutTriggers !== undefined &&
        description.images.length > 0 &&
        recordingTriggers.length < EVENTS.length
      )
        this.warn(
          `${name.text} had lost triggers; if branches wrote to it meanwhile and abort, restore those rows by hand`,
        );
    });
  }

  /** Removes everything that {@link update} created, even if the table itself has been dropped. */
  uninstall(name: TableName): Promise<void> {
    const dialect = this.#dialect;
    return this.#migrate(name, async (query, lock) => {
      const has = async (of: 'table' | 'undo' | 'lock'): Promise<boolean> =>
        (await dialect.columns(query, name, of)).length > 0;
      if ((await has('undo')) && (await has('lock'))) {
        await this.#deleteOrphans(query, name);
        const logged = statement(dialect.name, `SELECT seq FROM ${LOG} WHERE table_name = $1 LIMIT 1`);
        if ((await logged(query, name.text)).length > 0) throw tableInUse(name);
        await this.#detachRenamedTables(query, name);
        await lock();
        if (await isInUse(query, name)) throw tableInUse(name);
      } else if (!(await has('table'))) {
        throw new InvalidOptionError('table', name.text, 'the name of a table in this database');
      }
      await this.#dropTriggers(query, name);
      await runAll(query, [
        ...dialect.dropHelpers(name),
        `DROP TABLE IF EXISTS ${name.undo}`,
        `DROP TABLE IF EXISTS ${name.lock}`,
      ]);
    });
  }

  async #buildTriggers(query: Query, table: TrackedTable): Promise<{ statements: string[]; stamp: string }> {
    const templates = await this.#dialect.createTriggers(query, table, STAMP_PLACEHOLDER);
    const stamp = `quorate ${digestOf(templates.join())}`;
    return { statements: templates.map((text) => text.replace(STAMP_PLACEHOLDER, stamp)), stamp };
  }

  async #isCurrent(query: Query, description: TableDescription): Promise<boolean> {
    if (hasChangedColumns(description)) return false;
    const { stamp } = await this.#buildTriggers(query, description.table);
    const triggers = (await this.#dialect.triggers(query, description.table)).filter(isOurs);
    return (
      triggers.length === this.#dialect.triggerCount &&
      triggers.every(({ text, isEnabled }) => isEnabled && text.includes(stamp))
    );
  }

  /** Drops the triggers that an installation created on a table. @returns the dropped triggers */
  async #dropTriggers(query: Query, name: TableName): Promise<Trigger[]> {
    const triggers = (await this.#dialect.triggers(query, name)).filter(isOurs);
    for (const trigger of triggers) await query(this.#dialect.dropTrigger(name, trigger.name));
    return triggers;
  }

  async #migrate(name: TableName, work: (query: Query, lock: LockTable) => Promise<void>): Promise<void> {
    await this.#dialect.migrate(this.#database, name, work).catch((error: unknown) => {
      throw isQuorateError(error) ? error : toInstallError(name, error);
    });
  }
}

/**
 * Converts a database error during an installation into an error that suggests a fix.
 *
 * In MariaDB and MySQL, 1419 means that the binary log requires SUPER, and 1044 and 1227 mean that access was denied.
 * 1117 (54011 in PostgreSQL) means too many columns, 1118 that the row is too large, and 1170 that a TEXT or BLOB key
 * lacks a length.
 */
function toInstallError({ text }: TableName, cause: unknown): unknown {
  const { errno } = Object(cause) as { readonly errno?: unknown };
  const reason = fullReasonOf(cause);
  const failure = (code: 'no-permission' | 'table-in-use', remedy: string): QuorateError =>
    new QuorateError(code, `the triggers of ${text} cannot be changed: ${reason}; ${remedy}`, { cause });
  if (classifySqlError(cause) === 'conflict')
    return failure('table-in-use', 'try again when long transactions on it have ended');
  if (errno === 1419) {
    const remedy =
      'with a binary log, run SET PERSIST log_bin_trust_function_creators = 1, or install as a user with SUPER';
    return failure('no-permission', remedy);
  }
  if (isForbidden(cause) || errno === 1044 || errno === 1227)
    return failure(
      'no-permission',
      'install as the owner of the table, or with CREATE, ALTER, DROP, TRIGGER and LOCK TABLES',
    );
  if (
    errno === 1117 ||
    errno === 1118 ||
    errno === 1170 ||
    (Object(cause) as { readonly code?: unknown }).code === '54011'
  ) {
    const allowed = `a table that uses at most half of the database's limits on column count and row size, and has no column prefix in its key (${reason}); split it, or use XaBranches`;
    return new InvalidOptionError('table', text, allowed);
  }
  return cause;
}

/** @throws InvalidOptionError if there is a reason why an undo of the table might be inexact */
export function refuseIfInexact({ text }: TableName, problems: readonly string[]): void {
  if (problems.length === 0) return;
  throw new InvalidOptionError('table', text, `a table that an undo restores exactly, but ${problems.join('; and ')}`);
}
