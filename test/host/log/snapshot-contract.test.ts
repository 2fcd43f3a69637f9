import { expect, it } from 'vitest';
import { copiedChunks, restoreWhole } from '../../../src/host/log/snapshot-contract.ts';

const UNREAD = { code: 'state-machine', message: expect.stringContaining('unread') };

/** Restores a snapshot with chunks of these sizes. */
function restored(sizes: number[], restore: (chunks: AsyncIterable<Uint8Array>) => Promise<void>): Promise<void> {
  return restoreWhole({ restore } as never, copiedChunks(sizes.map((size) => new Uint8Array(size))));
}

it('a `restore` that reads one chunk fails only if a later chunk has data', async () => {
  const readOne = async (chunks: AsyncIterable<Uint8Array>) => void (await chunks[Symbol.asyncIterator]().next());
  await restored([1, 0], readOne);
  await expect(restored([1, 0, 1], readOne)).rejects.toMatchObject(UNREAD);
});

it('a `restore` that closes its iterator without reading fails', async () => {
  const close = async (chunks: AsyncIterable<Uint8Array>) => void (await chunks[Symbol.asyncIterator]().return!());
  await expect(restored([1], close)).rejects.toMatchObject(UNREAD);
});

it('a `restore` that returns during a later read fails', async () => {
  const restoring = restored([1, 1], async (chunks) => {
    const iterator = chunks[Symbol.asyncIterator]();
    await iterator.next();
    void iterator.next();
  });
  await expect(restoring).rejects.toMatchObject(UNREAD);
});
