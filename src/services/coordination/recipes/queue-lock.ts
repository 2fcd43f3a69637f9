/**
 * The fair lock behind mutexes, read-write locks and elections. Each call adds a ticket (a key) to a queue in the
 * store, and waits until no conflicting ticket is ahead of it. A call's own ticket is the `place` of its
 * `QueuePosition`.
 */
import { INTERNALS } from '../../../core/copies.ts';
import { after } from '../../../core/waiting/index.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import type { Entry } from '../entry.ts';
import type { CoordinationStore } from '../store.ts';
import { retryCall, signalOf, withLockOptions, type LockOptions } from '../waits.ts';
import { runSupervised, unlessClosing, type Grant } from './grant.ts';
import { readTicketRevision, type QueueTicket } from './queue-ticket.ts';
import type { TicketKind, Queue, QueuePosition } from './queue.ts';
import { tryInRound } from './try-rounds.ts';

/** The key prefix of the readers' tickets (queue entries) in a `ReadWriteLock`. */
export const READERS = 'readers/';

/** How long a call may wait behind its own process's read lock before a warning, in milliseconds. */
const NESTED_READ_WARNING_MS = 60_000;

/** How a {@link QueueLock} uses its queue. */
export interface QueueLockOptions extends TicketKind {
  /** The key prefix of the tickets that conflict with this lock. @defaultValue `''`: all */
  readonly rivals?: string;
}

/** The private parts of a lock that `lockAll` and `Semaphore` need. */
export interface LockInternals {
  readonly queue: Queue;
  readonly kind: TicketKind;
  /** Returns how many callers could take the lock now: 0, 1, or `Infinity` for a free shared lock. */
  readonly countFree: (signal: AbortSignal) => Promise<number>;
  /** Like `lock`, for a wait that serves several callers. Each of them must call `unlessClosing` in its own context. */
  readonly wait: (signal: AbortSignal) => Promise<Grant>;
  /** Like `tryLock`, for a caller that has already checked `countFree`. */
  readonly tryTake: (signal: AbortSignal, onRefused: () => void) => Promise<Grant | null>;
}

/**
 * A lock with a queue of waiters. A waiter holds the lock when no conflicting waiter is ahead of it. Each waiter
 * watches a single key, so a release wakes one process. Up to 100,000 calls of one process can wait; processes take
 * turns.
 *
 * @hideconstructor
 */
export class QueueLock {
  /** @internal */
  declare readonly [INTERNALS]: LockInternals;
  readonly #queue: Queue;
  readonly #kind: TicketKind;
  readonly #conflictPrefix: string;

  constructor(queue: Queue, { rivals = '', ...kind }: QueueLockOptions = {}) {
    this.#queue = queue;
    this.#kind = kind;
    this.#conflictPrefix = queue.prefix + rivals;
    const internals: LockInternals = {
      queue,
      kind,
      countFree: (signal) => this.#countFree(signal),
      wait: (signal) => this.#wait(signal),
      tryTake: (signal, onRefused) => this.#tryTake(signal, onRefused),
    };
    Object.defineProperty(this, INTERNALS, { value: internals });
  }

  /** The key prefix of the lock's holders and waiters. */
  get prefix(): string {
    return this.#queue.prefix;
  }

  /** The store that keeps the lock. */
  get store(): CoordinationStore {
    return this.#queue.store;
  }

