import { checkHandler } from '../../../core/callback-results.ts';
import type { Clock } from '../../../core/clock.ts';
import { ClosedError, isQuorateError, MalformedError, QuorateError } from '../../../core/errors.ts';
import { asInterruption } from '../../../core/interruption.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { type LogOptions, type Report, Reporter } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import {
  backOffMs,
  holdProcess,
  linkAbort,
  sleepInBackground,
  withTimeout,
  Lifetime,
} from '../../../core/waiting/index.ts';
import { KeyedMutex } from '../../../core/waiting/keyed-mutex.ts';
import { decideRetry } from '../../../core/waiting/retry-decision.ts';
import { drain, Runner } from '../../../core/waiting/runner.ts';
import { addWork } from '../../../core/waiting/work.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { checkName } from '../../../engines/sql/table.ts';
import type { Inbox } from '../messages/inbox.ts';
import type { AmqpMessage, ConnectAmqp } from './amqp.ts';
import { Publisher } from './publisher.ts';
import { checkAmqpName, KEY_HEADER, AmqpSession, RECONNECT_BACKOFF } from './session.ts';

/** A message from RabbitMQ. */
export interface RabbitMqMessage<Body = unknown> {
  /** The message's `messageId` property. */
  readonly id: string;
  /** The message's key in the outbox, from the header `quorate-key`; `null` if that header is missing. */
  readonly key: string | null;
  /** The message's content, parsed as JSON. */
  readonly body: Body;
  /** The number of this attempt, from 1. The count restarts when the broker delivers the message again. */
  readonly attempt: number;
}

/**
 * Handles a message in the transaction of the inbox. The handler may run again after a rollback. Its signal aborts when
 * the handler's work will be rolled back.
 */
export type RabbitMqHandler<Body = unknown> = (
  message: RabbitMqMessage<Body>,
  delivery: { readonly query: Query; readonly signal: AbortSignal },
) => unknown;

/** The message that a failure belongs to. */
export interface FailedDelivery {
  /** The message's id; `null` if the message has no id. */
  readonly id: string | null;
  readonly attempt: number;
  /** Whether the consumer gives up on the message with this failure, and treats it as `deadLetters` says. */
  readonly isDead: boolean;
  /** The raw content of the message. It is never logged. */
  readonly content: Uint8Array;
}

