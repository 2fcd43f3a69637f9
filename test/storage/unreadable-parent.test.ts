import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { backUp } from '../../src/storage/file/backup.ts';
import type { FileLayer } from '../../src/storage/file/file-layer.ts';
import { nodeFileLayer } from '../../src/storage/file/node-file-layer.ts';
import { systemError } from './faulty-layer.ts';
import { entry } from './records.ts';
import { openForTest, temporaryDirectory } from './temporary-journal.ts';

function failingToSync(directory: string, code: string): FileLayer {
  return {
    ...nodeFileLayer,
    syncDirectory: (path, purpose) =>
      path === directory ? Promise.reject(systemError(code)) : nodeFileLayer.syncDirectory(path, purpose),
  };
}

describe('a parent directory that cannot be synced', () => {
  it.each(['EACCES', 'EINVAL'])('holds a new journal and its backup if the error is %s', async (code) => {
    const parent = await temporaryDirectory();
    const fileLayer = failingToSync(parent, code);
    const journal = await openForTest(join(parent, 'data'), { fileLayer });
    await journal.append([entry('g', 1)]);
    const report = await backUp(journal.directory, join(parent, 'backup'), fileLayer);
    expect(report.groups).toMatchObject([{ group: 'g', lastIndex: 1 }]);
  });

  it('fails a new journal and a backup if the disk failed', async () => {
    const parent = await temporaryDirectory();
    const fileLayer = failingToSync(parent, 'EIO');
    await expect(openForTest(join(parent, 'new'), { fileLayer })).rejects.toMatchObject({ code: 'journal-failed' });
    const { directory } = await openForTest(join(parent, 'data'));
    await expect(backUp(directory, join(parent, 'backup'), fileLayer)).rejects.toMatchObject({
      code: 'journal-failed',
    });
  });
});

it('a backup fails if its own directory may not be synced', async () => {
  const { directory } = await openForTest(await temporaryDirectory());
  const target = await temporaryDirectory();
  await expect(backUp(directory, target, failingToSync(target, 'EACCES'))).rejects.toMatchObject({
    code: 'journal-permission',
  });
});
