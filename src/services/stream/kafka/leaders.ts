import type { Clock } from '../../../core/clock.ts';
import { evictOldest } from '../../../core/collections/evict.ts';
import { KeyedMutex, unlessAborted } from '../../../core/waiting/index.ts';
import { unavailableError } from '../../../engines/client/errors.ts';
import { MAX_PARTITIONS, MAX_STREAMS } from '../engine.ts';
import type { Brokers } from './brokers.ts';
import { addCodecs } from './codecs.ts';
import { fromKafka, ignoreKafkaError } from './errors.ts';
import { Fetcher } from './fetcher.ts';
import type { Broker, FetchedPartition, Metadata } from './messages.ts';

/** The special timestamp that requests a partition's start offset from Kafka. */
export const EARLIEST = -2;
/** The special timestamp that requests a partition's end offset. */
export const LATEST = -1;

/**
 * How long a leader's offsets are trusted after another broker has confirmed it. A cluster takes longer than this to
 * replace a leader without its knowledge.
 */
const CONFIRMED_MS = 2000;

/**
 * Sends fetch and offset requests straight to the broker that leads a partition, so that they work even while other
 * partitions have no leader. All readers share its connections.
 */
export class Leaders {
  readonly #brokers: Brokers;
  readonly #clock: Clock;
  /** The id of the leader, by topic and partition. */
  readonly #leaderIds = new Map<string, string>();
  /** When each leader was last known to be both alive and in office, by topic, partition and leader. */
  readonly #confirmedAt = new Map<string, number>();
  /** The in-flight metadata requests, by topic. */
  readonly #lookups = new Map<string, Promise<Metadata>>();
  /** The fetchers by broker id. */
  readonly #fetchers = new Map<string, Fetcher>();
  /**
   * Serializes requests. After a broker closes an idle connection, kafkajs would open and leak a connection for each
   * concurrent request.
   */
  readonly #queues = new KeyedMutex<string>('requests to a broker');

  constructor(brokers: Brokers, clock: Clock) {
    this.#brokers = brokers;
    this.#clock = clock;
  }

  /** Waits for an answer that lets the reader advance. */
  fetch(topic: string, partition: number, from: number, signal: AbortSignal | undefined): Promise<FetchedPartition> {
    return this.withLeader(topic, partition, signal, (nodeId) =>
      this.#getFetcher(nodeId).fetch(topic, partition, from, signal),
    );
  }

  /** The offset of the first record at or after a time; -1 if there is none. */
  offsetAt(topic: string, partition: number, time: number, signal: AbortSignal | undefined): Promise<number> {
    return this.offsetsAt(topic, [partition], time, signal).then(([offset]) => offset!);
  }

  /** Like `offsetAt` for several partitions, with one request to each leader. */
  async offsetsAt(
    topic: string,
    partitions: readonly number[],
    time: number,
    signal: AbortSignal | undefined,
  ): Promise<number[]> {
    const leaders = await Promise.all(partitions.map((one) => this.withLeader(topic, one, signal, async (id) => id)));
    const requests = new Map<string, Promise<Map<number, number>>>();
    const ask = async (nodeId: string): Promise<Map<number, number>> => {
      const led = partitions.filter((_, index) => leaders[index] === nodeId);
      const askedAt = this.#clock.now();
      const offsets = await this.#listOffsets(nodeId, topic, led, time);
      if (time !== EARLIEST) await this.#confirm(nodeId, topic, led, askedAt);
      return offsets;
    };
    const offsetOf = async (partition: number, nodeId: string): Promise<number> => {
      if (!requests.has(nodeId)) requests.set(nodeId, ask(nodeId));
      const offset = (await requests.get(nodeId)!).get(partition);
      if (offset === undefined) throw unavailableError('Kafka', `its answer lacks partition ${partition}`);
      return offset;
    };
    return Promise.all(
      partitions.map((one, at) => this.withLeader(topic, one, signal, () => offsetOf(one, leaders[at]!))),
    );
  }

  /** Runs a request with the id of a partition's leader, which is looked up again after a failure. */
  async withLeader<Result>(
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
    const metadata = await this.#lookUp(topic);
    const entry = metadata?.topicMetadata[0]?.partitionMetadata.find(({ partitionId }) => partitionId === partition);
    if (entry !== undefined && entry.leader >= 0) return `${entry.leader}`;
    const probe = (nodeId: string): Promise<string> =>
      this.#listOffsets(nodeId, topic, [partition], LATEST).then(() => nodeId);
    return Promise.any(this.#brokers.getNodeIds().map(probe)).catch((cause: unknown) => {
      throw unavailableError('Kafka', `partition ${partition} of the topic ${topic} has no leader`, { cause });
    });
  }

  /** Checks with another broker that a leader is still in office. One that wakes from a pause answers with its old end. */
  async #confirm(nodeId: string, topic: string, partitions: readonly number[], askedAt: number): Promise<void> {
    const keys = partitions.map((partition) => `${topic} ${partition} ${nodeId}`);
    if (keys.every((key) => this.#clock.now() - (this.#confirmedAt.get(key) ?? -Infinity) < CONFIRMED_MS)) return;
    const entries = (await this.#lookUp(topic, nodeId))?.topicMetadata[0]?.partitionMetadata ?? [];
    const moved = entries.find(({ partitionId, leader }) => `${leader}` !== nodeId && partitions.includes(partitionId));
    if (moved !== undefined)
      throw unavailableError('Kafka', `partition ${moved.partitionId} of the topic ${topic} has a new leader`);
    for (const key of keys) this.#confirmedAt.set(key, askedAt);
    evictOldest(this.#confirmedAt, MAX_STREAMS * MAX_PARTITIONS);
  }

  /** `null` while a partition of the topic has no leader. */
  #lookUp(topic: string, except?: string): Promise<Metadata | null> {
    const key = `${topic} ${except}`;
    const lookup =
      this.#lookups.get(key) ??
      this.#queues
        .run('metadata', undefined, () => this.#brokers.metadata(topic, except))
        .finally(() => this.#lookups.delete(key));
    this.#lookups.set(key, lookup);
    return ignoreKafkaError(/_NOT_AVAILABLE$/, lookup);
  }

  async #listOffsets(
    nodeId: string,
    topic: string,
    led: readonly number[],
    timestamp: number,
  ): Promise<Map<number, number>> {
    const topics = [{ topic, partitions: led.map((partition) => ({ partition, timestamp })) }];
    const request = { isolationLevel: 0, topics }; // same level as the admin client
    const { responses } = await this.#call(nodeId, 'offsets', topic, (broker) => broker.listOffsets(request));
    return new Map(responses[0]!.partitions.map(({ partition, offset }) => [partition, Number(offset)]));
  }

  #getFetcher(nodeId: string): Fetcher {
    const send: Broker['fetch'] = async (request) => {
      await addCodecs();
      return this.#call(nodeId, 'fetch', request.topics[0]!.topic, (broker) => broker.fetch(request));
    };
    return this.#fetchers.getOrInsertComputed(nodeId, () => new Fetcher(this.#clock, send));
  }

  /** Sends a request after the earlier requests of its connection. */
  #call<Result>(
    nodeId: string,
    lane: 'offsets' | 'fetch',
    topic: string,
    request: (broker: Broker) => Promise<Result>,
  ): Promise<Result> {
    return this.#queues.run(`${lane} ${nodeId}`, undefined, () => this.#brokers.call(nodeId, lane, topic, request));
  }
}
