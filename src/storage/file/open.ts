import { join } from 'node:path';
import { Lifetime } from '../../core/waiting/index.ts';
import { JournalError, missingFile } from './errors.ts';
import { FileJournal } from './file-journal.ts';
import { syncParent } from './file-layer.ts';
import {
  BACKUP_NAME,
  checkOwner,
  METADATA_NAME,
  newMetadata,
  readMetadata,
  TEMPORARY_SUFFIX,
  writeMetadata,
  type Metadata,
} from './metadata.ts';
import { checkFileJournalOptions, type CheckedFileJournalOptions, type FileJournalOptions } from './options.ts';
import { isJournalFile, recover } from './recovery.ts';
import { JournalState } from './store.ts';
import { openFailure } from './system-failure.ts';

/**
 * Opens the journal in a directory, and creates the directory if it is missing. After a crash it recovers: it truncates
 * an incomplete last write and removes unfinished files. It also erases records that a change of encryption left behind.
 *
 * O(bytes of the segments): all of them are read and verified.
 *
 * - Your own replicated states are distinguished only by `group` or `cluster`. Give each its own `cluster`, so that
 *   swapped directories are refused.
 * - A journal that you open yourself may be shared, so a node with a new `group` starts empty alongside the others.
 * - Members of states, stores, jobs and streams refuse the directory of another part or group. Restored directories
 *   have no `part.json`, so only their groups are compared.
 *
 * @throws (as rejections) InvalidOptionError; JournalError with code `journal-locked`, `journal-mismatch`,
 * `journal-backup`, `journal-corrupt`, `journal-missing-file`, `journal-directory`, `journal-permission`,
 * `journal-full` or `journal-failed`
 */
export async function openFileJournal(options: FileJournalOptions): Promise<FileJournal> {
  const checked = checkFileJournalOptions(options);
  const { directory, fileLayer } = checked;
  await withOpenErrors(directory, () => fileLayer.makeDirectory(directory));
  const unlock = await withOpenErrors(directory, () => fileLayer.lock(directory));
  return Lifetime.closeOnFailure({ close: unlock }, async () => {
    const state = await withOpenErrors(directory, () => loadState(checked));
    const journal = new FileJournal(state, checked, unlock);
    await journal.eraseRetired();
    if (state.failure === undefined) return journal;
    await state.closeFiles();
    throw openFailure(directory, state.failure.cause);
  });
}

async function loadState(options: CheckedFileJournalOptions): Promise<JournalState> {
  const { directory, fileLayer } = options;
  const allNames = await fileLayer.list(directory);
  if (allNames.includes(BACKUP_NAME)) throw backupOpenedError(directory);
  const names = allNames.filter(isJournalFile);
  const temporaryFiles = allNames.filter(
    (name) => name.endsWith(TEMPORARY_SUFFIX) && isJournalFile(name.replace(TEMPORARY_SUFFIX, '')),
  );
  const state = new JournalState(fileLayer, directory, await loadOrCreateMetadata(options, names));
  await Lifetime.closeOnFailure({ close: () => state.closeFiles() }, () => recover(state, names, temporaryFiles));
  return state;
}

async function loadOrCreateMetadata(options: CheckedFileJournalOptions, names: readonly string[]): Promise<Metadata> {
  const { directory, fileLayer } = options;
  const path = join(directory, METADATA_NAME);
  if (names.includes(METADATA_NAME)) {
    const metadata = await readMetadata(fileLayer, path);
    checkOwner(path, metadata, options);
    return metadata;
  }
  if (names.length > 0) throw missingFile(path, 'this file names the cluster and node of the journal');
  // The directory may have just been created, by this process or by one that crashed before this sync.
  await syncParent(fileLayer, directory, 'journal-parent');
  const metadata = newMetadata(options);
  await writeMetadata(fileLayer, path, metadata);
  return metadata;
}

function backupOpenedError(directory: string): JournalError {
  const message =
    `${directory} is a backup of a journal, and no member may be started on one: it lacks the writes acknowledged ` +
    'since. To start a new cluster from it, run quorate journal restore';
  return new JournalError('journal-backup', message, { path: directory });
}

async function withOpenErrors<T>(directory: string, operation: () => Promise<T>): Promise<T> {
  try {
    return await operation();
  } catch (error) {
    throw openFailure(directory, error);
  }
}
