import { checkHandler } from '../../../core/callback-results.ts';
import type { Cancel, Clock } from '../../../core/clock.ts';
import { isInstance, sharedSymbol } from '../../../core/copies.ts';
import { isTemporary } from '../../../core/error-meaning.ts';
import { ClosedError, isQuorateError } from '../../../core/errors.ts';
import { asInterruption, asReasonOf, asRefusal } from '../../../core/interruption.ts';
import { afterUserCode } from '../../../core/outcome.ts';
import type { Report } from '../../../core/report.ts';
import {
  holdProcess,
  linkAbort,
  runObserved,
  sleepInBackground,
  unlessAborted,
  holdProcessUntil,
} from '../../../core/waiting/index.ts';
import { throttleReports } from '../../../engines/client/errors.ts';
import { SessionLostError } from '../errors.ts';
import { internalsOf } from '../internals.ts';
import type { CoordinationStore, Guard } from '../store.ts';
import { retryCall } from '../waits.ts';
import type { Fenced } from './fence.ts';
import type { HeldKey, SharedSession } from './shared-session.ts';

/**
 * A held lock or leadership, valid until it is released or lost. `JSON.stringify` writes the fields that a `Fence`
 * checks: `engine`, `cluster`, `token` (as a string) and `isShared`.
 */
export interface Grant extends Guard, AsyncDisposable {
  /** The key that represents the lock in the store. */
  readonly key: string;
  /**
   * A fencing token, higher than that of every earlier owner. Send it with each write to another system, so that the
   * system can refuse late writes from a former owner.
   */
  readonly token: bigint;
  /** The engine that issued the token. Tokens of different engines cannot be compared. */
  readonly engine: string;
  /** Identifies the engine's cluster, if known. Tokens of different clusters cannot be compared. */
  readonly cluster?: string | undefined;
  /** Whether other processes may hold the lock at the same time, as readers do. */
  readonly isShared: boolean;
  /**
   * The time, by the store's clock, until which the lock is certainly held. It advances while the owner is alive. The
   * guarantee applies if `caps.keepsTtl` is not `false` and the servers keep their data.
   */
  readonly validUntil: number;
  /**
   * A signal that aborts if the lock is lost before it is released. When it aborts, stop the work that needs the lock.
   * For an `Election` it also aborts when the leader resigns, and inside `run` when the store closes.
   */
  readonly signal: AbortSignal;
  /**
   * Throws unless the lock is still held. It checks the clock, so after a pause of the process it can detect the loss
   * before `signal` aborts. Inside `run` of an `Election`, it also throws once the leader was asked to stop.
   *
   * @throws SessionLostError if the lock was lost, which is also the reason of `signal`; ClosedError if the lock was released
   */
  requireHeld(): void;
  /** Releases the lock, and resolves once others can take it. Releasing twice is harmless. */
  release(): Promise<void>;
}

/** Returns the `engine` and `cluster` fields by which a `Fence` identifies a token's issuer. */
export function tokenIssuerOf({
  engine,
  cluster,
}: Pick<Fenced, 'engine' | 'cluster'>): Pick<Fenced, 'engine' | 'cluster'> {
  return cluster === undefined ? { engine } : { engine, cluster };
}

/** The store and session that own a ticket, which is an entry in a lock's queue. */
export interface TicketOwner {
  readonly store: CoordinationStore;
  /** The session that the ticket's key is attached to. */
  readonly session: SharedSession;
  /** Receives an error if the ticket is lost, or if its release keeps failing. */
  readonly report: Report;
}

/** The log message for a lock that is at risk, is lost, or cannot be released. */
export const LOCK_FAILED = 'a lock of the store failed';

/** An entry in a lock's queue, waiting or granted: a unique key that is attached to a session. */
export class LockTicket implements Grant {
  /** @internal */
  static get classId(): symbol {
    return sharedSymbol('LockTicket');
  }

  readonly key: string;
  readonly token: bigint;
  readonly isShared: boolean = false;
  readonly #owner: TicketOwner & HeldKey & { report: Report };
  /** The cluster id when the token was issued. The store's may change if the servers are replaced. */
  readonly #cluster: string | undefined;
  /**
   * Aborts when the lock is lost. Created lazily, because most callers never read `signal`, and creating it makes a
   * lock about 10% more expensive.
   */
  #lossController: AbortController | null = null;
  #unlink: Cancel | null = null;
  /** When the key's deletion was detected. */
  #deletedAt = Infinity;
  #release: { readonly at: number; readonly wasLost: boolean; readonly done: Promise<void> } | null = null;

