/**
 * Rolls back a committed transaction branch, from the old and new row values (images) that triggers recorded for each
 * of its changes.
 */
import { InvalidOptionError, isQuorateError, QuorateError } from '../../../core/errors.ts';
import { classifySqlError, fullReasonOf } from '../../../engines/sql/errors.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { nameOf, type BranchNames } from '../finish.ts';
import { changedByOthers, inverseOf, joinReplacements, readChanges, planRepairs, type Change } from './changes.ts';
import {
  isTrue,
  read,
  runAll,
  type SetupAndTeardown,
  type Dialect,
  type RestoreStep,
  type Side,
  type TrackedTable,
} from './dialect.ts';
import { hasKey } from './fragments.ts';
import { inChunks, mergeTableAliases, readLog, type TableLog } from './log.ts';
import type { TableName } from './names.ts';
import { describeTable } from './tracked-table.ts';
import { onlyObstructsUndo } from './user-triggers.ts';

/**
 * How an undo replays the changes. `backward` reverts the newest first. `forward` reverts the oldest first, which suits
 * some triggers. `unguarded` is `backward` with obstructing user triggers disabled. `in-place` is `backward`, but
 * updates a row that was deleted and reinserted (as by REPLACE), since a foreign key may forbid deleting it.
 */
export type UndoStrategy = 'backward' | 'forward' | 'unguarded' | 'in-place';

/** The maximum passes over the changes, and the maximum rounds of repairing the side effects of user triggers. */
const [MAX_REPLAY_PASSES, MAX_REPAIR_ROUNDS] = [3, 8];

/** The maximum count of sequence numbers in an error message. */
const MAX_LISTED = 20;

/** Whether an error is transient and unrelated to the rows, so that the same undo may succeed later. */
export const isTransientUndoError = (error: unknown): boolean =>
  classifySqlError(error) === 'conflict' ||
  classifySqlError(error) === 'lost' ||
  isQuorateError(error, 'database-unavailable');

/**
 * Restores all rows that a branch has changed, within one transaction.
 *
 * User triggers and foreign key actions also fire during an undo. So the undo is recorded as further changes of the
 * branch, and continues until all recorded changes cancel out. It succeeds only after verifying that.
 */
export class Undo {
  readonly #dialect: Dialect;
  readonly #query: Query;
  readonly #names: BranchNames;
  readonly #strategy: UndoStrategy;
  /** Tables by their name in the log, limited to the columns that the branch has recorded. */
  readonly #tables = new Map<string, TrackedTable>();
  /** Statements to run before the transaction commits. */
  readonly #teardown: string[] = [];
  /** The sequence number of the branch's last change before the undo. */
  #lastBranchSeq = 0;
  /** The latest database error of each rejected statement. */
  readonly #errors = new WeakMap<RestoreStep, unknown>();

  constructor(dialect: Dialect, query: Query, names: BranchNames, strategy: UndoStrategy) {
    this.#dialect = dialect;
    this.#query = query;
    this.#names = names;
    this.#strategy = strategy;
  }

