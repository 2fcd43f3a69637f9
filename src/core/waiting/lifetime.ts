import { ClosedError } from '../errors.ts';
import { asInterruption } from '../interruption.ts';
import { longLivedController } from './signals.ts';

/**
 * The closing state of a part, and the resources that it owns. All callers share one `close` and one `stop`. Resources
 * are released in reverse order, when the part closes or fails to open.
 */
export class Lifetime {
  readonly #releases: (() => unknown)[] = [];
  readonly #subject: string;
  #controller: AbortController | undefined;
  #closing: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;

  /** @param subject - names the part in a `ClosedError`, such as "the journal" */
  constructor(subject: string) {
    this.#subject = subject;
  }

  /** Runs the last steps that open a part with one resource, and closes that resource if they fail. */
  static closeOnFailure<Part>(resource: { close(): unknown }, open: () => Promise<Part>): Promise<Part> {
    const lifetime = new Lifetime('the part');
    lifetime.own(resource);
    return lifetime.open(open);
  }

  /** Whether `close` was called. It is already true while the callback of `close` runs. */
  get isClosed(): boolean {
    return this.#closing !== undefined;
  }

  /** Whether `stop` was called. */
  get isStopping(): boolean {
    return this.#stopping !== undefined;
  }

  /** Aborts when `close` is called. The reason is a `ClosedError` with the outcome `unknown`, for calls in flight. */
  get signal(): AbortSignal {
    this.#controller ??= longLivedController();
    if (this.isClosed) this.#abort();
    return this.#controller.signal;
  }

  /** @throws ClosedError once `close` was called */
  requireOpen(): void {
    if (this.isClosed) throw new ClosedError(this.#subject);
  }

  /**
   * Registers a release function, which runs after the callback of `close`. A part can fail while it opens, so a
   * resource that arrives after `close` is released too.
   */
  defer(release: () => unknown): void {
    this.#releases.push(release);
    this.#closing &&= this.#closing.catch(ignore).then(() => this.#release().catch(ignore));
  }

  /** Takes ownership of a resource, and returns it. */
  own<Resource extends { close(): unknown }>(resource: Resource): Resource {
    this.defer(() => resource.close());
    return resource;
  }

  /** Runs the steps that open the part. If one fails, this closes the lifetime and throws that step's error. */
  async open<Part>(open: () => Promise<Part>): Promise<Part> {
    try {
      return await open();
    } catch (error) {
      await this.close().catch(ignore);
      throw error;
    }
  }

  /**
   * Runs `close` once and then releases the resources, even if a step fails. It resolves for every caller only when all
   * has finished. Only the first caller gets the first error, so that closing twice is harmless. It does not wait for a
   * `stop`, but cuts it short.
   */
  close(close: () => unknown = ignore): Promise<void> {
    if (this.#closing !== undefined) return this.#closing.catch(ignore);
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#closing = promise;
    this.#abort();
    this.#releases.push(close);
    this.#release().then(resolve, reject);
    return promise;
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

  #abort(): void {
    if (this.#controller?.signal.aborted === false)
      this.#controller.abort(asInterruption(new ClosedError(this.#subject)));
  }

  async #release(): Promise<void> {
    const errors: unknown[] = [];
    for (let release; (release = this.#releases.pop());) {
      try {
        await release();
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  }
}

function ignore(): void {}
