import { OverloadedError } from '../../../base/core/errors.ts';
import { markRefusal } from '../../../base/core/outcome.ts';
import { onAbort } from '../../../base/waiting/index.ts';
import { hasEnded, type TransactionRecord } from '../store/store.ts';
import { StepErrorCodec } from './error-codec.ts';
import { restoredError, TransactionAbortedError } from './errors.ts';
import { valueOf, type StoredResult } from './results.ts';
import type { AnySaga } from './saga.ts';

interface Waiter {
  readonly definition: AnySaga | undefined;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** Tracks the callers that wait for transactions to end, by transaction id, whichever process runs them. */
export class ResultWaiters {
  readonly #limit: number;
  readonly #waiters = new Map<string, Set<Waiter>>();
  #size = 0;
  /** The error that calls reject with after `close`. */
  #closeError: Error | null = null;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get size(): number {
    return this.#size;
  }

  get ids(): string[] {
    return [...this.#waiters.keys()];
  }

  has(id: string): boolean {
    return this.#waiters.has(id);
  }

  /** @throws OverloadedError */
  requireCapacity(): void {
    if (this.#size >= this.#limit)
      throw new OverloadedError('the number of calls that wait for transactions', this.#limit);
  }

  /**
   * Waits for the result of a transaction.
   *
   * @param creation - the transaction's creation; if it rejects, so does this call
   * @param definition - the saga, whose option `errors` restores the cause of an abort
   */
  wait(id: string, signal?: AbortSignal, creation?: Promise<void>, definition?: AnySaga): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const unwatch = signal && onAbort(signal, () => end(() => reject(signal.reason)));
      const end = (settle: () => void): void => {
        unwatch?.();
        const others = this.#waiters.get(id);
        if (others?.delete(waiter) === true) this.#size--;
        if (others?.size === 0) this.#waiters.delete(id);
        settle();
      };
      const waiter: Waiter = {
        definition,
        resolve: (value) => end(() => resolve(value)),
        reject: (error) => end(() => reject(error)),
      };
      this.#waiters.getOrInsertComputed(id, () => new Set()).add(waiter);
      this.#size++;
      if (signal?.aborted === true) waiter.reject(signal.reason);
      if (this.#closeError !== null) waiter.reject(this.#closeError);
      creation?.catch(waiter.reject);
    });
  }

  /** Resolves or rejects the callers waiting for a transaction, if it has ended. */
  settle({ id, state, output }: Pick<TransactionRecord, 'id' | 'state' | 'output'>): void {
    if (!hasEnded(state)) return;

    for (const waiter of [...(this.#waiters.get(id) ?? [])]) {
      const stored = JSON.parse(output ?? '{}') as StoredResult; // each caller gets its own copy
      if (state === 'committed') waiter.resolve(valueOf(stored));
      else waiter.reject(abortError(id, stored, waiter.definition));
    }
  }

  reject(id: string, error: unknown): void {
    for (const waiter of [...(this.#waiters.get(id) ?? [])]) waiter.reject(error);
  }

  /** Rejects all calls, including calls that are still waiting for the store. */
  close(error: Error): void {
    this.#closeError = error;
    for (const id of this.ids) this.reject(id, error);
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
