import { sleep } from '../../../../src/core/waiting/index.ts';
import type { Broker, ProducingBroker } from '../../../../src/services/stream/kafka/messages.ts';
import type { FakeKafka } from './fake-kafka.ts';

type Produce = Parameters<ProducingBroker['produce']>[0];
type Batch = Produce['topicData'][0]['partitions'][0];

function refuse(type: string): never {
  throw Object.assign(new Error(type), { type });
}

/** What a broker believes: the end offset of each partition of each topic, and the leaders. */
interface View {
  readonly ends: Map<string, number[]>;
  readonly leaders: readonly number[];
}

/**
 * The records and metadata of brokers 1 to 3, by the rules of Kafka 3.9. As in kafkajs, the error of one partition fails
 * a whole request, although the other partitions are written.
 */
export class FakeBrokers {
  readonly kafka: FakeKafka;
  /** The brokers that the cluster has not dropped. */
  live = [1, 2, 3];
  /** The leader's node id for each partition, the same in all topics; 1 by default, and -1 for no leader. */
  leaders: number[] = [];
  /** The topics that refuse a record without a key. */
  readonly compacted = new Set<string>();
  /** The topics that the user may not describe. */
  readonly denied = new Set<string>();
  /** The partitions that store records, but cannot replicate them. */
  readonly slow = new Set<number>();
  readonly #staleViews = new Map<number, View>();
  /** The last batch of each producer in each partition. */
  readonly #lastBatches = new WeakMap<object, Map<string, { epoch: number; from: number; to: number; at: string }>>();
  #producerIds = 0;

  constructor(kafka: FakeKafka) {
    this.kafka = kafka;
  }

  /** Makes a broker miss all changes for a while. */
  lag(nodeId: number, ms: number): void {
    this.#staleViews.set(nodeId, this.#viewOf(nodeId));
    this.kafka.clock.after(ms, () => this.#staleViews.delete(nodeId));
  }

  /** Makes the next request of this kind take effect without an answer. */
  loseAnswer(name: string, error?: Error): void {
    this.kafka.instead.set(name, (call) =>
      call().then(() => (error ? Promise.reject(error) : Promise.withResolvers<void>().promise)),
    );
  }

  requests(nodeId: number) {
    const { kafka } = this;
    const fetch: Broker['fetch'] = async (request) => {
      const responses = request.topics.map(({ topic, partitions }) => ({
        topicName: topic,
        partitions: partitions.map(({ partition, fetchOffset }) => {
          this.#endOf(nodeId, topic, partition);
          const { start, end, messages: all, error } = kafka.partitionsOf(topic)[partition]!;
          if (error !== undefined) throw error;
          if (+fetchOffset < start || +fetchOffset > end) refuse('OFFSET_OUT_OF_RANGE');
          // An offset without a message is an emptied batch that ends its segment.
          const at = all.findIndex(({ offset }) => offset === fetchOffset);
          const messages = at < 0 ? [] : all.slice(at).filter(({ offset }, index) => +offset === +fetchOffset + index);
          return {
            partition,
            highWatermark: `${end}`,
            lastStableOffset: `${end}`,
            messages,
            hasData: +fetchOffset < end,
          };
        }),
      }));
      const hasData = responses.some(({ partitions }) => partitions.some((one) => one.hasData));
      await sleep(kafka.clock, hasData ? 1 : request.maxWaitTime);
      return { responses };
    };
    const listOffsets: Broker['listOffsets'] = async ({ topics }) => ({
      responses: topics.map(({ topic, partitions }) => ({
        partitions: partitions.map(({ partition, timestamp }) => {
          const end = this.#endOf(nodeId, topic, partition);
          const { start, messages } = kafka.partitionsOf(topic)[partition]!;
          const offset = [start, end][timestamp + 2] ?? messages.find((one) => +one.timestamp >= timestamp)?.offset;
          return { partition, offset: `${offset ?? -1}` };
        }),
      })),
    });
    return {
      fetch,
      listOffsets,
      metadata: async (topics: string[]) => {
        const { ends, leaders } = this.#viewOf(nodeId);
        if (topics.some((topic) => this.denied.has(topic))) refuse('TOPIC_AUTHORIZATION_FAILED');
        if (topics.length > 0 && leaders.includes(-1)) refuse('LEADER_NOT_AVAILABLE');
        const topicMetadata = topics.map((topic) => ({
          partitionMetadata: (ends.get(topic) ?? refuse('UNKNOWN_TOPIC_OR_PARTITION')).map((_, partitionId) => ({
            partitionId,
            leader: leaders[partitionId] ?? 1,
          })),
        }));
        return { brokers: this.live.map((port) => ({ nodeId: port, host: 'broker', port })), topicMetadata };
      },
      initProducerId: async () => ({ producerId: `${++this.#producerIds}`, producerEpoch: 0 }),
      produce: async (request: Produce) => {
        const { topic, partitions: batches } = request.topicData[0]!;
        const results = batches.map(async (batch) => ({
          partition: batch.partition,
          baseOffset: this.#store(nodeId, topic, batch, request),
        }));
        await Promise.allSettled(results);
        if (batches.some(({ partition }) => this.slow.has(partition)))
          await sleep(kafka.clock, request.timeout).then(() => refuse('REQUEST_TIMED_OUT'));
        return { topics: [{ partitions: await Promise.all(results) }] };
      },
    };
  }

  #store(nodeId: number, topic: string, batch: Batch, { producerId, producerEpoch: epoch }: Produce): string {
    const { partition, firstSequence: from, messages } = batch;
    this.#endOf(nodeId, topic, partition);
    if (this.compacted.has(topic) && messages.some(({ key }) => key === null)) refuse('INVALID_RECORD');
    const log = this.kafka.partitionsOf(topic)[partition]!;
    if (!this.#lastBatches.has(log)) this.#lastBatches.set(log, new Map());
    const last = this.#lastBatches.get(log)!.get(producerId);
    const [to, at] = [from + messages.length, `${log.end}`];
    if (last !== undefined) {
      if (epoch < last.epoch) refuse('INVALID_PRODUCER_EPOCH');
      if (epoch === last.epoch && from === last.from && to === last.to) return last.at;
      if (from !== (epoch === last.epoch ? last.to : 0)) refuse('OUT_OF_ORDER_SEQUENCE_NUMBER');
    }
    this.#lastBatches.get(log)!.set(producerId, { epoch, from, to, at });
    this.kafka.store(topic, messages);
    return at;
  }

  #endOf(nodeId: number, topic: string, partition: number): number {
    const { ends, leaders } = this.#viewOf(nodeId);
    const end = ends.get(topic)?.[partition] ?? refuse('UNKNOWN_TOPIC_OR_PARTITION');
    return (leaders[partition] ?? 1) === nodeId ? end : refuse('NOT_LEADER_FOR_PARTITION');
  }

  #viewOf(nodeId: number): View {
    const { topics } = this.kafka;
    const ends = new Map(Array.from(topics, ([name, logs]) => [name, logs.map(({ end }) => end)]));
    return this.#staleViews.get(nodeId) ?? { ends, leaders: [...this.leaders] };
  }
}
