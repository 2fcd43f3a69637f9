import type { JetStreamClient, JetStreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { isQuorateError, type Report } from '../../core/index.js';
import { deferred, onAbort, unlessAborted } from '../../waiting/index.js';
import { storeError } from './errors.js';

/** What runs on a {@link NatsLink}. */
export interface JetStream {
  readonly client: JetStreamClient;
  readonly manager: JetStreamManager;
}

/**
 * A connection to NATS that sends nothing while it is cut, and fails what was under way: the client would send it as soon as there is a server
 * again, however late that is.
 */
export class NatsLink {
  readonly #connection: NatsConnection;
  readonly #jetStream: JetStream;
  /** Aborts when the connection is cut. */
  #cut = new AbortController();
  #isUp = true;
  #up = deferred();
  readonly #report: Report;

  constructor(connection: NatsConnection, jetStream: JetStream, report: Report) {
    this.#report = report;
    this.#connection = connection;
    this.#jetStream = jetStream;
    this.#follow().catch(report);
  }

  async #follow(): Promise<void> {
    for await (const status of this.#connection.status()) {
      const { type } = status;
      if (type === 'error') this.#report(storeError(status.error, 'unknown'));
      if (type === 'disconnect' && this.#isUp) {
        this.#isUp = false;
        this.#up = deferred();
        this.#cut.abort(storeError(new Error('the connection was cut'), 'unknown'));
      }
      if (type === 'reconnect') {
        this.#cut = new AbortController();
        this.#isUp = true;
        this.#up.resolve();
      }
    }
  }

  /** Does something on JetStream, once there is a connection. @throws QuorateError as of `CoordinationStore` */
  async run<Result>(signal: AbortSignal, action: (jetStream: JetStream) => Promise<Result>): Promise<Result> {
    while (!this.#isUp) await unlessAborted(this.#up.promise, signal);
    const unwatch = onAbort(signal, () => {
      // Perhaps it is cut off. This fails only on a closed connection.
      if (isQuorateError(signal.reason, 'timeout')) this.#connection.reconnect().catch(() => {});
    });
    try {
      return await unlessAborted(action(this.#jetStream), this.#cut.signal);
    } finally {
      unwatch();
    }
  }

  /** Tells others something, if there is a connection. */
  tell(subject: string, message: string): void {
    if (this.#isUp) this.#connection.publish(subject, message);
  }

  /** Gets what others tell. */
  hear(subject: string, take: (message: string) => void): void {
    this.#connection.subscribe(subject, {
      callback: (error, message) =>
        error === null ? take(message.string()) : this.#report(storeError(error, 'failed')),
    });
  }

  close(): Promise<void> {
    return this.#connection.close();
  }
}
