import { evictOldest } from '../../../base/collections/evict.js';
import type { Clock } from '../../../base/core/clock.js';
import { QuorateError } from '../../../base/core/errors.js';
import { hashKey128 } from '../../../base/hashing/key.js';
import { unlessAborted } from '../../../base/waiting/index.js';
import { unavailableError } from '../../../io/client/errors.js';
import { MAX_PARTITIONS, MAX_STREAMS, streamDeleted } from '../engine.js';
import type { Bounds, StreamDefinition, StreamInfo } from '../engine.js';
import type { KafkaAdmin, KafkaClient } from './client.js';
import { connected, Connection } from './connection.js';
import { findKafkaError, fromKafka, layoutChanged, unlessKafka } from './errors.js';

/** For how long the number of partitions of a topic is believed, in milliseconds. */
const BELIEVED_MS = 5000;

const NO_TOPIC = /^UNKNOWN_TOPIC_OR_PARTITION/;

/** A topic of dead letters has them in partition 0, also if the broker has given it more. */
export function isUsedWhole(name: string): boolean {
  return !/.\.[\w-]{1,48}\.dead$/.test(name);
}

/** Clients of kafkajs's shape do not show the id of a topic, so its name stands for it. */
function infoOf(name: string, partitions: number): StreamInfo {
  const layout = { partitions: isUsedWhole(name) ? partitions : 1, hash: 'murmur2', versioned: false };
  return { name, id: `kafka-${hashKey128(name).slice(0, 20)}`, ...layout, maxBytes: null, maxAgeMs: null };
}

/** The topics of a cluster, by its admin. */
export class Topics {
  readonly kafka: KafkaClient;
  readonly clock: Clock;
  readonly admin: Connection<KafkaAdmin>;
  /** When each was last seen with its partitions, the oldest first. */
  readonly #seen = new Map<string, { readonly partitions: number; readonly at: number }>();

  constructor(kafka: KafkaClient, clock: Clock) {
    this.kafka = kafka;
    this.clock = clock;
    this.admin = new Connection(clock, async () => connected(kafka.admin()));
  }

  async open(definition: StreamDefinition, signal?: AbortSignal): Promise<StreamInfo> {
    const { name } = definition;
    if (definition.versioned)
      throw new QuorateError('not-supported', 'Kafka does not support versioned streams; use another engine');
    let partitions = await this.#look(name, signal);
    if (partitions === null) {
      await this.#create(definition, signal);
      partitions = await this.#look(name, signal);
    }
    if (partitions === null) throw unavailableError('Kafka', `the topic ${name} does not exist; create it`);
    if (partitions <= MAX_PARTITIONS) return infoOf(name, partitions);
    const what = `the topic ${name} has ${partitions} partitions, but a stream may have at most ${MAX_PARTITIONS}`;
    throw new QuorateError('layout-differs', `${what}; use another topic`);
  }

  async find(name: string, signal?: AbortSignal): Promise<StreamInfo | undefined> {
    const partitions = await this.#look(name, signal);
    return partitions === null ? undefined : infoOf(name, partitions);
  }

  async list(signal?: AbortSignal): Promise<StreamInfo[]> {
    const { topics } = await this.admin.use((admin) => admin.fetchTopicMetadata(), signal);
    return topics
      .filter(({ name }) => !name.startsWith('__') && name.length <= 128)
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .slice(0, MAX_STREAMS)
      .map(({ name, partitions }) => infoOf(name, partitions.length));
  }

  /**
   * Makes a request for a stream that has its layout. That is checked now and then, and after each failure.
   *
   * @throws QuorateError with code `stream-deleted` or `layout-differs`
   */
  async checked<Result>(
    stream: StreamInfo,
    signal: AbortSignal | undefined,
    request: () => Promise<Result>,
  ): Promise<Result> {
    const seen = this.#seen.get(stream.name);
    const isFresh = seen !== undefined && this.clock.now() - seen.at < BELIEVED_MS;
    const partitions = isFresh ? seen.partitions : await this.#look(stream.name, signal);
    if (partitions === null) throw streamDeleted(stream);
    if (partitions !== stream.partitions && isUsedWhole(stream.name)) throw layoutChanged(stream, partitions);
    return request().catch((error: unknown) => {
      this.#seen.delete(stream.name);
      throw error;
    });
  }