  /**
   * Waits for the lock, even through outages of the store.
   *
   * @throws TimeoutError with outcome `failed` after `timeoutMs`; if the store was down, `cause` is its last error
   * @throws QuorateError for a failure that waiting cannot fix: the password is wrong, the store is full, or the store
   * has never answered
   */
  lock(options: LockOptions = {}): Promise<Grant> {
    return withLockOptions(
      this.store,
      { call: 'lock', what: `the lock ${this.prefix}`, warner: this.#queue.warner },
      options,
      (signal) => this.#wait(signal),
      (signal) => this.tryLock({ signal }),
    ).then((grant) => unlessClosing(this.store, grant));
  }

  /**
   * Takes the lock if it is free; otherwise resolves with `null`. Throws if the store is unavailable, and retries only
   * after a lost response.
   */
  async tryLock(options?: CallOptions): Promise<Grant | null> {
    const signal = signalOf('tryLock', options, this.#queue.warner);
    return tryInRound(this.store, this.#queue.kindOf(this.#kind), {
      signal,
      countFree: (sharedSignal) => this.#countFree(sharedSignal),
      take: (onRefused) => this.#tryTake(signal, onRefused),
    }).then((grant) => grant && unlessClosing(this.store, grant));
  }

  /**
   * Waits for the lock, runs `action`, and releases the lock. The lock can be lost meanwhile, so watch the grant's
   * signal. Work that `action` does not await, such as a returned list of promises, continues without the lock.
   *
   * An error that `action` passes on gets the outcome `unknown`, so that a `Retry` does not repeat its earlier steps. A
   * `FinalError` or `RequestError` that `action` creates keeps its outcome.
   */
  async run<Result>(action: (grant: Grant) => Result | Promise<Result>, options?: LockOptions): Promise<Result> {
    return runSupervised(this.store, await this.lock(options), action);
  }

  #wait(signal: AbortSignal | undefined): Promise<Grant> {
    return this.#queue.wait((position) => this.#untilFirst(position), signal, this.#kind);
  }

  async #countFree(callerSignal: AbortSignal): Promise<number> {
    const waitsThroughOutages = false;
    const { entries } = await this.#queue.inSession(waitsThroughOutages, callerSignal, (signal) =>
      this.store.list(this.#conflictPrefix, { signal, limit: 1 }),
    );
    if (entries.length > 0) return 0;
    return this.#kind.isShared === true ? Infinity : 1;
  }

  #tryTake(signal: AbortSignal | undefined, onRefused: () => void): Promise<Grant | null> {
    return this.#queue.tryJoin(
      async (position) => (await this.#blockerOf(position)) === null,
      signal,
      this.#kind,
      onRefused,
    );
  }

  async #untilFirst(position: QueuePosition): Promise<QueueTicket> {
    const { place: ticket, signal } = position;
    const { store } = this.#queue;
    const findBlocker = (): Promise<Entry | null> => store.previous(this.#conflictPrefix, ticket.token, { signal });
    const first = await retryCall(store, signal, () => this.#blockerOf(position));
    for (let blocker = first; blocker !== null; blocker = await retryCall(store, signal, findBlocker)) {
      const cancel = after(store.clock, NESTED_READ_WARNING_MS, () => void this.#warnOfOwnReader(position));
      try {
        await store.untilGone(blocker.key, { signal });
      } finally {
        cancel();
      }
    }
    // After waiting, confirm that the ticket still exists, since the store may have expired its session meanwhile.
    if (first !== null) await readTicketRevision(store, ticket.key, signal);
    ticket.requireHeld();
    return ticket;
  }

  /**
   * Warns if a waiting call is blocked by a read lock that this same process holds, which suggests nested locking.
   * Tests rarely catch nested read locks, because they deadlock only if a writer queues between the two.
   */
  async #warnOfOwnReader({ session, place: ticket, signal }: QueuePosition): Promise<void> {
    const keys = Array.from(session.heldKeys, ({ key }) => key);
    const readers = keys.filter((key) => key !== ticket.key && key.startsWith(this.prefix + READERS));
    if (readers.length === 0) return;
    const holder = await this.#queue.first(signal).catch(() => null); // the session reports outages
    if (holder === null || !readers.includes(holder.key)) return;
    const problem = `a call has waited ${NESTED_READ_WARNING_MS} ms for ${this.prefix}, which this process holds for reading`;
    this.#queue.warner.warnOnce(
      'timeout',
      problem,
      () => `${problem}; locks are not reentrant, so look for a nested call`,
    );
  }

  /** Returns the nearest conflicting entry ahead of a ticket, or `null` if there is none. */
  async #blockerOf({ place: ticket, previous, signal }: QueuePosition): Promise<Entry | null> {
    if (previous === null || previous.key.startsWith(this.#conflictPrefix)) return previous;
    return this.#queue.store.previous(this.#conflictPrefix, ticket.token, { signal });
  }
}
