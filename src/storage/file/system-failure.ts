/** Converts operating system errors, such as `ENOSPC`, into journal errors that name a cause and a remedy. */
import { constants } from 'node:os';
import { isQuorateError } from '../../core/errors.ts';
import { reasonOf } from '../../core/reason.ts';
import { JournalError, unusableDirectory, type JournalErrorCode } from './errors.ts';

/** The journal error code, reason and remedy for a system error code. */
interface Explanation {
  readonly code: JournalErrorCode;
  readonly reason: string;
  readonly remedy: string;
}

const FULL: Explanation = { code: 'journal-full', reason: 'the disk is full', remedy: 'make room' };
const DENIED: Explanation = {
  code: 'journal-permission',
  reason: 'this process may not write there',
  remedy: 'give it access to the directory and all files in it',
};

const EXPLANATIONS: Readonly<Record<string, Explanation>> = {
  ENOSPC: FULL,
  EDQUOT: { ...FULL, reason: 'the disk quota is used up', remedy: 'make room or raise the quota' },
  EACCES: DENIED,
  EPERM: DENIED,
  EROFS: {
    code: 'journal-permission',
    reason: 'the file system is read-only',
    remedy: 'mount it writable; if it became read-only by itself, first check the system log for disk errors',
  },
  EIO: { code: 'journal-failed', reason: 'the disk failed', remedy: 'check the disk and replace it if necessary' },
  EFBIG: {
    code: 'journal-failed',
    reason: 'a file has reached the size limit',
    remedy: 'raise the limit on the size of files (ulimit -f), or lower segmentBytes',
  },
  EMFILE: {
    code: 'journal-failed',
    reason: 'this process has too many files open',
    remedy: 'raise the limit (ulimit -n), or make segmentBytes larger',
  },
  ENFILE: {
    code: 'journal-failed',
    reason: 'the system has too many files open',
    remedy: 'raise its limit (fs.file-max)',
  },
};

/** The reason given when the directory's file system does not support Unix sockets. */
export const NO_SOCKETS = 'it allows no sockets, which the lock needs; choose a local file system';

/** Reasons why a directory cannot be opened, for system error codes that {@link EXPLANATIONS} does not cover. */
const DIRECTORY_REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'the path does not exist; create the parent directory, or mount the volume',
  ENOTDIR: 'a part of the path is not a directory; choose another path',
  EEXIST: 'it is not a directory; choose another path',
  EISDIR: 'a subdirectory has the name of a journal file; move the subdirectory away',
  ENAMETOOLONG: 'its path is too long; choose a shorter one',
  ENOTSUP: NO_SOCKETS,
  EOPNOTSUPP: NO_SOCKETS,
};

const FILE_REMOVED: Explanation = {
  code: 'journal-missing-file',
  reason: 'the file or its directory was removed while the journal was open',
  remedy: 'bring it back, because a member of Raft or Paxos must not run after losing data',
};

const UNEXPLAINED: Explanation = {
  code: 'journal-failed',
  reason: 'the system reports an error',
  remedy: 'remove its cause',
};

/**
 * The error for a failed write, after which the journal is unusable. It is unknown which pending writes reached the
 * disk. A {@link JournalError} passes through.
 *
 * @param path - the file or directory that was being changed
 */
export function writeFailure(path: string, cause: unknown): JournalError {
  if (cause instanceof JournalError) return cause;
  const code = codeOf(cause);
  const explanation = code === 'ENOENT' ? FILE_REMOVED : (EXPLANATIONS[code] ?? UNEXPLAINED);
  const message =
    `Writing to the journal failed at ${path}: ${explanation.reason} (${reasonOf(cause)}). Pending writes may be ` +
    `stored or not, and the journal accepts no more writes: ${explanation.remedy}, then close it and open it again, as a restart does`;
  return new JournalError(explanation.code, message, { path, cause, outcome: 'unknown' });
}

/** The error for a checkpoint that does not fit on the disk; `undefined` for any other cause. */
export function checkpointSpaceError(path: string, cause: unknown): JournalError | undefined {
  const { code, reason, remedy } = EXPLANATIONS[codeOf(cause)] ?? UNEXPLAINED;
  if (code !== 'journal-full') return undefined;
  const problem = `A checkpoint cannot be written to ${path}: ${reason} (${reasonOf(cause)})`;
  return new JournalError(code, `${problem}. The journal grows until a checkpoint succeeds: ${remedy}`, {
    path,
    cause,
  });
}

/** The error for a call that stored nothing, because the journal had already failed. */
export function alreadyFailedError({ code, message, path, cause }: JournalError): JournalError {
  return new JournalError(code, `Nothing of this call was stored: the journal had already failed. ${message}`, {
    path,
    cause,
  });
}

/** Wraps a system error that occurs while a journal is being opened. A `QuorateError` passes through. */
export function openFailure(directory: string, cause: unknown): Error {
  if (isQuorateError(cause)) return cause;
  const explanation = EXPLANATIONS[codeOf(cause)];
  if (explanation === undefined) {
    return unusableDirectory(directory, DIRECTORY_REASONS[codeOf(cause)] ?? reasonOf(cause), cause);
  }
  const { code, reason, remedy } = explanation;
  const message = `The journal in ${directory} cannot be opened: ${reason} (${reasonOf(cause)}); ${remedy}`;
  return new JournalError(code, message, { path: directory, cause });
}

/**
 * Wraps a system error from writing or restoring a backup, after which nothing is kept. Other errors pass through.
 *
 * @param subject - the subject of the message, such as `The backup`
 */
export function copyFailure(subject: string, directory: string, error: unknown): Error {
  const cause = error instanceof JournalError && error.code !== 'journal-read' ? error.cause : error;
  const explanation = EXPLANATIONS[codeOf(cause)];
  if (explanation === undefined) return openFailure(directory, error);
  const { code, reason, remedy } = explanation;
  const problem = `${subject} cannot be written to ${directory}: ${reason} (${reasonOf(cause)})`;
  const message = `${problem}. Nothing of it was kept: ${remedy}, or choose another directory, and try again`;
  return new JournalError(code, message, { path: directory, cause });
}

/** The error for a `close` that timed out waiting for the disk. */
export function stalledError(path: string, timeoutMs: number): JournalError {
  const message =
    `The disk under ${path} has not answered for ${timeoutMs} ms while the journal was closing. Whether pending writes ` +
    'are stored is unknown. The directory stays locked until the disk answers or this process ends, because a late ' +
    'write could still arrive: end the process and check the disk';
  return new JournalError('journal-stalled', message, { path, outcome: 'unknown' });
}

/** The name of a system error. For some, such as `EDQUOT`, Node.js reports only the number. */
function codeOf(cause: unknown): string {
  const { code, errno } = Object(cause) as { readonly code?: unknown; readonly errno?: unknown };
  if (typeof code !== 'string') return '';
  if (!code.startsWith('Unknown system error')) return code;
  return Object.entries(constants.errno).find(([, number]) => -number === errno)?.[0] ?? code;
}