  constructor({ store, session, report }: TicketOwner, { key, token }: Guard) {
    this.key = key;
    this.token = token;
    this.#owner = { store, session, report, key, onDeleted: () => this.#onDeleted() };
    this.#cluster = store.cluster;
    session.heldKeys.add(this.#owner);
  }

  get engine(): string {
    return this.#owner.store.engine;
  }

  get cluster(): string | undefined {
    return this.#cluster;
  }

  get validUntil(): number {
    return Math.min(this.#owner.session.inStore.validUntil, this.#release?.at ?? Infinity, this.#deletedAt);
  }

  get signal(): AbortSignal {
    if (this.#lossController === null) {
      this.#lossController = new AbortController();
      if (this.#release?.wasLost !== false)
        this.#unlink = linkAbort(this.#lossController, [this.#owner.session.signal]);
    }
    return this.#lossController.signal;
  }

  requireHeld(): void {
    if (this.#release !== null) throw new ClosedError(`the lock ${this.key}`);
    try {
      // The later end of a session says nothing about a key that was deleted.
      if (this.#deletedAt === Infinity) this.#owner.session.inStore.requireValid();
    } catch (error) {
      this.#lose(error);
      throw asReasonOf(this.signal, error);
    }
    this.#lossController?.signal.throwIfAborted();
  }

  /** Aborts the signal. No call can be in flight with a signal that was never read. */
  #lose(error: unknown): void {
    const reason = this.#lossController === null ? asRefusal(error) : asInterruption(error);
    (this.#lossController ??= new AbortController()).abort(reason);
  }

  /**
   * Asks the holder to stop by aborting `signal`, without releasing the lock. Does nothing if `signal` was never read.
   */
  interrupt(reason: Error): void {
    this.#lossController?.abort(asInterruption(reason));
  }

  #onDeleted(): void {
    const why = `the key ${this.key} was deleted`;
    const error = new SessionLostError(why, { message: `${why}, so its lock may have another owner; take it again` });
    this.#deletedAt = this.#owner.store.clock.now();
    this.#unlink?.();
    this.#lose(error);
    this.#owner.report(error);
  }

  /** Sends the ticket's errors to the caller that receives it, which may not be the caller that created it. */
  setReporter(report: Report): void {
    this.#owner.report = report;
  }

  /** Returns the fields that a `Fence` checks. */
  toJSON(): Fenced {
    return { ...tokenIssuerOf(this), token: String(this.token), isShared: this.isShared };
  }

  release(): Promise<void> {
    const { store, session } = this.#owner;
    try {
      session.inStore.requireValid();
    } catch {
      // `requireValid` is called only for its side effect: it reports an expired session, even if the work under the
      // lock blocked the event loop so that the expiry timer never fired.
    }
    if (this.#release !== null) return this.#release.done;
    const wasLost = session.signal.aborted;
    // Detach from the session only if it is still alive. A lost session first aborts its signal and then reports the
    // error to its held keys, so detaching in between could suppress this ticket's abort and error report.
    if (!wasLost) {
      session.heldKeys.delete(this.#owner);
      this.#unlink?.();
    }
    this.#release = { at: store.clock.now(), wasLost, done: deleteTicket(this.#owner, this.key, this.token) };
    return this.#release.done;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

/** The delay after a deletion that the store has denied, in milliseconds. */
const DENIED_RETRY_MS = 1000;

/**
 * Deletes a ticket's key. Retries for as long as the session lives, since a leftover key would block other processes.
 * Deletions that the store has denied take turns, so that any number of them cost one request a second.
 *
 * @param token - if given, a key with a different revision is kept, because it now belongs to another process.
 *   Without it, the key may never have been written.
 */
export async function deleteTicket(
  { store, session, report }: TicketOwner,
  key: string,
  token?: bigint,
): Promise<void> {
  const { signal } = session;
  if (signal.aborted) return;
  const options = token === undefined ? {} : { ifRevision: token };
  let reportFailure: Report | undefined;
  let isDenied = false;
  const attempt = async (): Promise<void> => {
    signal.throwIfAborted();
    try {
      // `delete` gets no signal, which would keep it from being batched with other requests.
      await unlessAborted(store.delete(key, options), signal);
    } catch (error) {
      if (signal.aborted || isQuorateError(error, 'conflict') || isQuorateError(error, 'closed')) return;
      const isFirstDenial = !isDenied && !isTemporary(error);
      if (isFirstDenial && token === undefined && (await store.get(key, { signal }).catch(() => {})) === null) return;
      isDenied ||= isFirstDenial;
      (reportFailure ??= throttleReports(store.clock, report))(error);
      throw error;
    }
  };
  const attemptInTurn = (): Promise<void> => {
    const turn = session.deniedDeletions.then(attempt);
    session.deniedDeletions = turn.catch(() => sleepInBackground(store.clock, DENIED_RETRY_MS, signal));
    return turn;
  };
  const deletion = retryCall(
    store,
    signal,
    () => (isDenied ? attemptInTurn() : attempt()),
    () => true,
  );
  // It fails only when the session has ended, which deletes the key too.
  await holdProcessUntil(store.clock, deletion).catch(() => {});
}

/**
 * Returns the grant, unless the store is closing. In that case it releases the grant and throws, since the session is
 * about to end.
 *
 * @throws ClosedError
 */
export function unlessClosing<Releasable extends Pick<Grant, 'release'>>(
  store: CoordinationStore,
  grant: Releasable,
): Releasable {
  if (!internalsOf(store).holders.refusesCaller) return grant;
  void grant.release();
  throw new ClosedError('the store');
}

/** Like {@link runWithGrant}, but the store waits for the action when it closes. */
export function runSupervised<Result>(
  store: CoordinationStore,
  grant: Grant,
  action: (grant: Grant) => Result | Promise<Result>,
  { isLeader = false } = {},
): Promise<Result> {
  if (!isInstance(grant, LockTicket)) return runWithGrant(store.clock, grant, action);
  return runWithGrant(store.clock, grant, () =>
    internalsOf(store).holders.run(grant, () => checkHandler('action', action)(grant), isLeader),
  );
}

/**
 * Runs an action under a lock, then releases the lock. Keeps the process alive, since the action may be waiting only
 * for the lock's loss. An error that the action passes on says nothing about its earlier steps.
 */
export async function runWithGrant<Result>(
  clock: Clock,
  grant: Grant,
  action: (grant: Grant) => Result | Promise<Result>,
): Promise<Result> {
  const release = holdProcess(clock);
  try {
    const activity = () => ({ code: `the holder of ${grant.key.slice(0, grant.key.lastIndexOf('/'))}` });
    return await runObserved(clock, activity, () => checkHandler('action', action)(grant));
  } catch (error) {
    throw afterUserCode(error);
  } finally {
    release();
    await grant.release();
  }
}
