import { describe, expect } from 'vitest';
import type { StreamRecord } from '../../../../src/entries/stream.ts';
import { range } from '../../jobs/world.ts';
import { test } from './engine-fixtures.ts';
import { protocolError } from './fake-kafka.ts';

async function dataOf(records: AsyncIterable<StreamRecord>): Promise<unknown[]> {
  const all = [];
  for await (const { data } of records) all.push(data);
  return all;
}

describe('Kafka brokers with stale metadata', () => {
  test('do not fail the first open of a new topic', async ({ kafka, streams: { engine }, clock }) => {
    kafka.brokers.lag(1, 3000);
    kafka.instead.set('createTopics', (call) =>
      call().then(() => Promise.reject(protocolError('UNKNOWN_TOPIC_OR_PARTITION'))),
    );
    const info = await engine.open({ name: 'a', id: 'a', partitions: 2, hash: '', versioned: false });
    expect(clock.now()).toBeGreaterThanOrEqual(3000);
    expect(await engine.bounds(info)).toHaveLength(2);
  });

  test('do not make an existing topic look missing', async ({ kafka, streams: { engine } }) => {
    for (const nodeId of [1, 2]) kafka.brokers.lag(nodeId, 60_000);
    kafka.add('orders', 1);
    for (const _ of range(4)) expect(await engine.find!('orders')).toMatchObject({ partitions: 1 });
  });

  test('have all applied a deletion when `delete` resolves', async (world) => {
    await world.append('old');
    world.kafka.brokers.lag(1, 3000);
    await world.orders.delete();
    for (const _ of range(3)) expect(await world.streams.engine.find!('orders')).toBeUndefined();
  });

  test('do not hide records when a former leader answers with its old end', async (world) => {
    await world.append(1);
    await dataOf(world.orders.read());
    await world.wait(10_000);
    world.kafka.brokers.lag(1, 60_000);
    world.kafka.brokers.leaders = [2];
    world.kafka.store('orders', [{ partition: 0, key: null, value: '2', headers: {} }]);
    expect(await dataOf(world.orders.read())).toEqual([1, 2]);
  });
});

describe('connections to Kafka brokers', () => {
  test('are replaced after a request has timed out', async (world) => {
    await world.append(1);
    await dataOf(world.orders.read());
    world.kafka.calls.length = 0;
    world.failOnce('fetch', Object.assign(new Error('timed out'), { name: 'KafkaJSRequestTimeoutError' }));
    expect(await dataOf(world.orders.read())).toEqual([1]);
    expect(world.kafka.callsOf('disconnect')).toHaveLength(1);
  });

  test('are kept when `status` finds no dead-letter topic', async (world) => {
    await world.append(1);
    for (const _ of range(3)) await world.orders.group('g').status();
    expect(world.kafka.callsOf('disconnect')).toEqual([]);
  });

  test('name the topic that the user may not describe', async (world) => {
    world.kafka.brokers.denied.add('orders.g.dead');
    await expect(world.streams.engine.find!('orders.g.dead')).rejects.toThrow(/topic orders\.g\.dead; grant/);
  });
});

describe('a batch that compaction has emptied', () => {
  test('does not stop a group or a reader', async (world) => {
    await world.append(1, 2, 3, 4, 5);
    const log = world.kafka.partitionsOf('orders')[0]!;
    log.messages = [log.messages[0]!, log.messages[3]!];
    const seen: unknown[] = [];
    await world.orders.consume('g', ({ data }) => seen.push(data)).group.untilCaughtUp();
    expect([seen, await dataOf(world.orders.read())]).toEqual(Array(2).fill([1, 4]));
  });

  test('is not assumed when a broker waits in vain for its records', async (world) => {
    await world.append(1);
    const partitions = [{ partition: 0, highWatermark: '1', lastStableOffset: '1', messages: [] }];
    const nothing = (count: number) => async () => {
      if (count > 0) world.kafka.instead.set('fetch', nothing(count - 1));
      await world.wait(500);
      return { responses: [{ topicName: 'orders', partitions }] };
    };
    world.kafka.instead.set('fetch', nothing(3));
    expect(await dataOf(world.orders.read())).toEqual([1]);
  });
});
