import { describeValue, OverloadedError, TimeoutError, type Cancel, type Clock } from '../core/index.js';
import { Deadlines, deferred, watchLimit } from '../waiting/index.js';
import type { LoadContext, Loader } from './options.js';

/** One load of a key, for all who wait for it, and the context that the loader sees. */
export class Load<Key, Value> implements LoadContext {
  readonly key: Key;
  readonly previous: Value | undefined;
  /** When it began. */
  readonly began: number;
  readonly result = deferred<Value | undefined>();
  /** How many wait for it. */
  waiters = 0;
  /** Whether its failure was reported. */
  isReported = false;
  #controller: AbortController | null = null;
  #aborted: { readonly reason: unknown } | null = null;

  constructor(key: Key, previous: Value | undefined, began: number) {
    this.key = key;
    this.previous = previous;
    this.began = began;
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

/** What {@link Loads} works with. */
export interface LoadsOptions<Key, Value> {
  readonly load: Loader<Key, Value>;
  readonly timeoutMs: number;
  readonly maxLoads: number;
  readonly clock: Clock;
  /** Keeps what was loaded, unless its key was deleted or set meanwhile. */
  readonly store: (key: Key, value: Value | undefined, tookMs: number) => void;
}

/**
 * Loads each key once for all who ask for it meanwhile. A load belongs to all of them: it is aborted when the last one leaves, and the next
 * caller begins another one.
 */
export class Loads<Key, Value> {
  /** How many were begun. */
  begun = 0;
  /** How many failed or took too long. */
  failed = 0;
  readonly #options: LoadsOptions<Key, Value>;
  /** What one who asks for a key joins. */
  readonly #current = new Map<Key, Load<Key, Value>>();
  /** All that are under way: also those whose key was deleted or set since. */
  readonly #underWay = new Set<Load<Key, Value>>();
  readonly #deadlines: Deadlines<Load<Key, Value>>;

  constructor(options: LoadsOptions<Key, Value>) {
    this.#options = options;
    this.#deadlines = new Deadlines({
      clock: options.clock,
      count: () => this.#underWay.size,
      isOpen: (load) => this.#underWay.has(load),
      expire: (load) => {
        const error = new TimeoutError(`the load of ${describeValue(load.key)}`, options.timeoutMs);
        this.#fail(load, error);
        load.abort(error);
      },
    });
  }

  /** How many are under way. */
  get size(): number {
    return this.#underWay.size;
  }

  /** Whether one who asks for this key joins others. */
  has(key: Key): boolean {
    return this.#current.has(key);
  }

  /** Joins the load of a key, which begins unless it is under way. @throws OverloadedError */
  join(key: Key, previous: Value | undefined): Load<Key, Value> {
    const load = this.#current.get(key) ?? this.#begin(key, previous);
    load.waiters++;
    return load;
  }

  /** Waits for a load that was joined, and keeps the process alive. @throws its error; the reason of the signal */
  wait(load: Load<Key, Value>, signal: AbortSignal | undefined): Promise<Value | undefined> {
    return new Promise((resolve, reject) => {
      const leave = (reason: unknown): void => {
        reject(reason);
        if (--load.waiters === 0 && this.#end(load)) load.abort(reason);
      };
      let unwatch: Cancel = () => {};
      load.result.promise.then(resolve, reject).finally(() => unwatch());
      if (signal?.aborted === true)
        leave(signal.reason); // by the loader itself
      else unwatch = watchLimit({ clock: this.#options.clock, signal }, () => {}, leave);
    });
  }

  /** What is being loaded for this key may be out of date: those who wait get it, and it is not kept. */
  void(key: Key): void {
    this.#current.delete(key);
  }

  /** The same for all keys. */
  voidAll(): void {
    this.#current.clear();
  }

  #begin(key: Key, previous: Value | undefined): Load<Key, Value> {
    const { clock, maxLoads, timeoutMs } = this.#options;
    if (this.#underWay.size >= maxLoads) throw new OverloadedError('loads under way', maxLoads);
    const load = new Load(key, previous, clock.now());
    this.begun++;
    this.#current.set(key, load);
    this.#underWay.add(load);
    this.#deadlines.add(load, load.began + timeoutMs);
    void this.#run(load);
    return load;
  }

  async #run(load: Load<Key, Value>): Promise<void> {
    const { load: loader, store, clock } = this.#options;
    const { key, began } = load;
    try {
      const value = await loader(key, load, load.previous);
      if (!this.#underWay.has(load)) return;
      if (this.#current.get(key) === load) store(key, value, clock.now() - began);
      this.#end(load);
      load.result.resolve(value);
    } catch (error) {
      this.#fail(load, error);
    }
  }

  #fail(load: Load<Key, Value>, error: unknown): void {
    if (!this.#end(load)) return;
    this.failed++;
    load.result.reject(error);
  }

  /** Whether it was still under way. */
  #end(load: Load<Key, Value>): boolean {
    if (this.#current.get(load.key) === load) this.#current.delete(load.key);
    return this.#underWay.delete(load);
  }
}
