import { INTERNALS } from '../../../core/copies.ts';
import { checkNumber } from '../../../core/options.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { checkName } from '../checks.ts';
import { SessionLostError } from '../errors.ts';
import type { CoordinationStore } from '../store.ts';
import { retryCall, retryWhenLost, signalOf, withLockOptions, type LockOptions } from '../waits.ts';
import { runSupervised, unlessClosing, type Grant } from './grant.ts';
import { runFiniteWait } from './holders.ts';
import { PermitWaiters } from './permit-waiters.ts';
import { QueueLock } from './queue-lock.ts';
import type { QueueTicket } from './queue-ticket.ts';
import { checkOwnerOptions, Queue, type OwnerOptions, type QueuePosition } from './queue.ts';
import { tryInRound } from './try-rounds.ts';

/**
 * Permits are shared tickets (queue entries), since several processes hold them at once. A call's own ticket is the
 * `place` of its `QueuePosition`.
 */
const SHARED_TICKET = { isShared: true };

/** How many tickets a process writes at once. */
const MAX_BATCH = 256;

/**
 * The maximum number of free permits that new calls must leave for the processes that already wait in the turnstile
 * queue. Those processes are served one at a time, so reserving a permit for each would leave most permits unused under
 * constant load.
 */
const MAX_RESERVED = 4;

/**
 * Limits how many processes hold a permit at the same time. Processes that wait get permits in the order in which they
 * asked, and take turns if each has several waiters. A new call goes ahead only while there are permits to spare.
 *
 * Use it to limit load. Its tokens do not work as fencing tokens, so a resource cannot use them to refuse a former
 * holder. If one extra holder would do harm, use a `Mutex` for each permit.
 *
 * A waiting process takes permits for several of its calls at once. There are permits to spare if the free ones
 * outnumber the waiting processes, or if more than four are free.
 */
