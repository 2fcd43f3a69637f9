import { dirname } from 'node:path';

/**
 * The reason for a sync: one name for each place where the journal syncs. Tests turn off one purpose at a time and
 * check that a crash then loses data, which shows that each sync is needed.
 */
export type SyncPurpose =
  | 'journal-parent'
  | 'metadata-file'
  | 'recovered-directory'
  | 'recovered-tail'
  | 'segment-data'
  | 'segment-directory'
  | 'checkpoint-file'
  | 'checkpoint-directory'
  | 'stub-file'
  | 'stub-directory';

/** The mode for {@link FileLayer.open}. `create` empties an existing file; the other modes need the file to exist. */
export type OpenMode = 'create' | 'read' | 'update';

/** A file cannot be replaced or removed until another handle on it is closed. Only Windows has this rule. */
export class FileInUseError extends Error {
  constructor(path: string, cause: unknown) {
    super(`${path} is in use, for example by a backup or a virus scanner`, { cause });
  }
}

/** An open file of a {@link FileLayer}. */
export interface OpenFile {
  /** Reads from `position` until `target` is full or the file ends; resolves to how many bytes were read. */
  read(target: Uint8Array, position: number): Promise<number>;
  /** Writes all of `source` at `position`. Not durable before {@link OpenFile.sync}. */
  write(source: Uint8Array, position: number): Promise<void>;
  /** Truncates the file to `size` bytes. Not durable before {@link OpenFile.sync}. */
  truncate(size: number): Promise<void>;
  /** The size in bytes. */
  size(): Promise<number>;
  /** Whether the file still has a name. Writes to a removed file are lost when its last handle closes. */
  isLinked(): Promise<boolean>;
  /** Resolves when the content and the size of the file are durable. Its directory entry need not be. */
  sync(purpose: SyncPurpose): Promise<void>;
  /** Closes the file. Data that was not synced may be lost. */
  close(): Promise<void>;
}

/**
 * The few operations of a file system that the file journal uses. The default is the real one; tests pass one that
 * fails, counts, or forgets what was not synced. Errors carry the `code` of Node's system errors (`ENOENT`, ...).
 */
export interface FileLayer {
  /** Creates one directory; resolves to false when it exists. Its parent must exist. */
  makeDirectory(path: string): Promise<boolean>;
  /** The names in a directory, in any order. */
  list(directory: string): Promise<string[]>;
  /**
   * Opens a file.
   *
   * @param writesSync - a hint: each write will be synced at once, so the layer may use synchronous writes, which cost
   * less. {@link OpenFile.sync} is called anyway.
   */
  open(path: string, mode: OpenMode, writesSync?: boolean): Promise<OpenFile>;
  /** Renames a file atomically, replacing any file that has the new name. */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file. */
  remove(path: string): Promise<void>;
  /** Resolves when the names in the directory (created, renamed, removed) are durable. */
  syncDirectory(path: string, purpose: SyncPurpose): Promise<void>;
  /** The free space of the directory's disk in bytes; `Infinity` if it is not known. */
  freeBytes?(directory: string): Promise<number>;
  /**
   * Locks the directory for this journal, and resolves to a function that unlocks it. The lock is also released when
   * the process ends, even by a crash.
   *
   * @throws JournalError with code `journal-locked` when another journal holds it
   */
  lock(directory: string): Promise<() => Promise<void>>;
}

/**
 * Makes a directory's own name durable. Like PostgreSQL, skips a parent that this process may not read, or whose file
 * system cannot sync directories, as with the read-only image above a container's volume.
 */
export async function syncParent(fileLayer: FileLayer, directory: string, purpose: SyncPurpose): Promise<void> {
  try {
    await fileLayer.syncDirectory(dirname(directory), purpose);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'EACCES' && code !== 'EINVAL') throw error;
  }
}
