import { tell } from '../../base/core/call-listener.js';
import type { Cancel, Clock } from '../../base/core/clock.js';
import { systemLabel } from '../../base/core/system.js';
import { pauseInBackground, unlessAborted, WakeablePause, withLimit } from '../../base/waiting/index.js';
import type { Connections } from './access.js';
import type { Listen } from './listen.js';
import { forCall } from './share.js';
import { sql } from './template.js';

/** How engines in other processes are reached. */
interface Channel {
  readonly name: string;
  /** `undefined` if the driver cannot. */
  readonly listen: Listen | undefined;
  readonly send: (messages: readonly string[]) => Promise<unknown>;
}

/** The channel on which the engines of some tables wake each other. */
export const channelOf = (prefix: string): string => prefix.toLowerCase().slice(-63);

/** How often watchers are woken while the channel is not known to work. */
const POLL_MS = 250;
/** The time between two tests of the channel. */
const TEST_MS = 5000;
/** The pause after a send, in which further messages are joined. */
const SEND_MS = 20;

/**
 * Wakes the watchers of this process at once, and those of others by a channel. A channel can fail in silence, as behind a pooler, so it
 * counts only while a message to itself comes back.
 */
export class Wakes {
  readonly #clock: Clock;
  readonly #channel: Channel | undefined;
  readonly #watchers = new Set<{ readonly message: string; readonly wake: () => void }>();
  readonly #unsent = new Set<string>();
  #sending: Promise<void> | undefined;
  /** Aborts when the last watcher has gone. */
  #watching = new AbortController();
  readonly #closed = new AbortController();
  #isHeard = false;

  /** @param prefix - of the tables */
  constructor({ database, listen }: Connections, prefix: string) {
    const name = channelOf(prefix);
    const send = (messages: readonly string[]): Promise<unknown> =>
      withLimit({ clock: database.clock, timeoutMs: TEST_MS, what: 'NOTIFY', letsProcessEnd: true }, (signal) =>
        forCall(database, signal).connection((query) =>
          sql`SELECT pg_notify(${name}::text, value) FROM json_array_elements_text(${JSON.stringify(messages)}::text::json)`.run(
            'postgres',
            query,
          ),
        ),
      );
    this.#clock = database.clock;
    this.#channel = database.dialect === 'postgres' ? { name, listen, send } : undefined;
  }

  watch(message: string, wake: () => void): Cancel {
    const watcher = { message, wake };
    this.#watchers.add(watcher);
    queueMicrotask(() => this.#watchers.has(watcher) && tell(wake));
    const { name, listen } = this.#channel ?? {};
    if (this.#watchers.size === 1 && listen !== undefined) {
      const { signal } = (this.#watching = new AbortController());
      void this.#poll(signal);
      void this.#listenForever(listen, name!, signal);
    }
    return () => void (this.#watchers.delete(watcher) && this.#watchers.size === 0 && this.#watching.abort());
  }

  /** Wakes the watchers of a message in this process, or all. */
  wake(message?: string): void {
    for (const watcher of [...this.#watchers]) if (watcher.message === (message ?? watcher.message)) tell(watcher.wake);
  }

  /** Wakes them in all processes. Commits that notify wait for each other, so this follows the commit. */
  announce(...messages: readonly string[]): void {
    for (const message of messages) this.wake(message);
    if (this.#channel === undefined) return;
    for (const message of messages) this.#unsent.add(message);
    this.#sending ??= this.#send(this.#channel);
  }

  /** Ends all watches, and resolves when what was announced is sent. */
  async close(): Promise<void> {
    this.#watchers.clear();
    this.#watching.abort();
    this.#closed.abort();
    await this.#sending;
  }

  async #send(channel: Channel): Promise<void> {
    while (this.#unsent.size > 0) {
      const messages = [...this.#unsent];
      this.#unsent.clear();
      await channel.send(messages).catch(() => {}); // watchers also poll, and report a database that is away
      await pauseInBackground(this.#clock, SEND_MS, this.#closed.signal);
    }
    this.#sending = undefined;
  }

  async #poll(signal: AbortSignal): Promise<void> {
    this.#isHeard = false;
    while (!signal.aborted) {
      await pauseInBackground(this.#clock, POLL_MS, signal);
      if (!this.#isHeard) this.wake();
    }
  }

  async #listenForever(listen: Listen, name: string, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#listen(listen, name, signal).catch(() => {}); // as for a send
      if (signal.aborted) return;
      this.#isHeard = false;
      await pauseInBackground(this.#clock, 4 * POLL_MS, signal);
    }
  }

  /** Listens until the connection ends or fails a test. */
  async #listen(listen: Listen, name: string, signal: AbortSignal): Promise<void> {
    const [test, pause] = [`test ${systemLabel()}`, new WakeablePause(this.#clock)];
    let [hasPassed, hasEnded] = [true, false];
    const onMessage = (message: string): void => {
      if (message !== test) return this.wake(message);
      hasPassed = true;
      if (this.#isHeard || signal.aborted) return;
      this.#isHeard = true;
      this.wake();
    };
    const listening = listen(name, onMessage, (isRestored) => {
      if (isRestored) return this.wake();
      hasEnded = true;
      pause.wake();
    });
    try {
      await unlessAborted(listening, signal);
      while (hasPassed && !hasEnded && !signal.aborted) {
        hasPassed = false;
        this.announce(test);
        await pause.wait(TEST_MS, signal);
      }
    } finally {
      listening.then((stop) => stop()).catch(() => {}); // the connection may be gone
    }
  }
}
