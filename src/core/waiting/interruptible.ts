/**
 * Awaits operations one at a time, and can be interrupted: after `end`, the current wait and all later ones reject at
 * once. Unlike `Promise.race` with a long-lived promise, it does not keep earlier results in memory.
 */
export class Interruptible {
  #interruption: { readonly reason: unknown } | null = null;
  #reject: (reason: unknown) => void = () => {};

  /** Whether `end` was called. @internal */
  get isEnded(): boolean {
    return this.#interruption !== null;
  }

  /** Starts an operation and waits for its result. Only one wait may be open at a time. */
  wait<T>(begin: () => T | PromiseLike<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      this.#reject = reject;
      if (this.#interruption === null) Promise.resolve(begin()).then(resolve, reject);
      else reject(this.#interruption.reason);
    });
  }

  /**
   * Rejects the current wait and all later ones with `reason`. An operation that has started continues, and its result
   * is ignored.
   */
  end(reason: unknown): void {
    this.#interruption ??= { reason };
    this.#reject(reason);
  }
}
