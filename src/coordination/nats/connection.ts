import { isQuorateError } from '../../core/index.js';
import { onAbort } from '../../waiting/index.js';
import { storeError } from './errors.js';
import type { JetStreamClient, JetStreamManager, NatsConnection } from './load.js';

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
  #up: Promise<void> = Promise.resolve();

  constructor(connection: NatsConnection, jetStream: JetStream) {
    this.#connection = connection;
    this.#jetStream = jetStream;
    void this.#follow();
  }

  async #follow(): Promise<void> {
    let resolve = (): void => {};
    for await (const { type } of this.#connection.status()) {
      if (type === 'disconnect' && this.#isUp) {
        this.#isUp = false;
        this.#up = new Promise((connected) => (resolve = connected));
        this.#cut.abort(storeError(new Error('the connection was cut'), 'unknown'));
      }
      if (type === 'reconnect') {
        this.#cut = new AbortController();
        this.#isUp = true;
        resolve();
      }
    }
  }

  /** Does something on JetStream, once there is a connection. @throws QuorateError as of `CoordinationStore` */
  async run<Result>(signal: AbortSignal, action: (jetStream: JetStream) => Promise<Result>): Promise<Result> {
    while (!this.#isUp) {
      await this.#up;
      signal.throwIfAborted();
    }
    const cut = this.#cut.signal;
    let reject!: (reason: unknown) => void;
    const failed = new Promise<never>((_, fail) => (reject = fail));
    const unwatch = [
      onAbort(cut, () => reject(cut.reason)),
      onAbort(signal, () => {
        if (isQuorateError(signal.reason, 'timeout')) void this.#connection.reconnect().catch(() => {}); // perhaps it is cut off
      }),
    ];
    try {
      return await Promise.race([action(this.#jetStream), failed]);
    } finally {
      for (const end of unwatch) end();
    }
  }

  /** Tells others something, if there is a connection. */
  tell(subject: string, message: string): void {
    if (this.#isUp) this.#connection.publish(subject, message);
  }

  /** Gets what others tell. */
  hear(subject: string, take: (message: string) => void): void {
    this.#connection.subscribe(subject, { callback: (_, message) => take(message.string()) });
  }

  close(): Promise<void> {
    return this.#connection.close();
  }
}
