import { QuorateError } from '../../core/errors.ts';
import { reasonOf } from '../../core/reason.ts';

/**
 * The codes of a {@link JournalError}. These names are stable:
 *
 * - `journal-corrupt`: stored bytes are damaged
 * - `journal-missing-file`: a file of the journal, or its directory, is gone
 * - `journal-locked`: another open journal holds the directory
 * - `journal-mismatch`: the directory belongs to another cluster, node or part, or to a newer version of this library
 * - `journal-backup`: the directory is a backup, on which no member may be started
 * - `journal-directory`: the directory cannot be used (missing parent, not a directory, a path that is too long)
 * - `journal-permission`: access is denied by file permissions, file attributes or a read-only file system
 * - `journal-full`: no space or no quota is left
 * - `journal-failed`: a write or fsync failed for another reason
 * - `journal-stalled`: the disk did not answer within the time that `close` waits
 * - `journal-read`: a read failed; the journal stays usable
 *
 * After a failed write, whatever its code, the journal rejects all calls until you open it again. The exception is
 * a checkpoint that does not fit on the disk: it is discarded, and the journal stays usable.
 */
export type JournalErrorCode =
  | 'journal-corrupt'
  | 'journal-missing-file'
  | 'journal-locked'
  | 'journal-mismatch'
  | 'journal-backup'
  | 'journal-directory'
  | 'journal-permission'
  | 'journal-full'
  | 'journal-failed'
  | 'journal-stalled'
  | 'journal-read';

/** Where a {@link JournalError} happened and what led to it. */
export interface JournalErrorOptions {
  /** The file or directory concerned. */
  readonly path: string;
  /** The byte offset in the file at which the damage begins. */
  readonly offset?: number;
  readonly cause?: unknown;
  /** The outcome of the error: `unknown` if appends were in progress. @defaultValue `'failed'` */
  readonly outcome?: 'failed' | 'unknown';
}

/** A file journal cannot be opened, read or written. The message names the path, what was found and the remedy. */
export class JournalError extends QuorateError {
  static override get name(): string {
    return 'JournalError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  declare readonly code: JournalErrorCode;
  /** The file or directory concerned. */
  readonly path: string;
  /** The byte offset in the file at which the damage begins; `undefined` if the error has no single position. */
  readonly offset: number | undefined;

  constructor(code: JournalErrorCode, message: string, options: JournalErrorOptions) {
    super(code, message, { cause: options.cause, outcome: options.outcome ?? 'failed' });
    this.path = options.path;
    this.offset = options.offset;
  }
}

/**
 * The remedy for a journal that lost data. Restoring an older copy is unsafe: it lacks votes and acknowledged entries
 * that other members rely on.
 */
const DATA_LOSS_REMEDY =
  'Nothing was changed. Keep the directory as it is and check the disk. Do not put an older copy in its place: the ' +
  'cluster could then lose acknowledged writes. While a majority of the members is up, let this member rejoin ' +
  'on an empty directory; if the majority is lost, start a new cluster from a backup (quorate journal restore). ' +
  'See docs/guide/disasters/lost-disk.md';

/**
 * The error for corrupt data. It never suggests discarding data: only an operator knows whether other members have a
 * copy.
 */
export function corruption(path: string, offset: number, problem: string, cause?: unknown): JournalError {
  const message = `${path} is corrupt at byte ${offset}: ${problem}. ${DATA_LOSS_REMEDY}`;
  return new JournalError('journal-corrupt', message, { path, offset, cause });
}

/** The error for a file that is missing, although other files show that it should exist. */
export function missingFile(path: string, reason: string): JournalError {
  const message = `${path} is missing: ${reason}. If it was moved away, put the same file back. ${DATA_LOSS_REMEDY}`;
  return new JournalError('journal-missing-file', message, { path });
}

/** The error for a directory that cannot be used at all. */
export function unusableDirectory(path: string, reason: string, cause?: unknown): JournalError {
  const message = `The journal directory ${path} cannot be used: ${reason}`;
  return new JournalError('journal-directory', message, { path, cause });
}

/** The error for a failed read, which leaves the journal as it is. A {@link JournalError} passes through. */
export function readFailure(path: string, cause: unknown): JournalError {
  if (cause instanceof JournalError) return cause;
  const message = `Reading ${path} failed (${reasonOf(cause)}): check the disk, then read again`;
  return new JournalError('journal-read', message, { path, cause });
}
