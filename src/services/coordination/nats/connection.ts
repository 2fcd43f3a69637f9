import type { JetStreamClient, JetStreamManager } from '@nats-io/jetstream';
import type { NatsConnection, Status } from '@nats-io/transport-node';
import type { Clock } from '../../../base/core/clock.js';
import { isQuorateError, type Outcome } from '../../../base/core/errors.js';
import type { Report } from '../../../base/core/report.js';
import { deferred, onAbort, unlessAborted } from '../../../base/waiting/index.js';
import { unavailableError } from '../../../io/client/errors.js';
import { hangUp } from './dial.js';
import { hadNoResponders, isAnswer, storeError } from './errors.js';

/** The client objects that {@link NatsLink.run} passes to an action. */
export interface JetStream {
  readonly connection: NatsConnection;
  readonly client: JetStreamClient;
  readonly manager: JetStreamManager;
}

/** Options of {@link NatsLink}. */
export interface NatsLinkOptions {
  readonly clock: Clock;
  readonly report: Report;
  /** The subject on which clients notify each other of their writes. */
  readonly hints: string;
  /** Called after a reconnect, since hints may have been missed. */
  readonly onReconnect?: () => void;
}

/** How long a server of a cluster may refuse all requests before another one is tried, in milliseconds. */
const LEAVE_AFTER_MS = 2000;

/**
 * A NATS connection that sends nothing while disconnected, and fails in-flight requests on a disconnect. The client
 * library would otherwise buffer them and send them after reconnecting, however late.
 */
export class NatsLink {
  readonly #jetStream: JetStream;
  readonly #options: NatsLinkOptions;
  /** Aborts when the connection drops. */
  #cut = new AbortController();
  #isUp = true;
  #up = deferred();
  /** Why the last reconnect attempt was rejected. */
  #refusal: Error | null = null;
  /** How many requests have succeeded. */
  #successes = 0;
  /** When requests started failing for lack of a leader, or `null` if they are not. */
  #leaderlessSince: number | null = null;
  /** Publishing and subscribing are both retried after a reconnect, since permissions may have changed. */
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
    if (subject !== undefined && subject !== this.#options.hints) return; // a permission error for a request, which rejects by itself
    if (operation === 'publish') this.#mayTell = false;
    if (operation === 'subscription') this.#hearing = 'refused';
    if (!this.#isUp) this.#refusal = error;
    this.#options.report(storeError(error, 'failed'));
  }

  /**
   * Waits for a connection, then runs an action on JetStream.
   *
   * @param outcome - the outcome to report if there is no response
   * @throws QuorateError with one of the codes of `CoordinationStore`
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
      if (isQuorateError(signal.reason, 'timeout') && this.#successes === before) this.#leave(); // the server may be partitioned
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

  /** Switches servers if this one stays without a leader: a partitioned server still responds, but finds no leader. */
  #missLeader(): void {
    const now = this.#options.clock.now();
    this.#leaderlessSince ??= now;
    const isInCluster = this.#jetStream.connection.info?.cluster !== undefined;
    if (isInCluster && now - this.#leaderlessSince >= LEAVE_AFTER_MS) this.#leave();
  }

  /** Reconnects to the next server. */
  #leave(): void {
    this.#jetStream.connection.reconnect().catch(() => {}); // this fails only on a closed connection
  }

  /** Publishes a hint to other clients, if connected and permitted. */
  tell(message: string): void {
    if (this.#isUp && this.#mayTell) this.#jetStream.connection.publish(this.#options.hints, message);
  }

  /** Subscribes to other clients' hints, unless already subscribed or denied. */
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
