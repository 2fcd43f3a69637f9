import { evictOldest } from '../../../base/collections/evict.js';
import type { Clock } from '../../../base/core/clock.js';
import { isTemporary } from '../../../base/core/error-meaning.js';
import { QuorateError } from '../../../base/core/errors.js';
import { createWarnOnce, type LogOptions, type WarnOnce } from '../../../base/core/report.js';
import { hashKey128 } from '../../../base/hashing/key.js';
import { unlessAborted, waitAtMost } from '../../../base/waiting/index.js';
import { unavailableError } from '../../../io/client/errors.js';
import { MAX_PARTITIONS, MAX_STREAMS } from '../engine.js';
import { streamDeleted } from '../errors.js';
import type { Bounds, StreamDefinition, StreamInfo } from '../engine.js';
import type { KafkaAdmin, KafkaClient } from './client.js';
import { clusterOf } from './cluster.js';
import { connectClient, Connection } from './connection.js';
import { findKafkaError, fromKafka, layoutChanged, ignoreKafkaError } from './errors.js';
import { GroupIds } from './group-ids.js';
import { EARLIEST, LATEST, Leaders } from './leaders.js';

/** How long a topic's partition count is cached, in milliseconds. */
const METADATA_TTL_MS = 5000;

/** How long a call waits for the partition count to be refreshed, in milliseconds. */
const RECHECK_MS = 1000;

/** Kafka's resource type code for topics. */
const TOPIC_RESOURCE = 2;

const POLICY_DENIED_WARNING =
  'the data null is written as JSON, and deletes no key; if the topic is compacted, grant the ACL DescribeConfigs';

const NO_TOPIC = /^UNKNOWN_TOPIC_OR_PARTITION/;

/** False for a dead-letter topic, which uses only partition 0 even if the broker created more. */
export function usesAllPartitions(name: string): boolean {
  return !/.\.[\w-]{1,48}\.dead$/.test(name);
}

/** kafkajs-compatible clients do not expose topic ids, so the stream's id is derived from the topic name. */
function infoOf(name: string, partitions: number): StreamInfo {
  const layout = { partitions: usesAllPartitions(name) ? partitions : 1, hash: 'murmur2', versioned: false };
  return { name, id: `kafka-${hashKey128(name).slice(0, 20)}`, ...layout, maxBytes: null, maxAgeMs: null };
}

/** Manages the topics of a cluster through its admin client. */
export class Topics {
  readonly kafka: KafkaClient;
  readonly clock: Clock;
  readonly groupIds: GroupIds;
  readonly admin: Connection<KafkaAdmin>;
  /**
   * Whether this process has read a Kafka tombstone. If the topic's cleanup policy is unknown, an appended `null` is
   * then written as a tombstone, since the program may be copying records.
   */
  hasReadTombstone = false;
  /** The cached metadata of each topic and the time when it was fetched, oldest first. */
  readonly #metadata = new Map<
    string,
    { readonly partitions: number; readonly at: number; isCompacted?: boolean | null }
  >();
  readonly #warnOnce: WarnOnce;
  #leaders: Leaders | null | undefined;

  constructor(kafka: KafkaClient, clock: Clock, groupIds = new GroupIds(), logging: LogOptions = {}) {
    this.#warnOnce = createWarnOnce(logging);
    this.groupIds = groupIds;
    this.kafka = kafka;
    this.clock = clock;
    this.admin = new Connection(clock, async () => connectClient(kafka.admin()));
  }

