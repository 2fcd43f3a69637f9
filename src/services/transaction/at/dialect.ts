import type { Database, SqlDialect } from '../../../io/sql/database.js';
import { withWrittenNames, type Query, type Row } from '../../../io/sql/query.js';
import type { BranchNames } from '../finish.js';
import type { TableName } from './names.js';

/** A column as the catalog describes it. */
export interface CatalogColumn {
  /** Its name without quotes. */
  readonly label: string;
  /** A type that holds its values and null, and compares them in the same way. */
  readonly type: string;
  readonly isKey: boolean;
  readonly isGenerated: boolean;
  /** Whether an UPDATE may not set it, though an INSERT may. */
  readonly isIdentity: boolean;
  /** Whether it is known to stand behind a column that was dropped since the images were last changed. */
  readonly followsDrop: boolean;
}

/** Before or after a change. */
export type Side = 'old' | 'new';

/** A column of a user's table, with the quoted names of its images. */
export interface Column extends CatalogColumn, Readonly<Record<Side, string>> {
  readonly name: string;
  /** The type of its images. */
  readonly imageType: string;
  /** For a column that was added while changes were kept: the column of the images that is null in those earlier changes. */
  readonly had: string | null;
}

/** A table whose changes are recorded. */
export interface TrackedTable extends TableName {
  /** As UPDATE and DELETE name it: without the tables that inherit from it. */
  readonly own: string;
  /** All but generated columns outside the key. */
  readonly columns: readonly Column[];
  readonly key: readonly Column[];
}

/** A trigger of the user's or of this package. */
export interface Trigger {
  readonly name: string;
  /** What it runs. */
  readonly text: string;
  readonly isBefore: boolean;
  readonly isEnabled: boolean;
}

/** One statement of an undo. It deletes a row, or writes the old image of a change. */
export interface Restore {
  readonly table: TrackedTable;
  readonly kind: 'insert' | 'update' | 'delete';
  /** The image whose key finds the row. */
  readonly at: Side;
  /** The numbers of the changes; several only where {@link Dialect.checksStatements}. */
  readonly seqs: readonly string[];
}

/** Statements that come before and after some work. */
export interface Bracket {
  readonly begin: readonly string[];
  readonly end: readonly string[];
}

/** Keeps other writers of the table out until the work of an installation ends. The tables beside it must be there. */
export type LockTable = () => Promise<void>;

/** A table that the running branch may have written to. */
export interface Touched {
  readonly table: string;
  /** Changes with its definition. */
  readonly version: string;
  /** Whether the branch is known to have written to it. */
  readonly isWritten: boolean;
  /** Why this connection could not undo the writes, with the remedy. */
  readonly doubt?: string | undefined;
}

/** What differs between the databases. */
export interface Dialect {
  readonly name: SqlDialect;
  /** Whether foreign keys are checked only at the end of a statement, and not later: rows that refer to each other need one statement. */
  readonly checksStatements: boolean;
  /** Compares the values of a key. */
  readonly equals: '=' | 'IS';
  /** The condition by which a user's trigger knows an undo. */
  readonly isUndoing: string;
  /** They tell the triggers whose work it is. `$1` is the transaction, `$2` the branch. */
  readonly branch: Bracket;
  /** They let rows come back in any order where the database can. */
  readonly undo: Bracket;
  /** Does the checks that the undo has deferred. */
  readonly checkDeferred: readonly string[];

  /** The columns of the table, or of one beside it; none if it is missing. */
  columns(query: Query, name: TableName, of: 'table' | 'undo' | 'lock'): Promise<readonly CatalogColumn[]>;
  imageType(column: CatalogColumn): string;
  /** @see TrackedTable.own */
  own(query: Query, name: TableName): Promise<string>;
  /** In the order in which they run. */
  triggers(query: Query, name: TableName): Promise<readonly Trigger[]>;
  /** The tables that the database itself changes when a statement names this one. */
  dependents(query: Query, name: TableName): Promise<readonly TableName[]>;
  /** Why changes of a table can never be undone: what the table must be instead. */
  obstacle(query: Query, name: TableName): Promise<string | undefined>;
  /** Why some changes of a table might not be undone, each with its remedy. */
  doubts(query: Query, name: TableName): Promise<readonly string[]>;
  /** Whether the user of this connection may not see all rows. */
  hidesRows(query: Query, name: TableName): Promise<boolean>;
  installed(query: Query): Promise<readonly TableName[]>;
  /** Runs in each branch, so it must be cheap. */
  touched(query: Query, names: BranchNames): Promise<readonly Touched[]>;
  /**
   * The installed tables of a schema that have lost a trigger; `null` if this user may not see triggers. Only for a
   * database where {@link touched} misses such migrations.
   */
  withoutTriggers?(query: Query, schema: string | null): Promise<readonly TableName[] | null>;
  /** A table with rows that refer, by a cascade that runs no triggers, to the rows that these changes wrote. */
  dependentTable?(query: Query, table: TrackedTable, seqs: readonly string[]): Promise<string | undefined>;
  /** Whether the triggers of an installed table are known to record nothing for this connection. */
  isUnrecorded?(query: Query, name: TableName): Promise<boolean>;
  /** Whether the triggers write to the log that this connection reads. Each schema may have one. */
  logOf(query: Query, name: TableName): Promise<'own' | 'other' | 'unknown'>;
  /** Other tables that have the triggers of this one, since they had its name. */
  predecessors(query: Query, name: TableName): Promise<readonly TableName[]>;

