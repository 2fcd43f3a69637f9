import { isQuorateError } from '../../../base/core/errors.js';
import { onAbort, unlessAborted, type Deferred } from '../../../base/waiting/index.js';
import { asUpkeep, isUpkeep } from '../../../io/client/engine-calls.js';
import { isPermanent } from '../../../io/sql/errors.js';

/** A call that waits to be sent with others. */
export interface Call<Result> {
  readonly signal: AbortSignal;
  readonly result: Deferred<Result>;
}

/**
 * Settles several calls by one request, which is aborted when the last caller has given up. Never rejects.
 *
 * If the database rejects the request, as for a value that it cannot store, each half of the calls is sent again, until
 * only those at fault fail. Any other failure goes to all calls, since the request may have taken effect.
 *
 * @param request - gets the calls that still wait, applies all or none, and returns a result for each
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
    const results = await unlessAborted(request(calls, left.signal), left.signal);
    for (const [at, result] of results.entries()) calls[at]!.result.resolve(result);
  } catch (error) {
    if (calls.length > 1 && isPermanent(isQuorateError(error) ? error.cause : error)) {
      const half = Math.ceil(calls.length / 2);
      await sendTogether(calls.slice(0, half), request);
      await sendTogether(calls.slice(half), request);
    } else for (const { result } of calls) result.reject(error);
  }
  for (const end of unwatch) end();
}
