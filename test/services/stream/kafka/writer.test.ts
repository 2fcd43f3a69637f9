import { expect } from 'vitest';
import type { ProducingBroker } from '../../../../src/services/stream/kafka/messages.ts';
import { range } from '../../jobs/world.ts';
import { infoOf, recordOf } from '../samples.ts';
import { test } from './engine-fixtures.ts';
import { protocolError, type FakeKafka } from './fake-kafka.ts';

const LARGE = 'x'.repeat(300_000);
const appendOf = (partition: number, ids: string, data?: string) => ({
  partition,
  expected: null,
  records: [...ids].map((id) => recordOf(id, data)),
});

/** The record ids in each batch that was sent for a partition. */
function batchesOf(kafka: FakeKafka, partition: number): string[] {
  return (kafka.callsOf('produce') as Parameters<ProducingBroker['produce']>[0][])
    .flatMap(({ topicData }) => topicData[0]!.partitions.filter((batch) => batch.partition === partition))
    .map(({ messages }) => messages.map(({ headers }) => headers['quorate-id'] as string).join(''));
}

test('a small append does not overtake a large one that waits for the next request', async ({
  kafka,
  streams: { engine },
}) => {
  const appends = [...[...'abc'].map((id) => appendOf(0, id, LARGE)), appendOf(0, 'd'), appendOf(1, 'e')];
  await engine.append(await engine.open(infoOf()), appends);
  expect([batchesOf(kafka, 0), batchesOf(kafka, 1)]).toEqual([['ab', 'cd'], ['e']]);
});

test("the Kafka writer returns each append's own next offset from a batched request", async ({
  kafka,
  streams: { engine },
}) => {
  const info = await engine.open(infoOf());
  kafka.partitionsOf('orders')[2]!.end = 20;
  expect(
    await engine.append(info, [appendOf(0, 'ab'), appendOf(2, 'c'), appendOf(0, 'def'), appendOf(0, 'g')]),
  ).toMatchObject([
    { added: 2, next: 2 },
    { added: 1, next: 21 },
    { added: 3, next: 5 },
    { added: 1, next: 6 },
  ]);
});

test('the Kafka writer does not treat a response without an offset as an acknowledgement', async ({
  kafka,
  streams: { engine },
}) => {
  kafka.instead.set('produce', async () => ({ topics: [{ partitions: [{ partition: 0, baseOffset: '-1' }] }] }));
  await expect(engine.append(await engine.open(infoOf()), [appendOf(0, 'a')])).rejects.toMatchObject({
    code: 'unavailable',
  });
});

test('an append whose only request is denied has the outcome `failed`', async (world) => {
  world.failOnce('produce', protocolError('TOPIC_AUTHORIZATION_FAILED'));
  await expect(world.append(1)).rejects.toMatchObject({ code: 'unauthorized', outcome: 'failed' });
});

test('an append that one leader stores and another denies has the outcome `unknown`', async (world) => {
  const { engine } = world.streams;
  world.kafka.brokers.leaders = [1, 2];
  world.failOnce('produce', protocolError('TOPIC_AUTHORIZATION_FAILED'));
  await expect(
    engine.append(
      await engine.open(infoOf()),
      range(2).map((at) => appendOf(at, 'a')),
    ),
  ).rejects.toMatchObject({ code: 'unauthorized', outcome: 'unknown' });
});

test('the Kafka writer sends no further request after an abort', async ({ kafka, streams: { engine } }) => {
  const info = await engine.open(infoOf());
  const caller = new AbortController();
  kafka.instead.set('produce', (send) => (caller.abort(new Error('left')), send()));
  await expect(
    engine.append(
      info,
      [...'abc'].map((id) => appendOf(0, id, LARGE)),
      { signal: caller.signal },
    ),
  ).rejects.toThrow('left');
  await engine.append(info, [appendOf(0, 'd')]);
  expect(batchesOf(kafka, 0)).toEqual(['ab', 'd']);
});
