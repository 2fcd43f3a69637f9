import { describe, expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { countBetween } from '../../../src/services/stream/count.ts';
import { countStreams } from '../../../src/services/stream/operate.ts';
import { unavailable } from '../jobs/world.ts';
import { infoOf } from './samples.ts';
import { World } from './world.ts';

it.each([
  [0, 50, 1, 30],
  [15, 35, 1, 10],
  [22, 27, 1, 5],
  [45, 42, 1, 0],
  [0, 50, 7, 5],
])('`countBetween` for offsets %i to %i, with two gaps and stride %i, returns %i', (from, end, stride, count) => {
  const gaps = [
    { partition: 1, from: 10, to: 20 },
    { partition: 2, from: 0, to: 20 },
    { partition: 1, from: 30, to: 40 },
  ];
  expect(countBetween({ strideOf: () => stride } as never, { ...infoOf(), gaps }, 1, from, end)).toBe(count);
});

describe('countStreams', () => {
  async function threeStreams() {
    const { engine } = new World();
    for (const name of 'abc') await engine.open({ ...infoOf(), name });
    return {
      bounds: vi.spyOn(engine, 'bounds'),
      count: (only?: string) => countStreams(engine, new AbortController().signal, only),
    };
  }

  it.each([
    [7, 23],
    [null, null],
  ])('sums the partitions of the named stream when one reports %s bytes', async (size, bytes) => {
    const { bounds, count } = await threeStreams();
    bounds.mockResolvedValue([5, size, 11].map((bytes, start) => ({ start, end: 9, bytes })));
    expect(await count('b')).toMatchObject([{ name: 'b', records: 24, bytes }]);
  });

  it('does not mistake an outage for a deleted stream', async () => {
    const { bounds, count } = await threeStreams();
    bounds.mockRejectedValueOnce(unavailable());
    await expect(count()).rejects.toMatchObject({ code: 'unavailable' });
  });

  it('omits only the stream that is deleted during the count', async () => {
    const { bounds, count } = await threeStreams();
    bounds.mockRejectedValueOnce(new QuorateError('stream-deleted', 'gone'));
    expect(await count()).toMatchObject([{ name: 'b' }, { name: 'c' }]);
  });
});
