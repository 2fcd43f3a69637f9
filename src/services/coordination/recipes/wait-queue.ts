import type { Cancel } from '../../../core/clock.ts';
import { LinkedMap } from '../../../core/collections/linked-map.ts';
import { OverloadedError } from '../../../core/errors.ts';
import { onAbort, recordLastError } from '../../../core/waiting/index.ts';

/** How many calls of a process may wait for one lock. */
export const MAX_WAITERS = 100_000;

/** A call that waits for a lock or a permit. */
export interface Waiter<Result = unknown> {
  readonly signal: AbortSignal | undefined;
  resolve(result: Result): void;
  reject(error: unknown): void;
}

/** The calls of one process that wait for the same lock, oldest first. A call leaves when its signal aborts. */
export class WaitQueue<Call extends Waiter<never>> {
  readonly #name: string;
  readonly #onLeave: () => void;
  readonly #maxSize: number;
  readonly #calls = new LinkedMap<Call, Call>();
  readonly #unwatch = new Map<Call, Cancel>();
  #lastError: unknown;

  /** @param onLeave - called after a call has given up */
  constructor(name: string, onLeave: () => void, maxSize = MAX_WAITERS) {
    this.#name = name;
    this.#onLeave = onLeave;
    this.#maxSize = maxSize;
  }

  get size(): number {
    return this.#calls.size;
  }

  get first(): Call | undefined {
    return this.#calls.first;
  }

  values(): Iterable<Call> {
    return this.#calls.values();
  }

  /** @throws OverloadedError; the reason of the call's signal */
  add(call: Call): void {
    const { signal } = call;
    if (this.size >= this.#maxSize) throw new OverloadedError(`the queue for ${this.#name}`, this.#maxSize);
    signal?.throwIfAborted();
    this.#calls.set(call, call);
    if (signal === undefined) return;
    if (this.#lastError !== undefined) recordLastError(signal, this.#lastError);
    const leave = (): void => {
      this.remove(call).reject(signal.reason);
      this.#onLeave();
    };
    this.#unwatch.set(call, onAbort(signal, leave));
  }

  remove(call: Call): Call {
    this.#calls.delete(call);
    this.#unwatch.get(call)?.();
    this.#unwatch.delete(call);
    return call;
  }

  /** Removes and returns the oldest calls. */
  take(count = Infinity): Call[] {
    return Array.from({ length: Math.min(count, this.size) }, () => this.remove(this.first!));
  }

  /** Records the result of the latest request for the lock, so that the calls' timeout errors can mention an outage. */
  recordOutcome(error?: unknown): void {
    if (error === this.#lastError) return;
    this.#lastError = error;
    for (const { signal } of this.values()) recordLastError(signal, error);
  }
}
