import { describe, expect, it, vi } from 'vitest';
import {
  findGaps,
  parseChunkRequest,
  FetchRound,
  type FileChunkRequest,
} from '../../../../src/services/stream/embedded/catch-up.ts';
import { Disk } from '../../../../src/services/stream/embedded/disk.ts';
import { memorySegmentFiles } from '../../../../src/services/stream/embedded/files.ts';
import { unavailable } from '../../jobs/world.ts';
import { bareMember } from './bare-member.ts';

const CHUNK_BYTES = 256 * 1024;

it.each([
  { size: 100, trusted: 1100, gaps: [], cuts: [] },
  { size: 130, trusted: 1130, gaps: [], cuts: [['f', 100]] },
  { size: 100, trusted: 1020, gaps: [1020], cuts: [] },
  { size: 50, trusted: 1100, gaps: [1000], cuts: [] },
  { size: 0, trusted: 1100, gaps: [1000], cuts: [] },
])('`findGaps` reconciles a segment file with the snapshot: %j', async ({ size, trusted, gaps, cuts }) => {
  const disk = {
    list: async () => new Map(Object.entries({ old: 5, f: size })),
    remove: vi.fn(),
    truncate: vi.fn(),
    markUnsynced: vi.fn(),
    setManifest: vi.fn(),
  };
  const state = { segments: () => new Map([['f', { name: 'f', from: 1000, to: 1100 }]]) };
  expect((await findGaps(disk as never, state as never, () => trusted)).map(({ from }) => from)).toEqual(gaps);
  expect(disk.truncate.mock.calls).toEqual(cuts);
  expect(disk.remove.mock.calls).toEqual([['old']]);
});

describe('FetchRound', () => {
  /** Fetches a file from members a and b. Its second record is larger than one chunk. */
  async function fetchFile(
    answer: (member: string, chunk: Uint8Array, position: number) => unknown,
    maxBytes = Infinity,
  ) {
    const { machine, append } = await bareMember();
    for (const size of [100, CHUNK_BYTES + 100, 100]) await append(0, 'k', '1'.repeat(size));
    const file = [...machine.state.segments().values()][0]!;
    const ask = vi.fn(async (member: string, request: FileChunkRequest) =>
      answer(member, (await machine.serveChunk(request)) as Uint8Array, request.position),
    );
    const round = new FetchRound({ others: () => ['a', 'b'], ask, maxBytesFrom: () => maxBytes } as never, 0);
    const fetch = () => round.fetch(new Disk(memorySegmentFiles()), file, file, 1);
    return { left: await fetch(), round, ask, fetch };
  }

  it.each(['fails', 'sends too little'])(
    'fetches the rest of a file from the next member when the first %s',
    async (how) => {
      const { left, round, ask } = await fetchFile((member, chunk, position) => {
        if (member === 'b' || position === 0) return chunk;
        return how === 'fails' ? Promise.reject(unavailable()) : chunk.subarray(0, 1);
      });
      expect([left, round.hasFetched, round.someAnswered, round.allAnswered]).toEqual([
        [],
        true,
        true,
        how !== 'fails',
      ]);
      expect(ask.mock.calls.find(([member]) => member === 'b')![1].position).toBeGreaterThan(100);
    },
  );

  it('does not ask a failed member again in the same round', async () => {
    const { round, ask, fetch } = await fetchFile(() => Promise.reject(unavailable()));
    expect(await fetch()).toHaveLength(1);
    expect([ask.mock.calls.length, round.hasFetched, round.someAnswered]).toEqual([2, false, false]);
  });

  it('skips a file that another member has already dropped', async () => {
    expect((await fetchFile(() => null)).left).toEqual([]);
  });

  it('requests chunks no larger than the message size limit', async () => {
    const { left, ask } = await fetchFile((_, chunk) => chunk, 50_000);
    expect([left, Math.max(...ask.mock.calls.map(([, { length }]) => length))]).toEqual([[], 50_000]);
  });
});

describe('parseChunkRequest', () => {
  const request = { index: 1, name: '1-0-0.records', position: 0, length: CHUNK_BYTES + 1, relay: 0 };

  it('caps the requested length at one chunk', () => {
    expect(parseChunkRequest(request)).toEqual({ ...request, length: CHUNK_BYTES });
  });

  it.each([{ name: '../1-0-0.records' }, { name: '1-0-0.records.old' }, { position: -1 }, { length: 0.5 }])(
    'rejects a request with %j',
    (wrong) => {
      expect(() => parseChunkRequest({ ...request, ...wrong })).toThrow('invalid');
    },
  );
});
