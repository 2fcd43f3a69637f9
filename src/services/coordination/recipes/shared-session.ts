/** Lets all locks with the same TTL share one session of a store, and tracks the keys that they hold through it. */
import { isTemporary } from '../../../core/error-meaning.ts';
import { isQuorateError } from '../../../core/errors.ts';
import type { Report } from '../../../core/report.ts';
import { checkSignal, onAbort, sleepInBackground, unlessAborted, withAnySignal } from '../../../core/waiting/index.ts';
import { outsideTrace } from '../../../host/requests/traced.ts';
import { createStoreReporter, SESSION_FAILED } from '../background.ts';
import { internalsOf } from '../internals.ts';
import type { Session } from '../session.ts';
import type { CoordinationStore } from '../store.ts';
import { retryCall } from '../waits.ts';

/** A key that is held through a shared session. */
export interface HeldKey {
  readonly report: Report;
  readonly key: string;
  /** Called when the key is gone, although the session lives. */
  readonly onDeleted: () => void;
}

/** A shared session ends after more than this many TTLs without a key or a call, so that an idle process sends no renewals. */
const IDLE_TTLS = 4;

/**
 * The session that all recipes with the same TTL share on a store: one renewal keeps all their locks. Opened when it is
 * first needed, and again after it was lost or has ended for lack of use. Call its `use` at once.
 */
export async function sharedSession(
  store: CoordinationStore,
  ttlMs: number,
  signal?: AbortSignal,
): Promise<SharedSession> {
  checkSignal(signal);
  const byTtl = internalsOf(store).sessions;
  const known = byTtl.get(ttlMs);
  const opening = known ?? openSharedSession(store, ttlMs, byTtl);
  return new Promise((resolve, reject) => {
    // After a pause of the process, a session may have expired before its timer has fired.
    const unlessExpired = (session: SharedSession): void =>
      resolve(known === undefined || session.isValid ? session : sharedSession(store, ttlMs, signal));
    // Resolve directly from `opening`, so that calls with and without a signal take the same number of microtasks and
    // keep their order.
    opening.then(unlessExpired, reject);
    if (signal !== undefined) unlessAborted(opening, signal).catch(reject); // an abort does not affect other callers
  });
}

/**
 * Like {@link sharedSession}, but waits through outages. Fails if the store has never answered or is full, since that
 * needs an operator.
 */
export async function awaitSession(
  store: CoordinationStore,
  ttlMs: number,
  signal?: AbortSignal,
): Promise<SharedSession> {
  const mayRetry = (error: unknown): boolean =>
    isTemporary(error) && store.hasAnswered !== false && !isQuorateError((error as Error).cause, 'store-full');
  for (;;) {
    const session = await retryCall(store, signal, () => sharedSession(store, ttlMs, signal), mayRetry);
    // A session that was requested during the outage may have expired already.
    if (session.isValid) return session;
  }
}

function openSharedSession(
  store: CoordinationStore,
  ttlMs: number,
  byTtl: Map<number, Promise<SharedSession>>,
): Promise<SharedSession> {
  const heldKeys = new Set<HeldKey>();
  const onError = (error: unknown): void => {
    if (heldKeys.size === 0) createStoreReporter(store, {}, SESSION_FAILED)(error);
    for (const report of new Set(Array.from(heldKeys, (heldKey) => heldKey.report))) report(error);
  };
  const opening = store
    .openSession({ ttlMs, onError })
    .then((opened) => new SharedSession(store, opened, ttlMs, heldKeys));
  const evict = (): void => void byTtl.delete(ttlMs);
  byTtl.set(ttlMs, opening);
  opening.then(({ signal }) => (signal.aborted ? evict() : onAbort(signal, evict)), evict);
  return opening;
}

/** A session of the store that recipes share. It closes itself when they have stopped using it. */
export class SharedSession {
  /** The session to which writes attach their keys. */
  readonly inStore: Session;
  readonly signal: AbortSignal;
  /** The keys held through the session. Its failures are reported to their holders, or to the store if there are none. */
  readonly heldKeys: Set<HeldKey>;
  /** The end of the queue of deletions that the store has denied. */
  deniedDeletions: Promise<unknown> = Promise.resolve();
  #nameCount = 0;
  #activeCalls = 0;
  /** How many TTLs have passed since the session was last needed. */
  #idleTtls = 0;

  constructor(store: CoordinationStore, session: Session, ttlMs: number, heldKeys: Set<HeldKey>) {
    this.inStore = session;
    this.signal = session.signal;
    this.heldKeys = heldKeys;
    void outsideTrace(() => this.#detectDeletedKeys(store, ttlMs));
    void outsideTrace(() => this.#closeWhenIdle(store, ttlMs));
  }

  /** Whether the session is alive. An expired session reports its loss here, even if its timer has not fired. */
  get isValid(): boolean {
    try {
      this.inStore.requireValid();
      return true;
    } catch {
      return false;
    }
  }

  /**
   * Returns a unique name for a key. The counter is per session instead of per process, so that repeating a simulation
   * in one process gives the same names.
   */
  uniqueName(): string {
    return `${this.inStore.id}-${++this.#nameCount}`;
  }

  /** Runs a call that needs the session, with a signal that also aborts when the session ends. */
  async use<Result>(
    callerSignal: AbortSignal | undefined,
    action: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    this.#activeCalls++;
    try {
      return await withAnySignal([callerSignal, this.signal], action);
    } finally {
      this.#activeCalls--;
      this.#idleTtls = 0;
    }
  }

  /**
   * Detects manually deleted keys. Renewals do not reveal them, so the old holder would keep running alongside the new
   * one. Reads one key per `ttlMs`, round-robin, so a key held for less time costs no request.
   */
  async #detectDeletedKeys(store: CoordinationStore, ttlMs: number): Promise<void> {
    const { signal, heldKeys } = this;
    while (!signal.aborted) {
      const [oldest] = heldKeys;
      await sleepInBackground(store.clock, ttlMs, signal);
      if (oldest === undefined || !heldKeys.has(oldest)) continue;
      const entry = await store.get(oldest.key, { signal }).catch(() => undefined); // the session reports outages
      if (!heldKeys.delete(oldest)) continue;
      if (entry === null) oldest.onDeleted();
      else heldKeys.add(oldest);
    }
  }

  async #closeWhenIdle({ clock }: CoordinationStore, ttlMs: number): Promise<void> {
    while (this.#idleTtls <= IDLE_TTLS) {
      await sleepInBackground(clock, ttlMs, this.signal);
      if (this.signal.aborted) return;
      this.#idleTtls = this.#activeCalls > 0 || this.heldKeys.size > 0 ? 0 : this.#idleTtls + 1;
    }
    await this.inStore.close();
  }
}
