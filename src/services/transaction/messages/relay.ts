import type { Clock } from '../../../base/core/clock.js';
import { checkNumber, checkOptions } from '../../../base/core/options.js';
import { reporter, type Report, type ReportOptions } from '../../../base/core/report.js';
import { systemRandom } from '../../../base/core/system.js';
import { backOffMs, holdProcess, pauseInBackground, WakeablePause, withLimit } from '../../../base/waiting/index.js';
import { Batch } from './batch.js';
import type { MessageTable, StoredMessage } from './message-table.js';
import { RangeLeases, rangeOf } from './range-leases.js';

/**
 * Options of what sends messages in the background. `onError` gets errors of the database, and without `onAlarm` those
 * of messages too. The relay goes on after each.
 */
export interface RelayOptions extends ReportOptions {
  /** How many messages are sent at the same time, at most. @defaultValue 16 */
  readonly concurrency?: number;
  /** How long one may take to send, in milliseconds. Then its signal aborts, and it counts as failed. @defaultValue 30,000 */
  readonly timeoutMs?: number;
  /** How often it looks for messages that other processes added, and that are due again, in milliseconds. @defaultValue 1000 */
  readonly pollMs?: number;
  /** After how long other processes take over from one that died, in milliseconds. @defaultValue 10,000 */
  readonly ttlMs?: number;
}

/** The keys of {@link RelayOptions}. */
export const RELAY_KEYS = 'concurrency timeoutMs pollMs ttlMs onError log';

/** What a {@link Relay} does with messages. */
export interface RelayWork {
  /** Rejects if the message must be sent again later. */
  send(message: StoredMessage, signal: AbortSignal): Promise<void>;
  /** Writes that messages were sent. */
  finish(messages: readonly StoredMessage[]): Promise<void>;
  /** Writes that a message failed, and when it is due again. */
  fail(message: StoredMessage, error: unknown): Promise<void>;
}

/** Messages in memory that are sent one after another. */
interface Group {
  readonly key: string;
  readonly messages: StoredMessage[];
  /** The read that found them: later ones left out what else there is. */
  readonly read: number;
}

/** How many messages are read, and deleted, at once. */
const BATCH_SIZE = 100;

/**
 * Sends the messages of a table in the background: those of one key in order, each at least once. Relays of several processes divide the keys
 * among them.
 */
export class Relay implements AsyncDisposable {
  readonly #table: MessageTable;
  readonly #work: RelayWork;
  readonly #clock: Clock;
  readonly #leases: RangeLeases;
  readonly #timeoutMs: number;
  readonly #concurrency: number;
  readonly #pollMs: number;
  readonly #report: Report;
  readonly #finished: Batch<StoredMessage>;
  readonly #groups = new Map<string, Group>();
  /** Groups that wait until others have ended. */
  readonly #queue: Group[] = [];
  #sending = 0;
  #reads = 0;
  /** Whether there may be more messages than were read. */
  #hasMore = true;
  readonly #pause: WakeablePause;
  readonly #closing = new AbortController();
  #idlers: (() => void)[] = [];
  readonly #end: Promise<void>;

  /** @throws InvalidOptionError */
  constructor(table: MessageTable, work: RelayWork, options: RelayOptions) {
    const { concurrency = 16, timeoutMs = 30_000, pollMs = 1000, ttlMs = 10_000 } = checkOptions('options', options);
    const { clock } = table.database;
    this.#table = table;
    this.#work = work;
    this.#clock = clock;
    this.#concurrency = checkNumber('concurrency', concurrency, { min: 1, max: 1000 });
    this.#timeoutMs = checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false });
    checkNumber('ttlMs', ttlMs, { min: 10, max: 1e9 });
    this.#pollMs = Math.min(checkNumber('pollMs', pollMs, { min: 1, max: 1e9 }), ttlMs / 3);
    this.#pause = new WakeablePause(clock);
    this.#report = reporter({ ...options, clock }, `the relay of ${table.name} cannot go on`);
    const owner = `relay ${systemRandom().toString(36).slice(2)}${systemRandom().toString(36).slice(2)}`;
    this.#leases = new RangeLeases(table.database, table.leases, owner, ttlMs);
    this.#finished = new Batch(BATCH_SIZE, (messages) => this.#write(() => work.finish(messages)));
    this.#end = this.#run();
  }

