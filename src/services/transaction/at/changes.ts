/**
 * Reads the row changes that triggers recorded for a transaction branch, and works out the statements that undo them.
 * Each change has a sequence number (`seq`), and images of the row before (`old`) and after (`new`) it.
 */
import type { Query, Row } from '../../../engines/sql/query.ts';
import { ALL_ROWS, isTrue, read, type Dialect, type RestoreStep, type Side, type TrackedTable } from './dialect.ts';
import { hasKey } from './fragments.ts';
import { inChunks } from './log.ts';

/**
 * A row as it was before or after a change. Rows and keys are represented by fingerprints; their values stay in the
 * database.
 */
export interface RowImage {
  readonly seq: string;
  readonly row: string;
  readonly key: string;
  /** The fingerprint of the row that currently has this key, if any. */
  readonly now: string | null;
}

/** A change of one row. An insert has no old image, and a delete no new one. */
export interface Change extends Readonly<Record<Side, RowImage | null>> {
  readonly seq: string;
  readonly table: TrackedTable;
}

/** Reads the given changes of a table, skipping changes whose images an operator has deleted. */
export async function readChanges(
  dialect: Dialect,
  query: Query,
  table: TrackedTable,
  seqs: readonly string[],
): Promise<Change[]> {
  const { columns, key } = table;
  const currentRow = dialect.fingerprint(columns, ({ name }) => `t.${name}`);
  const select = (side: Side): string => `
    ${key.map((column) => `u.${column[side]} IS NOT NULL`).join(' OR ')} AS ${side}_is_there,
    ${dialect.fingerprint(columns, (column) => `u.${column[side]}`)} AS ${side}_row,
    ${dialect.fingerprint(key, (column) => `u.${column[side]}`)} AS ${side}_key,
    (SELECT ${currentRow} FROM ${table.targetName} t WHERE ${hasKey(dialect, table, side)} LIMIT 1) AS ${side}_now`;
  const changes: Change[] = [];
  for (const chunk of inChunks(seqs)) {
    for (const row of await read(
      query,
      `SELECT seq, ${select('old')}, ${select('new')} FROM ${table.undo} u WHERE ${chunk} ORDER BY seq ${ALL_ROWS}`,
    ))
      changes.push({ seq: String(row['seq']), table, old: imageOf(row, 'old'), new: imageOf(row, 'new') });
  }
  return changes;
}

function imageOf(row: Row, side: Side): RowImage | null {
  if (!isTrue(row[`${side}_is_there`])) return null;
  const text = (name: string): string => String(row[name]);
  const currentRow = row[`${side}_now`] === null ? null : text(`${side}_now`);
  return { seq: text('seq'), row: text(`${side}_row`), key: text(`${side}_key`), now: currentRow };
}

/**
 * The net effect of changes to one table: the rows that they removed and the rows that they added.
 * An image that one change wrote and another replaced cancels out. The result does not depend on the order of the
 * changes, which is unreliable when a trigger updates its own row.
 */
function netEffect(changes: readonly Change[]): { readonly removed: RowImage[]; readonly added: RowImage[] } {
  const counts = new Map<string, { count: number } & Partial<Record<Side, RowImage>>>();
  for (const change of changes) {
    for (const side of ['old', 'new'] as const) {
      const image = change[side];
      if (image === null) continue;
      const entry = counts.getOrInsert(image.row, { count: 0 });
      entry.count += side === 'old' ? -1 : 1;
      entry[side] = image;
    }
  }
  const entries = [...counts.values()];
  return {
    removed: entries.flatMap((entry) => (entry.count < 0 ? [entry.old!] : [])),
    added: entries.flatMap((entry) => (entry.count > 0 ? [entry.new!] : [])),
  };
}

const setOf = (images: readonly RowImage[], part: 'row' | 'key' | 'now'): ReadonlySet<string | null> =>
  new Set(images.map((image) => image[part]));

/**
 * Finds a row that another writer has changed: it matches neither the state before `changes` nor the state after them.
 *
 * @param mayBeHidden - whether a row that is not found may still exist
 * @returns the sequence numbers of all changes to that row; empty if there is no such row
 */
export function changedByOthers(changes: readonly Change[], mayBeHidden: boolean): string[] {
  const { removed, added } = netEffect(changes);
  const [expectedRows, removedKeys] = [setOf([...removed, ...added], 'row'), setOf(removed, 'key')];
  const changed =
    added.find(({ now: currentRow, key }) =>
      currentRow === null ? mayBeHidden || removedKeys.has(key) : !expectedRows.has(currentRow),
    ) ?? removed.find(({ now: currentRow }) => currentRow !== null && !expectedRows.has(currentRow));
  if (changed === undefined) return [];
  return changes.filter((change) => [change.old?.key, change.new?.key].includes(changed.key)).map(({ seq }) => seq);
}

/** The statements still needed to return the rows of a table to their state before `changes`. */
export function planRepairs(table: TrackedTable, changes: readonly Change[]): RestoreStep[] {
  const { removed, added } = netEffect(changes);
  const overwritten = setOf(removed, 'now');
  return [
    ...added
      .filter(({ now: currentRow }) => currentRow !== null && !overwritten.has(currentRow))
      .map(({ seq }): RestoreStep => ({ table, kind: 'delete', at: 'new', seqs: [seq] })),
    ...removed
      .filter(({ now: currentRow, row }) => currentRow !== row)
      .map(({ seq, now: currentRow }): RestoreStep => ({
        table,
        kind: currentRow === null ? 'insert' : 'update',
        at: 'old',
        seqs: [seq],
      })),
  ];
}

/**
 * Merges each delete and the next insert of the same key into one update, which has the delete's sequence number and
 * the insert's position.
 */
export function joinReplacements(changes: readonly Change[]): Change[] {
  const joined = new Set<Change>();
  const lastOfRow = new Map<string, Change>();
  for (const change of changes) {
    const row = change.table.text + (change.new ?? change.old)!.key;
    const last = lastOfRow.get(row);
    lastOfRow.set(row, change);
    if (change.old === null && last?.new === null) {
      joined.delete(last);
      joined.add({ ...last, new: change.new });
    } else joined.add(change);
  }
  return [...joined];
}

/** The statement that reverts one change. */
export function inverseOf({ table, seq, old, new: written }: Change): RestoreStep {
  if (written === null) return { table, kind: 'insert', at: 'old', seqs: [seq] };
  if (written.seq !== seq) return { table, kind: 'update', at: 'old', seqs: [seq] }; // merged by `joinReplacements`
  return { table, kind: old === null ? 'delete' : 'update', at: 'new', seqs: [seq] };
}
