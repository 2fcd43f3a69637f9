import type { JetStreamClient, JetStreamManager } from '@nats-io/jetstream';
import type { NatsConnection, Status } from '@nats-io/transport-node';
import type { Clock } from '../../../base/core/clock.js';
import { isQuorateError, type Outcome } from '../../../base/core/errors.js';
import type { Report } from '../../../base/core/report.js';
import { deferred, onAbort, unlessAborted } from '../../../base/waiting/index.js';
import { unavailableError } from '../../../io/client/errors.js';
import { hangUp } from './dial.js';
import { hadNoResponders, isAnswer, storeError } from './errors.js';

/** What runs on a {@link NatsLink}. */
export interface JetStream {
  readonly connection: NatsConnection;
  readonly client: JetStreamClient;
  readonly manager: JetStreamManager;
}

/** What a {@link NatsLink} is made with. */
export interface NatsLinkOptions {
  readonly clock: Clock;
  readonly report: Report;
  /** The subject on which clients tell each other what they have written. */
  readonly hints: string;
  /** Is called when the connection is back: hints were missed meanwhile. */
  readonly onReconnect?: () => void;
}

/** How long a server of a cluster may refuse all requests before another one is tried, in milliseconds. */
const LEAVE_AFTER_MS = 2000;

/**
 * A connection to NATS that sends nothing while it is cut, and fails what was under way: the client would send it as soon as there is a server
 * again, however late that is.
 */
export class NatsLink {
  readonly #jetStream: JetStream;
  readonly #options: NatsLinkOptions;
  /** Aborts when the connection is cut. */
  #cut = new AbortController();
  #isUp = true;
  #up = deferred();
  /** Why the last attempt to connect again was refused. */
  #refusal: Error | null = null;
  /** How many requests have succeeded. */
  #successes = 0;
  /** Since when the server has found no leader for any request. */
  #leaderlessSince: number | null = null;
  /** Rights may have changed with a new connection, so both are tried again then. */
  #mayTell = true;
  #hearing: 'no' | 'yes' | 'refused' = 'no';

  constructor(jetStream: JetStream, options: NatsLinkOptions) {
    this.#jetStream = jetStream;
    this.#options = options;
    this.#follow().catch(options.report);
  }

  async #follow(): Promise<void> {
    for await (const status of this.#jetStream.connection.status()) this.#take(status);
  }

  #take(status: Status): void {
    if (status.type === 'error') this.#takeError(status.error);
    if (status.type === 'disconnect' && this.#isUp) {
      this.#isUp = false;
      this.#up = deferred();
      this.#cut.abort(storeError(new Error('the connection was cut'), 'unknown'));
    }
    if (status.type === 'reconnect') {
      this.#cut = new AbortController();
      this.#isUp = this.#mayTell = true;
      this.#refusal = this.#leaderlessSince = null;
      if (this.#hearing === 'refused') this.#hearing = 'no';
      this.#up.resolve();
      this.#options.onReconnect?.();
    }
  }

  #takeError(error: Error): void {
    const { operation, subject } = error as { readonly operation?: string; readonly subject?: string };
    if (subject !== undefined && subject !== this.#options.hints) return; // a right for a request, which fails with this error
    if (operation === 'publish') this.#mayTell = false;
    if (operation === 'subscription') this.#hearing = 'refused';
    if (!this.#isUp) this.#refusal = error;
    this.#options.report(storeError(error, 'failed'));
  }

  /**
   * Does something on JetStream, once there is a connection.
   *
   * @param outcome - of a request without an answer
   * @throws QuorateError as of `CoordinationStore`
   */
  async run<Result>(
    signal: AbortSignal,
    outcome: Outcome,
    action: (jetStream: JetStream) => Promise<Result>,
  ): Promise<Result> {
    while (!this.#isUp) {
      // A server that has just started may not know its users yet, so this is not final.
      const cause = this.#refusal;
      if (cause !== null) throw unavailableError('NATS', cause.message, { cause, outcome: 'failed' });
      await unlessAborted(this.#up.promise, signal);
    }
    signal.throwIfAborted();
    const before = this.#successes;
    const unwatch = onAbort(signal, () => {
      if (isQuorateError(signal.reason, 'timeout') && this.#successes === before) this.#leave(); // perhaps it is cut off
    });
    try {
      const result = await unlessAborted(action(this.#jetStream), this.#cut.signal);
      this.#successes++;
      this.#leaderlessSince = null;
      return result;
    } catch (error) {
      if (hadNoResponders(error) || isAnswer(error, 'no-leader')) this.#missLeader();
      throw storeError(error, outcome);
    } finally {
      unwatch();
    }
  }

  /** A server that is cut off from the others answers, but finds no leader. */
  #missLeader(): void {
    const now = this.#options.clock.now();
    this.#leaderlessSince ??= now;
    const isInCluster = this.#jetStream.connection.info?.cluster !== undefined;
    if (isInCluster && now - this.#leaderlessSince >= LEAVE_AFTER_MS) this.#leave();
  }

  /** Connects again, to the next server. */
  #leave(): void {
    this.#jetStream.connection.reconnect().catch(() => {}); // this fails only on a closed connection
  }

  /** Gives other clients a hint, if there is a connection and the user may. */
  tell(message: string): void {
    if (this.#isUp && this.#mayTell) this.#jetStream.connection.publish(this.#options.hints, message);
  }

  /** Begins to take the hints of others, if it does not yet and the user may. */
  hear(take: (message: string) => void): void {
    if (this.#hearing !== 'no') return;
    this.#hearing = 'yes';
    this.#jetStream.connection.subscribe(this.#options.hints, {
      callback: (error, message) => void (error === null && take(message.string())),
    });
  }

  close(): Promise<void> {
    return hangUp(this.#jetStream.connection);
  }
}
