import { OverloadedError } from '../errors.ts';
import { unlessAborted, withTimeout, type TimeoutOptions } from './timeout.ts';

/**
 * A FIFO mutex per key: work for the same key runs serially, in call order. The lock is held until the work settles.
 */
export class KeyedMutex<Key> {
  readonly #label: string;
  readonly #maxWaiting: number;
  /** The waiting calls of each key whose work is running. */
  readonly #queues = new Map<Key, Set<() => void>>();

  /**
   * Creates a mutex with all keys unlocked.
   *
   * @param label - names the queue, for the `OverloadedError`
   * @param maxWaiting - how many calls may wait for one key
   */
  constructor(label: string, maxWaiting = 10_000) {
    this.#label = label;
    this.#maxWaiting = maxWaiting;
  }

  /**
   * Runs `work` under the key's lock. An abort rejects the call even after the work has begun.
   *
   * @throws OverloadedError; `signal.reason`
   */
  async run<Result>(key: Key, signal: AbortSignal | undefined, work: () => Promise<Result>): Promise<Result> {
    signal?.throwIfAborted();
    const wait = (acquired: Promise<void>): Promise<void> => unlessAborted(acquired, signal);
    return unlessAborted(this.#run(key, wait, work), signal);
  }

  /**
   * Like `run`, but the timeout and signal in `limit` apply only while waiting for the lock, not to the work.
   *
   * @throws OverloadedError, TimeoutError; `signal.reason`
   */
  startWithin<Result>(key: Key, limit: TimeoutOptions, work: () => Promise<Result>): Promise<Result> {
    return this.#run(key, (acquired) => withTimeout({ ...limit, outcome: 'failed' }, () => acquired), work);
  }

  async #run<Result>(
    key: Key,
    wait: (acquired: Promise<void>) => Promise<void>,
    work: () => Promise<Result>,
  ): Promise<Result> {
    const queue = this.#queues.get(key);
    if (queue === undefined) this.#queues.set(key, new Set());
    else {
      if (queue.size >= this.#maxWaiting) throw new OverloadedError(`the queue of ${this.#label}`, this.#maxWaiting);
      const { promise, resolve } = Promise.withResolvers<void>();
      queue.add(resolve);
      await wait(promise).catch((error: unknown) => {
        if (!queue.delete(resolve)) this.#release(key); // the lock was granted just as the wait failed, so pass it on
        throw error;
      });
    }
    try {
      return await work();
    } finally {
      this.#release(key);
    }
  }

  #release(key: Key): void {
    const queue = this.#queues.get(key)!;
    const [next] = queue;
    if (next === undefined) this.#queues.delete(key);
    else if (queue.delete(next)) next();
  }
}
