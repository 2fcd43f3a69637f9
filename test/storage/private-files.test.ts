import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { backupFileJournal, backUpRegularly } from '../../src/entries/storage/file.ts';
import { entry, source } from './records.ts';
import { journalOptions, nonPrivateFilesIn, temporaryDirectory, withJournal } from './temporary-journal.ts';

function fill(directory: string): Promise<void> {
  return withJournal(journalOptions(directory, { segmentBytes: 4096 }), async (journal) => {
    for (let index = 1; index <= 4; index++) await journal.append([entry('g', index, 'x'.repeat(5000))]);
    await journal.checkpoint('g', source('state'), { keepFrom: 4, carry: [] });
  });
}

it('journals, checkpoints and backups are accessible only to their owner', async () => {
  const root = await temporaryDirectory();
  const directory = join(root, 'journal');
  await fill(directory);
  await backupFileJournal(directory, join(root, 'backup'));
  const done = new AbortController();
  const regularly = { everyMs: 1000, signal: done.signal, onBackup: () => done.abort() };
  await backUpRegularly({ directory, target: join(root, 'backups'), ...regularly });
  expect(await nonPrivateFilesIn(root)).toEqual([]);
});

it('a directory that the user made keeps its mode', async () => {
  const root = await temporaryDirectory();
  const [directory, backup] = [join(root, 'journal'), join(root, 'backup')];
  for (const path of [directory, backup]) await mkdir(path, 0o750);
  const before = await nonPrivateFilesIn(root);
  await fill(directory);
  await backupFileJournal(directory, backup);
  expect(await nonPrivateFilesIn(root)).toEqual(before);
});
