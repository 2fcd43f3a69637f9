import { OverloadedError } from '../core/errors.js';
import { deferred, unlessAborted, withLimit, type ActionLimit } from './limit.js';

/** Runs the work for each key one after another, in the order of the calls. Work keeps its turn until it ends. */
export class KeyTurns<Key> {
  readonly #what: string;
  readonly #maxWaiting: number;
  /** The waiting calls of each key whose work is running. */
  readonly #queues = new Map<Key, Set<() => void>>();

  /**
   * @param what - what waits, for the `OverloadedError`
   * @param maxWaiting - how many calls may wait for one key
   */
  constructor(what: string, maxWaiting = 10_000) {
    this.#what = what;
    this.#maxWaiting = maxWaiting;
  }

  /** The signal ends the call, even if the work has begun. @throws OverloadedError; the reason of the signal */
  async run<Result>(key: Key, signal: AbortSignal | undefined, work: () => Promise<Result>): Promise<Result> {
    signal?.throwIfAborted();
    const wait = (turn: Promise<void>): Promise<void> => unlessAborted(turn, signal);
    return unlessAborted(this.#run(key, wait, work), signal);
  }

  /** The limit ends only the wait for the turn. @throws OverloadedError, TimeoutError; the reason of the signal */
  startWithin<Result>(key: Key, limit: ActionLimit, work: () => Promise<Result>): Promise<Result> {
    return this.#run(key, (turn) => withLimit({ ...limit, outcome: 'failed' }, () => turn), work);
  }

  async #run<Result>(
    key: Key,
    wait: (turn: Promise<void>) => Promise<void>,
    work: () => Promise<Result>,
  ): Promise<Result> {
    const queue = this.#queues.get(key);
    if (queue === undefined) this.#queues.set(key, new Set());
    else {
      if (queue.size >= this.#maxWaiting) throw new OverloadedError(`the queue of ${this.#what}`, this.#maxWaiting);
      const { promise, resolve } = deferred();
      queue.add(resolve);
      await wait(promise).catch((error: unknown) => {
        if (!queue.delete(resolve)) this.#pass(key); // its turn came at the same moment
        throw error;
      });
    }
    try {
      return await work();
    } finally {
      this.#pass(key);
    }
  }

  #pass(key: Key): void {
    const queue = this.#queues.get(key)!;
    const [next] = queue;
    if (next === undefined) this.#queues.delete(key);
    else if (queue.delete(next)) next();
  }
}
