import type { Clock } from '../../../core/clock.ts';
import { evictOldest } from '../../../core/collections/evict.ts';
import { isTemporary } from '../../../core/error-meaning.ts';
import { QuorateError } from '../../../core/errors.ts';
import { processWarner, type Warner } from '../../../core/report.ts';
import { exponentialMs, sleep, unlessAborted, waitAtMost } from '../../../core/waiting/index.ts';
import type { WarningCode } from '../../../core/warning-codes.ts';
import { unavailableError } from '../../../engines/client/errors.ts';
import { hashKey128 } from '../../../hashing/key.ts';
import { MAX_PARTITIONS, MAX_STREAMS } from '../engine.ts';
import type { Bounds, StreamDefinition, StreamInfo } from '../engine.ts';
import { streamDeleted } from '../errors.ts';
import type { BrokerFactory } from './broker-link.ts';
import { Brokers } from './brokers.ts';
import type { ClientInternals } from './client-internals.ts';
import type { KafkaAdmin } from './client.ts';
import { connectClient, Connection } from './connection.ts';
import { findKafkaError, fromKafka, layoutChanged, ignoreKafkaError, NO_TOPIC } from './errors.ts';
import { GroupIds } from './group-ids.ts';
import { EARLIEST, LATEST, Leaders } from './leaders.ts';

/** How long a topic's partition count is cached, in milliseconds. */
const METADATA_TTL_MS = 5000;

/** How long a call waits for the partition count to be refreshed, in milliseconds. */
const RECHECK_MS = 1000;

/** How long the brokers may take to apply a change. By then a cluster has dropped a broker that does not respond. */
const APPLY_MS = 15_000;

/** Kafka's resource type code for topics. */
const TOPIC_RESOURCE = 2;

const POLICY_DENIED_WARNING =
  'the data null is written as JSON, and deletes no key; if the topic is compacted, grant the ACL DescribeConfigs';

/** kafkajs does not expose topic ids, so the stream's id is derived from the topic name. */
function infoOf(name: string, partitions: number): StreamInfo {
  const layout = { partitions, hash: 'murmur2', versioned: false };
  return { name, id: `kafka-${hashKey128(name).slice(0, 20)}`, ...layout, maxBytes: null, maxAgeMs: null };
}

/** Manages the topics of a cluster, and owns the connections that all streams share. */
export class Topics {
  readonly factory: BrokerFactory;
  readonly brokers: Brokers;
  readonly leaders: Leaders;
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
  readonly #warner: Warner;
  /** The pending refreshes of the cached metadata, which concurrent calls share. */
  readonly #refreshes = new Map<string, Promise<unknown>>();

  constructor(
    { factory, createAdmin }: ClientInternals,
    clock: Clock,
    groupIds = new GroupIds(),
    warner: Warner = processWarner,
  ) {
    this.#warner = warner;
    this.groupIds = groupIds;
    this.factory = factory;
    this.brokers = new Brokers(factory, clock);
    this.leaders = new Leaders(this.brokers, clock);
    this.clock = clock;
    this.admin = new Connection(clock, async () => connectClient(createAdmin()));
  }

  close(): Promise<void> {
    this.brokers.close();
    return this.admin.close();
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
    if (partitions !== stream.partitions && !stream.ignoresOtherPartitions) throw layoutChanged(stream, partitions);
    return request().catch((error: unknown) => {
      const cached = this.#metadata.get(stream.name);
      if (cached !== undefined) this.#metadata.set(stream.name, { ...cached, at: -Infinity });
      throw error;
    });
  }

  async bounds(stream: StreamInfo, signal?: AbortSignal): Promise<Bounds[]> {
    const partitions = Array.from({ length: stream.partitions }, (_, partition) => partition);
    return this.#askLeaders(stream, partitions, signal);
  }

