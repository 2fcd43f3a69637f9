import { expect, it, vi } from 'vitest';
import { readPage } from '../../../../src/services/stream/nats/pages.ts';
import { infoOf } from '../samples.ts';

const FULL = { first: 1, last: 3, messages: 3, bytes: 30 };

/**
 * Reads from the start of a partition with three messages. The scan returns `sequences`, after which the partition's
 * state is `later`.
 */
function read(sequences: number[], later = FULL, bytes = 1) {
  const payload = new Uint8Array(bytes);
  const scan = async () =>
    sequences.map((sequence) => ({ subject: 's', sequence, time: 0, headers: new Map(), payload }));
  const state = vi.fn().mockResolvedValueOnce(FULL).mockResolvedValue(later);
  return readPage({ stream: infoOf(), number: 0, state, scan } as never, 0, undefined);
}

it('a page read omits messages beyond the end that was known before the scan', async () => {
  expect(await read([1, 2, 3, 4])).toMatchObject({ records: { length: 3 }, next: 3, end: 3 });
});

it('a page read skips no messages when a scan returns fewer than expected', async () => {
  expect(await read([1, 2])).toMatchObject({ next: 2, end: 3 });
});

it('a page cut short by the size limit has `next` just after its last record', async () => {
  expect(await read([1, 2, 3], FULL, 530_000)).toMatchObject({ records: { length: 2 }, next: 2 });
});

it('a page read skips a deleted message', async () => {
  expect(await read([1, 3], { ...FULL, messages: 2 })).toMatchObject({
    records: [{ offset: 0 }, { offset: 2 }],
    next: 3,
  });
});

it('a page read rejects with `trimmed` if a trim happens during the scan', async () => {
  await expect(read([2, 3], { ...FULL, first: 2, messages: 2 })).rejects.toMatchObject({ code: 'trimmed' });
});

it.each([[[1, 3]], [[]]])(
  'a page read rejects with `unavailable` if a scan finds only %j of three stored messages',
  async (sequences) => {
    await expect(read(sequences)).rejects.toMatchObject({ code: 'unavailable' });
  },
);