  /** Runs an installation, one at a time for each table. It waits only briefly for locks, since other writers queue behind it. */
  migrate<Result>(
    database: Database,
    name: TableName,
    work: (query: Query, lock: LockTable) => Promise<Result>,
  ): Promise<Result>;
  createLock(table: TrackedTable): readonly string[];
  /** Gives the empty table of locks another key. */
  rekeyLock(table: TrackedTable, before: readonly CatalogColumn[]): readonly string[];
  /** Brings a table of locks of an earlier release up to date. */
  upgradeLock(table: TrackedTable, before: readonly CatalogColumn[]): readonly string[];
  retype(table: string, column: string, type: string, isLock: boolean): readonly string[];
  /** The statements that create the triggers, and how many those are. Each has `stamp` in its text. */
  createTriggers(query: Query, table: TrackedTable, stamp: string): Promise<readonly string[]>;
  readonly triggerCount: number;
  dropTrigger(name: TableName, trigger: string): string;
  /** Drops what the triggers need beside the tables of images and locks. */
  dropHelpers(name: TableName): readonly string[];

  /** A text that is equal only for values that are exactly equal. */
  fingerprint(columns: readonly Column[], valueOf: (column: Column) => string): string;
  /** Keeps the user's triggers and settings from changing the row that is being restored, where the triggers of `install` do not. */
  guard(query: Query, table: TrackedTable, seqs: readonly string[]): Promise<Bracket>;
  /** Switches a trigger off within this transaction; `null` if that cannot be done. */
  suspend(name: TableName, trigger: Trigger): Bracket | null;
  restore(restore: Restore): readonly string[];
  /** Deletes changes from the log or a table of images, and locks no others. */
  deleteChanges(table: string, seqs: readonly string[]): string;
  /** The beginning of a DELETE that finds the locks of a branch by their index, and so locks no others. */
  deleteLocks(name: TableName): string;
}

/** Ends a SELECT whose rows `sql_select_limit` of MariaDB and MySQL must not cut short. */
export const ALL_ROWS = `LIMIT ${Number.MAX_SAFE_INTEGER}`;

/** Runs a statement without parameters: names of the user's in it may look like placeholders. */
export async function read(query: Query, text: string): Promise<readonly Row[]> {
  return withWrittenNames(await query(text));
}

/** Runs statements without parameters, one after another. */
export async function runAll(query: Query, texts: readonly string[]): Promise<void> {
  for (const text of texts) await query(text);
}

/** Drivers give truth as a boolean, a number or a text. */
export const isTrue = (value: unknown): boolean => Number(value) > 0;

/** A row of a catalog with the columns `label`, `type`, `is_key` and so on. */
export const columnOf = (row: Row): CatalogColumn => ({
  label: String(row['label']),
  type: String(row['type']),
  isKey: isTrue(row['is_key']),
  isGenerated: isTrue(row['is_generated']),
  isIdentity: isTrue(row['is_identity']),
  followsDrop: isTrue(row['follows_drop']),
});

/** A row of a catalog with the columns `name`, `body`, `is_before` and `is_enabled`. */
export const triggerOf = (row: Row): Trigger => ({
  name: String(row['name']),
  text: String(row['body']),
  isBefore: isTrue(row['is_before']),
  isEnabled: isTrue(row['is_enabled']),
});

/** Whether `install` made a trigger, also under a former name of its table. */
export const isOurs = ({ name, text }: Trigger): boolean =>
  /^~?quorate_/.test(name) && /quorate_(undo|lock|held)_/.test(text);
