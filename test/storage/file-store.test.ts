import { expect, it, vi } from 'vitest';
import { copyJournal } from '../../src/storage/file/backup.ts';
import { JournalState } from '../../src/storage/file/store.ts';

const emptyStore = () => new JournalState({} as never, 'journal', {} as never);

it('a failed file store keeps reporting its first error, and modifies no more files', async () => {
  const store = emptyStore();
  const touch = vi.fn(async () => {});
  const release = vi.fn();
  store.segments.push({ trim: touch, release } as never);
  for (const code of ['ENOSPC', 'EIO']) store.fail({ code });
  await expect(store.changeFiles(touch)).rejects.toMatchObject({ code: 'journal-full' });
  await store.closeFiles();
  expect([touch.mock.calls.length, release.mock.calls.length]).toEqual([0, 1]);
});

it("a file store lists every group's checkpoint, and releases them all even if a release fails", async () => {
  const store = emptyStore();
  const release = vi.fn(() => Promise.reject(new Error('no')));
  store.group('without');
  for (const sequence of [1, 2, 3]) store.group(`g${sequence}`).checkpoint = { footer: { sequence }, release } as never;
  expect(store.currentMetadata().checkpoints).toEqual({ g1: 1, g2: 2, g3: 3 });
  await store.closeFiles();
  expect(release).toHaveBeenCalledTimes(3);
});

it('`copyJournal` rejects and closes the target file if a source file has shrunk', async () => {
  const close = vi.fn();
  const source = { metadata: {} as never, files: [{ name: 'a', bytes: 5, read: async () => 4 }] };
  await expect(copyJournal(source, 'backup', { open: async () => ({ close }) } as never)).rejects.toThrow('shorter');
  expect(close).toHaveBeenCalledOnce();
});
