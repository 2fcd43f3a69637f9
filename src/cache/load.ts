import type { LoadContext } from './options.js';

/** One load of a key, for all who wait for it, and the context that the loader sees. */
export class Load<Key, Value> implements LoadContext {
  readonly key: Key;
  readonly previous: Value | undefined;
  /** When it began. */
  readonly began: number;
  readonly result: Promise<Value | undefined>;
  /** How many wait for it. */
  waiters = 0;
  /** Whether its failure was reported. */
  isReported = false;
  resolve!: (value: Value | undefined) => void;
  reject!: (reason: unknown) => void;
  #controller: AbortController | null = null;
  #aborted: { readonly reason: unknown } | null = null;

  constructor(key: Key, previous: Value | undefined, began: number) {
    this.key = key;
    this.previous = previous;
    this.began = began;
    this.result = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  /** Made when a loader first asks for it: many never do. */
  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      if (this.#aborted !== null) this.#controller.abort(this.#aborted.reason);
    }
    return this.#controller.signal;
  }

  abort(reason: unknown): void {
    this.#aborted = { reason };
    this.#controller?.abort(reason);
  }
}
