/**
 * What each SQL database must provide for AT (automatic transactions). Triggers record the old and new values (images)
 * of each row that a branch changes, so that the changes can be undone after they have committed.
 */
import type { Database, SqlDialect } from '../../../engines/sql/database.ts';
import { withSnakeCaseColumns, type Query, type Row } from '../../../engines/sql/query.ts';
import type { BranchNames } from '../finish.ts';
import type { TableName } from './names.ts';

/** A column as the catalog describes it. */
export interface CatalogColumn {
  /** The unquoted column name. */
  readonly label: string;
  /** A nullable type that can hold the column's values and compares them the same way. */
  readonly type: string;
  readonly isKey: boolean;
  readonly isGenerated: boolean;
  /** Whether the column can be set by INSERT but not by UPDATE. */
  readonly isIdentity: boolean;
  /** Whether the preceding column is known to have been dropped since the undo table was last altered. */
  readonly followsDrop: boolean;
}

/** Before or after a change. */
export type Side = 'old' | 'new';

/** A column of a user's table, with the quoted names of its old and new image columns in the undo table. */
export interface Column extends CatalogColumn, Readonly<Record<Side, string>> {
  readonly name: string;
  /** The SQL type of the image columns. */
  readonly imageType: string;
  /**
   * Set if the column was added while branches were open: the name of a marker column in the undo table, which is null
   * in changes recorded earlier.
   */
  readonly had: string | null;
}

/** A table whose changes are recorded. */
export interface TrackedTable extends TableName {
  /** The table reference for UPDATE and DELETE, which excludes inheriting tables. */
  readonly targetName: string;
  /** All columns, except generated columns that are not part of the key. */
  readonly columns: readonly Column[];
  readonly key: readonly Column[];
}

/** A trigger created by the user or by this package. */
export interface Trigger {
  readonly name: string;
  /** The trigger's SQL body. */
  readonly text: string;
  readonly isBefore: boolean;
  readonly isEnabled: boolean;
}

/** One statement of an undo. It deletes a row, or writes the old image of a change. */
export interface RestoreStep {
  readonly table: TrackedTable;
  readonly kind: 'insert' | 'update' | 'delete';
  /** The image whose key identifies the row. */
  readonly at: Side;
  /** The sequence numbers of the changes. More than one only if {@link Dialect.checksStatements} is set. */
  readonly seqs: readonly string[];
}

/** Setup and teardown statements that surround some work. */
export interface SetupAndTeardown {
  readonly begin: readonly string[];
  readonly end: readonly string[];
}

/** Blocks other writers of the table until the installation ends. The undo and lock tables must already exist. */
export type LockTable = () => Promise<void>;

/** A table that the running branch may have written to. */
export interface TouchedTable {
  readonly table: string;
  /** An opaque value that changes with the table's definition. */
  readonly version: string;
  /** Whether the branch is known to have written to the table. */
  readonly isWritten: boolean;
  /** Why this connection could not undo the writes, and how to fix that. */
  readonly hazard?: string | undefined;
}

/**
 * The database-specific parts of AT (automatic transactions), which undoes committed changes from recorded row images.
 * Each installed table has two helper tables: an undo table with row images, and a lock table.
 */
export interface Dialect {
  readonly name: SqlDialect;
  /**
   * Whether foreign keys are checked at the end of each statement, so that rows that refer to each other must be
   * restored in one statement.
   */
  readonly checksStatements: boolean;
  /** The operator that compares key values. */
  readonly equals: '=' | 'IS';
  /** An SQL condition that lets a user's trigger detect an undo. */
  readonly isUndoing: string;
  /** Statements that identify the current branch to the triggers. `$1` is the transaction, `$2` the branch. */
  readonly branch: SetupAndTeardown;
  /**
   * Statements around an undo. Where the database allows it, they defer constraints so that rows can be restored in any
   * order.
   */
  readonly undo: SetupAndTeardown;
  /** Statements that run the constraint checks that the undo deferred. */
  readonly checkDeferred: readonly string[];

