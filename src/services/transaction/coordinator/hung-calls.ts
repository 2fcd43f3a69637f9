/** Reports a compensation or confirmation that does not return, and lets an operator's retry interrupt it. */
import { QuorateError } from '../../../core/errors.ts';
import { asInterruption } from '../../../core/interruption.ts';
import { after, linkAbort, sleepInBackground, unlessAborted } from '../../../core/waiting/index.ts';
import { FinalError } from '../../../core/waiting/retry-decision.ts';
import { storableReason } from '../../../engines/sql/table.ts';
import { RETRY } from '../records.ts';
import { needsAttentionError } from './errors.ts';
import type { SagaLedger } from './ledger.ts';
import type { CoordinatorSettings } from './options.ts';

/** After this long, a call counts as hung. */
const HUNG_MS = 300_000;

/** How often the store is asked for an operator's retry while a call hangs. */
const CHECK_MS = 5000;

/** The error of a call that an operator's retry has interrupted. It is final, so that the other steps continue. */
const hungCallError = (): QuorateError =>
  new FinalError('it hung until an operator retried it', { outcome: 'unknown' });

/**
 * Runs a call, and marks the transaction as needing attention for as long as it hangs.
 *
 * @param what - describes the call, such as `undoing charge`
 * @throws FinalError after an operator's retry, without waiting for the call to stop
 */
export async function watchForHang(
  what: string,
  ledger: SagaLedger,
  settings: CoordinatorSettings & { readonly signal: AbortSignal },
  call: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const { clock, store, report } = settings;
  const [stop, retried] = [new AbortController(), new AbortController()];
  const unlink = linkAbort(stop, [settings.signal, retried.signal]);
  let ended: AbortController | undefined;
  const reportAndWatch = async ({ signal }: AbortController): Promise<void> => {
    const problem = `${what} has not returned for ${HUNG_MS / 60_000} minutes; retry the transaction to interrupt it`;
    const message = `transaction ${ledger.id} needs attention: ${problem}`;
    report.attention(ledger.id, message, needsAttentionError(message));
    await ledger.write({ problem: storableReason(problem) });
    const retry = [{ id: ledger.id, wakeOn: [RETRY + ledger.token] }];
    for (; !signal.aborted; await sleepInBackground(clock, CHECK_MS, signal))
      if ((await store.woken(retry).catch(() => [])).length > 0 && !signal.aborted)
        return retried.abort(
          asInterruption(new QuorateError('interrupted', 'an operator has retried the transaction')),
        );
  };
  // The run meets the error of a failed write again at its own next write.
  const cancel = after(clock, HUNG_MS, () => void reportAndWatch((ended = new AbortController())).catch(() => {}));
  try {
    await unlessAborted(call(stop.signal), retried.signal);
  } catch (error) {
    throw retried.signal.aborted ? hungCallError() : error;
  } finally {
    cancel();
    unlink();
    ended?.abort();
    if (ended !== undefined) await ledger.write({ problem: null }).catch(() => {});
  }
}
