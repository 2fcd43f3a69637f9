/**
 * Reads the embedded store's state: ranges of keys at the current or an earlier revision, and the changes that watches
 * report. A row is the record under a key: its value, revisions and lease.
 */
import type { Changes } from './history.ts';
import { headOf, ROW_FIELDS, type ReadableStore, type Row } from './rows.ts';
import { refusal } from './write.ts';

/** The range of keys to read. */
export interface KeyRange {
  readonly from: string;
  /** The end of the range, exclusive. @defaultValue none: the range includes the last key */
  readonly to?: string;
}

/** A key and its row. */
export type KeyRow = readonly [key: string, row: Row];

/** A change as watches report it. The row is `null` for a deletion. */
export type Change = readonly [key: string, revision: number, row: Row | null];

/**
 * Returns the rows of a range as of a revision, by rolling back later changes.
 *
 * @throws Error with code `compacted` or `future-revision`
 */
export function rowsAt(state: ReadableStore, range: KeyRange, revision: number): Iterable<KeyRow> {
  const { revision: lastRevision, compacted } = headOf(state);
  if (revision === lastRevision) return state.rows.entries(boundsOf(range));
  if (revision > lastRevision)
    throw refusal('future-revision', `the last revision is ${lastRevision}, and ${revision} is asked for`);
  if (revision < compacted) {
    throw refusal('compacted', `revision ${revision} is forgotten; ${compacted} is the first that can be read`);
  }
  const oldRows = new Map<string, Row | null>();
  for (let at = lastRevision; at > revision; at--) {
    for (const [key, before] of reversedChanges(state.history.get(at)!)) {
      if (isInRange(range, key)) oldRows.set(key, before);
    }
  }
  return rollBack(state.rows.entries(boundsOf(range)), oldRows);
}

/**
 * Yields rows in key order, replacing changed rows with their versions in `oldRows`, where `null` means that the key
 * did not exist.
 */
function* rollBack(rows: Iterable<KeyRow>, oldRows: ReadonlyMap<string, Row | null>): Generator<KeyRow> {
  const restored = [...oldRows].filter((entry): entry is [string, Row] => entry[1] !== null);
  restored.sort(([a], [b]) => (a < b ? 1 : -1));
  for (const keyRow of rows) {
    while (restored.length > 0 && restored.at(-1)![0] <= keyRow[0]) yield restored.pop()!;
    if (!oldRows.has(keyRow[0])) yield keyRow;
  }
  yield* restored.reverse();
}

/** Yields each key that a revision changed with its previous row, last change first. */
function* reversedChanges(changes: Changes): Generator<readonly [key: string, before: Row | null]> {
  for (let at = changes.length - 2; at >= 0; at -= 2) yield [changes[at] as string, changes[at + 1] as Row | null];
}

export function isInRange({ from, to }: KeyRange, key: string): boolean {
  return key >= from && (to === undefined || key < to);
}

/** Returns all changes after a revision, in order, or `null` if some were compacted. */
export function changesAfter(state: ReadableStore, revision: number, range: KeyRange = { from: '' }): Change[] | null {
  const { revision: lastRevision, compacted } = headOf(state);
  if (revision < compacted) return null;
  const found: Change[] = [];
  /**
   * The history stores only previous rows. Walking backwards, the row that a change wrote is the previous row of the
   * key's next change.
   */
  const nextRows = new Map<string, Row | null>();
  for (let at = lastRevision; at > revision; at--) {
    for (const [key, before] of reversedChanges(state.history.get(at)!)) {
      if (!isInRange(range, key)) continue;
      const row = nextRows.has(key) ? nextRows.get(key)! : (state.rows.get(key) ?? null);
      found.push([key, at, row]);
      nextRows.set(key, before);
    }
  }
  return found.reverse();
}

/**
 * Returns the previous row of each changed key, in the order of the changes. It covers the revisions after `after`, up
 * to `lastRevision`. Returns `null` if some of those revisions were compacted.
 */
