import type { Clock } from '../../../base/core/clock.js';
import { TimeoutError } from '../../../base/core/errors.js';
import { checkNumber, checkOptions } from '../../../base/core/options.js';
import { reporter, warn, warner, type Report, type ReportOptions } from '../../../base/core/report.js';
import { backOffMs, holdProcess, pauseInBackground, waitAtMost, WakeablePause } from '../../../base/waiting/index.js';
import { Batch } from '../../../base/waiting/batch.js';
import { Attempt, checkMaxStuck, Runner } from '../../../base/waiting/runner.js';
import { addWork, drainBackground } from '../../../base/waiting/work.js';
import { Lanes, type Group } from './lanes.js';
import type { MessageTable, StoredMessage } from './message-table.js';
import { randomId } from './message.js';
import { RangeLeases, rangeOf } from './range-leases.js';
import type { Rivals } from './target.js';

/**
 * Options of a background relay. `onError` gets database errors, and also failures of messages if there is no
 * `onAlarm`. The relay continues after each error.
 */
export interface RelayOptions extends ReportOptions {
  /**
   * How many messages are sent at the same time, at most. Messages that have failed before use at most half of these
   * slots.
   *
   * @defaultValue 16, or 256 if the send function comes from `toStream` or `toRabbitMq`
   */
  readonly concurrency?: number;
  /**
   * How long sending one message may take, in milliseconds. Then its signal aborts, and the attempt counts as failed.
   *
   * @defaultValue 30,000
   */
  readonly timeoutMs?: number;
  /** How often to poll for messages of other processes and for due retries, in milliseconds. @defaultValue 1000 */
  readonly pollMs?: number;
  /** How long until other relays take over the keys of a relay that died, in milliseconds. @defaultValue 10,000 */
  readonly ttlMs?: number;
}

/** The keys of {@link RelayOptions}. */
export const RELAY_KEYS = 'concurrency timeoutMs pollMs ttlMs onError log';

/** What a {@link Relay} does with messages. */
export interface RelayWork {
  /** Rejects if the message must be sent again later. */
  send(message: StoredMessage, signal: AbortSignal): Promise<void>;
  /** Whether the messages of a key must not overtake each other. @defaultValue false */
  readonly keepsOrder?: boolean;
  /** Names who gets a message, where that is known. */
  readonly receiverOf?: ((message: StoredMessage) => string) | undefined;
  /** Writes that messages were sent. */
  finish(messages: readonly StoredMessage[]): Promise<void>;
  /** Writes that a message failed, and when it is due again. */
  fail(message: StoredMessage, error: unknown): Promise<void>;
  /** Keeps relays with different targets apart. */
  readonly rivals?: Rivals;
  /** Called when the relay starts. The signal aborts when it begins to close, and the result is called at its end. */
  readonly start?: (closing: AbortSignal) => (() => Promise<void>) | undefined;
}

/** How many messages are read, and deleted, at once. */
const BATCH_SIZE = 100;

/** For how many milliseconds a key keeps its place while others wait. */
const TURN_MS = 1000;

