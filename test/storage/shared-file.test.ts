import { expect, it, vi } from 'vitest';
import { readFully } from '../../src/storage/file/node-file-layer.ts';
import { retainAll, SharedFile } from '../../src/storage/file/shared-file.ts';

it('a `SharedFile` is closed when its last reader releases it', async () => {
  const close = vi.fn();
  const files = [...'abc'].map((path) => new SharedFile(path, { close } as never));
  const readers = [retainAll(files), retainAll(files), retainAll(files.slice(1))];
  for (const file of files) await file.release();
  const closed: number[] = [];
  for (const release of readers) {
    await release();
    closed.push(close.mock.calls.length);
  }
  expect(closed).toEqual([0, 1, 3]);
});

it.each([
  [5, 'bcdef'],
  [20, 'bcdefgh'],
])('`readFully` combines short reads into a buffer of %i bytes', async (bytes, expected) => {
  const read = async (target: Buffer, offset: number, length: number, position: number) => ({
    bytesRead: Buffer.from('abcdefgh').copy(target, offset, position, position + Math.min(length, 2)),
  });
  const target = Buffer.alloc(bytes);
  expect(target.toString('utf8', 0, await readFully({ read } as never, target, 1))).toBe(expected);
});
