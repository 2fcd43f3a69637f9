/** Lets all parts on a pool listen for PostgreSQL's notifications on one connection. */
import type { Clock } from '../../core/clock.ts';
import { withTimeout } from '../../core/waiting/index.ts';

/**
 * Listens on a PostgreSQL channel, and resolves with a function that stops listening. `onEnd` reports a lost
 * connection, so messages may have been missed. If `isRestored`, the driver is already listening again.
 */
export type Listen = (
  channel: string,
  onMessage: (text: string) => void,
  onEnd: (isRestored?: boolean) => void,
) => Promise<StopListening>;

/** @param isBroken - whether the connection seems dead, so that the next listener must not get it again */
export type StopListening = (isBroken?: boolean) => Promise<unknown>;

/** A connection that listens on any number of channels. It connects at the first call of `listen`. */
export interface ListeningConnection {
  readonly listen: Listen;
  close(): Promise<unknown>;
}

/** Without a limit, a new listener could wait forever on a connection that has died silently. */
const LISTEN_TIMEOUT_MS = 30_000;

/** Opens a connection for the first listener, and closes it after the last listener has stopped, or when it breaks. */
export class SharedListener implements ListeningConnection {
  readonly #open: () => ListeningConnection;
  readonly #clock: Clock;
  #connection: ListeningConnection | undefined;
  /** The listeners of the current connection. */
  readonly #listeners = new Set<{ readonly onEnd: () => void }>();

  constructor(open: () => ListeningConnection, clock: Clock) {
    this.#open = open;
    this.#clock = clock;
  }

  readonly listen: Listen = async (channel, onMessage, onEnd) => {
    const connection = (this.#connection ??= this.#open());
    const listener = { onEnd };
    this.#listeners.add(listener);
    const onConnectionEnd = (isRestored?: boolean): void => {
      if (this.#listeners.has(listener)) void (isRestored ? onEnd(true) : this.close());
    };
    const timeout = { clock: this.#clock, timeoutMs: LISTEN_TIMEOUT_MS, what: 'LISTEN', letsProcessExit: true };
    try {
      const unlisten = await withTimeout(timeout, () => connection.listen(channel, onMessage, onConnectionEnd));
      return async (isBroken) => {
        if (this.#listeners.delete(listener))
          await (isBroken || this.#listeners.size === 0 ? this.close() : unlisten());
      };
    } catch (error) {
      if (this.#listeners.delete(listener)) void this.close();
      throw error;
    }
  };

  /** Closes the current connection, and tells its listeners. Never rejects. */
  async close(): Promise<void> {
    const [connection, listeners] = [this.#connection, [...this.#listeners]];
    this.#connection = undefined;
    this.#listeners.clear();
    for (const { onEnd } of listeners) onEnd();
    await connection?.close().catch(() => {}); // it may be gone, or may never have connected
  }
}
