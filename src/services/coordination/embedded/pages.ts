import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import type { WithRoom } from '../../../replication/state/client.js';
import { ROW_BYTES } from './history.js';
import { rowsAt, type Change, type KeyRow, type RangeRequest, type RangeResult } from './read.js';
import { headOf, type ReadableStore, type Row } from './rows.js';
import type { WatchAnswer } from './watch-hub.js';

/** What the rows of one answer take at most, unless it has only one. Encoded, that can be twice as much. */
export const PAGE_BYTES = 1024 ** 2;

/** The size of a page for a client whose messages have this much room. */
function pageBytes(roomBytes = Infinity): number {
  return Math.min(PAGE_BYTES, roomBytes / 2);
}

/** How often a listing begins when the store forgets its revision before the last page. */
const MOST_LISTINGS = 5;

/** The rows that are wanted, in the order of their keys. */
type Wanted = Pick<RangeRequest, 'from' | 'to' | 'revision' | 'limit'> & WithRoom;

/** Asks for the first rows of a range. Members of former versions do not know `paged`, and answer with all up to the limit. */
export interface PageRequest extends Wanted {
  readonly paged: true;
}

/** The first rows of a range. Nobody has counted the others. */
export type Page = Omit<RangeResult, 'count'>;

function bytesOf(key: string, row: Row | null): number {
  return key.length + (row?.[0].length ?? 0) + ROW_BYTES;
}

export function bytesOfRows(rows: readonly KeyRow[]): number {
  return rows.reduce((sum, [key, row]) => sum + bytesOf(key, row), 0);
}

/** Answers a {@link PageRequest}, and looks at one row more than it returns. */
export function readPage(state: ReadableStore, request: Wanted): Page {
  const { revision } = headOf(state);
  const rows: KeyRow[] = [];
  const maxBytes = pageBytes(request.roomBytes);
  let bytes = 0;
  for (const keyRow of rowsAt(state, request, request.revision ?? revision)) {
    bytes += bytesOf(keyRow[0], keyRow[1]);
    if (rows.length === request.limit || (bytes > maxBytes && rows.length > 0)) return { rows, more: true, revision };
    rows.push(keyRow);
  }
  return { rows, more: false, revision };
}

type AskPage = (request: PageRequest) => Promise<Page>;

/**
 * Reads a range page by page, all at one revision.
 *
 * @throws QuorateError with code `unavailable` when the store keeps forgetting that revision; what `ask` throws
 */
export async function rowsInPages(wanted: Wanted, ask: AskPage): Promise<Omit<Page, 'more'>> {
  for (let listings = 1; ; listings++) {
    try {
      return await readPages(wanted, ask);
    } catch (cause) {
      if (wanted.revision !== undefined || !isQuorateError(cause, 'compacted')) throw cause;
      if (listings < MOST_LISTINGS) continue;
      const message = 'the store changes faster than this prefix can be listed; list a longer prefix, or give a limit';
      throw new QuorateError('unavailable', message, { outcome: 'failed', cause });
    }
  }
}

async function readPages(wanted: Wanted, ask: AskPage): Promise<Omit<Page, 'more'>> {
  const { limit = Infinity } = wanted;
  let page = await ask({ ...wanted, paged: true });
  const revision = wanted.revision ?? page.revision;
  const rows = [...page.rows];
  while (page.more && rows.length < limit) {
    const rest = { from: `${rows.at(-1)![0]}\0`, ...(limit !== Infinity && { limit: limit - rows.length }) };
    page = await ask({ ...wanted, ...rest, revision, paged: true });
    for (const row of page.rows) rows.push(row);
  }
  return { rows, revision };
}

/** What a client gets of a {@link WatchAnswer}. */
export interface ChangesPage extends WatchAnswer {
  /** Whether it leaves out the changes that the client has. Members of former versions never do. */
  readonly continues?: boolean;
  /** Whether it ends within a revision: the client asks for the rest. */
  readonly isPartial?: boolean;
}

/**
 * The first changes of an answer: whole revisions, as far as they fit a page.
 *
 * @param skip - how many of the changes the client has; `undefined` for one of a former version, which cannot take a part of a revision
 */
export function pageOfChanges(answer: WatchAnswer, skip: number | undefined, roomBytes?: number): ChangesPage {
  const { changes } = answer;
  const first = skip ?? 0;
  if (changes === null || changes.length <= first) return answer;
  /** Behind the last revision that is whole. */
  let end = first;
  let at = first;
  for (let bytes = 0; at < changes.length; at++) {
    const [key, revision, row] = changes[at]!;
    bytes += bytesOf(key, row);
    if (bytes > pageBytes(roomBytes) && (end > first || (skip !== undefined && at > first))) break;
    if (changes[at + 1]?.[1] !== revision) end = at + 1;
  }
  const continues = first > 0 && { continues: true };
  if (end === first)
    return { changes: changes.slice(first, at), revision: answer.revision, isPartial: true, ...continues };
  const revision = end === changes.length ? answer.revision : changes[end - 1]![1];
  return { changes: changes.slice(first, end), revision, ...continues };
}

/** Asks until it has whole revisions. */
export async function changesInPages(ask: (skip: number) => Promise<ChangesPage>): Promise<WatchAnswer> {
  for (let known: readonly Change[] = []; ;) {
    const { changes, revision, continues = false, isPartial = false } = await ask(known.length);
    if (changes === null) return { changes, revision };
    known = continues ? known.concat(changes) : changes;
    if (!isPartial) return { changes: known, revision };
  }
}
