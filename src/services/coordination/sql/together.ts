import { onAbort, type Deferred } from '../../../base/waiting/index.js';
import { asUpkeep, isUpkeep } from '../../../io/client/engine-calls.js';

/** A call that waits to be sent with others. */
export interface Call<Result> {
  readonly signal: AbortSignal;
  readonly result: Deferred<Result>;
}

/**
 * Settles several calls by one request, which is aborted when the last caller has given up. Never rejects.
 *
 * @param request - gets the calls that still wait, and returns a result for each
 */
export async function sendTogether<Result, Details>(
  all: readonly (Call<Result> & Details)[],
  request: (calls: readonly Details[], signal: AbortSignal) => Promise<readonly Result[]>,
): Promise<void> {
  const calls = all.filter(({ signal }) => !signal.aborted);
  let waiting = calls.length;
  if (waiting === 0) return;
  const left = new AbortController();
  if (calls.some(({ signal }) => isUpkeep(signal))) asUpkeep(left.signal);
  const unwatch = calls.map(({ signal }) =>
    onAbort(signal, () => {
      if (--waiting === 0) left.abort(signal.reason);
    }),
  );
  try {
    for (const [at, result] of (await request(calls, left.signal)).entries()) calls[at]!.result.resolve(result);
  } catch (error) {
    for (const { result } of calls) result.reject(error);
  }
  for (const end of unwatch) end();
}
