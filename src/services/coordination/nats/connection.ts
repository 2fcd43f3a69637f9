import type { JetStreamClient, JetStreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { isQuorateError, QuorateError, type Outcome } from '../../../base/core/errors.js';
import { reasonOf } from '../../../base/core/reason.js';
import type { Report } from '../../../base/core/report.js';
import { deferred, onAbort, unlessAborted } from '../../../base/waiting/index.js';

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

/** What names and messages of errors have, with the code for a store and a remedy. */
const KINDS: readonly (readonly [RegExp, string, string])[] = [
  [/Authorization|PermissionViolation|authentication/i, 'unauthorized', 'check user, password and permissions'],
  [/unexpected response/, 'wrong-server', 'check that the servers are those of NATS'],
  [/JetStreamNotEnabled/, 'unavailable', 'run the servers with JetStream (-js), or wait until they have started'],
];

/** An error as stores have it. @param outcome - of a call that had no answer; an error of the API says that nothing happened */
export function storeError(cause: unknown, outcome: Outcome): QuorateError {
  if (isQuorateError(cause)) return cause;
  const reason = reasonOf(cause);
  const name = cause instanceof Error ? cause.name : '';
  const found = KINDS.find(([pattern]) => pattern.test(`${name} ${reason}`));
  const [, code, remedy] = found ?? [null, 'unavailable', 'check that the servers are reachable, and try again'];
  const isAnswer = found !== undefined || /^(JetStreamApi|Stream)/.test(name);
  return new QuorateError(code, `NATS: ${reason}; ${remedy}`, { cause, outcome: isAnswer ? 'failed' : outcome });
}

/** Whether a write was refused since the subject has another last message than expected. */
export function isConflict(error: unknown): boolean {
  const { code } = Object(error) as { readonly code?: unknown };
  return code === 10071 || code === 10164;
}
