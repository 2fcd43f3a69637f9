import type { CallOptions } from '../../../host/requests/call-options.ts';
import { checkName } from '../checks.ts';
import type { CoordinationStore } from '../store.ts';
import { signalOf } from '../waits.ts';
import { QueueLock } from './queue-lock.ts';
import { checkOwnerOptions, Queue, type Holder, type OwnerOptions } from './queue.ts';

/** Options of a {@link Mutex}. */
export type MutexOptions = OwnerOptions;

/**
 * A lock that one process holds at a time. Processes get it in the order in which they asked, and take turns if each
 * has several waiters. An owner that dies loses the lock after `ttlMs`. An owner that is paused or cut off also loses
 * it, but may keep running: send `token` with each write, and check it with a `Fence` at the resource.
 *
 * It is not reentrant: an owner that asks again waits for itself.
 *
 * On most engines, taking and releasing a free mutex cost one request each. A release wakes only processes that can
 * continue. Handing over a mutex takes 4 messages, whether 2 or 1,000 processes wait; a semaphore's permit takes 13.
 *
 * A call that times out passes its place in the queue to the next call of its process, so an overloaded lock stays in
 * use. Only calls that were waiting at the first timeout can inherit that place. Some calls cannot use it: a writer
 * cannot take a reader's place, for example. After repeated timeouts, a later call may overtake up to 15 such calls,
 * but never one without `timeoutMs` or `signal`.
 *
 * `tryLock` and `tryAcquire` read before they write, so a call that finds the lock busy blocks nobody. Taking a free
 * lock this way costs one more request.
 */
export class Mutex extends QueueLock {
  readonly #queue: Queue;

  /**
   * @throws InvalidOptionError
   * @throws QuorateError with code `no-fencing` if the store gives no fencing tokens and `unsafe` is not set
   */
  constructor(store: CoordinationStore, name: string, options?: MutexOptions) {
    const queue = new Queue(store, `locks/${checkName(name)}/`, checkOwnerOptions('Mutex', options));
    super(queue);
    this.#queue = queue;
  }

  /**
   * Returns the current holder, or `null` if the lock is free. For display only: the answer may already be out of date.
   */
  async holder(options?: CallOptions): Promise<Holder | null> {
    return this.#queue.first(signalOf('holder', options, this.#queue.warner));
  }
}
