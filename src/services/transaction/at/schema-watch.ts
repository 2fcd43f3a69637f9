import { isQuorateError } from '../../../base/core/errors.js';
import { causesOf } from '../../../base/core/reason.js';
import type { Database } from '../../../io/sql/database.js';
import { faultOf, fullReasonOf } from '../../../io/sql/errors.js';
import type { Query } from '../../../io/sql/query.js';
import type { BranchNames } from '../finish.js';
import type { Dialect, Touched } from './dialect.js';
import type { Installer } from './installer.js';
import { parseName, type TableName } from './names.js';
import { isPassing } from './undo.js';

/** Rolls back the work of a branch, of which the triggers may have missed a part. */
class OutdatedTables extends Error {
  readonly tables: readonly TableName[];
  /** The table that the branch wrote to. */
  readonly seen: Touched;

  constructor(tables: readonly TableName[], seen: Touched) {
    super(`${seen.table} has changed since it was installed; call install for it`);
    this.tables = tables;
    this.seen = seen;
  }
}

/** How many tables' versions are remembered, and how often one branch is run again for tables that have changed. */
const [MAX_TABLES, MAX_UPDATES] = [10_000, 100];

/** How often all tables are looked at, where a branch cannot see each migration. */
const SWEEP_MS = 60_000;

const keyOf = ({ table, isWritten, doubt }: Touched): string => JSON.stringify([table, isWritten, doubt]);

/** Whether an error may come from a trigger that no longer fits its table. */
function mayBeOutdated(error: unknown): boolean {
  const mentionsImages = (cause: unknown): boolean => {
    const { message, where } = Object(cause) as { readonly message?: unknown; readonly where?: unknown };
    return /function \S*quorate_undo_|['`](old|new)_/.test(`${String(message)} ${String(where)}`);
  };
  return !isPassing(error) && (faultOf(error) === 'missing' || causesOf(error).some(mentionsImages));
}

/** Notices when a migration has changed a table that a branch writes to, and installs that table again. */
export class SchemaWatch {
  readonly #database: Database;
  readonly #dialect: Dialect;
  readonly #installer: Installer;
  readonly #isStrict: boolean;
  /** The version of each table at which there was nothing more to do. */
  readonly #versions = new Map<string, string>();
  #nextSweepAt = -Infinity;
  #sweeping: Promise<void> | undefined;

  constructor(database: Database, dialect: Dialect, installer: Installer, isStrict: boolean) {
    this.#database = database;
    this.#dialect = dialect;
    this.#installer = installer;
    this.#isStrict = isStrict;
  }

  /** Call it after the work of a branch, in its transaction, within {@link withCurrentTables}. */
  async check(query: Query, names: BranchNames): Promise<void> {
    for (const seen of await this.#dialect.touched(query, names)) {
      if (this.#versions.get(keyOf(seen)) === seen.version) continue;
      const name = parseName(this.#dialect.name, seen.table);
      if (seen.doubt !== undefined) this.#installer.refuseOrWarn(name, [seen.doubt]);
      const { outdated, doubts } = await this.#installer.review(query, name);
      if (seen.isWritten) this.#installer.refuseOrWarn(name, doubts);
      if (outdated.length > 0) throw new OutdatedTables(outdated, seen);
      this.#remember(seen);
    }
  }

  /** Runs the transaction of a branch; again after tables had to be installed for it. */
  async withCurrentTables<Result>(attempt: () => Promise<Result>): Promise<Result> {
    await (this.#sweeping ??= this.#sweep().finally(() => (this.#sweeping = undefined)));
    for (let updates = 0; ; updates++) {
      try {
        return await attempt();
      } catch (error) {
        if (updates === MAX_UPDATES) throw error;
        if (error instanceof OutdatedTables) {
          if (!(await this.#update(error.tables))) this.#remember(error.seen);
          continue;
        }
        const outdated = mayBeOutdated(error) ? await this.#allOutdated() : [];
        if (outdated.length === 0 || !(await this.#update(outdated))) throw error;
      }
    }
  }

  /** A table that cannot be installed is only a warning: the branch may not write to it. */
  async #sweep(): Promise<void> {
    const [dialect, { clock }] = [this.#dialect, this.#database];
    if (dialect.withoutTriggers === undefined || clock.now() < this.#nextSweepAt) return;
    this.#versions.clear();
    for (const table of await this.#database.connection((query) => dialect.withoutTriggers!(query)))
      await this.#installer.update(table).catch((error: unknown) => this.#warn(table, error));
    this.#nextSweepAt = clock.now() + SWEEP_MS;
  }

  #allOutdated(): Promise<TableName[]> {
    return this.#database.connection(async (query) => {
      const found: TableName[] = [];
      for (const name of await this.#dialect.installed(query))
        found.push(...(await this.#installer.review(query, name)).outdated);
      return found;
    });
  }

  /** @returns whether all of them are up to date now */
  async #update(tables: readonly TableName[]): Promise<boolean> {
    let isDone = true;
    for (const table of tables) {
      await this.#installer.update(table).catch((error: unknown) => {
        if (this.#isStrict || isPassing(error) || isQuorateError(error, 'table-in-use')) throw error;
        this.#warn(table, error);
        isDone = false;
      });
    }
    return isDone;
  }

  #warn(table: TableName, error: unknown): void {
    const doubt = `its triggers are out of date; call install for it. The automatic install failed: ${fullReasonOf(error)}`;
    this.#installer.doubt(table, doubt);
  }

  #remember(seen: Touched): void {
    if (this.#versions.size === MAX_TABLES) this.#versions.clear();
    this.#versions.set(keyOf(seen), seen.version);
  }
}
