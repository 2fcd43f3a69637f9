import { isQuorateError, type QuorateError } from '../../core/index.js';
import { checkSignal, onAbort } from '../../waiting/index.js';
import { persist } from '../retry.js';
import type { Session } from '../session.js';
import type { CoordinationStore } from '../store.js';
import { unlessAborted } from './waiting.js';

/** By store, then by TTL: those that live, or are being opened. */
const sessions = new WeakMap<CoordinationStore, Map<number, Promise<Session>>>();

/**
 * The session that all recipes with the same TTL share on a store: one renewal keeps all their locks. Opened when it is first needed, and
 * again after it was lost.
 */
export async function sharedSession(store: CoordinationStore, ttlMs: number, signal?: AbortSignal): Promise<Session> {
  checkSignal(signal);
  const ofStore = sessions.get(store) ?? new Map<number, Promise<Session>>();
  sessions.set(store, ofStore);
  const opening = ofStore.get(ttlMs) ?? open(store, ttlMs, ofStore);
  return signal === undefined ? opening : unlessAborted(opening, signal); // the others go on waiting
}

/** As {@link sharedSession}, and waits for the end of an outage. Not for a store that has never answered, or is full: that takes a person. */
export async function awaitSession(store: CoordinationStore, ttlMs: number, signal?: AbortSignal): Promise<Session> {
  const isFinal = ({ cause }: QuorateError): boolean =>
    store.hasAnswered === false || isQuorateError(cause, 'store-full');
  for (;;) {
    const session = await persist(store.clock, signal, () => sharedSession(store, ttlMs, signal), isFinal);
    try {
      session.requireValid();
      return session;
    } catch {
      // It was asked for during the outage, and its time is over already.
    }
  }
}

function open(store: CoordinationStore, ttlMs: number, ofStore: Map<number, Promise<Session>>): Promise<Session> {
  const opening = store.openSession({ ttlMs });
  const forget = (): void => void ofStore.delete(ttlMs);
  ofStore.set(ttlMs, opening);
  opening.then(({ signal }) => (signal.aborted ? forget() : onAbort(signal, forget)), forget);
  return opening;
}
