import type { Cancel } from '../../../core/clock.ts';
import { isQuorateError } from '../../../core/errors.ts';
import { onAbort, unlessAborted, type Batch } from '../../../core/waiting/index.ts';
import { isMaintenance, markAsMaintenance, type EngineCalls } from '../../../engines/client/engine-calls.ts';
import { isPermanent } from '../../../engines/sql/errors.ts';

/** A call that is waiting to be batched. */
export interface BatchedCall<Result> {
  readonly signal: AbortSignal;
  readonly result: PromiseWithResolvers<Result>;
}

/** Makes a call of an engine as part of a batch, whose work must pass its calls to {@link sendBatch}. */
export function callInBatch<Details, Result>(
  calls: EngineCalls,
  batch: Batch<Details & BatchedCall<Result>>,
  details: Details,
  callerSignal: AbortSignal | undefined,
): Promise<Result> {
  return calls.run(callerSignal, (signal) => {
    const result = Promise.withResolvers<Result>();
    void batch.add(Object.assign({ signal, result }, details));
    return result.promise;
  });
}

/**
 * Settles several calls with one request, which is aborted once all callers have aborted. Never rejects.
 *
 * If the database rejects the request, as for a value that it cannot store, each half of the calls is sent again, until
 * only those at fault fail. Any other failure goes to all calls, since the request may have taken effect.
 *
 * @param request - receives the calls that are not aborted, applies all or none, and returns a result for each
 */
export async function sendBatch<Result, Details>(
  batch: readonly (BatchedCall<Result> & Details)[],
  request: (calls: readonly Details[], signal: AbortSignal) => Promise<readonly Result[]>,
): Promise<void> {
  const calls = batch.filter(({ signal }) => !signal.aborted);
  if (calls.length === 0) return;
  const [signal, listenerRemovers] = signalOfAll(calls.map((call) => call.signal));
  try {
    const results = await unlessAborted(request(calls, signal), signal);
    for (const [index, result] of results.entries()) calls[index]!.result.resolve(result);
  } catch (error) {
    if (calls.length > 1 && isPermanent(isQuorateError(error) ? error.cause : error)) {
      const half = Math.ceil(calls.length / 2);
      await sendBatch(calls.slice(0, half), request);
      await sendBatch(calls.slice(half), request);
    } else for (const { result } of calls) result.reject(error);
  }
  for (const removeListener of listenerRemovers) removeListener();
}

/** Returns a signal that aborts once all `signals` have aborted, and the functions that remove its listeners. */
function signalOfAll(signals: readonly AbortSignal[]): [AbortSignal, readonly Cancel[]] {
  if (signals.length === 1) return [signals[0]!, []];
  const controller = new AbortController();
  if (signals.some(isMaintenance)) markAsMaintenance(controller.signal);
  let notAborted = signals.length;
  const listenerRemovers = signals.map((signal) =>
    onAbort(signal, () => {
      if (--notAborted === 0) controller.abort(signal.reason);
    }),
  );
  return [controller.signal, listenerRemovers];
}