  /** Reads the columns of the table, its undo table or its lock table. Empty if that table does not exist. */
  columns(query: Query, name: TableName, of: 'table' | 'undo' | 'lock'): Promise<readonly CatalogColumn[]>;
  imageType(column: CatalogColumn): string;
  /** @see TrackedTable.targetName */
  targetName(query: Query, name: TableName): Promise<string>;
  /** Reads the table's triggers, in firing order. */
  triggers(query: Query, name: TableName): Promise<readonly Trigger[]>;
  /**
   * The tables that the database changes implicitly, by cascade or inheritance, when a statement changes this table.
   */
  dependents(query: Query, name: TableName): Promise<readonly TableName[]>;
  /** If changes to the table can never be undone, describes the kind of table that is required instead. */
  unmetRequirement(query: Query, name: TableName): Promise<string | undefined>;
  /** The reasons why changes to the table might not be undone, each with its fix. */
  hazards(query: Query, name: TableName): Promise<readonly string[]>;
  /** Whether some rows may be invisible to this connection's user. */
  hidesRows(query: Query, name: TableName): Promise<boolean>;
  installedTables(query: Query): Promise<readonly TableName[]>;
  /** Lists the tables that the branch may have written to. Runs in every branch, so it must be cheap. */
  touchedTables(query: Query, names: BranchNames): Promise<readonly TouchedTable[]>;
  /**
   * The installed tables of a schema that have lost a trigger; `null` if this user may not see triggers. Only needed
   * for databases in which {@link touchedTables} cannot detect that a migration dropped the triggers.
   */
  withoutTriggers?(query: Query, schema: string | null): Promise<readonly TableName[] | null>;
  /**
   * Finds a table whose rows reference the rows that these changes wrote, through a cascading foreign key that fires no
   * triggers.
   */
  dependentTable?(query: Query, table: TrackedTable, seqs: readonly string[]): Promise<string | undefined>;
  /** Whether the triggers of an installed table are known to record nothing for this connection. */
  isUnrecorded?(query: Query, name: TableName): Promise<boolean>;
  /** Whether the triggers write to the log table that this connection reads. Each schema may have its own log table. */
  logOf(query: Query, name: TableName): Promise<'own' | 'other' | 'unknown'>;
  /** Renamed tables that used to have this table's name and still carry its triggers. */
  predecessors(query: Query, name: TableName): Promise<readonly TableName[]>;

  /**
   * Runs an installation, one at a time for each table. It waits only briefly for locks, since other writers queue
   * behind it.
   */
  migrate<Result>(
    database: Database,
    name: TableName,
    work: (query: Query, lock: LockTable) => Promise<Result>,
  ): Promise<Result>;
  createLock(table: TrackedTable): readonly string[];
  /** Statements that change the key columns of the empty lock table. */
  rekeyLock(table: TrackedTable, before: readonly CatalogColumn[]): readonly string[];
  /** Stored format: statements that upgrade a lock table created by an earlier release. */
  upgradeLock(table: TrackedTable, before: readonly CatalogColumn[]): readonly string[];
  /** Statements that change a column's type in the undo table or, with `isLock`, in the lock table. */
  retype(table: string, column: string, type: string, isLock: boolean): readonly string[];
  /** The statements that create the `triggerCount` triggers. Each trigger has `stamp` in its body. */
  createTriggers(query: Query, table: TrackedTable, stamp: string): Promise<readonly string[]>;
  readonly triggerCount: number;
  dropTrigger(name: TableName, trigger: string): string;
  /** Statements that drop the triggers' helper objects, other than the undo and lock tables. */
  dropHelpers(name: TableName): readonly string[];

  /** An SQL string expression that is equal for two rows only if their values are exactly equal. */
  fingerprint(columns: readonly Column[], valueOf: (column: Column) => string): string;
  /**
   * Statements that stop the user's triggers and settings from altering the restored row, in cases that the installed
   * triggers do not cover.
   */
  guard(query: Query, table: TrackedTable, seqs: readonly string[]): Promise<SetupAndTeardown>;
  /** Statements that disable a trigger within this transaction, or `null` if the database cannot do that. */
  suspend(name: TableName, trigger: Trigger): SetupAndTeardown | null;
  restore(restore: RestoreStep): readonly string[];
  /** A statement that deletes changes from the log or an undo table without locking other rows. */
  deleteChanges(table: string, seqs: readonly string[]): string;
  /** The start of a DELETE that finds a branch's locks by index, so that it locks no other rows. */
  deleteLocks(name: TableName): string;
}

/** A LIMIT clause that stops `sql_select_limit` in MariaDB and MySQL from truncating a result. */
export const ALL_ROWS = `LIMIT ${Number.MAX_SAFE_INTEGER}`;

/** Runs a statement without parameter substitution, because the user's identifiers may look like placeholders. */
export async function read(query: Query, text: string): Promise<readonly Row[]> {
  return withSnakeCaseColumns(await query(text));
}

/** Runs statements without parameters, one after another. */
export async function runAll(query: Query, statements: readonly string[]): Promise<void> {
  for (const text of statements) await query(text);
}

/** Drivers return an SQL boolean as a boolean, a number or a string. */
export const isTrue = (value: unknown): boolean => Number(value) > 0;

/** Parses a catalog row with the columns `label`, `type`, `is_key` and so on. */
export const columnOf = (row: Row): CatalogColumn => ({
  label: String(row['label']),
  type: String(row['type']),
  isKey: isTrue(row['is_key']),
  isGenerated: isTrue(row['is_generated']),
  isIdentity: isTrue(row['is_identity']),
  followsDrop: isTrue(row['follows_drop']),
});

/** Parses a catalog row with the columns `name`, `body`, `is_before` and `is_enabled`. */
export const triggerOf = (row: Row): Trigger => ({
  name: String(row['name']),
  text: String(row['body']),
  isBefore: isTrue(row['is_before']),
  isEnabled: isTrue(row['is_enabled']),
});

/** Whether `install` created the trigger, even if the table has been renamed since. */
export const isOurs = ({ name, text }: Trigger): boolean =>
  /^~?quorate_/.test(name) && /quorate_(undo|lock|held)_/.test(text);