export function rowsBefore(state: ReadableStore, after: number, lastRevision: number): (Row | null)[] | null {
  const rows: (Row | null)[] = [];
  for (let revision = after + 1; revision <= lastRevision; revision++) {
    const changes = state.history.get(revision);
    if (changes === undefined) return null;
    if (changes.length === 2) rows.push(changes[1] as Row | null);
    else {
      // A key can change twice in one revision (put, then delete), so use the row before its first change.
      const first = new Map(reversedChanges(changes));
      for (let at = 0; at < changes.length; at += 2) rows.push(first.get(changes[at] as string) ?? null);
    }
  }
  return rows;
}

/**
 * Returns the revision to compact up to so that the history shrinks to half of `maxBytes`, or `null` if it is within
 * `maxBytes`. The latest revision is always kept.
 */
export function compactionTarget(state: ReadableStore, maxBytes: number): number | null {
  let remaining = state.historyBytes.value;
  if (remaining <= maxBytes || state.history.size <= 1) return null;
  const { revision: lastRevision, compacted } = headOf(state);
  let revision = compacted;
  while (remaining > maxBytes / 2 && revision < lastRevision - 1) remaining -= state.history.bytesOf(++revision);
  return revision;
}

/** The numeric fields of a row. */
type NumericField = 'version' | 'created' | 'modified';

/** The parameters of a range read. */
export interface RangeRequest extends KeyRange {
  /** The revision to read at. @defaultValue the latest */
  readonly revision?: number;
  /** The maximum number of rows. @defaultValue all */
  readonly limit?: number;
  /** The field to sort by. @defaultValue `'key'` */
  readonly sortBy?: 'key' | 'value' | NumericField;
  /** @defaultValue `false` */
  readonly descending?: boolean;
  /**
   * Inclusive bounds on the revisions of the returned rows. `number` selects the creation or the modification
   * revision. @defaultValue no bounds
   */
  readonly within?: readonly { readonly number: 'created' | 'modified'; readonly min: number; readonly max: number }[];
  /** Leaves the values out. @defaultValue `false` */
  readonly keysOnly?: boolean;
}

/** The rows of a range. */
export interface RangeResult {
  readonly rows: readonly KeyRow[];
  /** The total number of rows in the range, including rows that `within` and `limit` exclude. */
  readonly count: number;
  /** Whether `limit` truncated the result. */
  readonly more: boolean;
  /** The last revision of the store. */
  readonly revision: number;
}

/** Answers a {@link RangeRequest}. */
export function readRange(state: ReadableStore, request: RangeRequest): RangeResult {
  const { revision } = headOf(state);
  const { limit = Infinity, sortBy = 'key', descending = false, within = [], keysOnly = false } = request;
  const isSorted = sortBy === 'key' && !descending;
  let rows: KeyRow[] = [];
  let [count, matches] = [0, 0];
  for (const keyRow of rowsAt(state, request, request.revision ?? revision)) {
    const [, row] = keyRow;
    count++;
    if (!within.every(({ number, min, max }) => row[ROW_FIELDS[number]] >= min && row[ROW_FIELDS[number]] <= max))
      continue;
    matches++;
    if (!isSorted || rows.length < limit) rows.push(keyRow);
  }
  if (!isSorted) rows = sortRows(rows, sortBy, descending).slice(0, limit);
  return { rows: keysOnly ? rows.map(withoutValue) : rows, count, more: matches > rows.length, revision };
}

function sortRows(rows: readonly KeyRow[], by: Required<RangeRequest>['sortBy'], descending: boolean): KeyRow[] {
  const valueOf = ([key, row]: KeyRow): string | number => (by === 'key' ? key : row[ROW_FIELDS[by]]);
  const order = descending ? -1 : 1;
  return [...rows].sort((a, b) => (valueOf(a) < valueOf(b) ? -order : valueOf(a) > valueOf(b) ? order : 0));
}

function withoutValue([key, [, ...metadata]]: KeyRow): KeyRow {
  return [key, ['', ...metadata] as unknown as Row];
}

/** Extracts the key range from a request. A collection would mistake the other fields for options. */
export function boundsOf({ from, to }: KeyRange): KeyRange {
  return to === undefined ? { from } : { from, to };
}
