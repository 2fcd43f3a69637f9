/**
 * Waits for one thing after another until it is ended: then what is awaited rejects at once, and so does all that comes later.
 * `Promise.race` with a promise that stays open would keep everything that it let through in memory meanwhile.
 */
export class Interruptible {
  #over: { readonly reason: unknown } | null = null;
  #reject: (reason: unknown) => void = () => {};

  /** Begins something and waits for it: for one thing at a time. */
  wait<T>(begin: () => T | PromiseLike<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      this.#reject = reject;
      if (this.#over === null) Promise.resolve(begin()).then(resolve, reject);
      else reject(this.#over.reason);
    });
  }

  /** Ends it. What was begun goes on, and nobody hears of it. */
  end(reason: unknown): void {
    this.#over ??= { reason };
    this.#reject(reason);
  }
}
