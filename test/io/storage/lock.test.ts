import { join } from 'node:path';
import { expect, it } from 'vitest';
import { lockByHandle } from '../../../src/io/storage/file/windows.js';
import { pretendPlatform } from '../../support/platforms.js';
import { openForTest, temporaryDirectory } from './temporary-journal.js';

it('locks a directory with a long path on macOS, also against an opener that reaches it another way', async () => {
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