  /** Looks for messages now: for when you learn by other ways that there are some, such as LISTEN of PostgreSQL. */
  readonly wake = (): void => this.#pause.wake();

  /** Resolves when no message is left that this relay could send now. Those that failed, and wait to be sent again, do not count. */
  idle(): Promise<void> {
    if (this.#closing.signal.aborted) return this.#end;
    return new Promise((resolve) => {
      this.#idlers.push(resolve);
      this.wake();
    });
  }

  /** Sends no more, waits for what is under way, and lets other relays go on at once. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#end;
  }

  /** Closes it: for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(): Promise<void> {
    const release = holdProcess(this.#clock);
    this.#table.listeners.add(this.wake);
    while (!this.#closing.signal.aborted) {
      const idlers = this.#idlers.splice(0);
      let pauseMs = this.#pollMs;
      const isIdle = await this.#look().catch((error: unknown) => {
        pauseMs = this.#failed(error);
        return false;
      });
      if (isIdle) for (const resolve of idlers) resolve();
      else this.#idlers.push(...idlers);
      await this.#pause.wait(pauseMs, this.#closing.signal);
    }
    this.#table.listeners.delete(this.wake);
    while (this.#groups.size > 0) await this.#pause.wait(this.#pollMs);
    await this.#leases.release().catch(this.#report);
    for (const resolve of this.#idlers) resolve();
    release();
  }

  /** Reads messages if there is room for them. @returns whether there is nothing to do */
  async #look(): Promise<boolean> {
    await this.#leases.renew((range) => Array.from(this.#groups.keys()).some((key) => rangeOf(key) === range));
    if (this.#queue.length >= this.#concurrency) {
      this.#hasMore = true;
      return false;
    }
    const read = ++this.#reads;
    const busy = [...this.#groups.keys()];
    const messages = await this.#table.take(this.#leases.open, busy, BATCH_SIZE);
    this.#hasMore = messages.length === BATCH_SIZE;
    if (this.#hasMore) this.wake();
    for (const message of messages) {
      const key = this.#table.groupOf(message);
      const group = this.#groups.get(key) ?? { key, messages: [], read };
      if (group.messages.push(message) > 1) continue;
      this.#groups.set(key, group);
      this.#queue.push(group);
    }
    this.#start();
    return messages.length + busy.length === 0;
  }

  #start(): void {
    while (this.#sending < this.#concurrency && this.#queue.length > 0) {
      this.#sending++;
      void this.#sendAll(this.#queue.shift()!);
    }
  }

  async #sendAll({ key, messages, read }: Group): Promise<void> {
    const finished: Promise<void>[] = [];
    for (const message of messages) {
      if (this.#closing.signal.aborted || !this.#leases.has(rangeOf(key)) || !(await this.#send(message))) break;
      finished.push(this.#finished.add(message));
    }
    await Promise.all(finished);
    this.#groups.delete(key);
    this.#sending--;
    this.#start();
    const mayHaveMissed = this.#hasMore || this.#reads > read || this.#idlers.length > 0;
    if (mayHaveMissed || this.#closing.signal.aborted) this.wake();
  }

  /** @returns whether the next message of its key may follow */
  async #send(message: StoredMessage): Promise<boolean> {
    try {
      const limit = { clock: this.#clock, timeoutMs: this.#timeoutMs, what: 'the call' };
      await withLimit(limit, (signal) => this.#work.send(message, signal));
      return true;
    } catch (error) {
      await this.#write(() => this.#work.fail(message, error));
      return false;
    }
  }

  /** Writes something, again until it succeeds or the relay closes: then messages are sent once more. */
  async #write(write: () => Promise<void>): Promise<void> {
    const { signal } = this.#closing;
    do {
      try {
        return await write();
      } catch (error) {
        await pauseInBackground(this.#clock, this.#failed(error), signal);
      }
    } while (!signal.aborted);
  }

  /** Reports an error of the database. @returns the next pause: at most `pollMs`, to keep the leases */
  #failed(error: unknown): number {
    this.#report(error);
    return backOffMs({ backoffMs: this.#pollMs, maxBackoffMs: this.#pollMs }, 1);
  }
}
