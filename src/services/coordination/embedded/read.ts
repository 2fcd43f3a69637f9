import type { Changes } from './history.js';
import { headOf, places, type ReadableStore, type Row } from './rows.js';
import { refusal } from './write.js';

/** The range of keys to read. */
export interface KeyRange {
  readonly from: string;
  /** The end of the range, exclusive. @defaultValue none: the range includes the last key */
  readonly to?: string;
}

/** A key and what is stored there. */
export type KeyRow = readonly [key: string, row: Row];

/** A change as watches tell it: a key, its revision, and what is there now, `null` for nothing. */
export type Change = readonly [key: string, revision: number, row: Row | null];

/**
 * The rows of a range, as they were at a revision: those of now, with later changes taken back.
 *
 * @throws refusal with code `compacted`, or `future-revision`
 */
export function rowsAt(state: ReadableStore, range: KeyRange, revision: number): Iterable<KeyRow> {
  const { revision: last, compacted } = headOf(state);
  if (revision === last) return state.rows.entries(boundsOf(range));
  if (revision > last) throw refusal('future-revision', `the last revision is ${last}, and ${revision} is asked for`);
  if (revision < compacted) {
    throw refusal('compacted', `revision ${revision} is forgotten; ${compacted} is the first that can be read`);
  }
  const former = new Map<string, Row | null>();
  for (let at = last; at > revision; at--) {
    for (const [key, before] of lastFirst(state.history.get(at)!)) {
      if (isIn(range, key)) former.set(key, before);
    }
  }
  return takenBack(state.rows.entries(boundsOf(range)), former);
}

/** Rows in the order of their keys, with the former ones in place of those that have changed; `null` where there was none. */
function* takenBack(rows: Iterable<KeyRow>, former: ReadonlyMap<string, Row | null>): Generator<KeyRow> {
  const back = [...former].filter((one): one is [string, Row] => one[1] !== null);
  back.sort(([a], [b]) => (a < b ? 1 : -1));
  for (const keyRow of rows) {
    while (back.length > 0 && back.at(-1)![0] <= keyRow[0]) yield back.pop()!;
    if (!former.has(keyRow[0])) yield keyRow;
  }
  yield* back.reverse();
}

/** What a revision changed, with the last change first: each key, and the row that was there before. */
function* lastFirst(changes: Changes): Generator<readonly [key: string, before: Row | null]> {
  for (let at = changes.length - 2; at >= 0; at -= 2) yield [changes[at] as string, changes[at + 1] as Row | null];
}

/** Whether a range has a key. */
export function isIn({ from, to }: KeyRange, key: string): boolean {
  return key >= from && (to === undefined || key < to);
}

/** All changes after a revision, in order; `null` when some of them are forgotten. */
export function changesAfter(state: ReadableStore, revision: number, range: KeyRange = { from: '' }): Change[] | null {
  const { revision: last, compacted } = headOf(state);
  if (revision < compacted) return null;
  const found: Change[] = [];
  /** What was there before the changes that were looked at: what the one before them left. */
  const later = new Map<string, Row | null>();
  for (let at = last; at > revision; at--) {
    for (const [key, before] of lastFirst(state.history.get(at)!)) {
      if (!isIn(range, key)) continue;
      const row = later.has(key) ? later.get(key)! : (state.rows.get(key) ?? null);
      found.push([key, at, row]);
      later.set(key, before);
    }
  }
  return found.reverse();
}

/**
 * Returns the previous row of each changed key, in the order of the changes. It covers the revisions after `after`, up to `last`. Returns
 * `null` if some of those revisions were compacted.
 */
export function rowsBefore(state: ReadableStore, after: number, last: number): (Row | null)[] | null {
  const rows: (Row | null)[] = [];
  for (let revision = after + 1; revision <= last; revision++) {
    const changes = state.history.get(revision);
    if (changes === undefined) return null;
    if (changes.length === 2) rows.push(changes[1] as Row | null);
    else {
      const first = new Map(lastFirst(changes)); // a revision can put a key and delete it
      for (let at = 0; at < changes.length; at += 2) rows.push(first.get(changes[at] as string) ?? null);
    }
  }
  return rows;
}

/** Up to which revision changes must go for the history to take half of so many bytes; `null` while it has no more. The last one stays. */
export function excessOf(state: ReadableStore, mostBytes: number): number | null {
  let left = state.historyBytes.value;
  if (left <= mostBytes || state.history.size <= 1) return null;
  const { revision: last, compacted } = headOf(state);
  let revision = compacted;
  while (left > mostBytes / 2 && revision < last - 1) left -= state.history.bytesOf(++revision);
  return revision;
}

/** What a listing is sorted by, and what limits it. */
type RowNumber = 'version' | 'created' | 'modified';

/** What is asked of a range. */
export interface RangeRequest extends KeyRange {
  /** As the rows were at this revision. @defaultValue the last one */
  readonly revision?: number;
  /** At most so many rows. @defaultValue all */
  readonly limit?: number;
  /** @defaultValue `'key'` */
  readonly sortBy?: 'key' | 'value' | RowNumber;
  /** @defaultValue `false` */
  readonly descending?: boolean;
  /** Only rows whose numbers are within these limits, which belong to them. @defaultValue all */
  readonly within?: readonly { readonly number: 'created' | 'modified'; readonly min: number; readonly max: number }[];
  /** Leaves the values out. @defaultValue `false` */
  readonly keysOnly?: boolean;
}

/** The rows of a range. */
export interface RangeResult {
  readonly rows: readonly KeyRow[];
  /** How many the range has, also those that `within` and `limit` leave out. */
  readonly count: number;
  /** Whether the limit left some out. */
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
  let [count, found] = [0, 0];
  for (const keyRow of rowsAt(state, request, request.revision ?? revision)) {
    const [, row] = keyRow;
    count++;
    if (!within.every(({ number, min, max }) => row[places[number]] >= min && row[places[number]] <= max)) continue;
    found++;
    if (!isSorted || rows.length < limit) rows.push(keyRow);
  }
  if (!isSorted) rows = sorted(rows, sortBy, descending).slice(0, limit);
  return { rows: keysOnly ? rows.map(withoutValue) : rows, count, more: found > rows.length, revision };
}

function sorted(rows: readonly KeyRow[], by: Required<RangeRequest>['sortBy'], descending: boolean): KeyRow[] {
  const valueOf = ([key, row]: KeyRow): string | number => (by === 'key' ? key : row[places[by]]);
  const order = descending ? -1 : 1;
  return [...rows].sort((a, b) => (valueOf(a) < valueOf(b) ? -order : valueOf(a) > valueOf(b) ? order : 0));
}

function withoutValue([key, [, ...numbers]]: KeyRow): KeyRow {
  return [key, ['', ...numbers] as unknown as Row];
}

/** The keys of a request, without its other fields, which a collection would take for options. */
export function boundsOf({ from, to }: KeyRange): KeyRange {
  return to === undefined ? { from } : { from, to };
}
