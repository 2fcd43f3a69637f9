/**
 * Keeps automatic undo working across schema migrations. Installing a table creates triggers for its current columns,
 * so a migrated table must be installed again, or some of its changes would not be recorded.
 */
import { causesOf } from '../../../core/reason.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { classifySqlError, fullReasonOf } from '../../../engines/sql/errors.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { nameOf, type BranchNames } from '../finish.ts';
import type { Change } from './changes.ts';
import type { Dialect, TouchedTable } from './dialect.ts';
import { refuseIfInexact, type Installer } from './installer.ts';
import { parseName, type TableName } from './names.ts';
import { isTransientUndoError, undoRefused } from './undo.ts';

/** Thrown to roll back a branch whose work the triggers may have recorded only in part. */
class OutdatedTablesError extends Error {
  readonly tables: readonly TableName[];

  constructor(tables: readonly TableName[], touchedTable: TouchedTable) {
    super(`${touchedTable.table} has changed since it was installed; call install for it`);
    this.tables = tables;
  }
}

/** The size of the table version cache, and the maximum retries of a branch after reinstalling changed tables. */
const [MAX_CACHED_VERSIONS, MAX_REINSTALLS] = [10_000, 100];

/** The interval between checks of all tables, in databases where a branch cannot detect every migration. */
const SWEEP_MS = 60_000;

const keyOf = ({ table, isWritten, hazard }: TouchedTable): string => JSON.stringify([table, isWritten, hazard]);

/**
 * Whether an error may come from a trigger that no longer matches its table. Searches the message for identifiers,
 * which servers do not translate.
 */
function mayBeOutdated(error: unknown): boolean {
  const mentionsImages = (cause: unknown): boolean => {
    const { message, where } = Object(cause) as { readonly message?: unknown; readonly where?: unknown };
    return /quorate_undo_\w*"?\(|['`](old|new)_/.test(`${String(message)} ${String(where)}`);
  };
  return (
    !isTransientUndoError(error) && (classifySqlError(error) === 'missing' || causesOf(error).some(mentionsImages))
  );
}

/** Notices when a migration has changed a table that a branch writes to, and installs that table again. */
export class SchemaWatch {
  readonly #database: Database;
  readonly #dialect: Dialect;
  readonly #installer: Installer;
  /** The schema version at which each table was last checked. The check is skipped until the version changes. */
  readonly #checkedVersions = new Map<string, string>();
  /** The schemas that each rollback checks for tables whose undo triggers were dropped. `null`: the default schema. */
  readonly #schemas = new Set<string | null>([null]);
  readonly #uncheckedSchemas = new Set<string | null>();
  #nextSweepAt = -Infinity;
  #sweeping: Promise<void> | undefined;

  constructor(database: Database, dialect: Dialect, installer: Installer) {
    this.#database = database;
    this.#dialect = dialect;
    this.#installer = installer;
  }

