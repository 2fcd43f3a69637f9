/**
 * The background loop that sends stored messages. It leases ranges of keys, reads their due messages, and sends each
 * key's messages as a group. A group is suspect if it is likely to fail, for example because it is a retry; suspect
 * groups get only part of the concurrency.
 */
import type { Clock } from '../../../core/clock.ts';
import { TimeoutError } from '../../../core/errors.ts';
import { checkNumber } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { type Report, type ReportOptions, Reporter } from '../../../core/report.ts';
import { Batch } from '../../../core/waiting/batch.ts';
import {
  backOffMs,
  holdProcess,
  sleepInBackground,
  waitAtMost,
  WakeablePause,
  observeLease,
  Lifetime,
} from '../../../core/waiting/index.ts';
import { Attempt, checkMaxStuck, Runner } from '../../../core/waiting/runner.ts';
import { StoreCalls } from '../../../core/waiting/store-calls.ts';
import { addWork, drainBackground } from '../../../core/waiting/work.ts';
import { outsideTrace } from '../../../host/requests/traced.ts';
import type { MessageTable, StoredMessage } from './message-table.ts';
import { randomId } from './message.ts';
import { RangeLeases, rangeOf } from './range-leases.ts';
import { ReceiverTracker } from './receivers.ts';
import { SendScheduler, type MessageGroup } from './send-scheduler.ts';
import type { TargetGuard } from './target.ts';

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

/** A relay's current activity, and its counters since it started. */
export interface RelayStatus {
  readonly state: 'sending' | 'draining' | 'closed';
  readonly sent: number;
  /** The number of attempts that failed. `failing()` of the outbox lists the messages that still wait for a retry. */
  readonly failures: number;
  /**
   * Why the relay cannot read or write its table, and why the latest send failed. Each clears when the next such call
   * succeeds. Empty when all is well, and after `close`.
   */
  readonly problems: readonly string[];
}

/** What a {@link Relay} does with messages. */
export interface RelayWork {
  /** Rejects if the message must be sent again later. */
  send(message: StoredMessage, signal: AbortSignal): Promise<void>;
  /** Whether the messages of a key must not overtake each other. @defaultValue false */
  readonly keepsOrder?: boolean;
  /** Identifies a message's receiver, if known. */
  readonly receiverOf?: ((message: StoredMessage) => string) | undefined;
  /**
   * Returns the key of a message's lane in fair queuing, such as its host. The lane must be a prefix of the stored
   * text, so that an SQL query can skip the lane. Only for tables whose messages are unordered.
   */
  readonly laneOf?: (message: StoredMessage) => string;
  /** Records that messages were sent. */
  finish(messages: readonly StoredMessage[]): Promise<void>;
  /** Records a failure, and schedules the retry. */
  fail(message: StoredMessage, error: unknown): Promise<void>;
  /** Prevents relays with different targets from sharing a table. */
  readonly rivals?: TargetGuard;
  /**
   * Called when the relay starts. The signal aborts when it begins to close, and the returned function is called when
   * it has stopped.
   */
  readonly start?: (closing: AbortSignal) => (() => Promise<void>) | undefined;
}

/** The source of a problem. A write is identified by its function. */
type Activity = 'poll' | 'send' | (() => Promise<void>);

/** How many messages are read, and deleted, at once. */
const BATCH_SIZE = 100;

/** The maximum number of queued messages in memory across all lanes. It also caps the number of lanes served fairly. */
const MAX_READ_AHEAD = 1000;

/**
 * Throttles the query for messages of other lanes, which scans the whole backlog. The delay before the next query is
 * `factor` times the duration of the last query, and at least `minMs`.
 */
const LANE_SEARCH_DELAY = { factor: 20, minMs: 100 };

/** How long a key keeps its slot while other keys wait, in milliseconds. */
const TIME_SLICE_MS = 1000;

/**
 * Sends the messages of a table in the background: those of one key in order, each at least once. Relays of several
 * processes divide the keys among them. Busy keys take turns, and a relay keeps at most 100 messages in memory per
 * active key. Beyond twice `concurrency` busy keys, further keys wait behind the older messages.
 *
 * Each poll reads the keys of all failing messages. In PostgreSQL, they must fit into one `jsonb` value (256 MB). In
 * SQLite, a process that freezes while it writes blocks all other writers.
 *
 * Clock skew between processes shifts retry delays, but does not affect leases. A forward jump of a clock counts only
 * once it has lasted 5 s.
 */
