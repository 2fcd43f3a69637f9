import { expect, it, vi } from 'vitest';
import { readPage } from '../../../../src/services/stream/nats/pages.js';
import { infoOf } from '../samples.js';

const FULL = { first: 1, last: 3, messages: 3, bytes: 30 };

/** Reads from the start of a partition that has three messages at first, and is in the state `later` after the scan. */
function read(sequences: number[], later = FULL, bytes = 1) {
  const payload = new Uint8Array(bytes);
  const scan = async () =>
    sequences.map((sequence) => ({ subject: 's', sequence, time: 0, headers: new Map(), payload }));
  const state = vi.fn().mockResolvedValueOnce(FULL).mockResolvedValue(later);
  return readPage({ stream: infoOf(), number: 0, state, scan } as never, 0, undefined);
}

it('a page has no message from after its end', async () => {
  expect(await read([1, 2, 3, 4])).toMatchObject({ records: { length: 3 }, next: 3, end: 3 });
});

it('a short scan skips nothing', async () => {
  expect(await read([1, 2])).toMatchObject({ next: 2, end: 3 });
});

it('a page that is cut by size goes on after its last record', async () => {
  expect(await read([1, 2, 3], FULL, 530_000)).toMatchObject({ records: { length: 2 }, next: 2 });
});

it('a deleted message is passed', async () => {
  expect(await read([1, 3], { ...FULL, messages: 2 })).toMatchObject({
    records: [{ offset: 0 }, { offset: 2 }],
    next: 3,
  });
});

it('a trim during the scan is reported', async () => {
  await expect(read([2, 3], { ...FULL, first: 2, messages: 2 })).rejects.toMatchObject({ code: 'trimmed' });
});

it.each([[[1, 3]], [[]]])('a scan that finds only %j of three stored messages fails', async (sequences) => {
  await expect(read(sequences)).rejects.toMatchObject({ code: 'unavailable' });
});
