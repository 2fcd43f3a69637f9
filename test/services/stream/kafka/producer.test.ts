import { describe, expect, it } from 'vitest';
import { FinalError, type Stream } from '../../../../src/entries/stream.ts';
import { kafkaStreams } from '../../../../src/entries/stream/kafka.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { range } from '../../jobs/world.ts';
import { infoOf, recordOf } from '../samples.ts';
import { test } from './engine-fixtures.ts';
import { FakeKafka, protocolError } from './fake-kafka.ts';

/** The data in a partition. With two partitions, the key `a` is in partition 0, and `d` in partition 1. */
function stored(kafka: FakeKafka, partition = 0, topic = 'orders'): unknown[] {
  return kafka.partitionsOf(topic)[partition]!.messages.map(({ value }) => JSON.parse(`${value as Buffer}`) as unknown);
}

const closed = () => Object.assign(new Error('closed'), { name: 'KafkaJSConnectionClosedError' });

describe('a retried append on Kafka is stored once', () => {
  test('if the connection closes before the answer', async (world) => {
    await world.append(1);
    world.kafka.brokers.loseAnswer('produce', closed());
    expect((await world.append(2)).position).toMatch(/:0\.2$/);
    await world.append(3);
    expect(stored(world.kafka)).toEqual([1, 2, 3]);
  });

  test('if the leader freezes before the answer, and is replaced', async (world) => {
    const coordinator = world.kafka.coordinator;
    await world.append(1);
    world.kafka.brokers.loseAnswer('produce');
    const appending = world.append(2);
    await world.wait(100);
    coordinator.frozen.add(1);
    await world.wait(11_000);
    world.kafka.brokers.live = [2, 3];
    world.kafka.brokers.leaders = [2];
    await appending;
    expect(stored(world.kafka)).toEqual([1, 2]);
  });

  test('if its request also had a partition that failed', async (world) => {
    world.kafka.add('orders', 2);
    await world.orders.status();
    world.kafka.brokers.leaders = [1, 2]; // the producer still takes broker 1 for the leader of both
    await world.orders.append([...'ad'].map((key) => ({ key, data: key })));
    expect([stored(world.kafka, 0), stored(world.kafka, 1)]).toEqual([['a'], ['d']]);
  });

  test('if it is a dead letter whose first append timed out', async (world) => {
    await world.append(1);
    world.kafka.brokers.slow.add(0);
    const { group } = world.orders.consume('g', () => Promise.reject(new FinalError('no')));
    await world.wait(45_000);
    world.kafka.brokers.slow.clear();
    await group.untilCaughtUp();
    expect(stored(world.kafka, 0, 'orders.g.dead')).toEqual([1]);
  });
});

describe('the Kafka producer', () => {
  for (const pauseMs of [0, 120_000])
    test(`does not mistake new records for a batch that timed out ${pauseMs} ms earlier`, async (world) => {
      world.kafka.brokers.slow.add(0);
      await expect(world.append(1)).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
      await world.wait(pauseMs);
      world.kafka.brokers.slow.clear();
      await world.append(2);
      expect(stored(world.kafka)).toEqual([1, 2]);
    });

  test('gets a new id when a leader has forgotten the old one', async (world) => {
    await world.append(1);
    world.failOnce('produce', protocolError('UNKNOWN_PRODUCER_ID'));
    await world.append(2);
    expect([stored(world.kafka), world.kafka.callsOf('initProducerId').length]).toEqual([[1, 2], 2]);
  });

  for (const [error, code, remedy] of [
    [
      protocolError('CLUSTER_AUTHORIZATION_FAILED'),
      'unauthorized',
      /no producer id.*Write on the topic orders.*IdempotentWrite/,
    ],
    [
      Object.assign(new Error('too old'), { name: 'KafkaJSServerDoesNotSupportApiKey' }),
      'not-supported',
      /no producer id.*idempotent/,
    ],
  ] as const)
    test(`refuses an append with \`${code}\` until the cluster gives an id`, async (world) => {
      world.failOnce('initProducerId', error);
      await expect(world.append(1)).rejects.toMatchObject({
        code,
        outcome: 'failed',
        message: expect.stringMatching(remedy),
      });
      await world.append(2);
      expect(stored(world.kafka)).toEqual([2]);
    });

  test('waits for an id from a broker that has just started, even without the retries of `append`', async (world) => {
    const { engine } = world.streams;
    const info = await engine.open(infoOf(1));
    world.failOnce('initProducerId', protocolError('GROUP_LOAD_IN_PROGRESS'));
    expect(await engine.append(info, [{ partition: 0, expected: null, records: [recordOf('a')] }])).toMatchObject([
      { added: 1 },
    ]);
  });

  test('sends the partitions of one leader in one request', async ({ kafka, orders }) => {
    kafka.add('orders', 3);
    await Promise.all(range(30).map((data) => orders.append({ key: `${data}`, data })));
    expect(kafka.callsOf('produce')).toMatchObject([{ topicData: [{ partitions: { length: 3 } }] }]);
  });

  test('goes on with other partitions while one is slow, and keeps the order of each', async (world) => {
    world.kafka.add('orders', 2);
    world.kafka.brokers.slow.add(1);
    const slow = [];
    for (const data of range(3)) {
      slow.push(world.orders.append({ key: 'd', data }));
      await world.orders.append({ key: 'a', data });
    }
    expect([stored(world.kafka, 0), stored(world.kafka, 1)]).toEqual([[0, 1, 2], [0]]);
    world.kafka.brokers.slow.clear();
    await Promise.all(slow);
    expect(stored(world.kafka, 1)).toEqual([0, 1, 2]);
  });

  test("does not fail the calls of one partition with another partition's error", async (world) => {
    world.kafka.add('orders', 2);
    world.kafka.brokers.leaders = [1, 2];
    world.kafka.brokers.slow.add(1);
    world.failOnce('produce', protocolError('TOPIC_AUTHORIZATION_FAILED'));
    const [first, second] = [...'ad'].map((key) => world.orders.append({ key, data: key }));
    await expect(first).rejects.toMatchObject({ code: 'unauthorized', outcome: 'failed' });
    world.kafka.brokers.slow.clear();
    expect(await second).toMatchObject({ added: 1 });
  });

  test('fails only the call with a record that the topic refuses', async ({ kafka, orders }) => {
    kafka.add('orders', 2);
    kafka.brokers.compacted.add('orders');
    const calls = range(9).map((data) => orders.append(data === 4 ? { data } : { key: 'ad'[data % 2]!, data }));
    const failures = (await Promise.allSettled(calls)).filter(({ status }) => status === 'rejected');
    expect(failures).toMatchObject([{ reason: { code: 'invalid-input', outcome: 'failed' } }]);
    expect([...stored(kafka, 0), ...stored(kafka, 1)]).toEqual([0, 2, 6, 8, 1, 3, 5, 7]);
  });
});

