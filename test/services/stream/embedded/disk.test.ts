import { expect, it, vi } from 'vitest';
import { Disk } from '../../../../src/services/stream/embedded/disk.ts';
import { memorySegmentFiles } from '../../../../src/services/stream/embedded/files.ts';

it('`Disk` reads the synced index as 0 when the sync marker is missing or corrupt', async () => {
  const files = memorySegmentFiles();
  const disk = new Disk(files);
  expect(await disk.readSyncedIndex()).toBe(0);
  await disk.sync(7);
  expect(await disk.readSyncedIndex()).toBe(7);
  await files.write('synced.records', 10, Uint8Array.of(99));
  expect(await disk.readSyncedIndex()).toBe(0);
});

it('Disk.list returns only segment files, so that cleanup cannot delete other files', async () => {
  const disk = new Disk(memorySegmentFiles());
  for (const name of ['journal', '1-0-0.records', 'synced.records']) await disk.truncate(name, 5);
  expect([...(await disk.list())]).toEqual([['1-0-0.records', 5]]);
});

it('`Disk` syncs each changed file once, before the sync marker', async () => {
  const files = memorySegmentFiles();
  const sync = vi.spyOn(files, 'sync');
  const disk = new Disk(files);
  disk.markUnsynced('adopted');
  await disk.truncate('cut', 1);
  for (const name of ['extended', 'removed']) disk.extend(name, 0, 5, false);
  await disk.remove('removed');
  for (const index of [1, 2]) await disk.sync(index);
  expect(sync.mock.calls.flat()).toEqual([['adopted', 'cut', 'extended'], ['synced.records'], [], ['synced.records']]);
});

it('`Disk` writes no sync marker after a sync has failed', async () => {
  const files = memorySegmentFiles();
  vi.spyOn(files, 'sync').mockRejectedValueOnce(new Error('a bad disk'));
  const disk = new Disk(files);
  for (const index of [1, 2]) await expect(disk.sync(index)).rejects.toMatchObject({ code: 'journal-failed' });
  expect(await new Disk(files).readSyncedIndex()).toBe(0);
});
