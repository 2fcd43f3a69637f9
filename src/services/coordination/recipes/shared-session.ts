/** Lets all locks with the same TTL share one session of a store, and tracks the keys that they hold through it. */
import { sharedWeakMap } from '../../../base/core/copies.ts';
import { isTemporary } from '../../../base/core/error-meaning.ts';
import { isQuorateError } from '../../../base/core/errors.ts';
import type { Report } from '../../../base/core/report.ts';
import { checkSignal, onAbort, sleepInBackground, unlessAborted, withAnySignal } from '../../../base/waiting/index.ts';
import { outsideTrace } from '../../../io/requests/traced.ts';
import { createStoreReporter, SESSION_FAILED } from '../background.ts';
import type { Session } from '../session.ts';
import type { CoordinationStore } from '../store.ts';
import { retryCall } from '../waits.ts';

/** The live or opening sessions, by store and then by TTL. */
const sessions = /* @__PURE__ */ sharedWeakMap<CoordinationStore, Map<number, Promise<Session>>>(
  'shared-session.sessions',
);

/** A key that is held through a shared session. */
export interface HeldKey {
  readonly report: Report;
  readonly key: string;
  /** Called when the key is gone, although the session lives. */
  readonly onDeleted: () => void;
}

/** A shared session ends after more than this many TTLs without a key or a call, so that an idle process sends no renewals. */
const IDLE_TTLS = 4;

/** How a shared session is used. */
interface Usage {
  activeCalls: number;
  /** How many TTLs have passed since it was last needed. */
  idleTtls: number;
}

const usageBySession = /* @__PURE__ */ sharedWeakMap<Session, Usage>('usageBySession');

const heldKeysBySession = /* @__PURE__ */ sharedWeakMap<Session, Set<HeldKey>>('heldKeysBySession');

const nameCounters = /* @__PURE__ */ sharedWeakMap<Session, number>('nameCounters');

/**
 * Returns a unique name for a key. The counter is per session instead of per process, so that repeating a simulation in
 * one process gives the same names.
 */
export function uniqueName(session: Session): string {
  const number = (nameCounters.get(session) ?? 0) + 1;
  nameCounters.set(session, number);
  return `${session.id}-${number}`;
}

/**
 * Returns the keys held through a shared session. Session failures are reported to their holders, or to the store if
 * there are none.
 */
export function heldKeysOf(session: Session): Set<HeldKey> | undefined {
  return heldKeysBySession.get(session);
}

/**
 * The session that all recipes with the same TTL share on a store: one renewal keeps all their locks. Opened when it is
 * first needed, and again after it was lost or has ended for lack of use. Pass it to {@link useSession} at once.
 */
export async function sharedSession(store: CoordinationStore, ttlMs: number, signal?: AbortSignal): Promise<Session> {
  checkSignal(signal);
  const byTtl = sessions.getOrInsertComputed(store, () => new Map());
  const known = byTtl.get(ttlMs);
  const opening = known ?? openSharedSession(store, ttlMs, byTtl);
  return new Promise((resolve, reject) => {
    // After a pause of the process, a session may have expired before its timer has fired.
    const unlessExpired = (session: Session): void =>
      resolve(known === undefined || isValid(session) ? session : sharedSession(store, ttlMs, signal));
    // Resolve directly from `opening`, so that calls with and without a signal take the same number of microtasks and
    // keep their order.
    opening.then(unlessExpired, reject);
    if (signal !== undefined) unlessAborted(opening, signal).catch(reject); // an abort does not affect other callers
  });
}

/** Runs a call that needs a shared session, with a signal that also aborts when the session ends. */
export async function useSession<Result>(
  session: Session,
  callerSignal: AbortSignal | undefined,
  action: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const usage = usageBySession.get(session) ?? { activeCalls: 0, idleTtls: 0 };
  usage.activeCalls++;
  try {
    return await withAnySignal([callerSignal, session.signal], action);
  } finally {
    usage.activeCalls--;
    usage.idleTtls = 0;
  }
}

function isValid(session: Session): boolean {
  try {
    session.requireValid();
    return true;
  } catch {
    return false;
  }
}

/**
 * Like {@link sharedSession}, but waits through outages. Fails if the store has never answered or is full, since that
 * needs an operator.
 */
export async function awaitSession(store: CoordinationStore, ttlMs: number, signal?: AbortSignal): Promise<Session> {
  const mayRetry = (error: unknown): boolean =>
    isTemporary(error) && store.hasAnswered !== false && !isQuorateError((error as Error).cause, 'store-full');
  for (;;) {
    const session = await retryCall(store, signal, () => sharedSession(store, ttlMs, signal), mayRetry);
    // A session that was requested during the outage may have expired already.
    if (isValid(session)) return session;
  }
}

function openSharedSession(
  store: CoordinationStore,
  ttlMs: number,
  byTtl: Map<number, Promise<Session>>,
): Promise<Session> {
  const heldKeys = new Set<HeldKey>();
  const onError = (error: unknown): void => {
    if (heldKeys.size === 0) createStoreReporter(store, {}, SESSION_FAILED)(error);
    for (const report of new Set(Array.from(heldKeys, (heldKey) => heldKey.report))) report(error);
  };
  const opening = store.openSession({ ttlMs, onError });
  const evict = (): void => void byTtl.delete(ttlMs);
  byTtl.set(ttlMs, opening);
  opening.then((session) => {
    heldKeysBySession.set(session, heldKeys);
    void outsideTrace(() => detectDeletedKeys(store, session, ttlMs, heldKeys));
    void outsideTrace(() => closeWhenIdle(store, session, ttlMs, heldKeys));
    if (session.signal.aborted) evict();
    else onAbort(session.signal, evict);
  }, evict);
  return opening;
}

/**
 * Detects manually deleted keys. Renewals do not reveal them, so the old holder would keep running alongside the new
 * one. Reads one key per `ttlMs`, round-robin, so a key held for less time costs no request.
 */
async function detectDeletedKeys(
  store: CoordinationStore,
  { signal }: Session,
  ttlMs: number,
  heldKeys: Set<HeldKey>,
): Promise<void> {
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

async function closeWhenIdle(
  store: CoordinationStore,
  session: Session,
  ttlMs: number,
  heldKeys: ReadonlySet<HeldKey>,
): Promise<void> {
  const usage = { activeCalls: 0, idleTtls: 0 };
  usageBySession.set(session, usage);
  while (usage.idleTtls <= IDLE_TTLS) {
    await sleepInBackground(store.clock, ttlMs, session.signal);
    if (session.signal.aborted) return;
    usage.idleTtls = usage.activeCalls > 0 || heldKeys.size > 0 ? 0 : usage.idleTtls + 1;
  }
  await session.close();
}
