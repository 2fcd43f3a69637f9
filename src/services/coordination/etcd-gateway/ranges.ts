import { SMALL_BYTES } from '../../../traffic/rpc/budget.js';
import type { StoreCalls } from '../embedded/access.js';
import { bytesOfRows } from '../embedded/pages.js';
import type { RangeRequest, RangeResult } from '../embedded/read.js';

/** What {@link readInTurn} needs. */
interface Reading {
  /** For the first read, which decides how fresh the result is. */
  readonly calls: StoreCalls;
  /** Reads of the same member; `undefined` on a client, whose next read may go to another one. */
  readonly own: StoreCalls | undefined;
  readonly turn: () => Promise<void>;
  readonly roomFor: (bytes: number) => Promise<void> | undefined;
}

/**
 * Reads a range. A large one gets a turn of the event loop, so that many at once do not stop the member. If it must
 * wait for room, it drops its rows and reads them again.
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

/** Reads one small page of the range. */
async function isLong(calls: StoreCalls, request: RangeRequest): Promise<boolean> {
  const { rows, more } = await calls.range({ ...request, paged: true, roomBytes: 2 * SMALL_BYTES });
  return more && rows.length !== request.limit;
}
