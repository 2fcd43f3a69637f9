import type { Clock } from '../../../core/clock.ts';
import { ClosedError, InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import { encoder } from '../../../core/utf8.ts';
import { onAbort, waitAtMost, withTimeout, Lifetime } from '../../../core/waiting/index.ts';
import type { AmqpChannel, AmqpConnection, ConnectAmqp } from './amqp.ts';

/** The header with the key of a message. */
export const KEY_HEADER = 'quorate-key';

/** The reconnect backoff. */
export const RECONNECT_BACKOFF = { backoffMs: 100, maxBackoffMs: 5000 };

/** How long a broker may take to answer a close, in milliseconds. */
const CLOSE_TIMEOUT_MS = 2000;

/** Checks the name of a queue or an exchange, or a routing key. @throws InvalidOptionError */
export function checkAmqpName(option: string, name: unknown, minBytes = 1): string {
  const bytes = typeof name === 'string' ? encoder.encode(name).length : -1;
  if (bytes >= minBytes && bytes <= 255) return name as string;
  throw new InvalidOptionError(option, name, `a string of ${minBytes} to 255 bytes`);
}

/** An AMQP connection with one channel. If either fails, both are closed. */
export class AmqpSession {
  readonly connection: AmqpConnection;
  readonly #clock: Clock;
  readonly #lost = new AbortController();
  #channel: AmqpChannel | undefined;
  readonly #lifetime = new Lifetime('the channel to RabbitMQ');

  private constructor(connection: AmqpConnection, clock: Clock) {
    this.connection = connection;
    this.#clock = clock;
    connection.on('error', this.fail);
    connection.on('close', this.fail);
  }

  /**
   * Connects. A connection that opens after the timeout is closed.
   *
   * @throws TimeoutError; any error of `connect`; the signal's reason
   */
  static open(connect: ConnectAmqp, clock: Clock, timeoutMs: number, signal: AbortSignal): Promise<AmqpSession> {
    const limit = { clock, timeoutMs, signal, what: 'the attempt to connect to RabbitMQ', outcome: 'failed' as const };
    return withTimeout(limit, async (limitSignal) => {
      const connection = await connect();
      const session = new AmqpSession(connection, clock);
      const unwatch = onAbort(limitSignal, () => void session.close());
      try {
        limitSignal.throwIfAborted();
        session.#channel = await connection.createConfirmChannel();
        session.#channel.on('error', session.fail);
        // Deferred, because a connection closes its channels before it emits the reason.
        session.#channel.on('close', () => void Promise.resolve().then(session.fail));
        return session;
      } catch (error) {
        void session.close();
        throw error;
      } finally {
        unwatch();
      }
    });
  }

  get channel(): AmqpChannel {
    return this.#channel!;
  }

  /** Aborts, with the reason, when nothing more may be sent. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** Marks the session as lost, and closes it. */
  readonly fail = (cause?: unknown): void => {
    const reason = cause === undefined ? 'it was closed' : reasonOf(cause);
    this.#lost.abort(
      new QuorateError('unavailable', `the channel to RabbitMQ is lost: ${reason}`, { cause, outcome: 'unknown' }),
    );
    void this.close();
  };

  /** Closes the channel and the connection. Never rejects. */
  close(): Promise<void> {
    this.#lost.abort(new ClosedError('the channel to RabbitMQ', { outcome: 'unknown' }));
    return this.#lifetime.close(() => Promise.resolve().then(() => this.#close()));
  }

  async #close(): Promise<void> {
    const closeGracefully = async (): Promise<void> => {
      // Close the channel first, or closing the connection may overtake acknowledgements. Either may already be closed.
      await this.#channel?.close().catch(() => null);
      await this.connection.close();
    };
    await waitAtMost({ clock: this.#clock, timeoutMs: CLOSE_TIMEOUT_MS }, closeGracefully()).catch(() => null);
    // amqplib has no call that ends a socket whose other side is blocked or silent, and that socket keeps the process
    // alive.
    const { connection } = this.connection as {
      readonly connection?: { readonly stream?: { destroy?(error: Error): void } };
    };
    connection?.stream?.destroy?.(new ClosedError('the connection to RabbitMQ'));
  }
}
