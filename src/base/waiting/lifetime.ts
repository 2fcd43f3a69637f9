/** The closing state of a part that users open. All callers share one `close` and one `stop`. */
export class Lifetime {
  #closing: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;

  /** Whether `stop` was called. */
  get isStopping(): boolean {
    return this.#stopping !== undefined;
  }

  /**
   * Runs `close` once, and resolves for every caller only when it has finished. Only the first caller gets its error,
   * so that closing twice is harmless. It does not wait for a `stop`, but cuts it short.
   */
  close(close: () => Promise<void>): Promise<void> {
    return this.#closing?.catch(ignore) ?? (this.#closing = close());
  }

  /** Runs `stop` once, in the way that `close` is run. A part that is already closing has nothing left to stop. */
  stop(stop: () => Promise<void>): Promise<void> {
    return (this.#stopping ?? this.#closing)?.catch(ignore) ?? (this.#stopping = stop());
  }

  /** Closes the part for `await using`, which lets a `stop` that has begun finish first. */
  async dispose(part: { close(): Promise<void> }): Promise<void> {
    if (this.#stopping !== undefined) await this.#stopping.catch(ignore);
    await part.close();
  }
}

function ignore(): void {}
