import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { readCommits, toMetadata } from '../../../../src/services/stream/kafka/commits.ts';
import { Topics } from '../../../../src/services/stream/kafka/topics.ts';
import { range } from '../../jobs/world.ts';
import { infoOf } from '../samples.ts';

function open() {
  const admin = {
    async connect() {},
    async disconnect() {},
    fetchTopicMetadata: vi.fn(async () => ({ topics: [{ partitions: range(3) }] })),
    fetchTopicOffsets: async () => [
      { partition: 2, low: '9', high: '8' },
      { partition: 0, low: '0', high: '2' },
      { partition: 1, low: '3', high: '7' },
    ],
    fetchTopicOffsetsByTimestamp: vi.fn(async () =>
      [2, 0, 1].map((partition) => ({ partition, offset: `1${partition}` })),
    ),
    fetchOffsets: vi.fn(),
    deleteTopicRecords: vi.fn(),
  };
  return { admin, topics: new Topics({ admin: () => admin, consumer() {} } as never, new VirtualClock()) };
}

it('`bounds` is sorted by partition, and never has an end offset before the start offset', async () => {
  expect(await open().topics.bounds(infoOf())).toEqual([
    { start: 0, end: 2 },
    { start: 3, end: 7 },
    { start: 9, end: 9 },
  ]);
});

it('`offsetAt` clamps a negative timestamp to 0, because Kafka reads -1 as the end', async () => {
  const { admin, topics } = open();
  expect(await topics.offsetAt(infoOf(), 1, -1)).toBe(11);
  expect(admin.fetchTopicOffsetsByTimestamp).toHaveBeenCalledWith('orders', 0);
});

it("`trim` ignores an offset before the partition's start, and clamps an offset past its end", async () => {
  const { admin, topics } = open();
  for (const before of [2, 4, 99]) await topics.trim(infoOf(), 1, before);
  expect(admin.deleteTopicRecords.mock.calls).toEqual(
    ['4', '7'].map((offset) => [{ topic: 'orders', partitions: [{ partition: 1, offset }] }]),
  );
});

it("a topic's partition count is checked again on the first call after a failure", async () => {
  const { admin, topics } = open();
  await expect(topics.withLayoutCheck(infoOf(), undefined, () => Promise.reject(new Error('failed')))).rejects.toThrow(
    'failed',
  );
  admin.fetchTopicMetadata.mockResolvedValue({ topics: [{ partitions: range(2) }] });
  await expect(topics.bounds(infoOf())).rejects.toMatchObject({ code: 'layout-differs' });
});

it("`readCommits` parses quorate's commit metadata, but only the offset of other clients' commits", async () => {
  const { admin, topics } = open();
  const mark = { offset: 5, token: 3, seek: { id: 's', offset: 1 }, isCopy: true, owner: 'o', member: 'm' };
  const partitions = [
    { partition: 2, offset: '-1', metadata: null },
    { partition: 0, offset: '5', metadata: toMetadata(mark) },
    { partition: 1, offset: '0', metadata: '{"token":9}' },
  ];
  admin.fetchOffsets.mockResolvedValue([{ partitions }]);
  expect(await readCommits(topics, infoOf(), 'g')).toMatchObject([
    mark,
    { offset: 0, token: 0, seek: null },
    { offset: null, token: 0 },
  ]);
});