  async bounds(stream: StreamInfo, signal?: AbortSignal): Promise<Bounds[]> {
    const all = await this.ask(stream, signal, (admin) => admin.fetchTopicOffsets(stream.name));
    return Array.from({ length: stream.partitions }, (_, partition) => {
      const { low, high } = entryOf(all, partition);
      // The start is asked for after the end.
      return { start: Number(low), end: Math.max(Number(low), Number(high)) };
    });
  }

  async offsetAt(stream: StreamInfo, partition: number, time: number, signal?: AbortSignal): Promise<number> {
    const since = Math.max(0, time); // negative times are orders to Kafka
    const all = await this.ask(stream, signal, (admin) => admin.fetchTopicOffsetsByTimestamp(stream.name, since));
    return Number(entryOf(all, partition).offset);
  }

  async trim(stream: StreamInfo, partition: number, before: number, signal?: AbortSignal): Promise<void> {
    const { start, end } = (await this.bounds(stream, signal))[partition]!;
    const offset = Math.min(before, end);
    const records = { topic: stream.name, partitions: [{ partition, offset: String(offset) }] };
    if (offset > start) await this.ask(stream, signal, (admin) => admin.deleteTopicRecords(records));
  }

  async delete({ name }: StreamInfo, signal?: AbortSignal): Promise<void> {
    if ((await this.#look(name, signal)) === null) return;
    await this.#askController((admin) => admin.deleteTopics({ topics: [name] }), signal);
    this.#seen.delete(name);
  }

  /** A request of the admin for a stream. */
  ask<Result>(
    stream: StreamInfo,
    signal: AbortSignal | undefined,
    request: (admin: KafkaAdmin) => Promise<Result>,
  ): Promise<Result> {
    return this.checked(stream, signal, () => this.admin.use(request, signal));
  }

  /** How many partitions a topic has; `null` if it is not there. */
  async #look(name: string, signal: AbortSignal | undefined): Promise<number | null> {
    const at = this.clock.now();
    const looking = this.admin.use((admin) => admin.fetchTopicMetadata({ topics: [name] }), signal);
    const partitions = (await unlessKafka(NO_TOPIC, looking))?.topics[0]?.partitions.length ?? null;
    this.#seen.delete(name);
    if (partitions !== null) this.#seen.set(name, { partitions, at });
    evictOldest(this.#seen, MAX_STREAMS);
    return partitions;
  }

  /** A new stream keeps all records, as on the other engines. */
  async #create({ name, partitions }: StreamDefinition, signal: AbortSignal | undefined): Promise<void> {
    const topic = { topic: name, numPartitions: partitions, configEntries: [{ name: 'retention.ms', value: '-1' }] };
    const creating = this.#askController((admin) => admin.createTopics({ topics: [topic] }), signal);
    if ((await unlessKafka(/DoesNotSupportApiKey/, creating)) !== null) return;
    // A broker without that call may create a topic that a consumer asks for.
    const consumer = this.kafka.consumer({ groupId: name, allowAutoTopicCreation: true });
    const asking = connected(consumer)
      .then(() => consumer.subscribe({ topics: [name], fromBeginning: true }).finally(() => consumer.disconnect()))
      .catch((error: unknown) => Promise.reject(fromKafka(error)));
    await unlessAborted(unlessKafka(NO_TOPIC, asking), signal);
  }

  /** A cluster without a controller is electing one, or has no admin calls at all. Listing groups tells which. */
  #askController(request: (admin: KafkaAdmin) => Promise<unknown>, signal: AbortSignal | undefined): Promise<unknown> {
    const ask = (admin: KafkaAdmin): Promise<unknown> =>
      request(admin).catch(async (error: unknown) => {
        if (findKafkaError(error, /BrokerNotFound/) !== undefined) await admin.listGroups();
        throw error;
      });
    return this.admin.use(ask, signal);
  }
}

/** The client answers for the partitions in its metadata, which may lack some for a moment. */
export function entryOf<Entry extends { readonly partition: number }>(all: readonly Entry[], partition: number): Entry {
  const entry = all.find((one) => one.partition === partition);
  if (entry === undefined) throw unavailableError('Kafka', `its answer lacks partition ${partition}`);
  return entry;
}