/** Options of {@link consumeRabbitMq}. */
export interface RabbitMqConsumerOptions extends LogOptions {
  /** The name of the queue to consume. Declare it yourself, and also its dead letter queue, `QUEUE.dead`. */
  readonly queue: string;
  /**
   * What happens to a message that cannot be handled.
   *
   * - `'queue'`: the consumer publishes it to the queue `QUEUE.dead`, and acknowledges it once the broker has confirmed
   *   that. Until then, it holds the message and later messages of its key, reports the error, and retries.
   * - `'reject'`: the consumer rejects it. The broker passes it to the queue's dead letter exchange, **or drops it** if
   *   the queue has none.
   *
   * @defaultValue `'queue'`
   */
  readonly deadLetters?: 'queue' | 'reject';
  /** The inbox that remembers the ids of handled messages. It must be in the database to which the handler writes. */
  readonly inbox: Inbox;
  /** The consumer's name in the inbox. @defaultValue the value of the option `queue` */
  readonly consumer?: string;
  /**
   * How many messages this process holds at once, including those that wait for a retry. Up to 65,535.
   *
   * @defaultValue 32
   */
  readonly prefetch?: number;
  /**
   * How many times the handler may fail before a message becomes a dead letter and the next message of its key
   * proceeds. May be `Infinity`.
   *
   * @defaultValue 10
   */
  readonly maxAttempts?: number;
  /**
   * The initial backoff between attempts, in milliseconds. It doubles with each further attempt.
   *
   * @defaultValue 1000
   */
  readonly backoffMs?: number;
  /** The maximum backoff between attempts, in milliseconds. @defaultValue 60,000, or `backoffMs` if that is more */
  readonly maxBackoffMs?: number;
  /** How long `close` waits for handlers, in milliseconds. @defaultValue 8000 */
  readonly drainMs?: number;
  /**
   * Called with the message for each failed attempt, and without one for errors of the connection.
   *
   * @defaultValue none: errors go to `log`
   */
  readonly onError?: ((error: unknown, failed?: FailedDelivery) => void) | undefined;
  /** The clock for backoff and timeouts. @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** A RabbitMQ consumer's current activity, and its counters since it started. */
export interface RabbitMqConsumerStatus {
  /** `connecting` until the consumer has subscribed, and again after it has lost its subscription. */
  readonly state: 'connecting' | 'consuming' | 'draining' | 'closed';
  /** The number of messages that were handled, including duplicates that the inbox skipped. */
  readonly handled: number;
  /** The number of attempts that failed and led to a retry. */
  readonly retried: number;
  /** The number of messages that were moved to the dead letter queue, or rejected. */
  readonly dead: number;
  /**
   * Why the consumer is not subscribed, and the last error of each message that it is retrying. The error of a dead
   * letter stays until the next message is handled. Empty when all is well, and after `close`.
   */
  readonly problems: readonly string[];
}

/** The state behind `status()`, which outlives each subscription. */
interface ConsumerActivity {
  isSubscribed: boolean;
  readonly counts: { handled: number; retried: number; dead: number };
  readonly problems: Map<'connection' | 'dead' | AmqpMessage, string>;
}

/**
 * A consumer of a RabbitMQ queue. It continues after each failure until it is closed, and keeps the process alive. Made
 * by {@link consumeRabbitMq}.
 */
export interface RabbitMqConsumer extends AsyncDisposable {
  /**
   * Stops handling new messages, waits up to `drainMs` for handlers, and disconnects. Unfinished messages return to the
   * queue. If the queue has `x-single-active-consumer`, a standby consumer then continues in order. Closing twice is
   * harmless.
   */
  close(): Promise<void>;
}

/** What `consumeRabbitMq` returns: a {@link RabbitMqConsumer} that also tells its status. */
export interface RunningRabbitMqConsumer extends RabbitMqConsumer {
  /** Returns the consumer's current activity and counters. This makes no request. */
  status(): RabbitMqConsumerStatus;
}

/** How long it may take to connect, to subscribe, and to publish a dead letter, in milliseconds. */
const TIMEOUT_MS = 10_000;

/**
 * Handles each message of a queue once, by its id, and acknowledges it after the commit. In one process, messages with
 * the same key are handled in order.
 *
 * @throws InvalidOptionError
 */
export function consumeRabbitMq<Body = unknown>(
  connect: ConnectAmqp,
  options: RabbitMqConsumerOptions,
  handler: RabbitMqHandler<Body>,
): RunningRabbitMqConsumer {
  const settings = resolveSettings(options, checkHandler('handler', handler) as RabbitMqHandler);
  const lifetime = new Lifetime('the RabbitMQ consumer');
  let current: Subscription | undefined;
  let hasEnded = false;
  const activity: ConsumerActivity = {
    isSubscribed: false,
    counts: { handled: 0, retried: 0, dead: 0 },
    problems: new Map(),
  };
  const ended = consume(connect, settings, activity, lifetime.signal, (subscription) => (current = subscription))
    .finally(() => (hasEnded = true))
    .finally(holdProcess(settings.clock))
    .finally(addWork({ kind: 'handlers', isBusy: () => current?.isBusy === true, drain: () => close() }));
  const close = (): Promise<void> => lifetime.close(() => ended);
  const status = (): RabbitMqConsumerStatus => {
    const { isSubscribed, counts, problems } = activity;
    if (hasEnded) return { state: 'closed', ...counts, problems: [] };
    const state = lifetime.isClosed ? 'draining' : isSubscribed ? 'consuming' : 'connecting';
    return { state, ...counts, problems: [...problems.values()] };
  };
  return { status, close, [Symbol.asyncDispose]: close };
}

/** The validated options, with defaults. */
interface ConsumerSettings extends Required<Omit<RabbitMqConsumerOptions, 'onError' | 'log'>> {
  readonly handler: RabbitMqHandler;
  readonly report: Report;
  readonly reportMessage: Report<[FailedDelivery]>;
}

function resolveSettings(options: RabbitMqConsumerOptions, handler: RabbitMqHandler): ConsumerSettings {
  const { queue, inbox, consumer = queue } = options;
  const keys = 'queue deadLetters inbox consumer prefetch maxAttempts backoffMs maxBackoffMs drainMs onError log clock';
  checkOptionKeys('consumeRabbitMq', options, keys);
  const { prefetch = 32, maxAttempts = 10, backoffMs = 1000, drainMs = 8000, clock = systemClock } = options;
  const { maxBackoffMs = Math.max(60_000, backoffMs), deadLetters = 'queue' } = options;
  const reporter = new Reporter<[FailedDelivery?]>(options);
  const fieldsOf = (failed?: FailedDelivery) => ({ id: failed?.id, attempt: failed?.attempt, isDead: failed?.isDead });
  return {
    ...{ inbox, handler, clock, deadLetters },
    queue: checkAmqpName('queue', queue),
    consumer: checkName('consumer', consumer),
    prefetch: checkNumber('prefetch', prefetch, { min: 1, max: 65_535 }),
    maxAttempts: maxAttempts === Infinity ? Infinity : checkNumber('maxAttempts', maxAttempts, { min: 1 }),
    backoffMs: checkNumber('backoffMs', backoffMs, { min: 1, integer: false }),
    maxBackoffMs: checkNumber('maxBackoffMs', maxBackoffMs, { min: 1, integer: false }),
    drainMs: checkNumber('drainMs', drainMs, { min: 0, max: Infinity, integer: false }),
    report: reporter.failures(`a consumer of the RabbitMQ queue ${queue} is reconnecting`),
    reportMessage: reporter.failures(`a message of the RabbitMQ queue ${queue} failed`, fieldsOf),
  };
}

/** Subscribes to the queue, and resubscribes after each failure. */
async function consume(
  connect: ConnectAmqp,
  settings: ConsumerSettings,
  activity: ConsumerActivity,
  closing: AbortSignal,
  onSubscribed: (subscription: Subscription) => void,
): Promise<void> {
  // Dead letters get their own connection. The broker closes a channel that may not publish, and blocks a publishing
  // connection when it is short of memory. Either would stop the subscription.
  const publisher = new Publisher(connect, settings.clock, TIMEOUT_MS);
  for (let failures = 1; !closing.aborted; failures++) {
    let subscription: Subscription | undefined;
    try {
      subscription = new Subscription(
        await AmqpSession.open(connect, settings.clock, TIMEOUT_MS, closing),
        publisher,
        settings,
        activity,
        closing,
      );
      onSubscribed(subscription);
      await subscription.begin();
      failures = 1;
      activity.isSubscribed = true;
      activity.problems.delete('connection');
      await subscription.untilStopped();
    } catch (error) {
      activity.isSubscribed = false;
      if (!closing.aborted) {
        activity.problems.set('connection', reasonOf(error));
        settings.report(error);
      }
    }
    await subscription?.end();
    await sleepInBackground(settings.clock, backOffMs(RECONNECT_BACKOFF, failures), closing);
  }
  await publisher.close();
}

type ParsedMessage = Omit<RabbitMqMessage, 'attempt'> & { readonly traceparent: string | undefined };

/**
 * Consumes the messages of one channel. Delivery tags are valid only on their channel, so a message can only be
 * acknowledged here.
 */
class Subscription {
  readonly #session: AmqpSession;
  readonly #publisher: Publisher;
  readonly #settings: ConsumerSettings;
  readonly #activity: ConsumerActivity;
  /** Aborts when no more attempts may begin. */
  readonly #stopping = new AbortController();
  /** Aborts when running attempts must no longer commit. */
  readonly #commitsForbidden = new AbortController();
  /** Aborts when `drainMs` has elapsed during a shutdown. */
  readonly #drainTimedOut = new AbortController();
  readonly #runner: Runner;
  readonly #unlink: readonly (() => void)[];
  /** Serializes the messages of each key; a message without a key waits for no other. `prefetch` bounds the queues. */
  readonly #keyLocks = new KeyedMutex<unknown>('messages of one key', Infinity);
  readonly #unfinished = new Set<Promise<unknown>>();

