import type { Cancel, Clock } from '../../../core/clock.ts';
import { QuorateError } from '../../../core/errors.ts';
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { Reporter } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import { after, Lifetime } from '../../../core/waiting/index.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { BACK_OFF, LINK_KEYS } from '../../engine-client/link.ts';
import * as Engine from '../engine.ts';
import { trimmed } from '../errors.ts';
import { Streams, type StreamsOptions } from '../streams.ts';
import { internalsOf } from './client-internals.ts';
import type { KafkaClient } from './client.ts';
import { GroupIds } from './group-ids.ts';
import { KafkaGroups } from './groups.ts';
import { PartitionReader } from './reader.ts';
import { partitionOf } from './record.ts';
import { Topics } from './topics.ts';
import { Writer } from './writer.ts';

/** Options of {@link kafkaStreams}. */
export interface KafkaStreamsOptions extends StreamsOptions {
  /** Your client, with its brokers, TLS and credentials: `new Kafka({ brokers })` of kafkajs 2.2.4. */
  readonly kafka: KafkaClient;
  /**
   * The ids of existing consumer groups whose offsets you keep, by `STREAM.GROUP`:
   * `{ 'orders.billing': 'billing-service' }`. Each id can serve one stream. Stop its former consumers first.
   *
   * @defaultValue none: the id is `STREAM.GROUP`
   */
  readonly groupIds?: Readonly<Record<string, string>>;
  /**
   * Compresses each appended batch. Writers and readers need the package `snappy` for `'snappy'`, and `lz4-napi` for
   * `'lz4'`.
   *
   * @defaultValue `'none'`
   */
  readonly compression?: 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd';
}

/**
 * Creates streams backed by Kafka topics, with Kafka's own consumer groups. This call sends no request. `close`
 * disconnects everything that was created from the client; until then the connections keep the process alive.
 *
 * Streams on Kafka cannot be versioned and do not deduplicate by id. Set retention with Kafka's own tools.
 *
 * quorate sends its requests to the brokers itself, and starts no producer or consumer of kafkajs. So a tracing library
 * that patches `Kafka.prototype` sees no records. A client that overrides `admin`, `producer` or `consumer`, or renames
 * groups, is refused.
 *
 * quorate adds the codecs for snappy, lz4 and zstd to the `CompressionCodecs` of kafkajs, unless the
 * program has added its own. With these codecs, a batch that expands to more than 128 MiB gives `too-large`, and a
 * damaged one gives `invalid-input`.
 *
 * A consumer whose partitions all keep failing outside the handler leaves the group for one to eight minutes, provided
 * that the group has consumers in other processes.
 *
 * Reading. Readers share one fetch for each broker, and each consumer has two connections to its group's coordinator.
 *
 * In a compacted topic, the data `null` with a key is written as a tombstone, which deletes that key. Elsewhere it is
 * the JSON text `null`. Without the ACL `DescribeConfigs`, it stays JSON. On brokers that lack this request, it is a
 * tombstone only once the same `Streams` has read one, for example while copying a topic. Both cases cause a warning.
 * With `format: 'bytes'`, `null` is always a tombstone.
 *
 * Each new fencing token is higher than the stored one, and at least the time in microseconds. So tokens keep
 * increasing even if Kafka has lost the metadata, as long as the clocks are about right.
 *
 * A partition without a leader does not stop running consumers of the others, nor `read` with `partition`. Calls that
 * cover all partitions, such as `status`, wait for it. While Kafka reports the missing leader, kafkajs cannot open that
 * topic, join its groups, or list topics.
 *
 * Read as JSON, the records of other producers look like this:
 *
 * - Without `quorate-id`, the id is made of topic, partition and offset.
 * - Without a value, the data is `null`.
 * - A binary or very long key is `base64:...`, or `hash:...` where that would have more than 255 bytes.
 * - A repeated header has its last value.
 *
 * @throws InvalidOptionError
 */
export function kafkaStreams(options: KafkaStreamsOptions): Streams {
  checkOptionKeys('kafkaStreams', options, `kafka groupIds compression ${LINK_KEYS}`);
  return new Streams(new KafkaStreamEngine(options), pickOptions(options, LINK_KEYS));
}

/** How long an idle reader keeps its buffered records, in milliseconds. */
const IDLE_MS = 60_000;

type EngineResult<Name extends 'open' | 'list' | 'append' | 'read' | 'bounds'> = ReturnType<Engine.StreamEngine[Name]>;

