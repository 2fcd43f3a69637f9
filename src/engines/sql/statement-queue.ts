/** Runs the statements of one connection one at a time, in order. A failed statement does not stop the next. */
export class StatementQueue {
  /** The running and queued statements, in execution order. */
  readonly pending = new Set<Promise<unknown>>();
  #tail: Promise<unknown> = Promise.resolve();

  async add<Result>(run: () => Promise<Result>): Promise<Result> {
    const running = this.pending.size === 0 ? run() : this.#tail.then(run, run);
    this.pending.add((this.#tail = running));
    try {
      return await running;
    } finally {
      this.pending.delete(running);
    }
  }
}
