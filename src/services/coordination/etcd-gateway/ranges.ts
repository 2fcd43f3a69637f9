import { SMALL_BYTES } from '../../../traffic/rpc/budget.js';
import type { StoreCalls } from '../embedded/access.js';
import { bytesOfRows } from '../embedded/pages.js';
import type { RangeRequest, RangeResult } from '../embedded/read.js';

/** The dependencies of {@link readThrottled}. */
interface Reading {
  /** Used for the first read, which determines how fresh the result is. */
  readonly calls: StoreCalls;
  /** Local reads on this member. `undefined` on a client, whose next read may go to a different member. */
  readonly own: StoreCalls | undefined;
  readonly turn: () => Promise<void>;
  readonly roomFor: (bytes: number) => Promise<void> | undefined;
}

/**
 * Reads a range. A large read gets its own event loop turn, so that many concurrent reads do not block the member. A
 * read that must wait for memory drops its rows and is repeated afterwards.
 */
export async function readInTurn(request: RangeRequest, { calls, own, turn, roomFor }: Reading): Promise<RangeResult> {
  const looksFirst = own !== undefined && request.to !== `${request.from}\0`;
  const hasTurn = looksFirst && (await isLong(calls, request));
  if (hasTurn) await turn();
  const result = await (looksFirst ? own : calls).range(request);
  const bytes = bytesOfRows(result.rows);
  if (bytes <= SMALL_BYTES) return result;
  const waiting = roomFor(bytes);
  if (waiting !== undefined) return waiting.then(turn).then(() => (own ?? calls).range(request));
  if (!hasTurn) await turn();
  return result;
}

/** Finds out whether a range is large by reading one small page. */
async function isLong(calls: StoreCalls, request: RangeRequest): Promise<boolean> {
  const { rows, more } = await calls.range({ ...request, paged: true, roomBytes: 2 * SMALL_BYTES });
  return more && rows.length !== request.limit;
}