  /** `null` if the client gives no access to its brokers. */
  get leaders(): Leaders | null {
    if (this.#leaders !== undefined) return this.#leaders;
    const cluster = clusterOf(this.kafka);
    return (this.#leaders = cluster && new Leaders(cluster, this.clock));
  }

  async close(): Promise<void> {
    this.#leaders ??= null; // so that a late call opens no connection
    await Promise.all([this.admin.close(), this.#leaders?.close()]);
  }

  async open(definition: StreamDefinition, signal?: AbortSignal): Promise<StreamInfo> {
    const { name } = definition;
    if (definition.versioned)
      throw new QuorateError('not-supported', 'Kafka does not support versioned streams; use another engine');
    let partitions = await this.#fetchPartitionCount(name, signal);
    if (partitions === null) {
      await this.#create(definition, signal);
      partitions = await this.#fetchPartitionCount(name, signal);
    }
    if (partitions === null) throw unavailableError('Kafka', `the topic ${name} does not exist; create it`);
    if (partitions <= MAX_PARTITIONS) return infoOf(name, partitions);
    const problem = `the topic ${name} has ${partitions} partitions, but a stream may have at most ${MAX_PARTITIONS}`;
    throw new QuorateError('layout-differs', `${problem}; use another topic`);
  }

  async find(name: string, signal?: AbortSignal): Promise<StreamInfo | undefined> {
    const partitions = await this.#fetchPartitionCount(name, signal);
    return partitions === null ? undefined : infoOf(name, partitions);
  }

  async list(signal?: AbortSignal): Promise<StreamInfo[]> {
    const { topics } = await this.admin.use((admin) => admin.fetchTopicMetadata(), signal);
    return topics
      .filter(({ name }) => !name.startsWith('__'))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .slice(0, MAX_STREAMS)
      .map(({ name, partitions }) => infoOf(name, partitions.length));
  }

  /**
   * Makes a request after verifying the stream's partition count. The count is refreshed periodically, and after each
   * failure.
   *
   * @throws QuorateError with code `stream-deleted` or `layout-differs`
   */
  async withLayoutCheck<Result>(
    stream: StreamInfo,
    signal: AbortSignal | undefined,
    request: () => Promise<Result>,
  ): Promise<Result> {
    const cached = this.#metadata.get(stream.name);
    const isFresh = cached !== undefined && this.clock.now() - cached.at < METADATA_TTL_MS;
    const partitions = isFresh ? cached.partitions : await this.#recheck(stream, signal);
    if (partitions === null) throw streamDeleted(stream);
    if (partitions !== stream.partitions && usesAllPartitions(stream.name)) throw layoutChanged(stream, partitions);
    return request().catch((error: unknown) => {
      const cached = this.#metadata.get(stream.name);
      if (cached !== undefined) this.#metadata.set(stream.name, { ...cached, at: -Infinity });
      throw error;
    });
  }

  async bounds(stream: StreamInfo, signal?: AbortSignal): Promise<Bounds[]> {
    const all = await this.callAdmin(stream, signal, (admin) => admin.fetchTopicOffsets(stream.name));
    return Array.from({ length: stream.partitions }, (_, partition) => {
      const { low, high } = entryOf(all, partition);
      // The client fetches the start after the end, so the start may be higher.
      return { start: Number(low), end: Math.max(Number(low), Number(high)) };
    });
  }

  async boundsOf(stream: StreamInfo, partition: number, signal?: AbortSignal): Promise<Bounds> {
    const { leaders } = this;
    if (leaders === null) return (await this.bounds(stream, signal))[partition]!;
    const offsetAt = (time: number): Promise<number> => leaders.offsetAt(stream.name, partition, time, signal);
    const [start, end] = await this.withLayoutCheck(stream, signal, () =>
      Promise.all([offsetAt(EARLIEST), offsetAt(LATEST)]),
    );
    return { start, end: Math.max(start, end) };
  }

  async offsetAt(stream: StreamInfo, partition: number, time: number, signal?: AbortSignal): Promise<number> {
    const since = Math.max(0, time); // negative timestamps have special meanings in Kafka
    const { leaders } = this;
    if (leaders !== null) {
      const { end } = await this.boundsOf(stream, partition, signal);
      const offset = await leaders.offsetAt(stream.name, partition, since, signal);
      return offset < 0 ? end : offset;
    }
    const all = await this.callAdmin(stream, signal, (admin) => admin.fetchTopicOffsetsByTimestamp(stream.name, since));
    return Number(entryOf(all, partition).offset);
  }

  async trim(stream: StreamInfo, partition: number, before: number, signal?: AbortSignal): Promise<void> {
    const { start, end } = (await this.bounds(stream, signal))[partition]!;
    const offset = Math.min(before, end);
    const records = { topic: stream.name, partitions: [{ partition, offset: String(offset) }] };
    if (offset > start) await this.callAdmin(stream, signal, (admin) => admin.deleteTopicRecords(records));
  }

  async delete({ name }: StreamInfo, signal?: AbortSignal): Promise<void> {
    if ((await this.#fetchPartitionCount(name, signal)) === null) return;
    await this.#callController((admin) => admin.deleteTopics({ topics: [name] }), signal);
    this.#metadata.delete(name);
  }

  /**
   * Whether a topic is compacted; `null` if the brokers do not support the request. Cached as long as the partition
   * count.
   */
  async isCompacted(name: string, signal?: AbortSignal): Promise<boolean | null> {
    const cached = this.#metadata.get(name);
    if (cached?.isCompacted !== undefined) return cached.isCompacted;
    const resources = [{ type: TOPIC_RESOURCE, name, configNames: ['cleanup.policy'] }];
    const pending = this.#callController(async (admin) => {
      const answer = await admin.describeConfigs?.({ resources, includeSynonyms: false });
      return answer?.resources[0]?.configEntries[0]?.configValue.includes('compact') ?? false;
    }, signal);
    const unlessDenied = ignoreKafkaError(/AUTHORIZATION_FAILED/, pending).then((answer) => {
      if (answer === null) this.warnAbout(name, 'unsafe-setting', POLICY_DENIED_WARNING);
      return answer ?? false;
    });
    const isCompacted = await ignoreKafkaError(/DoesNotSupportApiKey/, unlessDenied);
    if (cached !== undefined) cached.isCompacted = isCompacted;
    return isCompacted;
  }

  /** Warns once per topic. */
  warnAbout(topic: string, code: string, problem: string): void {
    const message = `in the topic ${topic}, ${problem}`;
    this.#warnOnce(message, code, () => message);
  }

  /** Makes an admin request for a stream. */
  callAdmin<Result>(
    stream: StreamInfo,
    signal: AbortSignal | undefined,
    request: (admin: KafkaAdmin) => Promise<Result>,
  ): Promise<Result> {
    return this.withLayoutCheck(stream, signal, () => this.admin.use(request, signal));
  }

  /**
   * Refreshes the partition count, or keeps the cached count if Kafka does not respond. kafkajs returns no metadata
   * while any partition lacks a leader.
   */
  async #recheck({ name }: StreamInfo, signal: AbortSignal | undefined): Promise<number | null> {
    const cached = this.#metadata.get(name);
    if (cached === undefined) return this.#fetchPartitionCount(name, signal);
    const lookup = this.#fetchPartitionCount(name, undefined).catch((error: unknown) => {
      if (!isTemporary(error)) throw error;
      return undefined;
    });
    const partitions = await unlessAborted(waitAtMost({ clock: this.clock, timeoutMs: RECHECK_MS }, lookup), signal);
    if (partitions !== undefined) return partitions;
    if (this.#metadata.get(name) === cached) this.#metadata.set(name, { ...cached, at: this.clock.now() });
    return cached.partitions;
  }

  /** Fetches a topic's partition count; `null` if the topic does not exist. */
  async #fetchPartitionCount(name: string, signal: AbortSignal | undefined): Promise<number | null> {
    const at = this.clock.now();
    const lookup = this.admin.use((admin) => admin.fetchTopicMetadata({ topics: [name] }), signal);
    const partitions = (await ignoreKafkaError(NO_TOPIC, lookup))?.topics[0]?.partitions.length ?? null;
    this.#metadata.delete(name);
    if (partitions !== null) this.#metadata.set(name, { partitions, at });
    evictOldest(this.#metadata, MAX_STREAMS);
    return partitions;
  }

  /** Creates a topic with unlimited retention, so that a new stream keeps all records, as on the other engines. */
  async #create({ name, partitions }: StreamDefinition, signal: AbortSignal | undefined): Promise<void> {
    const topic = { topic: name, numPartitions: partitions, configEntries: [{ name: 'retention.ms', value: '-1' }] };
    const creating = this.#callController((admin) => admin.createTopics({ topics: [topic] }), signal);
    if ((await ignoreKafkaError(/DoesNotSupportApiKey/, creating)) !== null) return;
    // A broker without `CreateTopics` may auto-create a topic when a consumer subscribes to it.
    const consumer = this.kafka.consumer({ groupId: name, allowAutoTopicCreation: true });
    const pending = connectClient(consumer)
      .then(() => consumer.subscribe({ topics: [name], fromBeginning: true }).finally(() => consumer.disconnect()))
      .catch((error: unknown) => Promise.reject(fromKafka(error)));
    await unlessAborted(ignoreKafkaError(NO_TOPIC, pending), signal);
  }

  /**
   * Makes a request to the cluster's controller. If there is no controller, either an election is running or the
   * brokers support no admin calls. In the second case `listGroups` throws a permanent error, which replaces the
   * temporary one.
   */
  #callController<Result>(
    request: (admin: KafkaAdmin) => Promise<Result>,
    signal: AbortSignal | undefined,
  ): Promise<Result> {
    const send = (admin: KafkaAdmin): Promise<Result> =>
      request(admin).catch(async (error: unknown) => {
        if (findKafkaError(error, /BrokerNotFound/) !== undefined) await admin.listGroups();
        throw error;
      });
    return this.admin.use(send, signal);
  }
}

/**
 * Finds a partition in a response. The client returns only the partitions in its metadata, which may briefly be
 * incomplete.
 */
export function entryOf<Entry extends { readonly partition: number }>(all: readonly Entry[], partition: number): Entry {
  const entry = all.find((candidate) => candidate.partition === partition);
  if (entry === undefined) throw unavailableError('Kafka', `its answer lacks partition ${partition}`);
  return entry;
}
