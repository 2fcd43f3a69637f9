import { createAsyncStorage } from '../../core/system.ts';
import type { Fallback } from './routing.ts';

/**
 * Tracks the fallback read (a read sent to the primary because no replica could serve it) in which the current call is
 * nested. Finds none on platforms without `AsyncLocalStorage`.
 */
export class FallbackContext {
  readonly #storage = createAsyncStorage<Fallback>();

  get outer(): Fallback | undefined {
    return this.#storage?.getStore();
  }

  async run<Result>(fallback: Fallback, work: () => Result | PromiseLike<Result>): Promise<Result> {
    if (this.#storage === undefined) return work();
    // Await inside the context: ORM queries start only when awaited.
    return this.#storage.run(fallback, async () => work());
  }
}
