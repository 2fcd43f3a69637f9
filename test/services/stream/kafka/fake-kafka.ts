import { EventEmitter } from 'node:events';
import type { Clock } from '../../../../src/entries/core.ts';
import type * as Kafka from '../../../../src/entries/stream/kafka.ts';
import { FakeBrokers } from './fake-brokers.ts';
import { FakeCluster } from './fake-cluster.ts';
import { FakeCoordinator } from './fake-coordinator.ts';

/** The error that kafkajs throws for a protocol error code. */
export function protocolError(type: string): Error {
  return Object.assign(new Error(`the broker says ${type}`), { name: 'KafkaJSProtocolError', type });
}

interface Partition {
  start: number;
  end: number;
  /** Offsets without a message are transaction markers, or were compacted. */
  messages: Kafka.KafkaMessage[];
}

type Config = Parameters<Kafka.KafkaClient['consumer']>[0];

/**
 * A fake kafkajs client for features that the mock broker lacks: admin calls, compaction and precisely timed events. A
 * new member gets all partitions.
 */
export class FakeKafka implements Kafka.KafkaClient {
  readonly clock: Clock;
  readonly topics = new Map<string, Partition[]>();
  /** Committed offsets, by group and then by partition. */
  readonly offsets = new Map<string, Map<number, { offset: string; metadata: string | null }>>();
  readonly consumers = new Set<FakeConsumer>();
  /** The method name and first argument of every call. */
  readonly calls: (readonly [string, unknown])[] = [];
  /** One-time overrides, by method name. Each receives a function that makes the original call. */
  readonly instead = new Map<string, (call: () => Promise<never>) => Promise<unknown>>();
  /** The methods of kafkajs have this name in their source, which tells them from a wrapper. */
  readonly instrumentationEmitter = new EventEmitter();
  connections = 0;
  /** Whether partition assigners get a cluster, as in kafkajs. */
  offersCluster = false;
  readonly cluster = new FakeCluster(this);
  readonly brokers = new FakeBrokers(this);

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Lets group members send their own requests, as kafkajs does, and returns the brokers that answer them. */
  offerCoordinator(): FakeCoordinator {
    const coordinator = new FakeCoordinator(this);
    this.offersCluster = true;
    Object.assign(this.cluster, coordinator.factory());
    return coordinator;
  }

  callsOf(name: string): unknown[] {
    return this.calls.filter(([called]) => called === name).map(([, argument]) => argument);
  }

  membersOf(groupId: string): FakeConsumer[] {
    return [...this.consumers].filter(({ config }) => config.groupId === groupId);
  }

  partitionsOf(topic: string): Partition[] {
    const partitions = this.topics.get(topic);
    if (partitions === undefined) throw protocolError('UNKNOWN_TOPIC_OR_PARTITION');
    return partitions;
  }

  add(topic: string, count: number): void {
    const added = Array.from({ length: count }, () => ({ start: 0, end: 0, messages: [] }));
    this.topics.set(topic, [...(this.topics.get(topic) ?? []), ...added]);
  }

  store(topic: string, messages: Readonly<Parameters<Kafka.KafkaProducer['send']>[0]['messages']>): void {
    const partitions = this.partitionsOf(topic);
    for (const { partition, key, value, headers } of messages) {
      const [offset, timestamp] = [`${partitions[partition]!.end++}`, `${Math.floor(this.clock.wall())}`];
      partitions[partition]!.messages.push({ offset, timestamp, headers, key: asSent(key), value: asSent(value) });
    }
  }

  admin(): Kafka.KafkaAdmin {
    this.instrumentationEmitter.emit('admin');
    const each = <Result>(topic: string, answer: (log: Partition, partition: number) => Result) =>
      this.partitionsOf(topic).map((log, partition) => ({ partition, ...answer(log, partition) }));
    return this.connection<Kafka.KafkaAdmin>({
      fetchTopicMetadata: async (options) => ({
        topics: (options?.topics ?? [...this.topics.keys()]).map((name) => ({ name, partitions: each(name, () => 0) })),
      }),
      fetchTopicOffsets: async (topic) => each(topic, ({ start, end }) => ({ low: `${start}`, high: `${end}` })),
      fetchTopicOffsetsByTimestamp: async (topic, time) =>
        each(topic, (log) => ({ offset: log.messages.find((one) => +one.timestamp >= time)?.offset ?? `${log.end}` })),
      fetchOffsets: async ({ groupId, topics }) => [
        {
          partitions: each(topics[0]!, (_, at) => this.offsets.get(groupId)?.get(at) ?? { offset: '-1', metadata: '' }),
        },
      ],
      createTopics: async ({ topics: [one] }) =>
        !this.topics.has(one!.topic) && this.add(one!.topic, one!.numPartitions),
      deleteTopics: async ({ topics }) => this.topics.delete(topics[0]!),
      deleteTopicRecords: async ({ topic, partitions: [one] }) =>
        (this.partitionsOf(topic)[one!.partition]!.start = Number(one!.offset)),
      listGroups: async () => ({ groups: Array.from(this.offsets.keys(), (groupId) => ({ groupId })) }),
      describeGroups: async ([id]) => ({ groups: [{ members: this.membersOf(id!) }] }),
      deleteGroups: async ([id]) => {
        const type = this.membersOf(id!).length > 0 ? 'NON_EMPTY_GROUP' : 'GROUP_ID_NOT_FOUND';
        if (type === 'GROUP_ID_NOT_FOUND' && this.offsets.delete(id!)) return;
        throw Object.assign(new Error('Error in DeleteGroups'), { groups: [{ error: protocolError(type) }] });
      },
    });
  }