  async boundsOf(stream: StreamInfo, partition: number, signal?: AbortSignal): Promise<Bounds> {
    return (await this.#askLeaders(stream, [partition], signal))[0]!;
  }

  async offsetAt(stream: StreamInfo, partition: number, time: number, signal?: AbortSignal): Promise<number> {
    const since = Math.max(0, time); // negative timestamps have special meanings in Kafka
    const { end } = await this.boundsOf(stream, partition, signal);
    const offset = await this.leaders.offsetAt(stream.name, partition, since, signal);
    return offset < 0 ? end : offset;
  }

  async trim(stream: StreamInfo, partition: number, before: number, signal?: AbortSignal): Promise<void> {
    const { start, end } = (await this.bounds(stream, signal))[partition]!;
    const offset = Math.min(before, end);
    const records = { topic: stream.name, partitions: [{ partition, offset: String(offset) }] };
    if (offset > start) await this.callAdmin(stream, signal, (admin) => admin.deleteTopicRecords(records));
  }

  async delete({ name }: StreamInfo, signal?: AbortSignal): Promise<void> {
    if ((await this.#fetchPartitionCount(name, signal)) === null) return;
    const deleting = this.#callController((admin) => admin.deleteTopics({ topics: [name] }), signal);
    await ignoreKafkaError(NO_TOPIC, deleting);
    await this.#untilApplied(name, false, signal).finally(() => this.#metadata.delete(name));
  }

  /**
   * Whether a topic is compacted; `null` if the brokers do not support the request. Cached as long as the partition
   * count.
   */
  async isCompacted(name: string, signal?: AbortSignal): Promise<boolean | null> {
    const cached = this.#metadata.get(name);
    if (cached?.isCompacted !== undefined) return cached.isCompacted;
    const resources = [{ type: TOPIC_RESOURCE, name, configNames: ['cleanup.policy'] }];
    const describe = async (admin: KafkaAdmin): Promise<boolean> => {
      const answer = await admin.describeConfigs({ resources, includeSynonyms: false });
      return answer.resources[0]?.configEntries[0]?.configValue.includes('compact') ?? false;
    };
    const pending = unlessAborted(
      this.#share(`policy ${name}`, () => this.#callController(describe, undefined)),
      signal,
    );
    const unlessDenied = ignoreKafkaError(/AUTHORIZATION_FAILED/, pending).then((answer) => {
      if (answer === null) this.warnAbout(name, 'unsafe-setting', POLICY_DENIED_WARNING);
      return answer ?? false;
    });
    const isCompacted = await ignoreKafkaError(/DoesNotSupportApiKey/, unlessDenied);
    if (cached !== undefined) cached.isCompacted = isCompacted;
    return isCompacted;
  }

  /** Warns once per topic. */
  warnAbout(topic: string, code: WarningCode, problem: string): void {
    const message = `in the topic ${topic}, ${problem}`;
    this.#warner.warnOnce(code, message);
  }

  /** Makes an admin request for a stream. */
  callAdmin<Result>(
    stream: StreamInfo,
    signal: AbortSignal | undefined,
    request: (admin: KafkaAdmin) => Promise<Result>,
  ): Promise<Result> {
    return this.withLayoutCheck(stream, signal, () => this.admin.use(request, signal));
  }

  async #askLeaders(stream: StreamInfo, partitions: number[], signal: AbortSignal | undefined): Promise<Bounds[]> {
    const offsetsAt = (time: number): Promise<number[]> =>
      this.leaders.offsetsAt(stream.name, partitions, time, signal);
    const [starts, ends] = await this.withLayoutCheck(stream, signal, () =>
      Promise.all([offsetsAt(EARLIEST), offsetsAt(LATEST)]),
    );
    return starts.map((start, index) => ({ start, end: Math.max(start, ends[index]!) }));
  }

  #share<Result>(key: string, request: () => Promise<Result>): Promise<Result> {
    if (!this.#refreshes.has(key))
      this.#refreshes.set(
        key,
        request().finally(() => this.#refreshes.delete(key)),
      );
    return this.#refreshes.get(key) as Promise<Result>;
  }

  /**
   * Waits until the brokers have applied a topic's creation or deletion, since the controller answers before that.
   * Another process may undo the change, so the wait has a limit.
   */
  async #untilApplied(name: string, exists: boolean, signal: AbortSignal | undefined): Promise<void> {
    const isApplied = (): Promise<boolean> => this.brokers.allAgree(name, exists);
    const until = this.clock.now() + APPLY_MS;
    for (let polls = 0; !(await unlessAborted(isApplied(), signal)) && this.clock.now() < until; polls++)
      await sleep(this.clock, exponentialMs(10, polls, 250), signal);
  }

  /**
   * Refreshes the partition count, or keeps the cached count if Kafka does not respond. kafkajs returns no metadata
   * while any partition lacks a leader.
   */
  async #recheck({ name, partitions: expected }: StreamInfo, signal: AbortSignal | undefined): Promise<number | null> {
    const cached = this.#metadata.get(name);
    // An old count may confirm a stream's layout, but must not reject it.
    if (cached === undefined || cached.partitions < expected) return this.#fetchPartitionCount(name, signal);
    const lookup = this.#share(`count ${name}`, () => this.#fetchPartitionCount(name, undefined)).catch(
      (error: unknown) => {
        if (!isTemporary(error)) throw error;
        return undefined;
      },
    );
    const partitions = await unlessAborted(waitAtMost({ clock: this.clock, timeoutMs: RECHECK_MS }, lookup), signal);
    if (partitions !== undefined) return partitions;
    if (this.#metadata.get(name) === cached) this.#metadata.set(name, { ...cached, at: this.clock.now() });
    return cached.partitions;
  }

  /** Fetches a topic's partition count; `null` if the topic does not exist. */
  async #fetchPartitionCount(name: string, signal: AbortSignal | undefined): Promise<number | null> {
    const at = this.clock.now();
    const partitions = await this.#askPartitionCount(name, signal);
    this.#metadata.delete(name);
    if (partitions !== null) this.#metadata.set(name, { partitions, at });
    evictOldest(this.#metadata, MAX_STREAMS);
    return partitions;
  }

  async #askPartitionCount(name: string, signal: AbortSignal | undefined): Promise<number | null> {
    try {
      const metadata = await unlessAborted(ignoreKafkaError(NO_TOPIC, this.brokers.metadata(name)), signal);
      return metadata?.topicMetadata[0]?.partitionMetadata.length ?? null;
    } catch (cause) {
      signal?.throwIfAborted();
      if (findKafkaError(cause, /^TOPIC_AUTHORIZATION_FAILED/) === undefined) throw fromKafka(cause);
      const remedy = 'grant an ACL such as Read or Describe on it, even if it does not exist yet';
      throw new QuorateError('unauthorized', `Kafka refuses to describe the topic ${name}; ${remedy}`, { cause });
    }
  }

  /** Creates a topic with unlimited retention, so that a new stream keeps all records, as on the other engines. */
  async #create({ name, partitions }: StreamDefinition, signal: AbortSignal | undefined): Promise<void> {
    const topic = { topic: name, numPartitions: partitions, configEntries: [{ name: 'retention.ms', value: '-1' }] };
    // The client waits for leaders on one broker, and fails if that broker does not know the topic yet.
    await this.#callController((admin) => ignoreKafkaError(NO_TOPIC, admin.createTopics({ topics: [topic] })), signal);
    await this.#untilApplied(name, true, signal);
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
