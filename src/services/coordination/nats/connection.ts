import type { JetStreamClient, JetStreamManager } from '@nats-io/jetstream';
import type { NatsConnection, ServerInfo, Status } from '@nats-io/transport-node';
import type { Clock } from '../../../core/clock.ts';
import { isQuorateError, type Outcome } from '../../../core/errors.ts';
import type { Report } from '../../../core/report.ts';
import { onAbort, unlessAborted } from '../../../core/waiting/index.ts';
import { unavailableError } from '../../../engines/client/errors.ts';
import { closeConnection } from './dial.ts';
import { hadNoResponders, isJetStreamError, storeError } from './errors.ts';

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
  /** The subject for hints: best-effort messages by which clients notify each other of their writes. */
  readonly hints: string;
  /** Called after a reconnect, since hints may have been missed. */
  readonly onReconnect?: () => void;
}

/** How long a server of a cluster may refuse all requests before another one is tried, in milliseconds. */
const SWITCH_AFTER_MS = 2000;

/**
 * A NATS connection that sends nothing while disconnected, and fails in-flight requests on a disconnect. The client
 * library would otherwise buffer them and send them after reconnecting, however late.
 */
export class NatsLink {
  readonly #jetStream: JetStream;
  readonly #options: NatsLinkOptions;
  /** Aborts when the connection drops. */
  #disconnected = new AbortController();
  #isConnected = true;
  #reconnected = Promise.withResolvers<void>();
  /** Why the last reconnect attempt was rejected. */
  #reconnectError: Error | null = null;
  /** How many requests have succeeded. */
  #successCount = 0;
  /** When requests started failing for lack of a leader, or `null` if they are not. */
  #leaderlessSince: number | null = null;
  /** Whether publishing hints is permitted. It is reset after a reconnect, since permissions may have changed. */
  #mayPublish = true;
  #subscriptionState: 'no' | 'yes' | 'refused' = 'no';

  constructor(jetStream: JetStream, options: NatsLinkOptions) {
    this.#jetStream = jetStream;
    this.#options = options;
    this.#watchStatus().catch(options.report);
  }

  get clock(): Clock {
    return this.#options.clock;
  }

  /** What the connected server says about itself. */
  get server(): ServerInfo | undefined {
    return this.#jetStream.connection.info;
  }

  async #watchStatus(): Promise<void> {
    for await (const status of this.#jetStream.connection.status()) this.#onStatus(status);
  }

  #onStatus(status: Status): void {
    if (status.type === 'error') this.#onError(status.error);
    if (status.type === 'disconnect' && this.#isConnected) {
      this.#isConnected = false;
      this.#reconnected = Promise.withResolvers<void>();
      this.#disconnected.abort(storeError(new Error('the connection was cut'), 'unknown'));
    }
    if (status.type === 'reconnect') {
      this.#disconnected = new AbortController();
      this.#isConnected = this.#mayPublish = true;
      this.#reconnectError = this.#leaderlessSince = null;
      if (this.#subscriptionState === 'refused') this.#subscriptionState = 'no';
      this.#reconnected.resolve();
      this.#options.onReconnect?.();
    }
  }

  #onError(error: Error): void {
    const { operation, subject } = error as { readonly operation?: string; readonly subject?: string };
    // Ignore a permission error for a request, because the request's own promise rejects with it.
    if (subject !== undefined && subject !== this.#options.hints) return;
    if (operation === 'publish') this.#mayPublish = false;
    if (operation === 'subscription') this.#subscriptionState = 'refused';
    if (!this.#isConnected) this.#reconnectError = error;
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
    while (!this.#isConnected) {
      // Report a rejected reconnect as a temporary error, even if authentication failed: a server that has just started
      // may not have loaded its users yet.
      const cause = this.#reconnectError;
      if (cause !== null) throw unavailableError('NATS', cause.message, { cause, outcome: 'failed' });
      await unlessAborted(this.#reconnected.promise, signal);
    }
    signal.throwIfAborted();
    const successesAtStart = this.#successCount;
    const unwatch = onAbort(signal, () => {
      // If the call timed out and no other request succeeded meanwhile, the server may be partitioned, so try another.
      if (isQuorateError(signal.reason, 'timeout') && this.#successCount === successesAtStart) this.#switchServer();
    });
    try {
      const result = await unlessAborted(action(this.#jetStream), this.#disconnected.signal);
      this.#successCount++;
      this.#leaderlessSince = null;
      return result;
    } catch (error) {
      if (hadNoResponders(error) || isJetStreamError(error, 'no-leader')) this.#onNoLeader();
      throw storeError(error, outcome);
    } finally {
      unwatch();
    }
  }

  /** Switches servers if this one stays without a leader: a partitioned server still responds, but finds no leader. */
  #onNoLeader(): void {
    const now = this.#options.clock.now();
    this.#leaderlessSince ??= now;
    const isInCluster = this.#jetStream.connection.info?.cluster !== undefined;
    if (isInCluster && now - this.#leaderlessSince >= SWITCH_AFTER_MS) this.#switchServer();
  }

  /** Reconnects to the next server. */
  #switchServer(): void {
    this.#jetStream.connection.reconnect().catch(() => {}); // this fails only on a closed connection
  }

  /** Publishes a hint to other clients, if connected and permitted. */
  publishHint(message: string): void {
    if (this.#isConnected && this.#mayPublish) this.#jetStream.connection.publish(this.#options.hints, message);
  }

  /** Subscribes to other clients' hints, unless already subscribed or denied. */
  subscribeToHints(onHint: (message: string) => void): void {
    if (this.#subscriptionState !== 'no') return;
    this.#subscriptionState = 'yes';
    this.#jetStream.connection.subscribe(this.#options.hints, {
      callback: (error, message) => void (error === null && onHint(message.string())),
    });
  }

  close(): Promise<void> {
    return closeConnection(this.#jetStream.connection);
  }
}
