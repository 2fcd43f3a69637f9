/**
 * Splits large listings and watch responses into pages that fit in one message. Members produce the pages, and clients
 * fetch and reassemble them.
 */
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import type { WithPayloadLimit } from '../../../replication/state/client.ts';
import { ROW_BYTES } from './history.ts';
import { rowsAt, type Change, type KeyRow, type RangeRequest, type RangeResult } from './read.ts';
import { headOf, type ReadableStore, type Row } from './rows.ts';
import type { WatchAnswer } from './watch-hub.ts';

/** The maximum size of the rows in one page, unless it holds a single row. Encoding can double the size. */
export const PAGE_BYTES = 1024 ** 2;

/** Returns the page size for a client. `roomBytes` is the largest payload that the client can receive. */
function pageBytes(roomBytes = Infinity): number {
  return Math.min(PAGE_BYTES, roomBytes / 2);
}

/** How many times a listing is attempted if its revision is compacted before the last page. */
const MAX_ATTEMPTS = 5;

/** Selects the rows to read, in key order. */
type RowQuery = Pick<RangeRequest, 'from' | 'to' | 'revision' | 'limit'> & WithPayloadLimit;

/** Asks for the first rows of a range. */
export interface PageRequest extends RowQuery {
  readonly paged: true;
}

/** The first rows of a range, without a total count. */
export type Page = Omit<RangeResult, 'count'>;

function bytesOf(key: string, row: Row | null): number {
  return key.length + (row?.[0].length ?? 0) + ROW_BYTES;
}

export function bytesOfRows(rows: readonly KeyRow[]): number {
  return rows.reduce((sum, [key, row]) => sum + bytesOf(key, row), 0);
}

/** Answers a {@link PageRequest}. It reads one extra row to find out whether more follow. */
export function readPage(state: ReadableStore, request: RowQuery): Page {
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

type FetchPage = (request: PageRequest) => Promise<Page>;

/**
 * Reads a range page by page, all at one revision.
 *
 * @throws QuorateError with code `unavailable` if that revision keeps being compacted; any error of `fetchPage`
 */
export async function readRowsPaged(query: RowQuery, fetchPage: FetchPage): Promise<Omit<Page, 'more'>> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await readPages(query, fetchPage);
    } catch (cause) {
      if (query.revision !== undefined || !isQuorateError(cause, 'compacted')) throw cause;
      if (attempt < MAX_ATTEMPTS) continue;
      const message = 'the store changes faster than this prefix can be listed; list a longer prefix, or give a limit';
      throw new QuorateError('unavailable', message, { outcome: 'failed', cause });
    }
  }
}

async function readPages(query: RowQuery, fetchPage: FetchPage): Promise<Omit<Page, 'more'>> {
  const { limit = Infinity } = query;
  let page = await fetchPage({ ...query, paged: true });
  const revision = query.revision ?? page.revision;
  const rows = [...page.rows];
  while (page.more && rows.length < limit) {
    const rest = { from: `${rows.at(-1)![0]}\0`, ...(limit !== Infinity && { limit: limit - rows.length }) };
    page = await fetchPage({ ...query, ...rest, revision, paged: true });
    for (const row of page.rows) rows.push(row);
  }
  return { rows, revision };
}

/** One page of a {@link WatchAnswer}. */
export interface ChangesPage extends WatchAnswer {
  /** Whether this page continues the previous page, and so omits the changes that the client already has. */
  readonly continues?: boolean;
  /** Whether the page ends in the middle of a revision, so that the client must request the rest. */
  readonly isPartial?: boolean;
}

/**
 * Returns as many whole revisions of a watch response as fit in a page.
 *
 * @param first - how many changes the client already has
 */
export function pageOfChanges(answer: WatchAnswer, first: number, roomBytes?: number): ChangesPage {
  const { changes } = answer;
  if (changes === null || changes.length <= first) return answer;
  /** The index after the last complete revision. */
  let end = first;
  let index = first;
  for (let bytes = 0; index < changes.length; index++) {
    const [key, revision, row] = changes[index]!;
    bytes += bytesOf(key, row);
    // Stop at the size limit, but only after one change.
    if (bytes > pageBytes(roomBytes) && index > first) break;
    if (changes[index + 1]?.[1] !== revision) end = index + 1;
  }
  const continues = first > 0 && { continues: true };
  if (end === first)
    return { changes: changes.slice(first, index), revision: answer.revision, isPartial: true, ...continues };
  const revision = end === changes.length ? answer.revision : changes[end - 1]![1];
  return { changes: changes.slice(first, end), revision, ...continues };
}

/** Fetches pages until one ends on a revision boundary. */
export async function readChangesPaged(fetchPage: (skip: number) => Promise<ChangesPage>): Promise<WatchAnswer> {
  for (let received: readonly Change[] = []; ;) {
    const { changes, revision, continues = false, isPartial = false } = await fetchPage(received.length);
    if (changes === null) return { changes, revision };
    received = continues ? received.concat(changes) : changes;
    if (!isPartial) return { changes: received, revision };
  }
}