  /**
   * Runs the undo.
   *
   * @param check - receives the branch's changes, by table, before any is reverted
   * @throws QuorateError with code `row-changed`: others have changed one of the rows since
   * @throws QuorateError with code `undo-refused`: a rule of the database forbids it
   */
  async run(check?: (tables: Change[][]) => Promise<void>): Promise<void> {
    const tables = await this.#readChanges();
    for (const changes of tables) await this.#assertUnchanged(changes);
    await check?.(tables);
    const changes = tables.flat().sort((left, right) => Number(left.seq) - Number(right.seq));
    this.#lastBranchSeq = Number(changes.at(-1)?.seq);
    const steps = this.#strategy === 'in-place' ? joinReplacements(changes) : changes;
    await this.#replay(this.#strategy === 'forward' ? steps : steps.reverse());
    await this.#repair();
    if (this.#dialect.checkDeferred.length > 0) {
      await runAll(this.#query, this.#dialect.checkDeferred);
      await this.#repair(); // deferred triggers have run
    }
    await runAll(this.#query, this.#teardown);
  }

  /** Reads the changes recorded so far, grouped by table. */
  async #readChanges(): Promise<Change[][]> {
    const tables: Change[][] = [];
    const log = await readLog(this.#dialect, this.#query, this.#names);
    for (const tableLog of await mergeTableAliases(this.#query, log)) {
      const table = this.#tables.get(tableLog.name.text) ?? (await this.#loadTable(tableLog));
      if (table !== null) tables.push(await readChanges(this.#dialect, this.#query, table, tableLog.seqs));
    }
    return tables.filter((changes) => changes.length > 0);
  }

  /**
   * Loads a table's definition, limited to the recorded columns, and prepares the table for restoring rows. A column
   * that was added later counts as recorded only if its marker column (`had`) is set in the branch's first change.
   *
   * @returns `null` if an operator has deleted all of the branch's row images
   */
  async #loadTable({ name, seqs }: TableLog): Promise<TrackedTable | null> {
    const [dialect, query] = [this.#dialect, this.#query];
    let first: string | undefined;
    for (const chunk of inChunks(seqs))
      first ??= (await read(query, `SELECT seq FROM ${name.undo} WHERE ${chunk} ORDER BY seq LIMIT 1`)).map((row) =>
        String(row['seq']),
      )[0];
    if (first === undefined) return null;
    const { table, images } = await describeTable(dialect, query, name).catch((error: unknown) => {
      throw error instanceof InvalidOptionError
        ? this.#restoreError(name, seqs, `it is no longer ${error.allowed}`)
        : error;
    });
    const columns = [];
    for (const column of table.columns) {
      if (!images.some(({ label }) => label === column.label)) continue;
      const hadColumnSql = `SELECT 1 FROM ${name.undo} WHERE seq = ${first} AND ${column.had} IS NOT NULL`;
      if (column.had === null || (await read(query, hadColumnSql)).length > 0) columns.push(column);
    }
    const isKeyRecorded = columns.filter(({ isKey }) => isKey).length === table.key.length;
    if (!isKeyRecorded || images.some((image) => !table.columns.some(({ label }) => label === image.label)))
      throw this.#restoreError(name, seqs, 'its columns have changed, and install has not been called since');
    const recorded = { ...table, columns };
    this.#tables.set(name.text, recorded);
    await this.#setUp(await dialect.guard(query, recorded, seqs));
    if (this.#strategy === 'unguarded') await this.#suspendObstructingTriggers(recorded);
    return recorded;
  }

  async #setUp({ begin, end }: SetupAndTeardown): Promise<void> {
    await runAll(this.#query, begin);
    this.#teardown.push(...end);
  }

  async #suspendObstructingTriggers(table: TrackedTable): Promise<void> {
    for (const trigger of await this.#dialect.triggers(this.#query, table)) {
      const suspension = this.#dialect.suspend(table, trigger);
      if (suspension !== null && (await onlyObstructsUndo(this.#dialect, this.#query, trigger)))
        await this.#setUp(suspension);
    }
  }

  async #assertUnchanged(changes: readonly Change[]): Promise<void> {
    const { table } = changes[0]!;
    const keyless = changes.filter((change) => change.old === null && change.new === null).map(({ seq }) => seq);
    if (keyless.length > 0) throw this.#restoreError(table, keyless, 'its primary key is null');
    const mayBeHidden = await this.#dialect.hidesRows(this.#query, table);
    const seqs = changedByOthers(changes, mayBeHidden);
    if (seqs.length === 0) return;
    const hidden = mayBeHidden
      ? `, or row security hides it: let a policy allow all rows when ${this.#dialect.isUndoing}`
      : '';
    const message =
      `${nameOf(this.#names)} is not undone: another writer has changed a row of ${table.text}${hidden}. If a later branch of this ` +
      `transaction did, cancel that one first. Otherwise see ${describeUndoRows(table, seqs)}. To leave the row as it is, ${skipAdvice(table, seqs)}`;
    throw new QuorateError('row-changed', message);
  }

  /**
   * Reverts the changes one by one, so that the rows only pass through states that the constraints allowed before. A
   * change that cannot be reverted yet is deferred to the next pass, with the other changes of its row.
   */
  async #replay(changes: readonly Change[]): Promise<void> {
    for (let pass = 0; pass < MAX_REPLAY_PASSES && changes.length > 0; pass++) {
      const [waiting, waitingRows]: [Change[], Set<string>] = [[], new Set()];
      for (const change of changes) {
        const rows = [change.old, change.new].flatMap((image) =>
          image === null ? [] : [change.table.text + image.key],
        );
        const canRevert = !rows.some((row) => waitingRows.has(row)) && (await this.#isReversible(change));
        if (canRevert && (await this.#tryRestore(inverseOf(change)))) continue;
        waiting.push(change);
        for (const row of rows) waitingRows.add(row);
      }
      if (waiting.length === changes.length) return;
      changes = waiting;
    }
  }

  /**
   * Whether the changed row exists and its former key is free. Checking first avoids taking a lock on a missing row.
   */
  async #isReversible(change: Change): Promise<boolean> {
    const { table, seq, old, new: written } = change;
    const exists = (side: Side): string =>
      `EXISTS (SELECT 1 FROM ${table.targetName} t WHERE ${hasKey(this.#dialect, table, side)})`;
    const [row] = await read(
      this.#query,
      `SELECT ${exists('old')} AS has_old, ${exists('new')} AS has_new FROM ${table.undo} u WHERE seq = ${seq}`,
    );
    const isFree = old === null || old.key === written?.key || !isTrue(row!['has_old']);
    return isFree && (written === null || isTrue(row![`has_${inverseOf(change).at}`]));
  }

  /** Restores the rows that still differ, until none does. */
  async #repair(): Promise<void> {
    for (let round = 0; ; round++) {
      const repairs = (await this.#readChanges()).flatMap((changes) => planRepairs(changes[0]!.table, changes));
      if (repairs.length === 0) return;
      const refused = round < MAX_REPAIR_ROUNDS ? await this.#tryRestoreAll(repairs) : repairs;
      if (refused.length === repairs.length) throw await this.#createRefusalError(refused);
    }
  }

  /** Runs statements in any order that the constraints allow. @returns the statements that the database rejects */
  async #tryRestoreAll(restores: readonly RestoreStep[]): Promise<readonly RestoreStep[]> {
    const refused: RestoreStep[] = [];
    for (const restore of restores) if (!(await this.#tryRestore(restore))) refused.push(restore);
    if (refused.length === 0) return refused;
    // Some statements succeeded, so retry the rest in reverse order. A sorted chain of foreign key references then
    // needs at most two passes, whichever way it points.
    if (refused.length < restores.length) return this.#tryRestoreAll(refused.reverse());
    if (!this.#dialect.checksStatements) return refused;
    // The remaining rows may reference each other in a cycle, so try to restore them in a single statement.
    for (const first of refused) {
      const batch = refused.filter(({ table, kind }) => table === first.table && kind === first.kind);
      if (batch[0] !== first || batch.length === 1) continue;
      if (await this.#tryRestore({ ...first, seqs: batch.flatMap(({ seqs }) => seqs) }))
        return refused.filter((restore) => !batch.includes(restore));
    }
    return refused;
  }

  /** Runs one restore step inside a savepoint, and returns whether the database accepted it. */
  async #tryRestore(restore: RestoreStep): Promise<boolean> {
    await this.#query('SAVEPOINT quorate_restore');
    let isDone = true;
    try {
      await runAll(this.#query, this.#dialect.restore(restore));
    } catch (error) {
      if (isTransientUndoError(error)) throw error;
      await this.#query('ROLLBACK TO SAVEPOINT quorate_restore').catch(() => {
        throw error; // the error ended the whole transaction
      });
      this.#errors.set(restore, error);
      isDone = false;
    }
    await this.#query('RELEASE SAVEPOINT quorate_restore');
    return isDone;
  }

  /**
   * Builds the error for rejected statements. It lists only the branch's own changes, because the undo's changes are
   * rolled back.
   */
  async #createRefusalError(refused: readonly RestoreStep[]): Promise<QuorateError> {
    const isOwn = (seq: string): boolean => Number(seq) <= this.#lastBranchSeq;
    const restore = refused.find(({ seqs }) => isOwn(seqs[0]!)) ?? refused[0]!;
    const cause = this.#errors.get(restore);
    const reason = cause === undefined ? 'triggers, rules or policies prevent its old values' : fullReasonOf(cause);
    const changes = (await this.#readChanges()).flat().filter(({ table }) => table === restore.table);
    const keysOf = (change: Change): string[] => [change.old?.key ?? [], change.new?.key ?? []].flat();
    const keys = keysOf(changes.find(({ seq }) => seq === restore.seqs[0])!);
    const seqs = changes
      .filter((change) => isOwn(change.seq) && keysOf(change).some((key) => keys.includes(key)))
      .map(({ seq }) => seq);
    return seqs.length > 0
      ? this.#restoreError(restore.table, seqs, reason, cause)
      : undoRefused(
          this.#names,
          `restoring its rows changes a row of ${restore.table.text} permanently: ${reason}`,
          cause,
        );
  }

  #restoreError(table: TableName, seqs: readonly string[], reason: string, cause?: unknown): QuorateError {
    const message =
      `${nameOf(this.#names)} is not undone: a row of ${table.text} cannot be restored: ${reason}. See ${describeUndoRows(table, seqs)}, remove ` +
      `the cause and try again. If a trigger is the cause, it can detect an undo with ${this.#dialect.isUndoing}. Or, to leave the row as it is, ${skipAdvice(table, seqs)}`;
    return new QuorateError('undo-refused', message, { cause });
  }
}

function describeUndoRows({ undo }: TableName, seqs: readonly string[]): string {
  return `${seqs.length === 1 ? 'row' : 'rows'} ${seqs.slice(-MAX_LISTED).join(', ')} of ${undo}`;
}

/** Advice on excluding a row from the undo. The log rows must stay, because the branch finds its locks through them. */
const skipAdvice = (table: TableName, seqs: readonly string[]): string =>
  `delete ${describeUndoRows(table, seqs)} (by seq), and try again`;

/** The error for a failed undo that no single change of the branch caused. */
export function undoRefused(names: BranchNames, reason: string, cause?: unknown): QuorateError {
  const message =
    `${nameOf(names)} is not undone: ${reason}. Remove the cause and try again. Or, to leave all its rows as they are and free them, ` +
    'call confirm of the branch, and try again';
  return new QuorateError('undo-refused', message, { cause });
}
