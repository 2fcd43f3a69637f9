import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { openFileJournal, type FileJournal, type FileJournalOptions } from '../../src/entries/storage/file.ts';
import type { FileLayer } from '../../src/storage/file/file-layer.ts';
import { readMetadata, writeMetadata } from '../../src/storage/file/metadata.ts';

/** A directory that is removed when the test ends. */
export async function temporaryDirectory(): Promise<string> {
  const root = await mkdtemp(join(tmpdir(), 'quorate-journal-'));
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  return root;
}

/** Returns default journal options for a directory, with overrides. */
export function journalOptions(directory: string, options: Partial<FileJournalOptions> = {}): FileJournalOptions {
  return { directory, cluster: 'cluster', node: 'node', ...options };
}

/** Opens a journal that is closed when the test ends. */
export async function openForTest(directory: string, options: Partial<FileJournalOptions> = {}): Promise<FileJournal> {
  const journal = await openFileJournal(journalOptions(directory, options));
  onTestFinished(() => journal.close());
  return journal;
}

/** Opens a journal, runs `use` and closes it. */
export async function withJournal<T>(
  options: FileJournalOptions,
  use: (journal: FileJournal) => Promise<T>,
): Promise<T> {
  await using journal = await openFileJournal(options);
  return await use(journal);
}

/** Lists the paths under a directory that have group or world permissions. */
export async function nonPrivateFilesIn(directory: string): Promise<string[]> {
  const names = await readdir(directory, { recursive: true });
  const modes = await Promise.all(names.map(async (name) => (await stat(join(directory, name))).mode));
  return names.filter((_, at) => (modes[at]! & 0o077) !== 0);
}

/** Makes the closed journal in `/journal` look as if its process had crashed. */
export async function markAsCrashed(layer: FileLayer): Promise<void> {
  const path = '/journal/journal.json';
  await writeMetadata(layer, path, { ...(await readMetadata(layer, path)), minEnd: 0 });
}
