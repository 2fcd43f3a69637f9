import { Buffer } from 'node:buffer';
import type { Clock } from '../../../core/clock.ts';
import { ClosedError, InvalidOptionError, isQuorateError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import {
  backOffMs,
  recordLastError,
  sleepInBackground,
  unlessAborted,
  withAnySignal,
  withTimeout,
  Lifetime,
} from '../../../core/waiting/index.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { encodeMessageBody } from '../messages/message-table.ts';
import type { Message } from '../messages/message.ts';
import { asAdapter } from '../messages/target.ts';
import type { AmqpMessage, ConnectAmqp } from './amqp.ts';
import { checkAmqpName, KEY_HEADER, AmqpSession, RECONNECT_BACKOFF } from './session.ts';

/** Options of {@link toRabbitMq}. Pass `queue` or `exchange`. Neither is declared for you. */
export interface ToRabbitMqOptions<Body = unknown> {
  /** The queue that gets all messages. @defaultValue none: give `exchange` */
  readonly queue?: string;
  /** The exchange that routes the messages. @defaultValue none: give `queue` */
  readonly exchange?: string;
  /** The routing key to use with `exchange`. @defaultValue the key of the message */
  readonly routingKey?: string | ((message: Message<Body>) => string);
  /**
   * How long to wait for the broker to confirm a message, in milliseconds. After that the attempt counts as failed.
   *
   * @defaultValue 10,000
   */
  readonly timeoutMs?: number;
  /** The clock for backoff and timeouts. @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** A send function for `Outbox.relay`, with its own connection. */
export interface RabbitMqTarget<Body = unknown> extends AsyncDisposable {
  /**
   * Resolves once the broker has confirmed that a queue has the message.
   *
   * @throws QuorateError with code `not-found` if no queue matches the message, `not-received` if the broker refuses
   * the message, `unavailable` or `timeout`; what `connect` throws
   */
  (message: Message<Body>, options?: CallOptions): Promise<void>;
  /**
   * Closes the target permanently. Needed only if you call the target from your own send function: if you pass the
   * target directly to a relay, closing the relay disconnects the target.
   */
  close(): Promise<void>;
}

/**
 * Lets an outbox feed RabbitMQ: `outbox.relay(toRabbitMq(connect, { queue }))`. Messages are persistent, and count as
 * sent once a queue has them. It connects with the first message, and again after each failure.
 *
 * A broker that is short of memory or disk space blocks publishers. The sender then stops publishing, and the timeout
 * error gives the reason. After any other timeout, it opens a new connection.
 *
 * @throws InvalidOptionError
 */
export function toRabbitMq<Body = unknown>(
  connect: ConnectAmqp,
  options: ToRabbitMqOptions<Body>,
): RabbitMqTarget<Body> {
  checkOptionKeys('toRabbitMq', options, 'queue exchange routingKey timeoutMs clock');
  const { timeoutMs = 10_000, clock = systemClock } = options;
  const { target, exchange, routingKeyOf } = routeOf(options);
  const publisher = new Publisher(connect, clock, checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false }));
  const send = async (message: Message<Body>, callOptions?: CallOptions): Promise<void> =>
    publisher.send({ exchange, routingKey: routingKeyOf(message), ...toAmqpMessage(message) }, callOptions?.signal);
  const close = (): Promise<void> => publisher.close();
  return asAdapter(Object.assign(send, { close, [Symbol.asyncDispose]: close }), {
    target,
    use: () => publisher.use(),
  });
}

function routeOf<Body>({ queue, exchange, routingKey }: ToRabbitMqOptions<Body>) {
  if (queue !== undefined) {
    if ((exchange ?? routingKey) !== undefined)
      throw new InvalidOptionError('queue', queue, 'left out with exchange or routingKey');
    return { target: `RabbitMQ queue ${checkAmqpName('queue', queue)}`, exchange: '', routingKeyOf: () => queue };
  }
  if (exchange === undefined) throw new InvalidOptionError('queue', queue, 'given if there is no exchange');
  const target = `RabbitMQ exchange ${checkAmqpName('exchange', exchange)}`;
  if (routingKey !== undefined && typeof routingKey !== 'function') checkAmqpName('routingKey', routingKey, 0);
  const routingKeyOf = (message: Message<Body>): string =>
    checkAmqpName(
      'routingKey',
      typeof routingKey === 'function' ? routingKey(message) : (routingKey ?? message.key),
      0,
    );
  return { target, exchange, routingKeyOf };
}

function toAmqpMessage({ id, key, body, traceparent }: Message): AmqpMessage {
  const headers = { [KEY_HEADER]: key, ...(traceparent !== undefined && { traceparent }) };
  const properties = { messageId: checkAmqpName('id', id), headers, contentType: 'application/json' };
  return { content: Buffer.from(encodeMessageBody(body)), properties };
}

interface RoutedMessage extends AmqpMessage {
  readonly exchange: string;
  readonly routingKey: string;
}

/** Publishes all messages over one session, and reconnects when it is lost. */
export class Publisher {
  readonly #connect: ConnectAmqp;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  /** The current session, or the attempt to open it. */
  #currentSession: { readonly opened: Promise<ConfirmChannel>; readonly giveUp: AbortController } | undefined;
  /** Connection attempts since the last confirmed message. */
  #connectAttempts = 0;
  #relayCount = 0;
  readonly #lifetime = new Lifetime('the RabbitMQ target');
  /** The sessions that are closing, which every call of `close` waits for. */
  #disconnected: Promise<unknown> | undefined;

