import { expect, it } from 'vitest';
import { QuorateError } from '../../../../src/entries/core.ts';
import { committedMessagesOf, nextOffsetOf, type Broker } from '../../../../src/services/stream/kafka/messages.ts';
import { range } from '../../jobs/world.ts';
import { test } from './engine-fixtures.ts';
import { type FakeKafka } from './fake-kafka.ts';

/** Three partitions, each with `count` records. */
function fill(kafka: FakeKafka, count = 3, topic = 'orders') {
  const messages = range(count).map((at) => ({
    offset: `${at}`,
    timestamp: `${10 * at}`,
    key: null,
    value: Buffer.from('1'),
  }));
  const partitions = range(3).map(() => ({ start: 0, end: count, messages }));
  kafka.topics.set(topic, partitions);
  return kafka.partitionsOf(topic);
}

async function offsetsOf(records: AsyncIterable<{ offset: number }>): Promise<number[]> {
  const all = [];
  for await (const { offset } of records) all.push(offset);
  return all;
}

test('idle consumers share two fetches a second, and each gets only its own records', async (world) => {
  const seen: string[] = [];
  for (const topic of 'abc') {
    fill(world.kafka, 0, topic).forEach((partition) => (partition.messages = []));
    for (const group of 'gh') world.streams.stream(topic).consume(group, () => seen.push(topic + group));
  }
  await world.wait(2000);
  const fetches = () => world.kafka.callsOf('fetch') as Parameters<Broker['fetch']>[0][];
  world.kafka.calls.length = 0;
  await world.wait(2000);
  expect(fetches()).toMatchObject(Array(4).fill({ isolationLevel: 1, maxWaitTime: 500, topics: { length: 9 } }));
  await world.streams.stream('b').append({ data: 1 });
  await world.wait();
  expect(seen.sort()).toEqual(['bg', 'bh']);
  expect(fetches().map(({ maxWaitTime }) => maxWaitTime)).toContain(10);
});

test('one fetch serves several pages', async ({ kafka, orders }) => {
  fill(kafka, 2001);
  expect(await offsetsOf(orders.read({ partition: 1 }))).toEqual(range(2001));
  expect(kafka.callsOf('fetch')).toHaveLength(1);
});

test('a page has at most 1,000 records, and ends with the record that exceeds its size limit', async (world) => {
  const { engine } = world.streams;
  const value = Buffer.alloc(530_000, '1');
  const large = fill(world.kafka, 1002)[1]!;
  Object.assign(large, { end: 4, messages: large.messages.slice(0, 4).map((message) => ({ ...message, value })) });
  const info = await world.orders.status();
  expect(await engine.read(info, 0, 0)).toMatchObject({ records: { length: 1000 }, next: 1000, end: 1002 });
  expect(await engine.read(info, 1, 0)).toMatchObject({ records: { length: 2 }, next: 2, end: 4 });
});

test('the records that did not fit into a page are dropped a minute after the last read', async (world) => {
  fill(world.kafka, 3001);
  const info = await world.orders.status();
  const fetchesAfter = async (idleMs: number, from: number) => {
    await world.wait(idleMs);
    await world.streams.engine.read(info, 0, from);
    return world.kafka.callsOf('fetch').length;
  };
  expect([await fetchesAfter(0, 0), await fetchesAfter(59_000, 1000), await fetchesAfter(61_000, 2000)]).toEqual([
    1, 1, 2,
  ]);
});

test("a batch that cannot be decompressed fails only that partition's read", async (world) => {
  fill(world.kafka)[1]!.error = new QuorateError('missing-package', 'npm install snappy');
  const { runs } = await world.member();
  expect(await Promise.allSettled(runs.map((run) => run.read!(0, run.signal)))).toMatchObject([
    { status: 'fulfilled' },
    { reason: { code: 'missing-package' } },
    { status: 'fulfilled' },
  ]);
});

test('a read is not starved by a consumer that is long-polling at the end', async ({ kafka, orders }) => {
  fill(kafka);
  await orders.consume('g', () => {}).group.untilCaughtUp();
  expect(await offsetsOf(orders.read({ partition: 1, from: new Date(5) }))).toEqual([1, 2]);
  expect(await offsetsOf(orders.read({ partition: 1, from: new Date(21) }))).toEqual([]);
});

test("an out-of-range offset fails only that partition's read", async (world) => {
  fill(world.kafka)[1]!.start = 2;
  const { runs } = await world.member();
  const reads = runs.map((run) => run.read!(run.partition === 2 ? 99 : 1, run.signal));
  expect(await Promise.allSettled(reads)).toMatchObject([
    { status: 'fulfilled' },
    { reason: { code: 'trimmed' } },
    { reason: { code: 'foreign-position' } },
  ]);
});

test("a Kafka reader finds a partition's new leader while another partition is leaderless", async (world) => {
  fill(world.kafka);
  await offsetsOf(world.orders.read());
  world.kafka.brokers.leaders = [-1, 2, 1];
  expect(await offsetsOf(world.orders.read({ partition: 1 }))).toEqual([0, 1, 2]);
});

/** Builds a fetch response. Each letter is a record from that producer, and a capital letter ends its transaction. */
function fetchResponse(letters: string, lastOffsetDelta = 0) {
  const messages = Array.from(letters, (letter, at) => ({
    offset: `${10 + at}`,
    timestamp: '0',
    key: null,
    value: null,
    isControlRecord: letter < 'a',
    batchContext: { firstOffset: `${10 + at}`, lastOffsetDelta, producerId: letter.toLowerCase(), inTransaction: true },
  }));
  return { partition: 0, highWatermark: '99', messages };
}

it('a Kafka reader omits aborted records, even if a fetch starts inside two transactions', () => {
  const abortedTransactions = [
    { producerId: 'a', firstOffset: '17' },
    { producerId: 'a', firstOffset: '1' },
    { producerId: 'b', firstOffset: '2' },
  ];
  const from = (first: number) =>
    committedMessagesOf({ ...fetchResponse('bacABaAa'), abortedTransactions }, first).map(({ offset }) => +offset);
  expect([from(10), from(13)]).toEqual([[12, 15], [15]]);
});

it('a Kafka reader advances past a batch whose last records were compacted', () => {
  expect([nextOffsetOf(fetchResponse('ab', 3), 10), nextOffsetOf(fetchResponse('ab'), 20)]).toEqual([15, 21]);
});