/** How many receivers that do not answer are remembered. */
const MAX_SILENT = 1000;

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
  readonly #holdMs: number;
  readonly #ttlMs: number;
  readonly #pollMs: number;
  readonly #report: Report;
  readonly #finished: Batch<StoredMessage>;
  readonly #groups = new Map<string, Group>();
  readonly #lanes: Lanes;
  readonly #runner: Runner;
  /** The keys whose last send has timed out but not returned. */
  readonly #stuck = new Set<string>();
  /** The receivers whose last call ran out of time. */
  readonly #silent = new Set<string>();
  #retriesReadAt = -Infinity;
  #reads = 0;
  /** Whether there may be more messages than were read. */
  #hasMore = true;
  readonly #pause: WakeablePause;
  readonly #closing = new AbortController();
  #idlers: (() => void)[] = [];
  readonly #end: Promise<void>;

  /** @throws InvalidOptionError */
  constructor(table: MessageTable, work: RelayWork, options: RelayOptions & { readonly maxStuckMs?: number }) {
    const { concurrency = 16, timeoutMs = 30_000, pollMs = 1000, ttlMs = 10_000 } = checkOptions('options', options);
    const { clock } = table.database;
    this.#table = table;
    this.#work = work;
    this.#clock = clock;
    this.#lanes = new Lanes(checkNumber('concurrency', concurrency, { min: 1, max: 1000 }));
    this.#timeoutMs = checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false });
    this.#holdMs = work.keepsOrder === true ? checkMaxStuck(options.maxStuckMs, timeoutMs) : 0;
    this.#ttlMs = checkNumber('ttlMs', ttlMs, { min: 10, max: 1e9 });
    this.#pollMs = Math.min(checkNumber('pollMs', pollMs, { min: 1, max: 1e9 }), ttlMs / 3);
    this.#pause = new WakeablePause(clock);
    this.#report = reporter({ ...options, clock }, `the relay of ${table.name} cannot go on`);
    const tooLong = (_: string, cause: unknown): Error => new TimeoutError('the call', timeoutMs, { cause });
    const name = `the relay of ${table.name}`;
    this.#runner = new Runner({ name, warnOnce: warner(options), clock, timeoutMs, tooLong, report: this.#report });
    const owner = `relay ${randomId()}${work.rivals?.suffix ?? ''}`;
    this.#leases = new RangeLeases(table.database, table.leases, owner, ttlMs, {
      onLost: (lost) =>
        warn(
          options,
          'relay-lost',
          `${lost} of ${table.name} has not renewed its leases for ${ttlMs} ms; other relays take over its keys`,
        ),
      objection: (relays, hasJoined) => work.rivals?.objection(relays, hasJoined),
    });
    this.#finished = new Batch(BATCH_SIZE, (messages) => this.#write(() => work.finish(messages)));
    const isBusy = (): boolean => !this.#closing.signal.aborted && this.#groups.size > 0;
    this.#end = this.#run().finally(addWork({ kind: 'background', isBusy, drain: (ended) => this.#drain(ended) }));
  }

  /** Checks for messages now. Call it when you learn of new messages another way, such as PostgreSQL's LISTEN. */
  readonly wake = (): void => this.#pause.wake();

  /** Resolves when no message is left that this relay could send now. Those that failed, and wait to be sent again, do not count. */
  idle(): Promise<void> {
    if (this.#closing.signal.aborted) return this.#end;
    return new Promise((resolve) => {
      this.#idlers.push(resolve);
      this.wake();
    });
  }

  /** Stops sending, waits for sends in progress, and lets other relays take over at once. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#end;
  }

  /** Closes the relay, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Also sends what the last handlers have written. Closes only if that takes too long. */
  async #drain(handlersEnded?: Promise<unknown>): Promise<void> {
    await drainBackground(this.#clock, handlersEnded, { finish: () => this.idle(), close: () => this.close() });
  }

  async #run(): Promise<void> {
    const release = holdProcess(this.#clock);
    const end = this.#work.start?.(this.#closing.signal);
    this.#table.listeners.add(this.wake);
    while (!this.#closing.signal.aborted) {
      const idlers = this.#idlers.splice(0);
      let pauseMs = this.#pollMs;
      const isIdle = await this.#watch(this.#look()).catch((error: unknown) => {
        pauseMs = this.#failed(error);
        return false;
      });
      if (isIdle) for (const resolve of idlers) resolve();
      else this.#idlers.push(...idlers);
      await this.#pause.wait(pauseMs, this.#closing.signal);
    }
    this.#table.listeners.delete(this.wake);
    while (this.#groups.size > 0) await this.#pause.wait(this.#pollMs);
    await this.#watch(this.#leases.release()).catch(this.#report);
    await end?.();
    for (const resolve of this.#idlers) resolve();
    release();
  }

  /** Waits for the database, and reports each `ttlMs` without an answer. A relay that closes then gives up. */
  async #watch<Result>(call: Promise<Result>): Promise<Result> {
    const limit = { clock: this.#clock, timeoutMs: this.#ttlMs };
    const answer = call.then((result) => ({ result }));
    for (;;) {
      const answered = await waitAtMost(limit, answer);
      if (answered !== undefined) return answered.result;
      const error = new TimeoutError(`a statement on ${this.#table.name} or ${this.#table.leases}`, this.#ttlMs);
      if (this.#closing.signal.aborted) throw error;
      this.#report(error);
    }
  }

  /** Reads messages if there is room for them. @returns whether there is nothing to do */
  async #look(): Promise<boolean> {
    await this.#leases.renew((range) => Array.from(this.#groups.keys()).some((key) => rangeOf(key) === range));
    // Retries that have waited for long are read again: others may have failed less often, or an operator has dropped them.
    if (this.#clock.now() >= this.#retriesReadAt + this.#pollMs)
      for (const { key } of this.#lanes.takeSuspects()) this.#groups.delete(key);
    const { room } = this.#lanes;
    this.#hasMore = true;
    if (!room.fresh && !room.retries) return false;
    if (!room.fresh && this.#clock.now() < this.#retriesReadAt + this.#pollMs) return false;
    if (room.retries) this.#retriesReadAt = this.#clock.now();
    const read = ++this.#reads;
    const busy = [...this.#groups.keys()];
    const { fresh, retries } = await this.#table.take(this.#leases.open, [...busy, ...this.#stuck], BATCH_SIZE, room);
    this.#hasMore = !room.fresh || fresh.length === BATCH_SIZE;
    if (fresh.length === BATCH_SIZE) this.wake();
    for (const message of fresh) this.#enqueue(message, read, false);
    for (const message of retries) this.#enqueue(message, read, true);
    this.#start();
    return fresh.length + retries.length + busy.length === 0;
  }

  #enqueue(message: StoredMessage, read: number, isSuspect: boolean): void {
    const key = this.#table.groupOf(message);
    const group = this.#groups.get(key) ?? { key, messages: [], read, isSuspect };
    if (group.messages.push(message) > 1) return;
    this.#groups.set(key, group);
    this.#lanes.add(group);
  }

  #start(): void {
    for (let group = this.#lanes.next(); group !== undefined; group = this.#lanes.next()) void this.#takeTurn(group);
  }

  /** Sends the messages of a group. One that takes long lets others have its place, and queues again. */
  async #takeTurn(group: Group): Promise<void> {
    const { key, messages, read } = group;
    const finished: Promise<void>[] = [];
    const until = this.#clock.now() + TURN_MS;
    do {
      const message = messages.shift()!;
      const maySend = !this.#closing.signal.aborted && this.#leases.has(rangeOf(key));
      if (maySend && (await this.#send(message, group))) finished.push(this.#finished.add(message));
      else messages.length = 0;
    } while (messages.length > 0 && (this.#clock.now() < until || !this.#lanes.isCrowded));
    await Promise.all(finished);
    this.#lanes.end(group);
    if (messages.length > 0) this.#lanes.add({ ...group, isSuspect: false });
    else this.#groups.delete(key);
    this.#start();
    const mayHaveMissed = this.#hasMore || group.isSuspect || this.#reads > read || this.#idlers.length > 0;
    if (mayHaveMissed || this.#closing.signal.aborted) this.wake();
  }

  /** @returns whether the next message of its key may follow */
  async #send(message: StoredMessage, group: Group): Promise<boolean> {
    let receiver: string | undefined;
    const attempt = new Attempt();
    try {
      receiver = this.#work.receiverOf?.(message);
      if (receiver !== undefined && this.#silent.has(receiver) && !this.#lanes.suspect(group)) {
        await this.#write(() => this.#table.setAside(message, this.#timeoutMs));
        return false;
      }
      await this.#call(message, group.key, attempt);
      this.#note(receiver, false);
      return true;
    } catch (error) {
      this.#note(receiver, attempt.reason !== undefined);
      await this.#write(() => this.#work.fail(message, error));
      return false;
    }
  }

  /** A stuck send fails at once, so that operators see it. Its key is not read again until the send returns or is abandoned. */
  #call(message: StoredMessage, key: string, attempt: Attempt): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const terms = {
        what: `the send function for the message ${message.id}`,
        holdMs: this.#holdMs,
        holdUntil: this.#closing.signal,
        onStuck: () => {
          this.#stuck.add(key);
          reject(attempt.reason);
        },
      };
      this.#runner
        .run(terms, ({ signal }) => this.#work.send(message, signal), attempt)
        .finally(() => this.#stuck.delete(key))
        .then(resolve, reject);
    });
  }

  #note(receiver: string | undefined, isSilent: boolean): void {
    if (receiver === undefined) return;
    this.#silent.delete(receiver);
    if (isSilent) this.#silent.add(receiver);
    if (this.#silent.size > MAX_SILENT) this.#silent.delete(this.#silent.values().next().value!);
  }

  /** Writes something, again until it succeeds or the relay closes: then messages are sent once more. */
  async #write(write: () => Promise<void>): Promise<void> {
    const { signal } = this.#closing;
    do {
      try {
        return await this.#watch(write());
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