  constructor(connect: ConnectAmqp, clock: Clock, timeoutMs: number) {
    this.#connect = connect;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  async send(routed: RoutedMessage, callerSignal: AbortSignal | undefined): Promise<void> {
    const limit = {
      clock: this.#clock,
      timeoutMs: this.#timeoutMs,
      signal: callerSignal,
      what: 'a message to RabbitMQ',
    };
    await withTimeout(limit, async (signal) => {
      const channel = await this.#healthyChannel(signal);
      await channel.publish(routed, signal);
    });
    this.#connectAttempts = 0;
  }

  /** Registers a relay. @returns a function for the relay to call when it stops; the last call disconnects */
  use(): () => Promise<void> {
    this.#relayCount++;
    return async () => (--this.#relayCount === 0 ? this.#disconnect() : undefined);
  }

  close(): Promise<void> {
    return this.#lifetime.close(() => this.#disconnect());
  }

  async #disconnect(): Promise<void> {
    const current = this.#currentSession;
    this.#currentSession = undefined;
    current?.giveUp.abort(new ClosedError('the RabbitMQ target'));
    const closed = current?.opened.catch(() => undefined).then((channel) => channel?.session.close());
    await (this.#disconnected = Promise.all([this.#disconnected, closed]).then(() => {}));
  }

  /** Returns a channel that is not known to be lost. Concurrent messages share one connection attempt and its error. */
  async #healthyChannel(signal: AbortSignal): Promise<ConfirmChannel> {
    for (;;) {
      this.#lifetime.requireOpen();
      const current = (this.#currentSession ??= this.#open());
      const channel = await unlessAborted(current.opened, signal);
      if (!channel.session.lost.aborted) return channel;
      if (this.#currentSession === current) this.#currentSession = undefined;
    }
  }

  #open(): { readonly opened: Promise<ConfirmChannel>; readonly giveUp: AbortController } {
    const [controller, failures] = [new AbortController(), this.#connectAttempts++];
    const open = async (): Promise<ConfirmChannel> => {
      const backOff = {
        ...RECONNECT_BACKOFF,
        maxBackoffMs: Math.min(RECONNECT_BACKOFF.maxBackoffMs, this.#timeoutMs / 2),
      };
      if (failures > 0) await sleepInBackground(this.#clock, backOffMs(backOff, failures), controller.signal);
      return new ConfirmChannel(await AmqpSession.open(this.#connect, this.#clock, this.#timeoutMs, controller.signal));
    };
    const current = { opened: open(), giveUp: controller };
    current.opened.catch(() => {
      if (this.#currentSession === current) this.#currentSession = undefined; // the waiting messages receive the error
    });
    return current;
  }
}

/** Publishes on one session, and matches the broker's confirms and returns to messages. */
class ConfirmChannel {
  readonly session: AmqpSession;
  readonly #unconfirmed = new Set<{ readonly id: unknown; isReturned: boolean }>();
  /** Set while the broker blocks publishers for lack of memory or disk space. */
  #blocked: { readonly error: Error; readonly ended: PromiseWithResolvers<void> } | undefined;
  /**
   * The signals of the publishes in progress. The broker's reason for blocking is recorded on them, for timeout errors.
   */
  readonly #pendingPublishSignals = new Set<AbortSignal>();

  constructor(session: AmqpSession) {
    this.session = session;
    // The broker returns an unroutable message, but then still confirms it.
    session.channel.on('return', (returned) => {
      const { properties } = returned as AmqpMessage;
      for (const sent of this.#unconfirmed) sent.isReturned ||= sent.id === properties.messageId;
    });
    session.connection.on('blocked', (reason) => {
      const error = new QuorateError('overloaded', `RabbitMQ blocks publishers: ${String(reason)}`);
      this.#blocked ??= { error, ended: Promise.withResolvers<void>() };
      for (const signal of this.#pendingPublishSignals) recordLastError(signal, error);
    });
    session.connection.on('unblocked', () => {
      this.#blocked?.ended.resolve();
      this.#blocked = undefined;
    });
  }

  async publish(routed: RoutedMessage, signal: AbortSignal): Promise<void> {
    this.#pendingPublishSignals.add(signal);
    try {
      await withAnySignal([signal, this.session.lost], async (combinedSignal) => {
        // Do not write while blocked, or each attempt would leave a copy in the socket buffer.
        while (this.#blocked !== undefined) {
          recordLastError(signal, this.#blocked.error);
          await unlessAborted(this.#blocked.ended.promise, combinedSignal);
        }
        combinedSignal.throwIfAborted();
        await unlessAborted(this.#publish(routed), combinedSignal);
      });
    } finally {
      this.#pendingPublishSignals.delete(signal);
      // Reconnect after a timeout, because the connection may have died silently. That would not help if the broker is
      // blocking.
      if (isQuorateError(signal.reason, 'timeout') && this.#blocked === undefined) this.session.fail(signal.reason);
    }
  }

  async #publish({ exchange, routingKey, content, properties }: RoutedMessage): Promise<void> {
    const options = { ...properties, persistent: true, mandatory: true };
    const sent = { id: properties.messageId, isReturned: false };
    this.#unconfirmed.add(sent);
    const refusal = await new Promise((resolve) =>
      this.session.channel.publish(exchange, routingKey, content, options, resolve),
    ).finally(() => this.#unconfirmed.delete(sent));
    this.session.lost.throwIfAborted();
    const where =
      exchange === '' ? `the queue "${routingKey}"` : `the key "${routingKey}" of the exchange "${exchange}"`;
    if (sent.isReturned)
      throw new QuorateError('not-found', `RabbitMQ has no queue for a message to ${where}; declare or bind one`);
    if (refusal !== null && refusal !== undefined) {
      const reason = `RabbitMQ refused a message to ${where}; check whether a queue is full or has lost its majority`;
      throw new QuorateError('not-received', reason, { cause: refusal, outcome: 'unknown' });
    }
  }
}
