/**
 * A `Journal` (write-ahead log) in a directory on a local disk. Needs Node.js.
 *
 * @module storage/file
 */
export { backupFileJournal, openJournalBackup, type JournalBackup } from '../../io/storage/file/backup.js';
export { JournalError, type JournalErrorCode, type JournalErrorOptions } from '../../io/storage/file/errors.js';
export type { FileJournal, FileJournalStatus } from '../../io/storage/file/file-journal.js';
export type { FileLayer, OpenFile, OpenMode, SyncPurpose } from '../../io/storage/file/file-layer.js';
export { inspectFileJournal, type JournalGroupReport, type JournalReport } from '../../io/storage/file/inspect.js';
export { openFileJournal } from '../../io/storage/file/open.js';
export type { FileJournalOptions } from '../../io/storage/file/options.js';
export { backUpRegularly, type RegularBackupsOptions } from '../../io/storage/file/regular-backups.js';