export class Relay implements AsyncDisposable {
  readonly #table: MessageTable;
  readonly #work: RelayWork;
  readonly #clock: Clock;
  readonly #leases: RangeLeases;
  readonly #maxStuckMs: number;
  readonly #ttlMs: number;
  readonly #pollMs: number;
  readonly #report: Report;
  readonly #finishBatch: Batch<StoredMessage>;
  readonly #groups = new Map<string, MessageGroup>();
  readonly #scheduler: SendScheduler;
  readonly #runner: Runner;
  /** The keys whose last send has timed out but not returned. */
  readonly #stuckKeys = new Set<string>();
  readonly #receivers: ReceiverTracker;
  #retriesReadAt = -Infinity;
  /** When to query next for the messages of other lanes; see `LANE_SEARCH_DELAY`. */
  #nextSearchAt = -Infinity;
  #readCount = 0;
  /** Whether there may be more messages than were read. */
  #hasMore = true;
  readonly #wakeUp: WakeablePause;
  readonly #lifetime = new Lifetime('the relay');
  readonly #databaseCalls: StoreCalls;
  #idleWaiters: (() => void)[] = [];
  readonly #end: Promise<void>;
  #hasEnded = false;
  readonly #counts = { sent: 0, failures: 0 };
  /** The latest failure of polls, of sends, and of each write that is being retried. */
  readonly #problems = new Map<Activity, string>();

