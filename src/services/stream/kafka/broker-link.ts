/**
 * Private connections to single brokers. The pool of a kafkajs `Cluster` does not suit a group member: it shares one
 * socket between a blocking join and all other requests, and keeps that socket when the broker stops answering.
 */
import type { Clock } from '../../../core/clock.ts';
import { unlessAborted, withTimeout } from '../../../core/waiting/index.ts';
import { unavailableError } from '../../../engines/client/errors.ts';
import type { FetchedOffsets, OffsetCommit } from './commits.ts';

export interface Address {
  readonly host: string;
  readonly port: number;
}

interface Member {
  readonly groupId: string;
  readonly memberId: string;
}

/** The part of kafkajs's `RequestQueue` that sets timers. */
export interface RequestQueue {
  /** The requests that wait until the broker no longer throttles the client. */
  readonly pending: readonly unknown[];
  readonly inflight: ReadonlyMap<number, unknown>;
  scheduleCheckPendingRequests(): void;
  scheduleRequestTimeoutCheck(): void;
  sendSocketRequest(request: unknown): void;
  on(event: 'requestQueueEmpty', listener: () => void): unknown;
  /** Only cancels the timers. */
  destroy(): void;
}

/** The part of kafkajs's `Connection` that ends it. */
interface BrokerConnection {
  readonly socket?: { destroy(): void };
  logError?: () => void;
  isConnected(): boolean;
  rejectRequests(error: Error): void;
  /** Waits for the pending requests, and then only half-closes the socket. */
  disconnect(): Promise<unknown>;
}

/** The part of kafkajs's `Broker` that a group member uses. */
export interface GroupBroker {
  readonly connectionPool: { readonly pool: readonly BrokerConnection[] };
  connect(): Promise<void>;
  metadata(topics: string[]): Promise<{ brokers: Address[]; topicMetadata: { partitionMetadata: unknown[] }[] }>;
  findGroupCoordinator(request: { groupId: string; coordinatorType: number }): Promise<{ coordinator: Address }>;
  joinGroup(
    request: Member & {
      sessionTimeout: number;
      rebalanceTimeout: number;
      groupProtocols: { name: string; metadata: Uint8Array }[];
    },
  ): Promise<{ generationId: number; leaderId: string; memberId: string; members: { memberId: string }[] }>;
  syncGroup(
    request: Member & { generationId: number; groupAssignment: { memberId: string; memberAssignment: Uint8Array }[] },
  ): Promise<{ memberAssignment: Uint8Array }>;
  heartbeat(request: Member & { groupGenerationId: number }): Promise<unknown>;
  leaveGroup(request: Member): Promise<unknown>;
  offsetCommit(
    request: Member & { groupGenerationId: number; topics: { topic: string; partitions: OffsetCommit[] }[] },
  ): Promise<unknown>;
  offsetFetch(request: {
    groupId: string;
    topics: { topic: string; partitions: { partition: number }[] }[];
  }): Promise<{ responses: FetchedOffsets }>;
  describeGroups(request: { groupIds: string[] }): Promise<{ groups: { members: { memberId: string }[] }[] }>;
}

/** The part of kafkajs's `Cluster` that creates brokers with the client's TLS settings and credentials. */
export interface BrokerFactory {
  readonly rootLogger: unknown;
  /** Without an address, each call takes the next of the client's `brokers`. */
  readonly connectionPoolBuilder: {
    build(address?: Address): Promise<{ readonly pool: readonly { readonly requestQueue: RequestQueue }[] }>;
  };
  readonly brokerPool: { createBroker(options: { connectionPool: unknown; logger: unknown }): GroupBroker };
}

/** One connection to a broker, which answers its requests in order. */
export class BrokerLink {
  readonly #clock: Clock;
  readonly #broker: Promise<GroupBroker>;
  readonly #disconnected = new AbortController();

  /** @param address - by default, the next of the client's `brokers` */
  constructor(factory: BrokerFactory, clock: Clock, address?: Address) {
    this.#clock = clock;
    this.#broker = factory.connectionPoolBuilder
      .build(address && { host: address.host, port: address.port })
      .then((connectionPool) => factory.brokerPool.createBroker({ connectionPool, logger: factory.rootLogger }));
  }

  /** Sends a request, connecting first if necessary. @throws the error of kafkajs; TimeoutError */
  call<Result>(timeoutMs: number, request: (broker: GroupBroker) => Promise<Result>): Promise<Result> {
    const { signal } = this.#disconnected;
    const send = async (): Promise<Result> => {
      const broker = await this.#broker;
      try {
        signal.throwIfAborted();
        await broker.connect();
        signal.throwIfAborted();
        return await request(broker);
      } finally {
        if (signal.aborted) this.close(); // kafkajs may have connected since
      }
    };
    const limit = { clock: this.#clock, timeoutMs, what: 'a request to a Kafka broker' };
    return withTimeout(limit, () => unlessAborted(send(), signal));
  }

  /** Fails the pending requests, and disconnects without waiting for their responses. */
  close(): void {
    const error = unavailableError('Kafka', 'the connection to the broker was closed');
    this.#disconnected.abort(error);
    const end = async (connection: BrokerConnection): Promise<void> => {
      if (!connection.isConnected()) return;
      connection.rejectRequests(error);
      await connection.disconnect();
      connection.socket?.destroy();
    };
    this.#broker.then(({ connectionPool }) => Promise.all(connectionPool.pool.map(end))).catch(() => null);
  }
}
