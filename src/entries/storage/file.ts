/**
 * A `Journal` (write-ahead log) in a directory on a local disk. Needs Node.js.
 *
 * @module storage/file
 */
export { backupFileJournal, openJournalBackup, type JournalBackup } from '../../io/storage/file/backup.ts';
export { JournalError, type JournalErrorCode, type JournalErrorOptions } from '../../io/storage/file/errors.ts';
export type { FileJournal, FileJournalStatus } from '../../io/storage/file/file-journal.ts';
export type { FileLayer, OpenFile, OpenMode, SyncPurpose } from '../../io/storage/file/file-layer.ts';
export { inspectFileJournal, type JournalGroupReport, type JournalReport } from '../../io/storage/file/inspect.ts';
export { openFileJournal } from '../../io/storage/file/open.ts';
export type { FileJournalOptions } from '../../io/storage/file/options.ts';
export { backUpRegularly, type RegularBackupsOptions } from '../../io/storage/file/regular-backups.ts';
