import { isNativePromise } from '../../core/realms.ts';
import { Lifetime } from '../../core/waiting/index.ts';

/**
 * Runs jobs one after the other. A job that returns no promise is done when it returns, so that a chain of synchronous
 * jobs costs no turn of the event loop.
 */
export class SerialQueue {
  readonly #jobs: (() => void | Promise<void>)[] = [];
  readonly #onError: (error: unknown) => void;
  #running = false;
  readonly #lifetime = new Lifetime('the queue');

  /** @param onError - called with the error of the first job that fails; no further job runs */
  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  /** Whether jobs are queued behind the running job. */
  get hasBacklog(): boolean {
    return this.#jobs.length > 0;
  }

  /** Runs `job` after all jobs before it. */
  run(job: () => void | Promise<void>): void {
    if (this.#lifetime.isClosed) return;
    this.#jobs.push(job);
    if (!this.#running) this.#next();
  }

  /** Drops the jobs that have not begun. */
  close(): void {
    void this.#lifetime.close();
    this.#jobs.length = 0;
  }

  #next(): void {
    this.#running = true;
    try {
      for (let job = this.#jobs.shift(); job !== undefined; job = this.#jobs.shift()) {
        const result = job();
        if (!isNativePromise(result)) continue;
        result.then(
          () => this.#next(),
          (error: unknown) => this.#fail(error),
        );
        return;
      }
      this.#running = false;
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (this.#lifetime.isClosed) return;
    this.close();
    this.#onError(error);
  }
}
