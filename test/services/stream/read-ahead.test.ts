import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { StreamLink } from '../../../src/services/stream/link.ts';
import { Log } from '../../../src/services/stream/log.ts';
import { ReadAhead } from '../../../src/services/stream/read-ahead.ts';
import { unavailable, range } from '../jobs/world.ts';
import { infoOf } from './samples.ts';

/** A reader of partitions with 5,000 records. */
function open(caps = {}, size = 1000) {
  const clock = new VirtualClock();
  const pageAt = async (_stream: unknown, _partition: number, from: number) => ({
    records: range(size).map((at) => ({ offset: from + at })),
    next: from + size,
    end: 5000,
  });
  const request = vi.fn(pageAt);
  const engine = { name: 'the engine', caps: { wakes: true, ...caps }, async close() {}, read: request };
  const log = new Log(new StreamLink(engine as never, { clock }), 's', {});
  const ahead = new ReadAhead(log, infoOf());
  const read = async (from: number, partition = 0) => {
    const page = await ahead.read(partition, from, log.link.closed);
    await clock.run(1);
    return page;
  };
  return { log, ahead, read, request, pageAt, asked: () => request.mock.calls.map((call) => call[2]) };
}

it.each([
  [{}, 1000, [0, 1000, 2000]],
  [{}, 30, [0, 30]],
  [{}, 0, [0]],
  [{ reusesOffsets: true }, 1000, [0, 999, 1998]],
  [{ fetchesAhead: true }, 1000, [0]],
])('with caps %j and %i-record pages, the first read requests offsets %j', async (caps, size, offsets) => {
  const { read, asked } = open(caps, size);
  await read(0);
  expect(asked()).toEqual(offsets);
});

it('read-ahead requests each page only once', async () => {
  const { log, read, asked } = open();
  const offsets = [0, 1000, 2000, 3000, 4000];
  for (const from of offsets) expect((await read(from)).next).toBe(from + 1000);
  expect([asked(), log.pagesAhead]).toEqual([offsets, 0]);
});

it('read-ahead drops prefetched pages when the reader jumps to another offset', async () => {
  const { log, read } = open();
  await read(0);
  expect([(await read(3500)).next, log.pagesAhead]).toEqual([4500, 0]);
});

it.each([
  ['failed', () => Promise.reject(unavailable())],
  ['reached the end', async () => ({ records: [], next: 5000, end: 5000 })],
])('read-ahead refetches a prefetched page that %s', async (_, answer) => {
  const { read, request, pageAt } = open();
  request.mockImplementationOnce(pageAt).mockImplementationOnce(answer);
  await read(0);
  expect((await read(1000)).next).toBe(2000);
});

it('read-ahead prefetches at most 16 pages, and none after it is closed', async () => {
  const { log, ahead, read, asked } = open({}, 3);
  for (const partition of range(20)) await read(0, partition);
  expect(asked()).toHaveLength(36);
  ahead.close();
  await read(0);
  expect(log.pagesAhead).toBe(0);
});
