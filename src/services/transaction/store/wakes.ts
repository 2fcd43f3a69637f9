/**
 * A wake is a notification between the coordinators of a store that a transaction has changed or ended. It lets the
 * receiver act before its next poll. Wakes may be lost or duplicated, so the receiver always reads the store.
 */
import type { Cancel, Clock } from '../../../core/clock.ts';
import { INTERNALS } from '../../../core/copies.ts';
import { waitAtMost } from '../../../core/waiting/index.ts';
import { hasEnded, type TransactionChange, type TransactionStore } from './store.ts';

/**
 * A wake is one of these prefixes followed by a transaction id. `CHANGED` means that the transaction is due, or has a
 * new record, such as an event, that its coordinator must read.
 */
export const CHANGED = 'changed ';
export const ENDED = 'ended ';

/** Called with each wake, or without an argument if wakes may have been missed. */
export type WakeListener = (wake?: string) => void;

/** Delivers the wakes of one store. */
export interface WakeChannel {
  /** Publishes a wake. Call it only after the change has committed. */
  announce(wake: string): void;
  watchAll(listener: WakeListener): Cancel;
  /** Resolves when the announced wakes have been sent. */
  flush?(): Promise<void>;
}

/** The property in which a store carries its channel. */
interface WithChannel {
  readonly [INTERNALS]?: { readonly wakes: WakeChannel };
}

/** Sets the channel of a store, and returns it. A store that can reach other processes calls this when it is created. */
export function setWakeChannel(store: TransactionStore, wakes: WakeChannel): WakeChannel {
  Reflect.defineProperty(store, INTERNALS, { value: { wakes }, configurable: true });
  return wakes;
}

/** Returns a store's channel. The default reaches the coordinators that use the same store object. */
export function wakeChannelOf(store: TransactionStore): WakeChannel {
  return (store as WithChannel)[INTERNALS]?.wakes ?? setWakeChannel(store, localChannel());
}

/** How long closing waits for the last wakes to be sent. */
const FLUSH_MS = 250;

/** Sends a store's pending wakes. Call it before the store's connections close. */
export async function flushWakes(store: TransactionStore, clock: Clock): Promise<void> {
  const flushed = wakeChannelOf(store).flush?.();
  if (flushed !== undefined) await waitAtMost({ clock, timeoutMs: FLUSH_MS }, flushed);
}

function localChannel(): WakeChannel {
  const listeners = new Set<WakeListener>();
  return {
    announce: (wake) => listeners.forEach((listener) => listener(wake)),
    watchAll(listener) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
  };
}

/** Updates a transaction that another coordinator may run, and announces the change. */
export async function updateAndWake(
  store: TransactionStore,
  id: string,
  token: number,
  change: TransactionChange,
): Promise<boolean> {
  const isChanged = await store.update(id, token, change);
  if (isChanged) wakeChannelOf(store).announce((hasEnded(change.state ?? 'open') ? ENDED : CHANGED) + id);
  return isChanged;
}
