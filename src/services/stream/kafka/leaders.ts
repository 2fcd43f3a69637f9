import { evictOldest } from '../../../base/collections/evict.js';
import type { Clock } from '../../../base/core/clock.js';
import { ClosedError } from '../../../base/core/errors.js';
import { KeyedMutex, unlessAborted } from '../../../base/waiting/index.js';
import { unavailableError } from '../../../io/client/errors.js';
import { MAX_PARTITIONS, MAX_STREAMS } from '../engine.js';
import type { Cluster, FetchedPartition } from './cluster.js';
import { disconnectAfter } from './connection.js';
import { fromKafka, ignoreKafkaError } from './errors.js';
import { Fetcher } from './fetcher.js';

/** The special timestamp that requests a partition's start offset from Kafka. */
export const EARLIEST = -2;
/** The special timestamp that requests a partition's end offset. */
export const LATEST = -1;

/**
 * Sends fetch and offset requests straight to the broker that leads a partition, so that they work even while other
 * partitions have no leader. All readers share its connections.
 */
export class Leaders {
  readonly #cluster: Cluster;
  readonly #clock: Clock;
  /** The id of the leader, by topic and partition. */
  readonly #leaderIds = new Map<string, string>();
  /** The in-flight metadata requests, by topic. */
  readonly #lookups = new Map<string, ReturnType<Cluster['metadata']>>();
  /** The fetchers by broker id. */
  readonly #fetchers = new Map<string, Fetcher>();
  /**
   * Serializes requests. After a broker closes an idle connection, kafkajs would open and leak a connection for each
   * concurrent request.
   */
  readonly #queues = new KeyedMutex<string>('requests to a broker');
  readonly #calls = new Set<Promise<unknown>>();
  #isClosed = false;

  constructor(cluster: Cluster, clock: Clock) {
    this.#cluster = cluster;
    this.#clock = clock;
  }

  /** Waits for an answer with at least one message. */
  fetch(topic: string, partition: number, from: number, signal: AbortSignal | undefined): Promise<FetchedPartition> {
    return this.#withLeader(topic, partition, signal, (nodeId) =>
      this.#getFetcher(nodeId).fetch(topic, partition, from, signal),
    );
  }

  /** The offset of the first record at or after a time; -1 if there is none. */
  offsetAt(topic: string, partition: number, time: number, signal: AbortSignal | undefined): Promise<number> {
    return this.#withLeader(topic, partition, signal, (nodeId) => this.#listOffset(nodeId, topic, partition, time));
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return disconnectAfter(this.#clock, this.#calls, this.#cluster);
  }

  async #withLeader<Result>(
    topic: string,
    partition: number,
    signal: AbortSignal | undefined,
    request: (nodeId: string) => Promise<Result>,
  ): Promise<Result> {
    signal?.throwIfAborted();
    const key = `${topic} ${partition}`;
    try {
      const nodeId = this.#leaderIds.get(key) ?? (await unlessAborted(this.#findLeader(topic, partition), signal));
      this.#leaderIds.set(key, nodeId);
      evictOldest(this.#leaderIds, MAX_STREAMS * MAX_PARTITIONS);
      return await unlessAborted(request(nodeId), signal);
    } catch (error) {
      this.#leaderIds.delete(key);
      signal?.throwIfAborted();
      throw fromKafka(error);
    }
  }

  /**
   * Finds a partition's leader. kafkajs returns no metadata for a topic while any partition lacks a leader, so the
   * fallback probes all brokers.
   */
  async #findLeader(topic: string, partition: number): Promise<string> {
    const lookup =
      this.#lookups.get(topic) ??
      this.#call('metadata', () => this.#cluster.metadata({ topics: [topic] })).finally(() =>
        this.#lookups.delete(topic),
      );
    this.#lookups.set(topic, lookup);
    const metadata = await ignoreKafkaError(/_NOT_AVAILABLE$/, lookup);
    const entry = metadata?.topicMetadata[0]?.partitionMetadata.find(({ partitionId }) => partitionId === partition);
    if (entry !== undefined && entry.leader >= 0) return `${entry.leader}`;
    const probe = (nodeId: string): Promise<string> =>
      this.#listOffset(nodeId, topic, partition, LATEST).then(() => nodeId);
    return Promise.any(this.#cluster.getNodeIds().map(probe)).catch((cause: unknown) => {
      throw unavailableError('Kafka', `partition ${partition} of the topic ${topic} has no leader`, { cause });
    });
  }

  #listOffset(nodeId: string, topic: string, partition: number, timestamp: number): Promise<number> {
    return this.#call(`offsets ${nodeId}`, async () => {
      const broker = await this.#cluster.findBroker({ nodeId });
      const topics = [{ topic, partitions: [{ partition, timestamp }] }];
      const { responses } = await broker.listOffsets({ isolationLevel: 0, topics }); // same level as the admin client
      return Number(responses[0]!.partitions[0]!.offset);
    });
  }

  #getFetcher(nodeId: string): Fetcher {
    const fetcher =
      this.#fetchers.get(nodeId) ??
      new Fetcher(this.#clock, (request) =>
        this.#call(`fetch ${nodeId}`, async () => (await this.#cluster.findBroker({ nodeId })).fetch(request)),
      );
    this.#fetchers.set(nodeId, fetcher);
    return fetcher;
  }

  /** Sends a request after the earlier requests in `queue`. `close` waits for it. */
  #call<Result>(queue: string, request: () => Promise<Result>): Promise<Result> {
    return this.#queues.run(queue, undefined, async () => {
      if (this.#isClosed) throw new ClosedError('the engine');
      const call = this.#cluster.connect().then(request);
      this.#calls.add(call);
      return call.finally(() => this.#calls.delete(call));
    });
  }
}
