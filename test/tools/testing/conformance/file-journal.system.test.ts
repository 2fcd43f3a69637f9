import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe } from 'vitest';
import { openFileJournal, type FileJournalOptions } from '../../../../src/entries/storage/file.ts';
import { journalCases, type JournalPlace } from '../../../../src/entries/testing.ts';
import { runCases } from './run-cases.ts';

const OWNER = { cluster: 'cluster', node: 'node' };

async function directoryFixture(options: Partial<FileJournalOptions> = {}): Promise<JournalPlace> {
  const root = await mkdtemp(join(tmpdir(), 'quorate-journal-'));
  return {
    open: () => openFileJournal({ ...OWNER, directory: join(root, 'journal'), ...options }),
    remove: () => rm(root, { recursive: true }),
  };
}

describe('the file journal', () => {
  runCases(journalCases({ place: () => directoryFixture() }, { persistent: true, exclusive: true, crashes: false }));
});

describe('the file journal with tiny segments', () => {
  const createFixture = (): Promise<JournalPlace> => directoryFixture({ segmentBytes: 4096 });
  runCases(journalCases({ place: createFixture }, { persistent: true, exclusive: true, crashes: false }));
});
