import { expect, it } from 'vitest';
import { collectBackupSource, writeBackup } from '../../src/storage/file/backup.ts';
import { buildReport, withFrozenJournal } from '../../src/storage/file/inspect.ts';
import { nodeFileLayer } from '../../src/storage/file/node-file-layer.ts';
import { source } from './records.ts';
import { openForTest, temporaryDirectory } from './temporary-journal.ts';

it('a backup succeeds when the source lists its groups in another order than the target', async () => {
  const journal = await openForTest(await temporaryDirectory());
  const target = await temporaryDirectory();
  for (const group of ['a', 'b']) await journal.checkpoint(group, source('state'), { keepFrom: 1, carry: [] });
  const report = await withFrozenJournal(journal.directory, async (store, files) => {
    const { groups } = await buildReport(store, files);
    return writeBackup(await collectBackupSource(store), [...groups].reverse(), target, nodeFileLayer);
  });
  expect(report.groups).toHaveLength(2);
});

it('a backup fails when a group of the copy differs from the source', async () => {
  const journal = await openForTest(await temporaryDirectory());
  const target = await temporaryDirectory();
  await journal.checkpoint('a', source('state'), { keepFrom: 1, carry: [] });
  const { groups } = await withFrozenJournal(journal.directory, (store, files) => buildReport(store, files));
  await journal.checkpoint('a', source('another state'), { keepFrom: 1, carry: [] });
  const backup = withFrozenJournal(journal.directory, async (store) =>
    writeBackup(await collectBackupSource(store), groups, target, nodeFileLayer),
  );
  await expect(backup).rejects.toMatchObject({ code: 'journal-corrupt' });
});
