/**
 * Tells idle workers and readers (watchers) that a table has new rows for them, so that they need not wait for their
 * next poll.
 */
import { callListeners } from '../../core/call-listener.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { inMicrotask } from '../../core/microtask.ts';
import { systemRandomId } from '../../core/system.ts';
import { sleepInBackground, unlessAborted, WakeablePause, withTimeout, Lifetime } from '../../core/waiting/index.ts';
import type { Listen } from './listen.ts';
import { scopeToCall } from './pool-share.ts';
import type { Connections } from './table-access.ts';
import { sql } from './template.ts';

/** The LISTEN/NOTIFY channel that reaches engines in other processes. */
interface NotifyChannel {
  readonly name: string;
  /** `undefined` if the driver does not support LISTEN. */
  readonly listen: Listen | undefined;
  readonly send: (messages: readonly string[]) => Promise<unknown>;
}

/** Watches one message, or all messages if `message` is `null`. */
interface Watcher {
  readonly message: string | null;
  readonly wake: (message?: string) => void;
}

/** The name of the channel on which engines with the same table prefix wake each other. */
export const channelOf = (prefix: string): string => prefix.toLowerCase().slice(-63);

/** The shortest interval at which watchers are woken while the channel is not known to work. */
const POLL_MS = 250;
/** The interval between probes of the channel. */
const PROBE_INTERVAL_MS = 5000;
/** The delay after a send, during which further messages are batched. */
const BATCH_DELAY_MS = 20;

/**
 * Wakes watchers in this process directly, and in other processes through LISTEN/NOTIFY. The channel can fail silently,
 * as behind a pooler, so it is trusted only while probe messages come back. Otherwise watchers are woken periodically.
 */
export class WakeNotifier {
  readonly #clock: Clock;
  readonly #pollMs: number;
  readonly #channel: NotifyChannel | undefined;
  readonly #watchers = new Set<Watcher>();
  readonly #unsent = new Set<string>();
  #sending: Promise<void> | undefined;
  #lastBatch: Promise<unknown> | undefined;
  /** Aborted when the last watcher is removed. */
  #watchController = new AbortController();
  readonly #lifetime = new Lifetime('the notifier');
  #isChannelWorking = false;

  /**
   * @param prefix - the table name prefix
   * @param pollMs - the user's polling interval
   */
  constructor({ database, listen }: Connections, prefix: string, pollMs = POLL_MS) {
    const name = channelOf(prefix);
    const send = (messages: readonly string[]): Promise<unknown> =>
      withTimeout(
        { clock: database.clock, timeoutMs: PROBE_INTERVAL_MS, what: 'NOTIFY', letsProcessExit: true },
        (signal) =>
          scopeToCall(database, signal).connection((query) =>
            sql`SELECT pg_notify(${name}::text, value) FROM json_array_elements_text(${JSON.stringify(messages)}::text::json)`.run(
              'postgres',
              query,
            ),
          ),
      );
    this.#clock = database.clock;
    this.#pollMs = Math.max(POLL_MS, pollMs);
    this.#channel = database.dialect === 'postgres' ? { name, listen, send } : undefined;
  }

  watch(message: string, wake: () => void): Cancel {
    const watcher = { message, wake: () => wake() };
    inMicrotask(() => this.#watchers.has(watcher) && callListeners(wake));
    return this.#add(watcher);
  }

  /**
   * Calls `wake` with every message, and with no argument when messages may have been missed. Unlike `watch`, it does
   * not wake the caller periodically while the channel is down, so the caller must poll.
   */
  watchAll(wake: (message?: string) => void): Cancel {
    return this.#add({ message: null, wake });
  }

  #add(watcher: Watcher): Cancel {
    this.#watchers.add(watcher);
    const { name, listen } = this.#channel ?? {};
    if (this.#watchers.size === 1 && listen !== undefined) {
      const { signal } = (this.#watchController = new AbortController());
      void this.#poll(signal);
      void this.#listenForever(listen, name!, signal);
    }
    return () => void (this.#watchers.delete(watcher) && this.#watchers.size === 0 && this.#watchController.abort());
  }

  /** Wakes this process's watchers of `message`, or all of its watchers if `message` is omitted. */
  wake(message?: string): void {
    for (const watcher of [...this.#watchers])
      if (message === undefined || message === (watcher.message ?? message)) callListeners(() => watcher.wake(message));
  }

  /**
   * Wakes watchers in all processes. Call this after the commit, not inside the transaction: PostgreSQL commits
   * transactions that contain a NOTIFY one at a time.
   */
  announce(...messages: readonly string[]): void {
    for (const message of messages) this.wake(message);
    if (this.#channel === undefined) return;
    for (const message of messages) this.#unsent.add(message);
    this.#sending ??= this.#send(this.#channel);
  }

  /** Sends the pending announcements without the batch delay, and resolves when they have been sent. */
  async flush(): Promise<void> {
    await Promise.all([this.#lastBatch, this.#unsent.size > 0 && this.#sendBatch(this.#channel!)]);
  }

  /** Cancels all watches, and resolves when pending announcements have been sent. */
  async close(): Promise<void> {
    this.#watchers.clear();
    this.#watchController.abort();
    void this.#lifetime.close();
    await this.#sending;
  }

  async #send(channel: NotifyChannel): Promise<void> {
    while (this.#unsent.size > 0) {
      await this.#sendBatch(channel);
      await sleepInBackground(this.#clock, BATCH_DELAY_MS, this.#lifetime.signal);
    }
    this.#sending = undefined;
  }

  #sendBatch(channel: NotifyChannel): Promise<unknown> {
    const messages = [...this.#unsent];
    this.#unsent.clear();
    // Safe to ignore: watchers also poll, and report an outage themselves.
    return (this.#lastBatch = channel.send(messages).catch(() => {}));
  }

  async #poll(signal: AbortSignal): Promise<void> {
    this.#isChannelWorking = false;
    while (!signal.aborted) {
      await sleepInBackground(this.#clock, this.#pollMs, signal);
      if (this.#isChannelWorking) continue;
      for (const { message, wake } of [...this.#watchers]) if (message !== null) callListeners(wake);
    }
  }

  async #listenForever(listen: Listen, name: string, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#listen(listen, name, signal).catch(() => {}); // watchers also poll, and report errors
      if (signal.aborted) return;
      this.#isChannelWorking = false;
      await sleepInBackground(this.#clock, 4 * POLL_MS, signal);
    }
  }

  /** Listens until the connection closes or a probe fails. */
  async #listen(listen: Listen, name: string, signal: AbortSignal): Promise<void> {
    const [probe, pause] = [`test ${systemRandomId()}`, new WakeablePause(this.#clock)];
    let [probeReturned, hasEnded] = [true, false];
    const onMessage = (message: string): void => {
      if (message !== probe) return this.wake(message);
      probeReturned = true;
      if (this.#isChannelWorking || signal.aborted) return;
      this.#isChannelWorking = true;
      this.wake();
    };
    const listening = listen(name, onMessage, (isRestored) => {
      if (isRestored) return this.wake();
      hasEnded = true;
      pause.wake();
    });
    try {
      await unlessAborted(listening, signal);
      while (probeReturned && !hasEnded && !signal.aborted) {
        probeReturned = false;
        this.announce(probe);
        await pause.wait(PROBE_INTERVAL_MS, signal);
      }
    } finally {
      const isBroken = !signal.aborted;
      listening.then((stop) => stop(isBroken)).catch(() => {}); // the connection may be gone
    }
  }
}
