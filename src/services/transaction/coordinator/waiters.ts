import { markRefusal } from '../../../core/outcome.ts';
import { PendingCalls } from '../../../core/waiting/index.ts';
import { hasEnded, type TransactionRecord } from '../store/store.ts';
import { StepErrorCodec } from './error-codec.ts';
import { restoredError, TransactionAbortedError } from './errors.ts';
import { valueOf, type StoredResult } from './results.ts';
import type { AnySaga } from './saga.ts';

/** The end of a transaction, or the failure of one caller's attempt to create it. */
type Ending =
  | Pick<TransactionRecord, 'state' | 'output'>
  | { readonly creation: Promise<void>; readonly error: unknown };

/** Tracks the callers that wait for transactions to end, by transaction id, whichever process runs them. */
export class ResultWaiters extends PendingCalls<string, Ending> {
  /**
   * Waits for the result of a transaction.
   *
   * @param creation - the transaction's creation; if it rejects, so does this call
   * @param definition - the saga, whose option `errors` restores the cause of an abort
   */
  async wait(id: string, signal?: AbortSignal, creation?: Promise<void>, definition?: AnySaga): Promise<unknown> {
    const attempt = (ending: Ending): StoredResult | undefined => {
      if ('creation' in ending) {
        if (ending.creation === creation) throw ending.error;
        return undefined;
      }
      const stored = JSON.parse(ending.output ?? '{}') as StoredResult; // each caller gets its own copy
      if (ending.state === 'committed') return stored;
      throw abortError(id, stored, definition);
    };
    creation?.catch((error: unknown) => this.check(id, { creation, error }));
    return valueOf((await this.until({ signal }, attempt, id))!);
  }

  /** Resolves or rejects the callers waiting for a transaction, if it has ended. */
  settle(record: Pick<TransactionRecord, 'id' | 'state' | 'output'>): void {
    if (hasEnded(record.state)) this.check(record.id, record);
  }
}

export function abortError(
  id: string,
  { error, isUnknown, leavesEffects }: StoredResult,
  definition: AnySaga | undefined,
): TransactionAbortedError {
  if (error === undefined) return new TransactionAbortedError(id, 'it was settled');
  const outcome = isUnknown || leavesEffects ? 'unknown' : 'failed';
  const aborted = markRefusal(
    new TransactionAbortedError(id, restoredError(error), error.step, outcome),
    leavesEffects,
  );
  if (error.thrown === undefined || definition === undefined) return aborted;
  const cause = StepErrorCodec.of(definition).restore(error.thrown) as Error;
  for (const key of ['code', 'outcome'] as const) if (!(key in cause)) Object.assign(cause, { [key]: error[key] });
  return Object.assign(aborted, { cause });
}
