import { InvalidOptionError, TimeoutError } from '../../../base/core/errors.js';
import { checkList } from '../../../base/core/options.js';
import { linkAbort, withAnySignal } from '../../../base/waiting/index.js';
import { logOptionsOf } from '../background.js';
import { retryWhenLost, withLockOptions, type LockOptions } from '../waits.js';
import type { Grant } from './grant.js';
import type { QueueLock } from './queue-lock.js';

/** Several locks that are held together. */
export class HeldLocks implements AsyncDisposable {
  /** The grants, in the order in which the locks were passed to `lockAll`. */
  readonly grants: readonly Grant[];
  /** A signal that aborts when any of the locks is lost. */
  readonly signal: AbortSignal;
  readonly #unlink: () => void;

  constructor(grants: readonly Grant[]) {
    this.grants = grants;
    const lost = new AbortController();
    const signals = grants.map(({ signal }) => signal);
    this.#unlink = linkAbort(lost, signals);
    this.signal = lost.signal;
  }

  /** Throws unless all locks are still held. See `requireHeld` of `Grant`. */
  requireHeld(): void {
    for (const grant of this.grants) grant.requireHeld();
  }

  /** Releases all the locks. */
  async release(): Promise<void> {
    this.#unlink();
    await Promise.all(this.grants.map((grant) => grant.release()));
  }

  /** The same as `release`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

/**
 * Acquires several locks of one store. All callers take the locks in the same order, so they cannot deadlock each
 * other.
 *
 * @throws TimeoutError with outcome `failed` after `timeoutMs`: no lock is held then
 * @throws InvalidOptionError for a lock that is given twice
 */
export function lockAll(locks: Iterable<QueueLock>, options: LockOptions = {}): Promise<HeldLocks> {
  const requested = checkLocks(checkList('locks', locks, 'locks'));
  const ordered = requested.toSorted((a, b) => (a.prefix < b.prefix ? -1 : 1));
  const description = `the locks ${ordered.map(({ prefix }) => prefix).join(' ')}`;
  const { store } = requested[0]!;
  const takeAll = async (signal: AbortSignal | undefined, timeoutMs = Infinity): Promise<HeldLocks> => {
    const grants = new Map<QueueLock, Grant>();
    try {
      for (const lock of ordered) {
        // A lock that is already held may be lost while waiting for the next.
        const signals = [signal, ...Array.from(grants.values(), (grant) => grant.signal)];
        grants.set(lock, await withAnySignal(signals, (combined) => lock.lock({ signal: combined, timeoutMs })));
      }
      for (const grant of grants.values()) grant.requireHeld();
      return new HeldLocks(requested.map((lock) => grants.get(lock)!));
    } catch (error) {
      for (const grant of grants.values()) void grant.release();
      throw error;
    }
  };
  const wait = (signal: AbortSignal | undefined): Promise<HeldLocks> =>
    retryWhenLost(store, signal, () => takeAll(signal));
  const tryTakeAll = (signal: AbortSignal | undefined): Promise<HeldLocks | null> =>
    takeAll(signal, 0).catch((error: unknown) => {
      if (!(error instanceof TimeoutError) || signal?.aborted === true) throw error;
      if (error.cause === undefined) return null;
      throw error.cause as Error;
    });
  const callInfo = { call: 'lockAll', what: description, logging: logOptionsOf(store) };
  return withLockOptions(store, callInfo, options, wait, tryTakeAll);
}

function checkLocks(locks: readonly QueueLock[]): readonly QueueLock[] {
  const [first] = locks;
  if (first === undefined) throw new InvalidOptionError('locks', locks, 'a list of at least one lock');
  for (const [index, { store, prefix }] of locks.entries()) {
    if (store !== first.store) throw new InvalidOptionError('locks', locks, 'locks of the same store');
    const isDuplicate = locks.findIndex((lock) => lock.prefix === prefix) !== index;
    if (isDuplicate)
      throw new InvalidOptionError(
        'locks',
        prefix,
        'a list without duplicates: a lock that is listed twice would wait for itself',
      );
  }
  return locks;
}