describe('the option `compression`', () => {
  test('sets the codec of a request, and is off by default', async (world) => {
    await world.append(1);
    await world.open({ compression: 'gzip' }).stream('orders').append({ data: 2 });
    const requests = world.kafka.callsOf('produce') as { compression?: number }[];
    expect(requests.map(({ compression = 0 }) => compression)).toEqual([0, 1]);
  });

  it('refuses an unknown codec', () => {
    const kafka = new FakeKafka(new VirtualClock());
    expect(() => kafkaStreams({ kafka, compression: 'zip' as never })).toThrow(/compression.*gzip/);
  });
});

describe('dead letters on Kafka', () => {
  function failing(orders: Stream) {
    const state = { isBroken: true, seen: [] as unknown[] };
    const handle = ({ data }: { data: unknown }) =>
      state.isBroken ? Promise.reject(new FinalError('no')) : state.seen.push(data);
    return Object.assign(state, { consumer: orders.consume('g', handle) });
  }

  for (const call of ['dropDead', 'replayDead'])
    test(`stay gone after \`${call}\`, when Kafka forgets the offset`, async (world) => {
      await world.append(1);
      const run = failing(world.orders);
      await run.consumer.group.untilCaughtUp();
      run.isBroken = false;
      await (call === 'dropDead' ? run.consumer.group.dropDead() : run.consumer.replayDead());
      world.kafka.offsets.delete('orders.g.dead.g');
      expect(await run.consumer.group.deadLetters()).toEqual([]);
    });

  test('are dropped with a warning if their records may not be deleted', async (world) => {
    await world.append(1);
    const { group } = failing(world.orders).consumer;
    await group.untilCaughtUp();
    world.failOnce('deleteTopicRecords', protocolError('TOPIC_AUTHORIZATION_FAILED'));
    expect([await group.dropDead(), await group.deadLetters()]).toEqual([1, []]);
    expect(world.warnings.join()).toContain('finished dead letters stay in orders.g.dead');
  });

  test('use only partition 0 of a topic with more', async (world) => {
    world.kafka.add('orders.g.dead', 3);
    await world.append(...range(6));
    const run = failing(world.orders);
    await run.consumer.group.untilCaughtUp();
    expect(stored(world.kafka, 0, 'orders.g.dead')).toHaveLength(6);
    run.isBroken = false;
    world.errors.length = 0;
    expect([await run.consumer.replayDead(), run.seen.length, world.errors]).toEqual([6, 6, []]);
  });

  test('omit a record that is too large to copy, and a replay reads the original', async (world) => {
    const data = 'x'.repeat(5_000_000);
    world.kafka.add('orders', 1);
    world.kafka.store('orders', [{ partition: 0, key: 'a', value: JSON.stringify(data), headers: {} }]);
    const run = failing(world.orders);
    await run.consumer.group.untilCaughtUp();
    await run.consumer.replayDead();
    const [letter] = await run.consumer.group.deadLetters();
    expect(letter).toMatchObject({ key: 'a', offset: 0, headers: { 'quorate-omitted': '' } });
    run.isBroken = false;
    await run.consumer.replayDead();
    expect(run.seen.map((seen) => seen === data)).toEqual([true]);
  });
});