  producer(config: unknown): Kafka.KafkaProducer {
    this.instrumentationEmitter.emit('producer');
    this.calls.push(['producer', config]);
    const send: Kafka.KafkaProducer['send'] = async ({ topic, messages }) => {
      const partitions = this.partitionsOf(topic);
      const used = [...new Set(messages.map(({ partition }) => partition))];
      const answers = used.map((partition) => ({ partition, baseOffset: `${partitions[partition]!.end}` }));
      this.store(topic, messages);
      return answers;
    };
    return this.connection<Kafka.KafkaProducer>({ send });
  }

  consumer(config: Config): Kafka.KafkaConsumer {
    this.instrumentationEmitter.emit('consumer');
    if (config.partitionAssigners !== undefined) {
      if (this.offersCluster) (config.partitionAssigners[0] as (given: object) => void)({ cluster: this.cluster });
      return {} as never;
    }
    return new FakeConsumer(this, config, `member-${this.calls.push(['consumer', config])}`).client;
  }

  connection<Client extends Kafka.KafkaConnection>(methods: Partial<Client>, onEnd = (): void => {}): Client {
    let isConnected = false;
    const set = async (to: boolean): Promise<void> => {
      this.connections += Number(to) - Number(isConnected);
      if (!(isConnected = to)) onEnd();
    };
    const all = { connect: () => set(true), disconnect: () => set(false), ...methods };
    const recorded = Object.entries(all as Record<string, (...values: unknown[]) => Promise<never>>).map(
      ([name, call]) => [
        name,
        (...values: unknown[]) => {
          this.calls.push([name, values[0]]);
          const instead = this.instead.get(name);
          this.instead.delete(name);
          return instead === undefined ? call(...values) : instead(() => call(...values));
        },
      ],
    );
    return Object.fromEntries(recorded) as Client;
  }
}

class FakeConsumer {
  readonly kafka: FakeKafka;
  readonly config: Config;
  readonly memberId: string;
  readonly client: Kafka.KafkaConsumer;
  /** Whether the consumer is cut off, so that heartbeats and fetches get no response. */
  isCut = false;
  readonly #events = new EventEmitter();
  readonly #paused = new Set<number>();
  readonly #positions = new Map<number, number>();
  #topic = '';
  #eachBatch!: Parameters<Kafka.KafkaConsumer['run']>[0]['eachBatch'];
  #isRebalancing = false;

  constructor(kafka: FakeKafka, config: Config, memberId: string) {
    this.kafka = kafka;
    this.config = config;
    this.memberId = memberId;
    const methods: Partial<Kafka.KafkaConsumer> = {
      on: (event: string, listener) => this.#events.on(event, listener),
      subscribe: async ({ topics }) => void (this.#topic = topics[0]!),
      run: async ({ eachBatch }) => {
        this.#eachBatch = eachBatch;
        kafka.consumers.add(this);
        this.assign([...kafka.partitionsOf(this.#topic).keys()]);
        this.#tick();
      },
      seek: ({ partition, offset }) => void this.#positions.set(partition, Number(offset)),
      pause: ([one]) => one!.partitions.forEach((partition) => this.#paused.add(partition)),
      resume: ([one]) => one!.partitions.forEach((partition) => this.#paused.delete(partition)),
      commitOffsets: async (partitions) => {
        const offsets = kafka.offsets.get(config.groupId) ?? new Map<number, (typeof partitions)[0]>();
        kafka.offsets.set(config.groupId, offsets.set(partitions[0]!.partition, partitions[0]!));
        this.emit('commit_offsets', { topics: [{ partitions }] });
      },
    };
    this.client = kafka.connection(methods, () => kafka.consumers.delete(this));
  }

  emit(event: string, payload: unknown = {}): void {
    this.#isRebalancing = event === 'rebalancing' || (this.#isRebalancing && event !== 'group_join');
    this.#events.emit(`consumer.${event}`, { payload });
  }

  assign(partitions: readonly number[]): void {
    this.#positions.clear();
    this.emit('group_join', { memberId: this.memberId, memberAssignment: { [this.#topic]: partitions } });
  }

  /** Delivers one batch of up to 500 offsets. Like kafkajs, resets an out-of-range offset to the start. */
  deliver(partition: number, position: number): void {
    const { start, end, messages: all } = this.kafka.partitionsOf(this.#topic)[partition]!;
    const from = position < start || position > end ? start : position;
    const next = Math.min(end, from + 500);
    if (from === next) return;
    const messages = all.filter(({ offset }) => from <= +offset && +offset < next);
    if (messages.length > 0) void this.#eachBatch({ batch: { partition, messages } });
    const [firstOffset, lastOffset] = [messages[0]?.offset ?? `${next - 1}`, `${next - 1}`];
    this.#positions.set(partition, this.#positions.get(partition) === position ? next : this.#positionOf(partition));
    this.emit('end_batch_process', { partition, firstOffset, lastOffset, highWatermark: `${end}` });
  }

  #positionOf(partition: number): number {
    return this.#positions.get(partition) ?? 0;
  }

  #tick(): void {
    if (!this.kafka.consumers.has(this)) return;
    this.kafka.clock.after(100, () => this.#tick());
    if (this.isCut || this.#isRebalancing) return;
    this.emit('heartbeat');
    for (const partition of this.kafka.topics.get(this.#topic)?.keys() ?? [])
      if (!this.#paused.has(partition)) this.deliver(partition, this.#positionOf(partition));
  }
}

/** kafkajs stringifies every value except a `Buffer` or `null`. */
function asSent(value: unknown): Buffer | null {
  return value === null || Buffer.isBuffer(value) ? value : Buffer.from((value as string).toString());
}