  constructor(
    session: AmqpSession,
    publisher: Publisher,
    settings: ConsumerSettings,
    activity: ConsumerActivity,
    closing: AbortSignal,
  ) {
    this.#activity = activity;
    this.#session = session;
    this.#publisher = publisher;
    this.#settings = settings;
    this.#runner = new Runner({ ...settings, name: `the handler of the queue ${settings.queue}`, timeoutMs: Infinity });
    this.#unlink = [
      linkAbort(this.#stopping, [closing, session.lost]),
      linkAbort(this.#commitsForbidden, [session.lost, this.#drainTimedOut.signal]),
    ];
  }

  get isBusy(): boolean {
    return this.#unfinished.size > 0;
  }

  async begin(): Promise<void> {
    const { clock, queue, prefetch } = this.#settings;
    const { channel } = this.#session;
    const what = `the subscription to the RabbitMQ queue ${queue}`;
    await withTimeout({ clock, timeoutMs: TIMEOUT_MS, signal: this.#stopping.signal, what }, async () => {
      await channel.prefetch(prefetch);
      await channel.consume(queue, (delivery) => this.#receive(delivery));
    });
  }

  /** @throws the reason why the subscription stopped */
  async untilStopped(): Promise<void> {
    await sleepInBackground(this.#settings.clock, Infinity, this.#stopping.signal);
    this.#stopping.signal.throwIfAborted();
  }

  /**
   * Lets handlers finish, and closes the connection. The broker requeues unacknowledged messages. Cancelling the
   * subscription first would activate a standby consumer, which would overtake the messages prefetched here.
   */
  async end(): Promise<void> {
    const { clock, drainMs } = this.#settings;
    this.#stopping.abort();
    const stop = (): void => this.#drainTimedOut.abort(asInterruption(new ClosedError('the RabbitMQ subscription')));
    await drain(clock, drainMs, Promise.all(this.#unfinished), stop);
    await this.#session.close();
    for (const unlink of this.#unlink) unlink();
  }

  #receive(delivery: AmqpMessage | null): void {
    if (delivery === null) {
      const reason = `RabbitMQ has cancelled the consumer of the queue ${this.#settings.queue}; check whether the queue was deleted`;
      return this.#stopping.abort(new QuorateError('unavailable', reason));
    }
    if (this.#stopping.signal.aborted) return;
    let message: ParsedMessage;
    try {
      message = parseDelivery(delivery);
    } catch (error) {
      return this.#track(delivery, this.#giveUp(delivery, error, 1));
    }
    const handle = (): Promise<void> => this.#handle(delivery, message);
    this.#track(delivery, this.#keyLocks.run(message.key ?? delivery, undefined, handle));
  }

  #track(delivery: AmqpMessage, work: Promise<void>): void {
    const finished: Promise<unknown> = work.then(() => {
      this.#activity.problems.delete(delivery);
      this.#unfinished.delete(finished);
    });
    this.#unfinished.add(finished);
  }

  /**
   * Retries locally instead of requeueing, because the broker would redeliver the message at once, behind later
   * messages of its key.
   */
  async #handle(delivery: AmqpMessage, { traceparent, ...message }: ParsedMessage): Promise<void> {
    const { inbox, consumer, handler, clock, maxAttempts } = this.#settings;
    const { signal } = this.#commitsForbidden;
    const runOptions = {
      what: `the handler of the message ${message.id}`,
      stuckWaitMs: Infinity, // only the end of the subscription aborts a handler, and `drainMs` limits that wait
      signal,
      holdUntil: this.#drainTimedOut.signal,
    };
    for (let attempt = 1, failures = 1; !this.#stopping.signal.aborted; failures++) {
      // Count only attempts that reach the handler, or a database outage would dead-letter every message.
      let hasReachedHandler = false;
      try {
        await inbox.run({ consumer, id: message.id, traceparent }, async (query) => {
          hasReachedHandler = true;
          await this.#runner.run(runOptions, () => handler({ ...message, attempt }, { query, signal }));
          signal.throwIfAborted(); // an aborted handler may have returned early, so do not commit
        });
        this.#activity.counts.handled++;
        this.#activity.problems.delete('dead');
        return this.#settle(() => this.#session.channel.ack(delivery));
      } catch (error) {
        if (signal.aborted) return;
        const uncounted = failures - attempt;
        const verdict = decideRetry(error, failures, { ...this.#settings, maxAttempts: maxAttempts + uncounted });
        if (hasReachedHandler && verdict.isDead) return this.#giveUp(delivery, error, attempt);
        this.#activity.counts.retried++;
        this.#report(delivery, error, { attempt, isDead: false });
        if (hasReachedHandler) attempt++;
        await sleepInBackground(clock, verdict.backoffMs, this.#stopping.signal);
      }
    }
  }

  /** Makes a message a dead letter. If the subscription ends first, the broker delivers the message again. */
  async #giveUp(delivery: AmqpMessage, error: unknown, attempt: number): Promise<void> {
    const { channel } = this.#session;
    const problem = this.#report(delivery, error, { attempt, isDead: true });
    if (this.#settings.deadLetters === 'reject') this.#settle(() => channel.reject(delivery, false));
    else if (await this.#copyToDeadQueue(delivery, attempt)) this.#settle(() => channel.ack(delivery));
    else return;
    this.#activity.counts.dead++;
    this.#activity.problems.set('dead', problem);
  }

  /** Retries until the dead letter queue has the message. @returns `false` if the subscription stops first */
  async #copyToDeadQueue(delivery: AmqpMessage, attempt: number): Promise<boolean> {
    const { queue, clock } = this.#settings;
    const { signal } = this.#commitsForbidden;
    const copy = { exchange: '', routingKey: `${queue}.dead`, ...toDeadLetter(delivery) };
    for (let failures = 1; ; failures++) {
      try {
        await this.#publisher.send(copy, signal);
        return true;
      } catch (cause) {
        if (signal.aborted) return false;
        const problem = `a dead letter stays in ${queue}, because it cannot be moved to ${copy.routingKey}`;
        const remedy = `the consumer needs that queue and write permission on amq.default, or deadLetters: 'reject' if ${queue} has a dead letter exchange`;
        const error = new QuorateError('not-received', `${problem}: ${reasonOf(cause)}; ${remedy}`, { cause });
        this.#report(delivery, error, { attempt, isDead: false });
      }
      await sleepInBackground(clock, backOffMs(this.#settings, failures), this.#stopping.signal);
      if (this.#stopping.signal.aborted) return false;
    }
  }

  /** Reports a failure, and lists it in the status. @returns the listed problem */
  #report(delivery: AmqpMessage, error: unknown, failure: Pick<FailedDelivery, 'attempt' | 'isDead'>): string {
    const id = textOf(delivery.properties.messageId) ?? null;
    const problem = `the message ${id || 'without an id'}: ${reasonOf(error)}`;
    this.#activity.problems.set(delivery, problem);
    this.#settings.reportMessage(error, { id, ...failure, content: delivery.content });
    return problem;
  }

  #settle(ackOrReject: () => void): void {
    try {
      if (!this.#session.lost.aborted) ackOrReject();
    } catch (error) {
      this.#session.fail(error);
    }
  }
}

/** @throws MalformedError */
function parseDelivery({ content, properties: { messageId, headers } }: AmqpMessage): ParsedMessage {
  try {
    return {
      id: checkName('messageId', messageId as string),
      key: textOf(headers?.[KEY_HEADER]) ?? null,
      body: JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(content)),
      traceparent: textOf(headers?.['traceparent']),
    };
  } catch (cause) {
    // Hide the error of JSON.parse, because it quotes the content.
    const reason = isQuorateError(cause) ? reasonOf(cause) : 'its content is not JSON in UTF-8';
    throw new MalformedError(`a message from RabbitMQ cannot be handled: ${reason}`);
  }
}

/**
 * Copies a message without the properties that the broker would act on again. The copy would expire with `expiration`,
 * be refused with another user's `userId`, and reach further queues with the header `CC`.
 */
function toDeadLetter({ content, properties }: AmqpMessage): AmqpMessage {
  const headers = Object.fromEntries(Object.entries(properties.headers ?? {}).filter(([name]) => name !== 'CC'));
  const copied = { ...properties, headers, expiration: undefined, userId: undefined };
  return { content, properties: copied };
}

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}
