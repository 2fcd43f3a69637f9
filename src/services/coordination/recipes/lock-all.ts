import { isInstance, INTERNALS } from '../../../core/copies.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { asRefusal } from '../../../core/interruption.ts';
import { linkAbort, withAnySignal } from '../../../core/waiting/index.ts';
import { warnerFor } from '../background.ts';
import { internalsOf } from '../internals.ts';
import { retryWhenLost, withLockOptions, type LockOptions } from '../waits.ts';
import { LockTicket, unlessClosing, type Grant } from './grant.ts';
import { LocalLockQueue } from './local-queue.ts';
import type { QueueLock } from './queue-lock.ts';
import { tryInRound } from './try-rounds.ts';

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
  const requested = checkLocks([...locks]);
  const ordered = requested.toSorted((a, b) => (a.prefix < b.prefix ? -1 : 1));
  const description = `the locks ${ordered.map(({ prefix }) => prefix).join(' ')}`;
  const { store } = requested[0]!;
  /** Takes all locks in order, or none. `Refusal` is `null` if `take` gives up on a busy lock, `never` if it waits. */
  const takeAll = async <Refusal extends null>(
    signal: AbortSignal | undefined,
    take: (lock: QueueLock, signal: AbortSignal) => Promise<Grant | Refusal>,
  ): Promise<HeldLocks | Refusal> => {
    const grants = new Map<QueueLock, Grant>();
    let heldLocks: HeldLocks | undefined;
    try {
      for (const lock of ordered) {
        // A lock that is already held may be lost while waiting for the next.
        const signals = [signal, ...Array.from(grants.values(), (grant) => grant.signal)];
        const grant = await withAnySignal(signals, (combined) => take(lock, combined));
        if (grant === null) return grant;
        grants.set(lock, grant);
      }
      for (const grant of grants.values()) grant.requireHeld();
      heldLocks = new HeldLocks(requested.map((lock) => grants.get(lock)!));
      return heldLocks;
    } catch (error) {
      throw error === signal?.reason ? error : asRefusal(error); // the loss of an earlier lock may have ended the wait
    } finally {
      if (heldLocks === undefined) for (const grant of grants.values()) void grant.release();
    }
  };
  const wait = (callerSignal: AbortSignal | undefined): Promise<HeldLocks> =>
    queueLocally(requested, callerSignal, (sharedSignal) =>
      retryWhenLost(store, sharedSignal, () =>
        takeAll<never>(sharedSignal, (lock, signal) => lock[INTERNALS].wait(signal)),
      ),
    );
  const tryTakeAll = (callerSignal: AbortSignal | undefined): Promise<HeldLocks | null> =>
    tryInRound(store, kindOf(ordered), {
      signal: callerSignal,
      countFree: (signal) => countFree(ordered, signal),
      take: (onRefused) => takeAll<null>(callerSignal, (lock, signal) => lock[INTERNALS].tryTake(signal, onRefused)),
    });
  const callInfo = { call: 'lockAll', what: description, warner: warnerFor(store) };
  return withLockOptions(store, callInfo, options, wait, tryTakeAll).then((heldLocks) =>
    unlessClosing(store, heldLocks),
  );
}

/** Returns a string that is equal for calls whose grants are interchangeable. */
function kindOf(locks: readonly QueueLock[]): string {
  return locks.map((lock) => lock[INTERNALS].queue.kindOf(lock[INTERNALS].kind)).join(' ');
}

/**
 * Returns how many callers could take all the locks now. Checking first avoids briefly taking one lock, and blocking
 * other callers, only to find that a later lock is busy.
 */
async function countFree(locks: readonly QueueLock[], signal: AbortSignal): Promise<number> {
  return Math.min(...(await Promise.all(locks.map((lock) => lock[INTERNALS].countFree(signal)))));
}

/**
 * Queues the calls of this process for the same locks, so that a call that gives up passes the locks that it already
 * has to the next call.
 */
async function queueLocally(
  locks: readonly QueueLock[],
  signal: AbortSignal | undefined,
  wait: (signal: AbortSignal | undefined) => Promise<HeldLocks>,
): Promise<HeldLocks> {
  if (signal === undefined) return wait(signal);
  const internals = locks.map((lock) => lock[INTERNALS]);
  const name = kindOf(locks);
  const isShared = internals.every(({ kind }) => kind.isShared === true);
  const heldLocks = await LocalLockQueue.of(internalsOf(locks[0]!.store).lockQueues, name).enter(
    isShared,
    signal,
    wait,
    name,
  );
  for (const [index, grant] of heldLocks.grants.entries()) {
    if (isInstance(grant, LockTicket)) grant.setReporter(internals[index]!.queue.report);
  }
  return heldLocks;
}

function checkLocks(locks: readonly QueueLock[]): readonly QueueLock[] {
  const [first] = locks;
  if (first === undefined) throw new InvalidOptionError('locks', locks, 'a list of at least one lock, such as a Mutex');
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
