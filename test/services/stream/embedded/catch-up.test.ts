import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.js';
import {
  fillGap,
  findGaps,
  parsePieceRequest,
  type PieceRequest,
} from '../../../../src/services/stream/embedded/catch-up.js';
import { drive } from '../../jobs/drive.js';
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

it('asks for a relay in each second round, reports a long wait, and ends when the file is dropped', async () => {
  const clock = new VirtualClock();
  const disk = { truncate: vi.fn(async () => {}) };
  const relays: number[] = [];
  const ask = async (_: string, { relay }: PieceRequest) => (relays.push(relay) < 8 ? undefined : null);
  const sources = {
    clock,
    ask,
    others: () => ['a'],
    random: () => 0.5,
    report: vi.fn(),
    signal: new AbortController().signal,
  };
  await drive(clock, fillGap(disk as never, 7, { ...segmentOf(100, () => 0), have: 1010 } as never, sources), 2000);
  expect(relays).toEqual([0, 1, 0, 2, 0, 3, 0, 4]);
  expect(sources.report).toHaveBeenCalledOnce();
  expect(disk.truncate.mock.calls).toEqual([['f', 100]]);
});

describe('a request for a piece', () => {
  const request = { index: 1, name: '1-0-0.records', position: 0, length: PIECE + 1, relay: 0 };

  it('gets one piece at most', () => {
    expect(parsePieceRequest(request)).toEqual({ ...request, length: PIECE });
  });

  it.each([{ name: '../1-0-0.records' }, { name: '1-0-0.records.old' }, { position: -1 }, { length: 0.5 }])(
    'is refused with %j',
    (wrong) => {
      expect(() => parsePieceRequest({ ...request, ...wrong })).toThrow('invalid');
    },
  );
});

it('asks for pieces that fit into a message', async () => {
  const lengths: number[] = [];
  const disk = { write: (_name: string, _position: number, { length }: Uint8Array) => lengths.push(length) };
  const gap = { ...segmentOf(250, () => 1250), have: 1000 };
  const ask = async (_member: string, { length }: { length: number }) => new Uint8Array(length);
  await fillGap(disk as never, 7, gap as never, { others: () => ['a'], maxBytesFrom: () => 100, ask } as never);
  expect(lengths).toEqual([100, 100, 50]);
});
