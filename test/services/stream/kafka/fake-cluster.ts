import { sleep } from '../../../../src/base/waiting/index.ts';
import type { Broker, Cluster } from '../../../../src/services/stream/kafka/cluster.ts';
import type { FakeKafka } from './fake-kafka.ts';

function refuse(type: string): never {
  throw Object.assign(new Error(type), { type });
}

/** Two brokers. As in kafkajs, the error of one partition fails a whole request. */
export class FakeCluster implements Cluster {
  readonly kafka: FakeKafka;
  isConnected = false;
  /** The leader's node id for each partition, the same in all topics; -1 for no leader. */
  leaders = [1, 1, 1];
  readonly fetches: Parameters<Broker['fetch']>[0][] = [];

  constructor(kafka: FakeKafka) {
    this.kafka = kafka;
  }

  connect = async () => void (this.isConnected = true);
  disconnect = async () => void (this.isConnected = false);
  getNodeIds = () => ['1', '2'];

  async metadata() {
    if (this.leaders.includes(-1)) refuse('LEADER_NOT_AVAILABLE');
    return {
      topicMetadata: [{ partitionMetadata: this.leaders.map((leader, partitionId) => ({ leader, partitionId })) }],
    };
  }

  async findBroker({ nodeId }: { nodeId: string }): Promise<Broker> {
    const logOf = (topic: string, partition: number) =>
      this.leaders[partition] === +nodeId
        ? this.kafka.partitionsOf(topic)[partition]!
        : refuse('NOT_LEADER_FOR_PARTITION');
    return {
      async listOffsets({ topics: [one] }) {
        const { partition, timestamp } = one!.partitions[0]!;
        const { start, end, messages } = logOf(one!.topic, partition);
        const offset = [start, end][timestamp + 2] ?? messages.find((at) => +at.timestamp >= timestamp)?.offset ?? -1;
        return { responses: [{ partitions: [{ offset: `${offset}` }] }] };
      },
      fetch: async (request) => {
        this.fetches.push(request);
        await sleep(this.kafka.clock, 1);
        const responses = request.topics.map(({ topic, partitions }) => ({
          topicName: topic,
          partitions: partitions.map(({ partition, fetchOffset }) => {
            const { start, end, messages } = logOf(topic, partition);
            if (+fetchOffset < start || +fetchOffset > end) refuse('OFFSET_OUT_OF_RANGE');
            return { partition, highWatermark: `${end}`, messages: messages.slice(+fetchOffset) };
          }),
        }));
        return { responses };
      },
    };
  }
}
