import { expect, it, vi } from 'vitest';
import { TruncationCheck } from '../../../src/services/stream/truncation-check.ts';
import { infoOf, recordOf } from './samples.ts';

/** A partition of 200 records in pages of two. Records from `lostFrom` on were rewritten with the same ids. */
const pagesOf =
  (lostFrom = Infinity) =>
  async (from: number) => ({
    records: [from, from + 1].map((offset) => ({
      ...recordOf(`${offset}`),
      offset,
      time: Number(offset >= lostFrom),
      version: null,
    })),
    next: from + 2,
    end: 200,
  });

async function checkAfterReading(from: number, to: number) {
  const check = new TruncationCheck({ caps: { reusesOffsets: true } } as never, infoOf());
  for (let next = from; next < to;) ({ next } = await check.read(1, next, pagesOf()));
  return check;
}

it.each([5, 65, 66, 67])('the truncation check detects that the last of %i records was rewritten', async (count) => {
  const check = await checkAfterReading(0, count);
  await check.read(2, 0, pagesOf());
  await expect(check.read(1, count, pagesOf(count - 1))).rejects.toMatchObject({ code: 'foreign-position' });
});

it('the truncation check resets its history when the reader jumps to another offset', async () => {
  const check = await checkAfterReading(0, 9);
  expect(await check.read(1, 3, pagesOf(0))).toMatchObject({ records: [{ offset: 3 }], next: 4 });
});

it.each([
  { from: 0, start: 0, lostFrom: 6, intact: 6 },
  { from: 0, start: 0, lostFrom: 0, intact: 0 },
  { from: 0, start: 7, lostFrom: 5, intact: 7 },
  { from: 4, start: 0, lostFrom: 4, intact: 4 },
  { from: 4, start: 0, lostFrom: 2, intact: undefined },
])('`intactUntil` finds the offset to rewind to: %j', async ({ from, start, lostFrom, intact }) => {
  const check = await checkAfterReading(from, 9);
  expect(await check.intactUntil(1, start, pagesOf(lostFrom))).toBe(intact);
});

it('the truncation check fails if its verification read fails', async () => {
  const check = await checkAfterReading(0, 5);
  await expect(check.read(1, 5, vi.fn(pagesOf()).mockRejectedValueOnce(new Error('away')))).rejects.toThrow('away');
});

it('the truncation check makes progress when the reread last record fills a whole page', async () => {
  const check = await checkAfterReading(0, 5);
  const { records } = await pagesOf()(4);
  const read = vi.fn(pagesOf()).mockResolvedValueOnce({ records: records.slice(0, 1), next: 5, end: 200 });
  expect(await check.read(1, 5, read)).toMatchObject({ next: 7 });
});

it('`intactUntil` returns the start of an emptied partition only if reading began there', async () => {
  const check = await checkAfterReading(0, 5);
  const empty = async (next: number) => ({ records: [], next, end: 0 });
  expect([await check.intactUntil(1, 0, empty), await check.intactUntil(2, 0, empty)]).toEqual([0, undefined]);
});
