/**
 * A `Journal` (write-ahead log) in a directory on a local disk. Needs Node.js.
 *
 * @module storage/file
 */
export { backupFileJournal, openJournalBackup, type JournalBackup } from '../../storage/file/backup.ts';
export { JournalError, type JournalErrorCode, type JournalErrorOptions } from '../../storage/file/errors.ts';
export type { FileJournal, FileJournalStatus } from '../../storage/file/file-journal.ts';
export type { FileLayer, OpenFile, OpenMode, SyncPurpose } from '../../storage/file/file-layer.ts';
export { inspectFileJournal, type JournalGroupReport, type JournalReport } from '../../storage/file/inspect.ts';
export { openFileJournal } from '../../storage/file/open.ts';
export type { FileJournalOptions } from '../../storage/file/options.ts';
export { backUpRegularly, type RegularBackupsOptions } from '../../storage/file/regular-backups.ts';
