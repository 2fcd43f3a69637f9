import { existsSync } from 'node:fs';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { lockByHandle } from '../../src/storage/file/windows.ts';
import { pretendPlatform } from '../support/platforms.ts';
import { systemError } from './faulty-layer.ts';
import { openForTest, temporaryDirectory } from './temporary-journal.ts';

it('a directory with a long path that is locked on macOS rejects a second open, from macOS or the host platform', async () => {
  const directory = join(await temporaryDirectory(), 'x'.repeat(150));
  const openOnMac = async () => {
    using _ = pretendPlatform('darwin');
    return await openForTest(directory);
  };
  const first = await openOnMac();
  await expect(openOnMac()).rejects.toMatchObject({ code: 'journal-locked' });
  await expect(openForTest(directory)).rejects.toMatchObject({ code: 'journal-locked' });
  await first.close();
  await openOnMac();
});

it('the Windows lock refuses a directory if the exclusive flag has no effect', async () => {
  await expect(lockByHandle(await temporaryDirectory())).rejects.toMatchObject({ code: 'journal-directory' });
});

function spyOnSymlink() {
  const spy = vi.spyOn(fs, 'symlink');
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  return spy;
}

it('locking a long path on macOS leaves no link in /tmp', async () => {
  const symlink = spyOnSymlink();
  using _ = pretendPlatform('darwin');
  await openForTest(join(await temporaryDirectory(), 'x'.repeat(150)));
  expect(symlink.mock.calls.map(([, link]) => existsSync(link))).toEqual([false]);
});

it('if /tmp is read-only, only Linux can lock a long path', async () => {
  const cause = systemError('EROFS');
  spyOnSymlink().mockRejectedValue(cause);
  const directory = join(await temporaryDirectory(), 'x'.repeat(150));
  if (process.platform === 'linux') await openForTest(directory);
  using _ = pretendPlatform('darwin');
  await expect(openForTest(directory)).rejects.toMatchObject({ code: 'journal-directory', cause });
});