class KafkaStreamEngine implements Engine.StreamEngine {
  readonly name = 'Kafka';
  readonly caps = {
    wakes: false,
    versions: false,
    transactions: false,
    deduplicates: false,
    administers: false,
    fetchesAhead: true,
    bytes: true,
  };
  readonly maxNameLength = Engine.MAX_NAME_LENGTH;
  readonly groups: KafkaGroups;
  readonly partitionOf = partitionOf;
  readonly #clock: Clock;
  readonly #topics: Topics;
  readonly #writer: Writer;
  /** The readers by `keyOf`, each with a function that cancels its idle timer. */
  readonly #readers = new Map<string, { readonly reader: PartitionReader; readonly cancelIdleTimer: Cancel }>();
  readonly #lifetime = new Lifetime('the engine');

  constructor(options: KafkaStreamsOptions) {
    const clock = (this.#clock = options.clock ?? systemClock);
    this.#topics = new Topics(internalsOf(options.kafka), clock, new GroupIds(options.groupIds), new Reporter(options));
    const retryOptions = { ...BACK_OFF, clock, random: options.random };
    this.#writer = new Writer(this.#topics, retryOptions, options.compression);
    this.groups = new KafkaGroups(this.#topics, retryOptions);
  }

  open(definition: Engine.StreamDefinition, options?: CallOptions): EngineResult<'open'> {
    return this.#topics.open(definition, options?.signal);
  }

  list(options?: CallOptions): EngineResult<'list'> {
    return this.#topics.list(options?.signal);
  }

  find(name: string, options?: CallOptions): Promise<Engine.StreamInfo | undefined> {
    return this.#topics.find(name, options?.signal);
  }

  separatesPartitions(): boolean {
    return true;
  }

  append(stream: Engine.StreamInfo, appends: readonly Engine.Append[], options?: CallOptions): EngineResult<'append'> {
    return this.#writer.append(stream, appends, options?.signal);
  }

  async read(stream: Engine.StreamInfo, partition: number, from: number, options?: CallOptions): EngineResult<'read'> {
    const { start, end } = await this.boundsOf(stream, partition, options);
    if (from < start) throw trimmed(stream, partition, from, start);
    if (from >= end) return { records: [], next: from, end };
    const page = await this.#getReader(stream).read(partition, from, options?.signal);
    return { ...page, end: Math.max(end, page.end) };
  }

  async bounds(stream: Engine.StreamInfo, options?: CallOptions): EngineResult<'bounds'> {
    return (await this.#topics.bounds(stream, options?.signal)).map((bounds) => ({ ...bounds, bytes: null }));
  }

  boundsOf(stream: Engine.StreamInfo, partition: number, options?: CallOptions): Promise<Engine.Bounds> {
    return this.#topics.boundsOf(stream, partition, options?.signal);
  }

  offsetAt(stream: Engine.StreamInfo, partition: number, time: number, options?: CallOptions): Promise<number> {
    return this.#topics.offsetAt(stream, partition, time, options?.signal);
  }

  async readKey(): Promise<never> {
    throw new QuorateError('not-supported', 'Kafka cannot read by key; use another engine');
  }

  async erase(): Promise<never> {
    throw new QuorateError('not-supported', 'Kafka cannot erase a key; use another engine');
  }

  trim(stream: Engine.StreamInfo, partition: number, before: number, options?: CallOptions): Promise<void> {
    return this.#topics.trim(stream, partition, before, options?.signal);
  }

  async sweep(): Promise<boolean> {
    return false;
  }

  async delete(stream: Engine.StreamInfo, options?: CallOptions): Promise<void> {
    this.#dropReader(keyOf(stream));
    await this.#topics.delete(stream, options?.signal);
    this.#writer.forget(stream.name);
  }

  watch(_stream: Engine.StreamInfo, wake: (partition: null) => void): Cancel {
    wake(null);
    return () => {};
  }

  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  async #close(): Promise<void> {
    for (const key of this.#readers.keys()) this.#dropReader(key);
    await this.groups.close();
    await this.#topics.close();
  }

  #getReader(stream: Engine.StreamInfo): PartitionReader {
    this.#lifetime.requireOpen();
    const key = keyOf(stream);
    const { reader = new PartitionReader(this.#topics, stream), cancelIdleTimer } = this.#readers.get(key) ?? {};
    cancelIdleTimer?.();
    this.#readers.set(key, { reader, cancelIdleTimer: after(this.#clock, IDLE_MS, () => this.#dropReader(key)) });
    return reader;
  }

  #dropReader(key: string): void {
    this.#readers.get(key)?.cancelIdleTimer();
    this.#readers.delete(key);
  }
}

/** The key includes the partition count, because a topic with new partitions needs a new reader. */
function keyOf({ name, partitions, ignoresOtherPartitions }: Engine.StreamInfo): string {
  return `${name} ${partitions} ${ignoresOtherPartitions}`;
}