  /**
   * Checks that the tables a branch wrote to are up to date. Call it after the branch's work, in its transaction, within
   * {@link withCurrentTables}.
   *
   * @throws InvalidOptionError if an undo might not restore one of the tables exactly
   */
  async check(query: Query, names: BranchNames): Promise<void> {
    for (const touchedTable of await this.#dialect.touchedTables(query, names)) {
      if (this.#checkedVersions.get(keyOf(touchedTable)) === touchedTable.version) continue;
      const name = parseName(this.#dialect.name, touchedTable.table);
      this.include(name);
      if (touchedTable.hazard !== undefined) refuseIfInexact(name, [touchedTable.hazard]);
      const { outdated, problems } = await this.#installer.review(query, name);
      if (touchedTable.isWritten) refuseIfInexact(name, problems);
      if (outdated.length > 0) throw new OutdatedTablesError(outdated, touchedTable);
      this.#cacheVersion(touchedTable);
    }
  }

  /** Adds the table's schema to the schemas that every undo checks. */
  include({ schema }: TableName): void {
    this.#schemas.add(schema);
  }

  /**
   * Warns of migrations that {@link check} cannot see, and that may make an undo inexact. Call it in the undo's
   * transaction, with the changes of each table.
   *
   * @throws QuorateError with code `undo-refused` instead, if the undo would cascade to other rows
   */
  async checkUndo(query: Query, names: BranchNames, tables: readonly (readonly Change[])[]): Promise<void> {
    if (this.#dialect.withoutTriggers === undefined) return;
    const warnings: string[] = [];
    for (const changes of tables) {
      const { table } = changes[0]!;
      this.include(table);
      const cascadeWarnings = await this.#cascadeWarnings(query, table);
      if (cascadeWarnings.length > 0) {
        const seqs = changes.filter((change) => change.old?.key !== change.new?.key).map(({ seq }) => seq);
        const child = await this.#dialect.dependentTable?.(query, table, seqs);
        if (child !== undefined)
          throw undoRefused(names, `a cascade would change rows of ${child}: ${cascadeWarnings.join('; and ')}`);
      }
      warnings.push(...cascadeWarnings);
    }
    warnings.push(...(await this.#lostTriggers(query)));
    if (warnings.length > 0)
      this.#installer.warn(
        `the undo of ${nameOf(names)} may be incomplete, so check its rows: ${warnings.join('; and ')}`,
      );
  }

  async #cascadeWarnings(query: Query, table: TableName): Promise<string[]> {
    const warnings = (await this.#dialect.hazards(query, table)).map((warning) => `${table.text}: ${warning}`);
    const requirement = await this.#dialect.unmetRequirement(query, table);
    if (requirement !== undefined) warnings.push(`${table.text} must be ${requirement}`);
    if (warnings.length > 0) this.#checkedVersions.clear();
    return warnings;
  }

  /**
   * Returns a warning for each installed table whose triggers were dropped. All tables are checked, because the log
   * cannot show that a branch wrote to a table without triggers.
   */
  async #lostTriggers(query: Query): Promise<string[]> {
    const warnings: string[] = [];
    for (const schema of this.#schemas) {
      const lost = await this.#dialect.withoutTriggers!(query, schema);
      if (lost === null) this.#warnUnchecked(schema);
      else warnings.push(...lost.map(({ text }) => `${text} has lost triggers; call install for it`));
    }
    if (warnings.length > 0) this.#nextSweepAt = -Infinity;
    return warnings;
  }

  #warnUnchecked(schema: string | null): void {
    if (this.#uncheckedSchemas.has(schema)) return;
    this.#uncheckedSchemas.add(schema);
    const remedy = `grant TRIGGER on ${schema ?? 'the database'} directly to this user`;
    this.#installer.warn(`an undo cannot check for lost triggers; ${remedy}`);
  }

  /** Runs a branch's transaction, and retries it after reinstalling any outdated tables. */
  async withCurrentTables<Result>(attempt: () => Promise<Result>): Promise<Result> {
    await (this.#sweeping ??= this.#reinstallLostTriggers().finally(() => (this.#sweeping = undefined)));
    for (let updates = 0; ; updates++) {
      try {
        return await attempt();
      } catch (error) {
        if (updates === MAX_REINSTALLS) throw error;
        const outdated = await this.#outdatedTablesOf(error);
        if (outdated.length === 0) throw error;
        for (const table of outdated) await this.#installer.update(table);
      }
    }
  }

  /**
   * Reinstalls tables that have lost triggers. A failure is only a warning, because the branch might not write to that
   * table.
   */
  async #reinstallLostTriggers(): Promise<void> {
    const [dialect, { clock }] = [this.#dialect, this.#database];
    if (dialect.withoutTriggers === undefined || clock.now() < this.#nextSweepAt) return;
    this.#checkedVersions.clear();
    const lost = await this.#database.connection((query) => dialect.withoutTriggers!(query, null));
    for (const table of lost ?? [])
      await this.#installer
        .update(table)
        .catch((error: unknown) => this.#installer.warnInexact(table, installFailedWarning(error)));
    this.#nextSweepAt = clock.now() + SWEEP_MS;
  }

  /** The tables whose migration may have caused a branch's error. */
  async #outdatedTablesOf(error: unknown): Promise<readonly TableName[]> {
    if (error instanceof OutdatedTablesError) return error.tables;
    if (!mayBeOutdated(error)) return [];
    return this.#database.connection(async (query) => {
      const found: TableName[] = [];
      for (const name of await this.#dialect.installedTables(query))
        found.push(...(await this.#installer.review(query, name)).outdated);
      return found;
    });
  }

  #cacheVersion(touchedTable: TouchedTable): void {
    if (this.#checkedVersions.size === MAX_CACHED_VERSIONS) this.#checkedVersions.clear();
    this.#checkedVersions.set(keyOf(touchedTable), touchedTable.version);
  }
}

function installFailedWarning(error: unknown): string {
  return `its triggers are out of date; call install for it. The automatic install failed: ${fullReasonOf(error)}`;
}