  /** @throws InvalidOptionError */
  constructor(table: MessageTable, work: RelayWork, options: RelayOptions & { readonly maxStuckMs?: number }) {
    const { concurrency = 16, timeoutMs = 30_000, pollMs = 1000, ttlMs = 10_000 } = options;
    const { clock } = table.database;
    this.#table = table;
    this.#work = work;
    this.#clock = clock;
    this.#scheduler = new SendScheduler(checkNumber('concurrency', concurrency, { min: 1, max: 1000 }));
    checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false });
    this.#receivers = new ReceiverTracker(concurrency, timeoutMs);
    this.#maxStuckMs = work.keepsOrder === true ? checkMaxStuck(options.maxStuckMs, timeoutMs) : 0;
    this.#ttlMs = checkNumber('ttlMs', ttlMs, { min: 10, max: 1e9 });
    this.#pollMs = Math.min(checkNumber('pollMs', pollMs, { min: 1, max: 1e9 }), ttlMs / 3);
    this.#wakeUp = new WakeablePause(clock);
    const reporter = new Reporter({ ...options, clock });
    this.#report = reporter.failures(`the relay of ${table.name} cannot continue`);
    const createTimeoutError = (_: string, cause: unknown): Error => new TimeoutError('the call', timeoutMs, { cause });
    const name = `the relay of ${table.name}`;
    this.#databaseCalls = new StoreCalls(clock, name);
    this.#runner = new Runner({
      name,
      clock,
      timeoutMs,
      createTimeoutError,
      report: this.#report,
    });
    const owner = `relay ${randomId()}${work.rivals?.suffix ?? ''}`;
    // Others see the last renewal, its expiry and then each other's handovers only at their own renewals.
    observeLease(clock, 2 * ttlMs + 3 * this.#pollMs, () => !this.#hasEnded);
    this.#leases = new RangeLeases(table, owner, ttlMs, {
      pollMs: this.#pollMs,
      onLost: (lost) =>
        reporter.warn(
          'relay-lost',
          `${lost} of ${table.name} has not renewed its leases for ${ttlMs} ms; other relays take over its keys`,
        ),
      objection: (relays, hasJoined) => work.rivals?.objection(relays, hasJoined),
    });
    this.#finishBatch = new Batch(BATCH_SIZE, (messages) => this.#write(() => work.finish(messages)));
    const isBusy = (): boolean => !this.#lifetime.isClosed && this.#groups.size > 0;
    this.#end = outsideTrace(() => this.#run()).finally(
      addWork({ kind: 'background', isBusy, drain: (ended) => this.#drain(ended) }),
    );
  }

  /** Checks for messages now. Call it when you learn of new messages another way, such as PostgreSQL's LISTEN. */
  readonly wake = (): void => this.#wakeUp.wake();

  /** Returns the relay's current activity and counters. This makes no request. */
  status(): RelayStatus {
    if (this.#hasEnded) return { state: 'closed', ...this.#counts, problems: [] };
    const state = this.#lifetime.isClosed ? 'draining' : 'sending';
    return { state, ...this.#counts, problems: [...new Set(this.#problems.values())] };
  }

  /**
   * Resolves when no message is left that this relay could send now. Those that failed, and wait to be sent again, do
   * not count.
   */
  idle(): Promise<void> {
    if (this.#lifetime.isClosed) return this.#end;
    return new Promise((resolve) => {
      this.#idleWaiters.push(resolve);
      this.wake();
    });
  }

  /**
   * Stops sending, waits for sends in progress, and lets other relays take over at once. Gives up on a database that
   * is silent for 9 s.
   */
  close(): Promise<void> {
    return this.#lifetime.close(() => {
      void this.#databaseCalls.close();
      return this.#end;
    });
  }

  /** Closes the relay, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Sends the remaining messages on shutdown, including those that the last handlers add. Closes the relay only if that
   * takes too long.
   */
  async #drain(handlersEnded?: Promise<unknown>): Promise<void> {
    await drainBackground(this.#clock, handlersEnded, { finish: () => this.idle(), close: () => this.close() });
  }

  async #run(): Promise<void> {
    const release = holdProcess(this.#clock);
    const end = this.#work.start?.(this.#lifetime.signal);
    this.#table.listeners.add(this.wake);
    while (!this.#lifetime.isClosed) {
      const idleWaiters = this.#idleWaiters.splice(0);
      let delayMs = this.#pollMs;
      const isIdle = await this.#awaitDatabase('poll', this.#poll()).catch((error: unknown) => {
        delayMs = this.#reportFailure('poll', error);
        return false;
      });
      if (isIdle) for (const resolve of idleWaiters) resolve();
      else this.#idleWaiters.push(...idleWaiters);
      await this.#wakeUp.wait(delayMs, this.#lifetime.signal);
    }
    this.#table.listeners.delete(this.wake);
    const report = (error: unknown): void => this.#reportProblem('poll', error);
    while (this.#groups.size > 0) {
      await this.#wakeUp.wait(this.#pollMs);
      // Keep renewing the leases while closing, or another relay could overtake the sends in progress.
      if (this.#groups.size > 0) await this.#awaitDatabase('poll', this.#renew()).catch(report);
    }
    await this.#awaitDatabase('poll', this.#leases.release()).catch(report);
    await end?.();
    this.#hasEnded = true;
    for (const resolve of this.#idleWaiters) resolve();
    release();
  }

  /**
   * Awaits a database call, and reports a timeout after every `ttlMs` without a response. A closing relay throws
   * instead.
   */
  async #awaitDatabase<Result>(activity: Activity, call: Promise<Result>): Promise<Result> {
    const limit = { clock: this.#clock, timeoutMs: this.#ttlMs };
    const answer = this.#databaseCalls.track(call).then((result) => ({ result }));
    for (;;) {
      const answered = await waitAtMost(limit, answer);
      if (answered !== undefined) {
        this.#problems.delete(activity);
        return answered.result;
      }
      const error = new TimeoutError(`a statement on ${this.#table.name} or ${this.#table.leases}`, this.#ttlMs);
      if (this.#lifetime.isClosed) throw error;
      this.#reportProblem(activity, error);
    }
  }

  #renew(): Promise<void> {
    return this.#leases.renew((range) => Array.from(this.#groups.keys()).some((key) => rangeOf(key) === range));
  }

  /** Reads more messages if the queues have capacity. @returns whether the relay is idle */
  async #poll(): Promise<boolean> {
    await this.#renew();
    const backlogMayHideLanes = this.#work.laneOf !== undefined && !this.#scheduler.capacity.fresh;
    if (backlogMayHideLanes && this.#clock.now() >= this.#nextSearchAt) await this.#readAhead();
    // Reload retries that have been queued for long: other messages may have fewer failures, or an operator may have
    // dropped them.
    if (this.#clock.now() >= this.#retriesReadAt + this.#pollMs)
      for (const { key } of this.#scheduler.takeSuspects()) this.#groups.delete(key);
    const { capacity } = this.#scheduler;
    this.#hasMore = true;
    if (!capacity.fresh && !capacity.retries) return false;
    if (!capacity.fresh && this.#clock.now() < this.#retriesReadAt + this.#pollMs) return false;
    if (capacity.retries) this.#retriesReadAt = this.#clock.now();
    const readNumber = ++this.#readCount;
    const busy = [...this.#groups.keys()];
    const { fresh, retries } = await this.#table.take(
      this.#leases.open,
      [...busy, ...this.#stuckKeys],
      BATCH_SIZE,
      capacity,
    );
    this.#hasMore = !capacity.fresh || fresh.length === BATCH_SIZE;
    if (fresh.length === BATCH_SIZE) this.wake();
    for (const message of fresh) this.#enqueue(message, readNumber, { isSuspect: false });
    for (const message of retries) this.#enqueue(message, readNumber, { isSuspect: true });
    this.#startQueuedGroups();
    if (this.#work.laneOf !== undefined && retries.length === BATCH_SIZE) {
      const suspects = [...this.#groups.values()].filter(({ isSuspect }) => isSuspect);
      await this.#readOtherLanes(new Set(suspects.map(({ lane }) => lane!)), { retries: true });
    }
    return fresh.length + retries.length + busy.length === 0;
  }

  /** While the queue is full, reads the messages of lanes that wait behind the backlog in the table. */
  async #readAhead(): Promise<void> {
    const [lanes, ranges] = [this.#scheduler.waitingLanes, this.#leases.open];
    // Drop queued messages beyond each lane's share of memory. Also drop those in ranges that are moving to another
    // relay, because they would delay the handover.
    const surplus = this.#scheduler.takeHealthy(
      ({ key }, position) => position >= MAX_READ_AHEAD / lanes.length || !ranges.includes(rangeOf(key)),
    );
    for (const { key } of surplus) this.#groups.delete(key);
    const startedAt = this.#clock.now();
    const count = lanes.length < MAX_READ_AHEAD ? await this.#readOtherLanes(new Set(lanes), { retries: false }) : 0;
    if (count === BATCH_SIZE) return this.wake();
    const now = this.#clock.now();
    const searchDelayMs = Math.max(LANE_SEARCH_DELAY.factor * (now - startedAt), LANE_SEARCH_DELAY.minMs);
    this.#nextSearchAt = now + Math.min(searchDelayMs, this.#ttlMs);
  }

  /** Queues a batch of first attempts or of retries from outside `lanes`. @returns the number of messages */
  async #readOtherLanes(lanes: ReadonlySet<string>, { retries }: { readonly retries: boolean }): Promise<number> {
    const busy = [...this.#groups.values()].filter(({ lane }) => !lanes.has(lane!)).map(({ key }) => key);
    const wanted = { fresh: !retries, retries };
    const batch = await this.#table.take(this.#leases.open, [...busy, ...this.#stuckKeys], BATCH_SIZE, wanted, [
      ...lanes,
    ]);
    // Filter again, because the SQL prefix match may fail in a database with a different character set. That would
    // queue messages twice.
    const messages = [...batch.fresh, ...batch.retries].filter((message) => !lanes.has(this.#work.laneOf!(message)));
    for (const message of messages) this.#enqueue(message, this.#readCount, { isSuspect: retries });
    this.#startQueuedGroups();
    return messages.length;
  }

  #enqueue(message: StoredMessage, readNumber: number, { isSuspect }: { readonly isSuspect: boolean }): void {
    const key = this.#table.groupOf(message);
    const lane = this.#work.laneOf?.(message);
    const group = this.#groups.get(key) ?? { key, lane, messages: [], read: readNumber, isSuspect };
    if (group.messages.push(message) > 1) return;
    this.#groups.set(key, group);
    this.#scheduler.add(group);
  }

  #startQueuedGroups(): void {
    for (let group = this.#scheduler.next(); group !== undefined; group = this.#scheduler.next())
      void this.#sendGroup(group);
  }

  /** Sends a group's messages. After `TIME_SLICE_MS`, the group yields its slot to waiting groups and is requeued. */
  async #sendGroup(group: MessageGroup): Promise<void> {
    const { key, messages, read: readNumber } = group;
    const finished: Promise<void>[] = [];
    const startedAt = this.#clock.now();
    const until = startedAt + TIME_SLICE_MS;
    do {
      const message = messages.shift()!;
      const maySend = !this.#lifetime.isClosed && this.#leases.has(rangeOf(key));
      if (maySend && (await this.#send(message, group))) finished.push(this.#finishBatch.add(message));
      else messages.length = 0;
    } while (messages.length > 0 && (this.#clock.now() < until || !this.#scheduler.hasHealthyBacklog));
    await Promise.all(finished);
    this.#scheduler.end(group, this.#clock.now() - startedAt);
    if (messages.length > 0) this.#scheduler.add({ ...group, isSuspect: false });
    else this.#groups.delete(key);
    this.#startQueuedGroups();
    const mayHaveMissed =
      this.#hasMore || group.isSuspect || this.#readCount > readNumber || this.#idleWaiters.length > 0;
    if (mayHaveMissed || this.#lifetime.isClosed) this.wake();
  }

  /** Sends one message, or reschedules it. Returns whether it was sent, so that the next of its key may follow. */
  async #send(message: StoredMessage, group: MessageGroup): Promise<boolean> {
    try {
      const receiver = this.#work.receiverOf?.(message);
      const delayMs =
        receiver === undefined ? 0 : this.#receivers.delayMs(receiver, () => this.#scheduler.markSuspect(group));
      if (delayMs > 0) await this.#write(() => this.#table.setAside(message, delayMs));
      else {
        await this.#call(message, group.key, receiver);
        this.#counts.sent++;
        this.#problems.delete('send');
      }
      // Wake up when the delayed message is due. The receiver's slots would otherwise stay idle until the next poll.
      if (delayMs > 0 && delayMs < this.#pollMs)
        void sleepInBackground(this.#clock, Math.ceil(delayMs), this.#lifetime.signal).then(this.wake);
      return delayMs === 0;
    } catch (error) {
      this.#counts.failures++;
      this.#problems.set('send', `the message ${message.id}: ${reasonOf(error)}`);
      await this.#write(() => this.#work.fail(message, error));
      return false;
    }
  }

  /**
   * Calls the send function with a timeout. A call that ignores the timeout is recorded as failed at once, so that
   * operators see it. To preserve order, its key stays blocked until the call returns or is abandoned.
   */
  #call(message: StoredMessage, key: string, receiver: string | undefined): Promise<unknown> {
    const attempt = new Attempt();
    const startedAt = this.#clock.now();
    if (receiver !== undefined) this.#receivers.begin(receiver);
    return new Promise((resolve, reject) => {
      const runOptions = {
        what: `the send function for the message ${message.id}`,
        stuckWaitMs: this.#maxStuckMs,
        holdUntil: this.#lifetime.signal,
        onStuck: () => {
          this.#stuckKeys.add(key);
          reject(attempt.reason);
        },
      };
      this.#runner
        .run(runOptions, ({ signal }) => this.#work.send(message, signal), attempt)
        .finally(() => this.#stuckKeys.delete(key))
        .then(resolve, reject);
    }).finally(() => {
      if (receiver === undefined) return;
      this.#receivers.end(receiver, {
        tookMs: this.#clock.now() - startedAt,
        hasTimedOut: attempt.reason !== undefined,
      });
    });
  }

  /** Retries a write until it succeeds or the relay closes. If it never succeeds, the messages are resent later. */
  async #write(write: () => Promise<void>): Promise<void> {
    const { signal } = this.#lifetime;
    do {
      try {
        return await this.#awaitDatabase(write, write());
      } catch (error) {
        await sleepInBackground(this.#clock, this.#reportFailure(write, error), signal);
      }
    } while (!signal.aborted);
  }

  /** Reports a database error. @returns the backoff, which is at most `pollMs` so that the leases do not expire */
  #reportFailure(activity: Activity, error: unknown): number {
    this.#reportProblem(activity, error);
    return backOffMs({ backoffMs: this.#pollMs, maxBackoffMs: this.#pollMs }, 1);
  }

  #reportProblem(activity: Activity, error: unknown): void {
    this.#problems.set(activity, reasonOf(error));
    this.#report(error);
  }
}