export class Semaphore {
  readonly #store: CoordinationStore;
  readonly #maxPermits: number;
  /** The queue of permit holders, followed by the next calls to get a permit. */
  readonly #permits: Queue;
  /** The queue of waiting processes. Only its head watches the permits, so a release wakes just one process. */
  readonly #turnstile: QueueLock;
  /**
   * The key under which this process groups its waiting calls. Semaphores with the same key have interchangeable
   * permits.
   */
  readonly #localQueueKey: string;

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
    this.#localQueueKey = `${this.#permits.kindOf(SHARED_TICKET)} ${permits}`;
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
      const waitsThroughOutages = true;
      const permit = await PermitWaiters.wait(this.#store, this.#localQueueKey, signal, (waiters) =>
        retryWhenLost(this.#store, waiters.signal, () =>
          this.#permits.inSession(waitsThroughOutages, waiters.signal, (sharedSignal) =>
            this.#takeTurn(waiters, sharedSignal),
          ),
        ),
      );
      permit.setReporter(this.#permits.report);
      return unlessClosing(this.#store, permit);
    };
    const callInfo = { call: 'acquire', what, warner: this.#permits.warner };
    return withLockOptions(this.#store, callInfo, options, wait, (signal) => this.tryAcquire({ signal }));
  }

  /** Takes a permit if one is free; otherwise resolves with null. Retries only after a lost response. */
  async tryAcquire(options?: CallOptions): Promise<Grant | null> {
    const callerSignal = signalOf('tryAcquire', options, this.#permits.warner);
    const isGranted = async ({ place, signal }: QueuePosition): Promise<boolean> =>
      (await this.#filterPermitHolders([place], signal)).length > 0;
    const waitsThroughOutages = false;
    return tryInRound(this.#store, this.#localQueueKey, {
      signal: callerSignal,
      countFree: (sharedSignal) =>
        this.#permits.inSession(waitsThroughOutages, sharedSignal, (signal) => this.#countFree(signal)),
      take: (onRefused) => this.#permits.tryJoin(isGranted, callerSignal, SHARED_TICKET, onRefused),
    }).then((permit) => permit && unlessClosing(this.#store, permit));
  }

  /**
   * Waits for a permit, runs `action`, and releases the permit.
   *
   * An error that `action` passes on gets the outcome `unknown`, so that a `Retry` does not repeat its earlier steps. A
   * `FinalError` or `RequestError` that `action` creates keeps its outcome.
   */
  async run<Result>(action: (permit: Grant) => Result | Promise<Result>, options?: LockOptions): Promise<Result> {
    return runSupervised(this.#store, await this.acquire(options), action);
  }

  /** Takes permits for a batch of this process's waiters. Queues at the turnstile unless there are permits to spare. */
  async #takeTurn(waiters: PermitWaiters, signal: AbortSignal): Promise<void> {
    const store = this.#store;
    const [free, reserved] = await retryCall(store, signal, () =>
      Promise.all([this.#countFree(signal), store.list(this.#turnstile.prefix, { signal, limit: MAX_RESERVED })]),
    );
    const spare = free - reserved.entries.length;
    // Many processes may see the same spare permits. The losers must queue, or each release would wake them all.
    if (spare > 0 && (await this.#takeBatch(waiters, { limit: spare, waits: false }, signal))) return;
    const turnstileGrant = await this.#turnstile[INTERNALS].wait(signal);
    try {
      await this.#takeBatch(waiters, { limit: this.#maxPermits, waits: true }, signal);
    } finally {
      void turnstileGrant.release();
    }
  }

  /**
   * Adds up to `limit` tickets to the permit queue, and gives each ticket to a waiter as soon as it holds a permit.
   * Returns whether every ticket got a permit.
   */
  async #takeBatch(
    waiters: PermitWaiters,
    { limit, waits }: { readonly limit: number; readonly waits: boolean },
    signal: AbortSignal,
  ): Promise<boolean> {
    const tickets = new Set<QueueTicket>();
    const grantFree = async (): Promise<boolean> => {
      for (const ticket of await retryCall(this.#store, signal, () =>
        this.#filterPermitHolders([...tickets], signal),
      )) {
        ticket.requireHeld();
        tickets.delete(ticket);
        waiters.grant(ticket);
      }
      return tickets.size === 0;
    };
    const writes = Array.from({ length: Math.min(waiters.size, limit, MAX_BATCH) }, () =>
      this.#permits.join(async ({ place }) => tickets.add(place), signal, { ...SHARED_TICKET, waits: true }),
    );
    try {
      await Promise.allSettled(writes); // so that no ticket appears after the cleanup
      await Promise.all(writes);
      if (await grantFree()) return true;
      if (!waits) return false;
      return await runFiniteWait(async () => {
        for await (const event of this.#store.watch(this.#permits.prefix, { signal })) {
          if (event.type !== 'put' && (await grantFree())) return true;
        }
        return false;
      });
    } finally {
      for (const ticket of tickets) void ticket.release();
    }
  }

  async #countFree(signal: AbortSignal | undefined): Promise<number> {
    const { entries } = await this.#store.list(this.#permits.prefix, { signal });
    return Math.max(0, this.#maxPermits - entries.length);
  }

  /** Returns the tickets that are among the first `#maxPermits` in the queue, and so hold permits, oldest first. */
  async #filterPermitHolders(tickets: readonly QueueTicket[], signal: AbortSignal): Promise<QueueTicket[]> {
    const { entries } = await this.#store.list(this.#permits.prefix, { signal });
    const hasPermit = (ticket: QueueTicket): boolean => {
      if (!entries.some(({ key }) => key === ticket.key)) throw new SessionLostError('the engine has ended it');
      return entries.filter(({ revision }) => revision <= ticket.token).length <= this.#maxPermits;
    };
    return tickets.filter(hasPermit).sort((a, b) => (a.token < b.token ? -1 : 1));
  }
}
