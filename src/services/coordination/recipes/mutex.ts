import type { CallOptions } from '../../../io/requests/call-options.js';
import { checkName } from '../checks.js';
import type { CoordinationStore } from '../store.js';
import { signalOf } from '../waits.js';
import { QueueLock } from './queue-lock.js';
import { checkOwnerOptions, Queue, type Holder, type OwnerOptions } from './queue.js';

/** Options of a {@link Mutex}. */
export type MutexOptions = OwnerOptions;

/**
 * A lock that one process holds at a time. Processes get it in the order in which they asked, and take turns if each has several waiters. An owner that dies loses it after `ttlMs`;
 * one that pauses or is cut off loses it, too, and goes on: send `token` along with what it writes, and let a `Fence` check it there.
 *
 * It is not reentrant: an owner that asks again waits for itself.
 */
export class Mutex extends QueueLock {
  readonly #queue: Queue;

  /**
   * @throws InvalidOptionError
   * @throws QuorateError with code `no-fencing` on an engine without tokens
   */
  constructor(store: CoordinationStore, name: string, options?: MutexOptions) {
    const queue = new Queue(store, `locks/${checkName(name)}/`, checkOwnerOptions('Mutex', options));
    super(queue);
    this.#queue = queue;
  }

  /** Who holds it, for people: that may have changed when the answer arrives. `null` when it is free. */
  async holder(options?: CallOptions): Promise<Holder | null> {
    return this.#queue.first(signalOf('holder', options));
  }
}
