/** Serves the range reads of etcd clients without letting large results block the event loop or exhaust memory. */
import { SMALL_BYTES } from '../../../traffic/rpc/budget.ts';
import type { StoreCalls } from '../embedded/access.ts';
import { bytesOfRows } from '../embedded/pages.ts';
import type { RangeRequest, RangeResult } from '../embedded/read.ts';

/** The dependencies of {@link readThrottled}. */
interface ReadContext {
  /** Used for the first read, which determines how fresh the result is. */
  readonly calls: StoreCalls;
  /** Local reads on this member. `undefined` on a client, whose next read may go to a different member. */
  readonly localCalls: StoreCalls | undefined;
  /** Yields to the event loop, so that other work can run between large reads. */
  readonly yieldTurn: () => Promise<void>;
  /** Reserves memory for a response. Returns a promise if the caller must wait for it. */
  readonly reserveMemory: (bytes: number) => Promise<void> | undefined;
}

/**
 * Reads a range. A large read yields to the event loop, so that many concurrent reads do not block the member. A read
 * that must wait for memory drops its rows and is repeated afterwards.
 */
export async function readThrottled(
  request: RangeRequest,
  { calls, localCalls, yieldTurn, reserveMemory }: ReadContext,
): Promise<RangeResult> {
  const checksSizeFirst = localCalls !== undefined && request.to !== `${request.from}\0`;
  const hasYielded = checksSizeFirst && (await isLargeRange(calls, request));
  if (hasYielded) await yieldTurn();
  // If the size check has run, it made this member as fresh as the request requires, so a local read is enough.
  const result = await (checksSizeFirst ? localCalls : calls).range(request);
  const bytes = bytesOfRows(result.rows);
  if (bytes <= SMALL_BYTES) return result;
  const waiting = reserveMemory(bytes);
  if (waiting !== undefined) return waiting.then(yieldTurn).then(() => (localCalls ?? calls).range(request));
  if (!hasYielded) await yieldTurn();
  return result;
}

/**
 * Finds out whether a range is large by reading one small page. A page holds at most half of `roomBytes`, the payload
 * limit.
 */
async function isLargeRange(calls: StoreCalls, request: RangeRequest): Promise<boolean> {
  const { rows, more } = await calls.range({ ...request, paged: true, roomBytes: 2 * SMALL_BYTES });
  return more && rows.length !== request.limit;
}
