import { expect, it, vi } from 'vitest';
import { fillGap, findGaps } from '../../../../src/services/stream/embedded/catch-up.js';
import { away } from '../../jobs/world.js';

const PIECE = 256 * 1024;

/** A file from position 1000 on, whose records are whole up to a position. */
function segmentOf(bytes: number, wholeUpTo: () => number) {
  const scan = async (at: number, _to: number, visit: (frame: object) => unknown) =>
    visit({ at, end: Math.max(at, wholeUpTo()), hasBody: () => true });
  return { name: 'f', from: 1000, to: 1000 + bytes, partition: { scan } };
}

it.each([
  { size: 100, trusted: 1100, whole: 1000, gaps: [], cuts: [] },
  { size: 130, trusted: 1130, whole: 1000, gaps: [], cuts: [['f', 100]] },
  { size: 100, trusted: 1020, whole: 1060, gaps: [1060], cuts: [] },
  { size: 50, trusted: 1100, whole: 1040, gaps: [1040], cuts: [] },
  { size: 0, trusted: 1100, whole: 1000, gaps: [1000], cuts: [] },
])('fits a file to a snapshot: %j', async ({ size, trusted, whole, gaps, cuts }) => {
  const disk = {
    list: async () => new Map(Object.entries({ old: 5, f: size })),
    remove: vi.fn(),
    truncate: vi.fn(),
    adopt: vi.fn(),
  };
  const state = { segments: () => new Map([['f', segmentOf(100, () => whole)]]) };
  expect((await findGaps(disk as never, state as never, () => trusted)).map(({ have }) => have)).toEqual(gaps);
  expect(disk.truncate.mock.calls).toEqual(cuts);
  expect(disk.remove.mock.calls).toEqual([['old']]);
});

it.each(['fails', 'sends too little'])('fetches the rest from the next member when one %s', async (how) => {
  const writes: [position: number, length: number][] = [];
  const disk = { write: (_name: string, position: number, { length }: Uint8Array) => writes.push([position, length]) };
  const gap = {
    ...segmentOf(2 * PIECE + 30, () => writes.reduce((end, [, length]) => end + length, 1010)),
    have: 1010,
  };
  const ask = async (member: string, { length }: { length: number }) => {
    if (member === 'b' || writes.length === 0) return new Uint8Array(length);
    if (how === 'fails') throw away();
    return new Uint8Array(1);
  };
  await fillGap(disk as never, 7, gap as never, { others: () => ['a', 'b'], ask } as never);
  expect(writes).toEqual([
    [10, PIECE],
    [10 + PIECE, PIECE],
    [10 + 2 * PIECE, 20],
  ]);
});
