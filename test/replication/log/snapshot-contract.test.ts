import { expect, it, vi } from 'vitest';
import { copiedChunks, restoreWhole } from '../../../src/replication/log/snapshot-contract.ts';

/** Restores a snapshot with chunks of these sizes, and returns the number of warnings. */
async function warningsOf(sizes: number[], restore: (chunks: AsyncIterable<Uint8Array>) => Promise<void>) {
  const warn = vi.fn();
  await restoreWhole({ restore } as never, copiedChunks(sizes.map((size) => new Uint8Array(size))), warn);
  return warn.mock.calls.length;
}

it('a `restore` that reads one chunk causes a warning only if a later chunk has data', async () => {
  const readOne = async (chunks: AsyncIterable<Uint8Array>) => void (await chunks[Symbol.asyncIterator]().next());
  expect([await warningsOf([1, 0], readOne), await warningsOf([1, 0, 1], readOne)]).toEqual([0, 1]);
});

it('a `restore` that closes its iterator without reading causes only a warning', async () => {
  expect(await warningsOf([1], async (chunks) => void (await chunks[Symbol.asyncIterator]().return!()))).toBe(1);
});

it('a `restore` that returns during a later read fails', async () => {
  const restored = warningsOf([1, 1], async (chunks) => {
    const iterator = chunks[Symbol.asyncIterator]();
    await iterator.next();
    void iterator.next();
  });
  await expect(restored).rejects.toMatchObject({ code: 'state-machine' });
});
