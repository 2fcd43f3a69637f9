import { checkNumber } from '../../../base/core/options.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import { checkName } from '../checks.js';
import { SessionLostError } from '../errors.js';
import type { CoordinationStore } from '../store.js';
import { retryCall, signalOf, withLockOptions, type LockOptions } from '../waits.js';
import { runSupervised, type Grant } from './grant.js';
import { QueueLock } from './queue-lock.js';
import { checkOwnerOptions, Queue, type OwnerOptions, type QueuePosition } from './queue.js';

/**
 * Permits are shared tickets (queue entries), since several processes hold them at once. A call's own ticket is the
 * `place` of its `QueuePosition`.
 */
const SHARED_TICKET = { isShared: true };

/**
 * Limits how many processes hold a permit at the same time. Waiters get permits in the order in which they asked.
 *
 * Use it to limit load. Its tokens do not work as fencing tokens, so a resource cannot use them to refuse a former
 * holder. If one extra holder would do harm, use a `Mutex` for each permit.
 */
export class Semaphore {
  readonly #store: CoordinationStore;
  readonly #maxPermits: number;
  /** The queue of permit holders, followed by the next process to get a permit. */
  readonly #permits: Queue;
  /** The queue of waiters. Only its head watches the permits, so a release wakes just one process. */
  readonly #turnstile: QueueLock;

  /**
   * @param permits - the number of permits; use the same number in all processes
   * @throws InvalidOptionError
   * @throws QuorateError with code `no-fencing` if the store gives no fencing tokens and `unsafe` is not set
   */
  constructor(store: CoordinationStore, name: string, permits: number, options?: OwnerOptions) {
    const prefix = `semaphores/${checkName(name)}/`;
    const checked = checkOwnerOptions('Semaphore', options);
    this.#store = store;
    this.#maxPermits = checkNumber('permits', permits, { min: 1 });
    this.#permits = new Queue(store, `${prefix}permits/`, checked);
    this.#turnstile = new QueueLock(new Queue(store, `${prefix}line/`, checked));
  }

  /**
   * Waits for a permit, even through outages of the store.
   *
   * @throws TimeoutError with outcome `failed` after `timeoutMs`
   * @throws QuorateError for a failure that waiting cannot fix: the password is wrong, the store is full, or the store
   * has never answered
   */
  acquire(options: LockOptions = {}): Promise<Grant> {
    const what = `a permit of ${this.#permits.prefix}`;
    const wait = async (signal: AbortSignal | undefined): Promise<Grant> => {
      const turnstileGrant = await this.#turnstile.lock({ signal });
      try {
        return await this.#permits.wait((position) => this.#untilFree(position), signal, SHARED_TICKET);
      } finally {
        void turnstileGrant.release();
      }
    };
    const callInfo = { call: 'acquire', what, logging: this.#permits.logging };
    return withLockOptions(this.#store, callInfo, options, wait, (signal) => this.tryAcquire({ signal }));
  }

  /** Takes a permit if one is free; otherwise resolves with null. Retries only after a lost response. */
  async tryAcquire(options?: CallOptions): Promise<Grant | null> {
    const take = async (position: QueuePosition): Promise<Grant | null> => {
      if (await this.#hasPermit(position)) return position.place;
      await position.place.release();
      return null;
    };
    return this.#permits.join(take, signalOf('tryAcquire', options, this.#permits.logging), SHARED_TICKET);
  }

  /** Waits for a permit, runs `action`, and releases the permit. */
  async run<Result>(action: (permit: Grant) => Result | Promise<Result>, options?: LockOptions): Promise<Result> {
    return runSupervised(this.#store, await this.acquire(options), action);
  }

  async #untilFree(position: QueuePosition): Promise<Grant> {
    const { place: ticket, signal } = position;
    const checkPermit = (): Promise<boolean> => retryCall(this.#store, signal, () => this.#hasPermit(position));
    if (!(await checkPermit())) {
      for await (const event of this.#store.watch(this.#permits.prefix, { signal })) {
        if (event.type !== 'put' && (await checkPermit())) break;
      }
    }
    ticket.requireHeld();
    return ticket;
  }

  /** Whether a ticket is among the first `#maxPermits` in the queue, and so holds a permit. */
  async #hasPermit({ place: ticket, signal }: QueuePosition): Promise<boolean> {
    const { entries } = await this.#store.list(this.#permits.prefix, { signal });
    if (!entries.some(({ key }) => key === ticket.key)) throw new SessionLostError('the engine has ended it');
    return entries.filter(({ revision }) => revision <= ticket.token).length <= this.#maxPermits;
  }
}
