import { expect, it, vi } from 'vitest';
import { connectPostgres } from '../../../../src/entries/coordination/postgres.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';

/** Opens a store on a mock that calls `write` for each statement that contains puts. */
async function open() {
  const time = new VirtualTime();
  const write = vi.fn(async () => {});
  const row = { is_there: true, format: 1, incarnation: '1', revision: '5' };
  const query = async (text: string) => {
    if (text.includes('.put(')) await write();
    return Array.from({ length: 100 }, (_, at) => ({ ...row, at }));
  };
  return { time, write, store: await connectPostgres({ query, schema: 'shop', clock: time.clock }) };
}

it.each([
  [100, 1, 1],
  [101, 1, 2],
  [20, 52_000, 1],
  [20, 53_000, 2],
])('%i writes of %i bytes take %i statements', async (length, bytes, count) => {
  const { store, write } = await open();
  await Promise.all(Array.from({ length }, () => store.put('a', new Uint8Array(bytes))));
  expect(write).toHaveBeenCalledTimes(count);
});

it.each([
  ['ECONNRESET', 'unknown'],
  ['55P03', 'failed'],
])('after %s, each write of a batch has the outcome %s, and none is sent again', async (code, outcome) => {
  const { store, write } = await open();
  write.mockRejectedValueOnce(Object.assign(new Error(code), { code }));
  const writes = await Promise.allSettled([...'abc'].map((key) => store.put(key, '')));
  expect(writes).toMatchObject(Array(3).fill({ reason: { outcome } }));
  expect(write).toHaveBeenCalledTimes(1);
});

it('a hung statement delays later writes only until its callers abort', async () => {
  const { time, store, write } = await open();
  const caller = new AbortController();
  write.mockReturnValueOnce(new Promise(() => {}));
  const first = store.put('a', '', { signal: caller.signal });
  await time.until(() => write.mock.calls.length === 1);
  const second = store.put('b', '');
  caller.abort();
  expect(await Promise.allSettled([first, second])).toMatchObject([{ status: 'rejected' }, { value: 5n }]);
});

it('closing the store rejects queued writes without sending them', async () => {
  const { time, store, write } = await open();
  write.mockReturnValueOnce(new Promise(() => {}));
  const first = store.put('a', '');
  await time.until(() => write.mock.calls.length === 1);
  const writes = Promise.allSettled([first, store.put('b', '')]);
  await store.close();
  expect(await writes).toMatchObject(Array(2).fill({ reason: { code: 'closed' } }));
  expect(write).toHaveBeenCalledTimes(1);
});
