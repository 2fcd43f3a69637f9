import type { Cancel } from '../../base/core/clock.ts';
import { systemRandomId } from '../../base/core/system.ts';
import { onAbort } from '../../base/waiting/index.ts';

/**
 * A semaphore that limits how many connections are in use. Calls that renew a session go first, so that load cannot
 * make sessions expire. With three or more slots, one is reserved for renewals.
 */
export class Slots {
  readonly #size: number;
  readonly #waitingRenewals = new Set<() => void>();
  readonly #waitingCalls = new Set<() => void>();
  /**
   * The statement tags of freed slots (see `acquire`). They are reused, so that the server sees few distinct statement
   * texts.
   */
  readonly #freeTags: string[] = [];
  #used = 0;
  #pauseCount = 0;

  constructor(size: number) {
    this.#size = size;
  }

  /**
   * Waits for a slot, and resolves with a tag that no other slot has, in any process. The tag marks the slot's
   * statements, so that they can be found on the server.
   *
   * @throws the reason of the signal
   */
  acquire(signal: AbortSignal | undefined, isRenewal: boolean): Promise<string> {
    signal?.throwIfAborted();
    const queue = isRenewal ? this.#waitingRenewals : this.#waitingCalls;
    const { promise, resolve, reject } = Promise.withResolvers<string>();
    const admit = (): void => {
      unwatch?.();
      this.#used++;
      resolve(this.#freeTags.pop() ?? `quorate ${systemRandomId()}`);
    };
    const leave = (): void => {
      queue.delete(admit);
      reject(signal?.reason);
    };
    let unwatch: Cancel | undefined;
    queue.add(admit);
    this.#admitAll();
    if (signal && queue.has(admit)) unwatch = onAbort(signal, leave);
    return promise;
  }

  /**
   * Frees a slot for the next waiter.
   *
   * @param tag - the tag to reuse; omit it if a statement with this tag may still be running
   */
  free(tag?: string): void {
    if (tag !== undefined) this.#freeTags.push(tag);
    this.#used--;
    this.#admitAll();
  }

  /** Admits only renewals until `work` has ended. */
  async pauseFor<Result>(work: Promise<Result>): Promise<Result> {
    this.#pauseCount++;
    try {
      return await work;
    } finally {
      this.#pauseCount--;
      this.#admitAll();
    }
  }

  #admitAll(): void {
    this.#admit(this.#waitingRenewals, this.#size);
    if (this.#pauseCount === 0) this.#admit(this.#waitingCalls, this.#size > 2 ? this.#size - 1 : this.#size);
  }

  #admit(queue: Set<() => void>, limit: number): void {
    for (const admit of queue) {
      if (this.#used >= limit) return;
      queue.delete(admit);
      admit();
    }
  }
}
