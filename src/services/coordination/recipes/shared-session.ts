import { isTemporary } from '../../../base/core/error-meaning.js';
import { isQuorateError } from '../../../base/core/errors.js';
import type { Report } from '../../../base/core/report.js';
import { checkSignal, onAbort, pauseInBackground, unlessAborted } from '../../../base/waiting/index.js';
import { reporterOf, SESSION_FAILED } from '../background.js';
import type { Session } from '../session.js';
import type { CoordinationStore } from '../store.js';
import { retryCall } from '../waits.js';

/** By store, then by TTL: those that live, or are being opened. */
const sessions = new WeakMap<CoordinationStore, Map<number, Promise<Session>>>();

/** What is held by a shared session. */
export interface Holding {
  readonly report: Report;
  readonly key: string;
  /** Called when the key is gone, although the session lives. */
  readonly deleted: () => void;
}

const holdings = new WeakMap<Session, Set<Holding>>();

const namesGiven = new WeakMap<Session, number>();

/** Returns a new name. It counts by session, not by process, so that a simulation repeats within one process. */
export function uniqueName(session: Session): string {
  const number = (namesGiven.get(session) ?? 0) + 1;
  namesGiven.set(session, number);
  return `${session.id}-${number}`;
}

/** The failures of a shared session are reported to those who hold something by it; to its store while nobody does. */
export function holdingsOf(session: Session): Set<Holding> | undefined {
  return holdings.get(session);
}

/**
 * The session that all recipes with the same TTL share on a store: one renewal keeps all their locks. Opened when it is first needed, and
 * again after it was lost.
 */
export async function sharedSession(store: CoordinationStore, ttlMs: number, signal?: AbortSignal): Promise<Session> {
  checkSignal(signal);
  const ofStore = sessions.get(store) ?? new Map<number, Promise<Session>>();
  sessions.set(store, ofStore);
  const opening = ofStore.get(ttlMs) ?? open(store, ttlMs, ofStore);
  return new Promise((resolve, reject) => {
    opening.then(resolve, reject); // as soon with a signal as without, so that calls keep their order
    if (signal !== undefined) unlessAborted(opening, signal).catch(reject); // the others go on waiting
  });
}

/** As {@link sharedSession}, and waits for the end of an outage. Not for a store that has never answered, or is full: that takes a person. */
export async function awaitSession(store: CoordinationStore, ttlMs: number, signal?: AbortSignal): Promise<Session> {
  const mayRetry = (error: unknown): boolean =>
    isTemporary(error) && store.hasAnswered !== false && !isQuorateError((error as Error).cause, 'store-full');
  for (;;) {
    const session = await retryCall(store, signal, () => sharedSession(store, ttlMs, signal), mayRetry);
    try {
      session.requireValid();
      return session;
    } catch {
      // It was asked for during the outage, and its time is over already.
    }
  }
}

function open(store: CoordinationStore, ttlMs: number, ofStore: Map<number, Promise<Session>>): Promise<Session> {
  const held = new Set<Holding>();
  const onError = (error: unknown): void => {
    if (held.size === 0) reporterOf(store, {}, SESSION_FAILED)(error);
    for (const report of new Set(Array.from(held, (holding) => holding.report))) report(error);
  };
  const opening = store.openSession({ ttlMs, onError });
  const forget = (): void => void ofStore.delete(ttlMs);
  ofStore.set(ttlMs, opening);
  opening.then((session) => {
    holdings.set(session, held);
    void findDeleted(store, session, ttlMs, held);
    if (session.signal.aborted) forget();
    else onAbort(session.signal, forget);
  }, forget);
  return opening;
}

/**
 * Renewals do not show that a key was deleted by hand, so its owner would go on beside the next one. This reads the keys in turn, one in
 * each `ttlMs`. A key that is held for less than that costs no request.
 */
async function findDeleted(
  store: CoordinationStore,
  { signal }: Session,
  ttlMs: number,
  held: Set<Holding>,
): Promise<void> {
  while (!signal.aborted) {
    const [oldest] = held;
    await pauseInBackground(store.clock, ttlMs, signal);
    if (oldest === undefined || !held.has(oldest)) continue;
    const entry = await store.get(oldest.key, { signal }).catch(() => undefined); // the session reports outages
    if (!held.delete(oldest)) continue;
    if (entry === null) oldest.deleted();
    else held.add(oldest);
  }
}
