import type { Cancel } from '../clock.ts';
import { onAbort } from './signals.ts';
import { watchTimeout, type WaitLimit } from './timeout.ts';

/** What ends a pending call early. Without a clock, the call has no timeout and does not keep the process alive. */
export type CallLimit = WaitLimit | { readonly signal?: AbortSignal | undefined };

interface PendingCall<Event> {
  check(event: Event): void;
  fail(reason: unknown): void;
}

/**
 * Calls that wait for a result or a condition. They are checked in the order of their arrival.
 *
 * @typeParam Key - groups the calls that wait for the same thing, such as the id of a job
 * @typeParam Event - what {@link PendingCalls.check} passes to the calls
 */
export class PendingCalls<Key = void, Event = void> {
  readonly #calls = new Map<Key, Set<PendingCall<Event>>>();
  #size = 0;
  #closed: { readonly reason: unknown } | undefined;

  get size(): number {
    return this.#size;
  }

  has(key: Key): boolean {
    return this.#calls.has(key);
  }

  keys(): Key[] {
    return [...this.#calls.keys()];
  }

  /**
   * Runs `attempt` at each {@link check} of the key, and resolves with its first defined result. Resolves with
   * `undefined` on timeout.
   *
   * @throws any error of `attempt`; `signal.reason`; the reason given to `reject` or `close`
   */
  until<Result>(
    limit: CallLimit,
    attempt: (event: Event) => Result | undefined,
    key: Key,
  ): Promise<Result | undefined> {
    return new Promise((resolve, reject) => {
      limit.signal?.throwIfAborted();
      if (this.#closed) throw this.#closed.reason;
      const finish = <Value>(settle: (value: Value) => void, value: Value): void => {
        if (!calls.delete(call)) return;
        if (calls.size === 0) this.#calls.delete(key);
        this.#size--;
        endLimit?.();
        settle(value);
      };
      const call: PendingCall<Event> = {
        fail: (reason) => finish(reject, reason),
        check: (event) => {
          try {
            const result = attempt(event);
            if (result !== undefined) finish(resolve, result);
          } catch (error) {
            finish(reject, error);
          }
        },
      };
      const endLimit = watchLimit(limit, () => finish(resolve, undefined), call);
      const calls = this.#calls.getOrInsertComputed(key, () => new Set()).add(call);
      this.#size++;
    });
  }

  /** Runs the `attempt` of each call of the key again. */
  check(key: Key, event: Event): void {
    for (const call of this.#calls.get(key) ?? []) call.check(event);
  }

  reject(key: Key, reason: unknown): void {
    for (const call of this.#calls.get(key) ?? []) call.fail(reason);
  }

  rejectAll(reason: unknown): void {
    for (const key of this.keys()) this.reject(key, reason);
  }

  /** Rejects all pending calls, and all later ones. */
  close(reason: unknown): void {
    this.#closed = { reason };
    this.rejectAll(reason);
  }
}

function watchLimit(limit: CallLimit, onTimeout: () => void, call: PendingCall<never>): Cancel | undefined {
  if ('clock' in limit) return watchTimeout(limit, onTimeout, (reason) => call.fail(reason));
  const { signal } = limit;
  return signal && onAbort(signal, () => call.fail(signal.reason));
}
