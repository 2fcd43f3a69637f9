import kafkajs from 'kafkajs';
import { describe, expect, it } from 'vitest';
import type { KafkaClient } from '../../../../src/entries/stream/kafka.ts';
import { isWrapped } from '../../../../src/services/stream/kafka/cluster.ts';
import { test } from './engine-fixtures.ts';

describe('a wrapper that passes on `partitionAssigners`', () => {
  test('sends the appends if it wraps `producer`', async (world) => {
    const { kafka } = world;
    kafka.offerCoordinator();
    const create = kafka.producer.bind(kafka);
    kafka.producer = (config) => {
      const producer = create(config);
      const send: typeof producer.send = ({ topic, messages }) =>
        producer.send({ topic, messages: messages.map((one) => ({ ...one, headers: { trace: 'abc' } })) });
      return { ...producer, send };
    };
    await world.open().stream('orders').append({ data: 1 });
    expect(kafka.partitionsOf('orders')[0]!.messages).toMatchObject([{ headers: { trace: 'abc' } }]);
  });

  test('joins the group with its own settings if it wraps `consumer`', async (world) => {
    const { kafka } = world;
    kafka.offerCoordinator();
    const create = kafka.consumer.bind(kafka);
    kafka.consumer = (config) => create({ ...config, groupId: `staging.${config.groupId}` });
    await world.member();
    expect(kafka.membersOf('staging.orders.g')).toHaveLength(1);
  });

  test('describes the topics if it wraps `admin`', async ({ kafka, streams: { engine } }) => {
    kafka.offerCoordinator();
    kafka.add('staging.orders', 3);
    const create = kafka.admin.bind(kafka);
    kafka.admin = () => {
      const admin = create();
      const fetchTopicMetadata: typeof admin.fetchTopicMetadata = (options) =>
        admin.fetchTopicMetadata({ topics: options!.topics.map((name) => `staging.${name}`) });
      return { ...admin, fetchTopicMetadata };
    };
    expect(await engine.find!('orders')).toMatchObject({ partitions: 3 });
  });
});

it('tells the methods of kafkajs from those that a subclass overrides', () => {
  class Traced extends kafkajs.Kafka {
    override producer(config?: kafkajs.ProducerConfig): kafkajs.Producer {
      return super.producer(config);
    }
  }
  const wrappedOf = (kafka: KafkaClient) =>
    (['admin', 'producer', 'consumer'] as const).filter((method) => isWrapped(kafka, method));
  expect(wrappedOf(new kafkajs.Kafka({ brokers: [] }))).toEqual([]);
  expect(wrappedOf(new Traced({ brokers: [] }))).toEqual(['producer']);
});
