import { expect, it } from 'vitest';
import { parseCommits, toMetadata } from '../../../../src/services/stream/kafka/commits.ts';
import { infoOf } from '../samples.ts';
import { test } from './engine-fixtures.ts';
import { protocolError } from './fake-kafka.ts';

test('`bounds` never has an end offset before the start offset', async ({ kafka, streams: { engine } }) => {
  const info = await engine.open(infoOf());
  Object.assign(kafka.partitionsOf('orders')[1]!, { start: 3, end: 7 });
  Object.assign(kafka.partitionsOf('orders')[2]!, { start: 9, end: 8 });
  expect(await engine.bounds(info)).toMatchObject([
    { start: 0, end: 0 },
    { start: 3, end: 7 },
    { start: 9, end: 9 },
  ]);
});

test('`offsetAt` clamps a negative timestamp to 0, because Kafka reads -1 as the end', async (world) => {
  await world.append(1, 2);
  expect(await world.streams.engine.offsetAt(await world.orders.status(), 0, -1)).toBe(0);
});

test("`trim` ignores an offset before the partition's start, and clamps an offset past its end", async ({
  kafka,
  streams: { engine },
}) => {
  const info = await engine.open(infoOf());
  Object.assign(kafka.partitionsOf('orders')[1]!, { start: 3, end: 7 });
  for (const before of [2, 4, 99]) await engine.trim(info, 1, before);
  expect(kafka.callsOf('deleteTopicRecords')).toEqual(
    ['4', '7'].map((offset) => ({ topic: 'orders', partitions: [{ partition: 1, offset }] })),
  );
});

test("a topic's partition count is checked again on the first call after a failure", async (world) => {
  const { engine } = world.streams;
  const info = await engine.open(infoOf());
  world.failOnce('listOffsets', protocolError('NOT_LEADER_FOR_PARTITION'));
  await expect(engine.bounds(info)).rejects.toMatchObject({ code: 'unavailable' });
  world.kafka.add('orders', 1);
  await expect(engine.bounds(info)).rejects.toMatchObject({ code: 'layout-differs' });
});

it("`parseCommits` parses quorate's commit metadata, but only the offset of other clients' commits", () => {
  const mark = { offset: 5, token: 3, seek: { id: 's', offset: 1 }, isCopy: true, owner: 'o', member: 'm' };
  const partitions = [
    { partition: 2, offset: '-1', metadata: null },
    { partition: 0, offset: '5', metadata: toMetadata(mark) },
    { partition: 1, offset: '0', metadata: '{"token":9}' },
  ];
  expect(parseCommits(infoOf(), [{ partitions }])).toMatchObject([
    mark,
    { offset: 0, token: 0, seek: null },
    { offset: null, token: 0 },
  ]);
});
