import type { Clock } from '../../../../src/entries/core.ts';
import type * as Kafka from '../../../../src/entries/stream/kafka.ts';
import type { BrokerFactory } from '../../../../src/services/stream/kafka/broker-link.ts';
import type { KafkaMessage, OutgoingMessage } from '../../../../src/services/stream/kafka/messages.ts';
import { FakeBrokers } from './fake-brokers.ts';
import { FakeCoordinator } from './fake-coordinator.ts';

/** The error that kafkajs throws for a protocol error code. */
export function protocolError(type: string): Error {
  return Object.assign(new Error(`the broker says ${type}`), { name: 'KafkaJSProtocolError', type });
}

interface Partition {
  start: number;
  end: number;
  /** Offsets without a message are transaction markers, or were compacted. */
  messages: KafkaMessage[];
  /** The error that decoding its records gives. */
  error?: Error;
}

const CREATE_CLUSTER = Symbol('private:Kafka:createCluster');

/**
 * A stand-in for kafkajs and three brokers, for features that the mock cluster lacks: admin calls, compaction and
 * precisely timed events.
 */
export class FakeKafka implements Kafka.KafkaClient {
  readonly clock: Clock;
  readonly topics = new Map<string, Partition[]>();
  /** Committed offsets, by group and then by partition. */
  readonly offsets = new Map<string, Map<number, { offset: string; metadata: string | null }>>();
  /** The method name and first argument of every call. */
  readonly calls: (readonly [string, unknown])[] = [];
  /** One-time overrides, by method name. Each receives a function that makes the original call. */
  readonly instead = new Map<string, (call: () => Promise<never>) => Promise<unknown>>();
  connections = 0;
  /** The topics' `cleanup.policy`. */
  cleanupPolicy = 'delete';
  readonly brokers = new FakeBrokers(this);
  readonly coordinator = new FakeCoordinator(this);
  readonly [CREATE_CLUSTER] = (): BrokerFactory => this.coordinator.factory();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  callsOf(name: string): unknown[] {
    return this.calls.filter(([called]) => called === name).map(([, argument]) => argument);
  }

  membersOf(groupId: string): string[] {
    return [...this.coordinator.groupOf(groupId).members.keys()];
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

  store(topic: string, messages: readonly OutgoingMessage[]): void {
    const partitions = this.partitionsOf(topic);
    for (const { partition, key, value, headers } of messages) {
      const [offset, timestamp] = [`${partitions[partition]!.end++}`, `${Math.floor(this.clock.wall())}`];
      partitions[partition]!.messages.push({ offset, timestamp, headers, key: asSent(key), value: asSent(value) });
    }
  }

  admin(): Kafka.KafkaAdmin {
    const each = <Result>(topic: string, answer: (log: Partition, partition: number) => Result) =>
      this.partitionsOf(topic).map((log, partition) => ({ partition, ...answer(log, partition) }));
    return this.connection<Kafka.KafkaAdmin>({
      fetchTopicMetadata: async () => ({
        topics: Array.from(this.topics, ([name, partitions]) => ({ name, partitions })),
      }),
      describeConfigs: async () => ({ resources: [{ configEntries: [{ configValue: this.cleanupPolicy }] }] }),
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
      describeGroups: async ([id]) => ({
        groups: [{ members: this.membersOf(id!).map((memberId) => ({ memberId })) }],
      }),
      deleteGroups: async ([id]) => {
        const type = this.membersOf(id!).length > 0 ? 'NON_EMPTY_GROUP' : 'GROUP_ID_NOT_FOUND';
        if (type === 'GROUP_ID_NOT_FOUND' && this.offsets.delete(id!)) return;
        throw Object.assign(new Error('Error in DeleteGroups'), { groups: [{ error: protocolError(type) }] });
      },
    });
  }

  consumer({
    groupId,
    partitionAssigners,
  }: {
    groupId: string;
    partitionAssigners: ((given: object) => void)[];
  }): void {
    for (const create of partitionAssigners) create({ groupId, cluster: this[CREATE_CLUSTER]() });
  }

  // An arrow function, since `admin` is called on a view of the client, which must not get its own count.
  readonly connection = <Client extends Kafka.KafkaConnection>(methods: Partial<Client>): Client => {
    let isConnected = false;
    const set = async (to: boolean): Promise<void> => {
      this.connections += Number(to) - Number(isConnected);
      isConnected = to;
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
  };
}

/** kafkajs stringifies every value except a `Buffer` or `null`. */
function asSent(value: unknown): Buffer | null {
  return value === null || Buffer.isBuffer(value) ? value : Buffer.from((value as string).toString());
}
