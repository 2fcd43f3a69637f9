/**
 * Freezes a journal's directory: takes a read-only, point-in-time view of its files, for backups and inspection, while
 * another process may still be writing. Attached files are the stream record files in the same directory.
 */
import { constants, open, readdir, stat, type FileHandle } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { parseCheckpointName } from './checkpoint-file.ts';
import { withDescriptor } from './descriptors.ts';
import { JournalError, missingFile, unusableDirectory } from './errors.ts';
import type { FileLayer, OpenFile } from './file-layer.ts';
import { BACKUP_NAME, METADATA_NAME } from './metadata.ts';
import { readFully } from './node-file-layer.ts';
import { isAttached, isJournalFile } from './recovery.ts';
import { PREALLOCATED_BYTES } from './segment.ts';

/**
 * How many times to try capturing the files. Only a concurrent checkpoint forces a retry, so the second attempt nearly
 * always succeeds.
 */
const MAX_ATTEMPTS = 20;

const PAGE_BYTES = 4096;

/** The file system operations that {@link freeze} needs. Tests intercept them. */
export interface DirectoryAccess {
  list(directory: string): Promise<string[]>;
  open(path: string): Promise<FileHandle>;
  /** Returns the inode number, which changes if the file is replaced; undefined if the file does not exist. */
  inode(path: string): Promise<number | undefined>;
}

const nodeAccess: DirectoryAccess = {
  list: (directory) => withDescriptor(() => readdir(directory)),
  open: (path) => withDescriptor(() => open(path, constants.O_RDONLY)),
  inode: async (path) => (await stat(path).catch(() => undefined))?.ino,
};

interface FrozenFile {
  readonly handle: FileHandle;
  readonly size: number;
  /** A copy of the end of the file, because a live journal overwrites the zero padding there. */
  readonly tail: Buffer;
}

/**
 * A read-only, point-in-time view of a journal's files. It works while another process has the journal open. Recovery
 * can run on it: truncations are recorded, and nothing is written.
 */
export interface FrozenFiles {
  /** The names of the journal's files, including the metadata file and attached stream record files. */
  readonly names: readonly string[];
  /** A file system interface that reads from the frozen view, and ignores writes. */
  readonly layer: FileLayer;
  /** The ranges that recovery would truncate, left by a crash or by a write in progress. */
  readonly truncations: readonly { readonly path: string; readonly offset: number; readonly bytes: number }[];
  close(): Promise<void>;
}

/**
 * Opens a point-in-time view of a journal's files. A live journal only appends, first into its zero padding, except
 * when a checkpoint replaces files. So if, after opening all files, none has been replaced and no new checkpoint has
 * appeared, the view equals what a crash at that time would have left. Open files stay readable even if they are
 * removed later.
 *
 * @throws file system errors; JournalError `journal-directory` if the directory holds no journal,
 *   `journal-missing-file` if the metadata file is missing, `journal-locked` if the journal changes during every
 *   attempt
 */
export async function freeze(directory: string, access: DirectoryAccess = nodeAccess): Promise<FrozenFiles> {
  const files = new Map<string, FileHandle>();
  try {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
      // Close the files of the previous attempt, except for stream record files. Reopening thousands of those could
      // take until the next checkpoint, which would force yet another attempt.
      for (const name of files.keys()) if (!isAttached(name)) await release(files, name);
      // Open the metadata before the listing, so that it cannot refer to a segment that is newer than the list.
      await openAll(directory, new Set([METADATA_NAME]), files, access);
      const isWanted = (name: string): boolean => name === BACKUP_NAME || isJournalFile(name) || isAttached(name);
      const names = new Set((await access.list(directory)).filter(isWanted));
      for (const name of files.keys()) if (!names.has(name)) await release(files, name);
      const frozen = (await openAll(directory, names, files, access)) && (await captureFiles(directory, files, access));
      if (frozen) return requireMetadata(directory, frozen);
    }
    const message = `The journal in ${directory} changed during each of ${MAX_ATTEMPTS} attempts to read it: try again`;
    throw new JournalError('journal-locked', message, { path: directory });
  } catch (error) {
    await closeAll(files.values());
    throw error;
  }
}

async function release(files: Map<string, FileHandle>, name: string): Promise<void> {
  await files.get(name)!.close();
  files.delete(name);
}

/** Opens the files that are not open yet. Returns false if a file has been removed in the meantime. */
async function openAll(
  directory: string,
  names: ReadonlySet<string>,
  files: Map<string, FileHandle>,
  access: DirectoryAccess,
): Promise<boolean> {
  try {
    for (const name of names) if (!files.has(name)) files.set(name, await access.open(join(directory, name)));
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw error;
  }
}

/**
 * Captures the files' current sizes. Returns undefined if a file was replaced, a journal file was removed, or a new
 * checkpoint appeared.
 */
async function captureFiles(
  directory: string,
  files: Map<string, FileHandle>,
  access: DirectoryAccess,
): Promise<FrozenFiles | undefined> {
  for (const name of await access.list(directory)) {
    if (parseCheckpointName(name) !== undefined && !files.has(name)) return undefined;
  }
  const frozen = new Map<string, FrozenFile>();
  const attachedLast = [...files].sort(([a], [b]) => Number(isAttached(a)) - Number(isAttached(b)));
  for (const [name, handle] of attachedLast) {
    const { ino, size } = await handle.stat();
    const currentInode = (await access.inode(join(directory, name))) ?? (isAttached(name) ? ino : undefined);
    if (ino !== currentInode) return void (await release(files, name));
    frozen.set(name, { handle, size, tail: await readTail(handle, isAttached(name) ? 0 : size) });
  }
  // On Windows, the live journal cannot replace its metadata file or a stub segment while this process has it open.
  // Those files are small enough to be fully copied into `tail`, so close them now.
  if (process.platform === 'win32')
    await closeAll([...frozen.values()].filter(({ size, tail }) => size === tail.length));
  return frozenFiles(frozen);
}

/**
 * Copies the end of a file that may be receiving writes. Reads the pages from last to first, so that the copy never
 * includes a write without the writes before it.
 */
async function readTail(handle: FileHandle, size: number): Promise<Buffer> {
  const tail = Buffer.alloc(Math.min(size, PREALLOCATED_BYTES));
  const start = size - tail.length;
  for (let end = size; end > start;) {
    const from = Math.max(start, Math.floor((end - 1) / PAGE_BYTES) * PAGE_BYTES);
    await readFully(handle, tail.subarray(from - start, end - start), from);
    end = from;
  }
  return tail;
}

async function readFrozen({ handle, size, tail }: FrozenFile, target: Uint8Array, position: number): Promise<number> {
  const tailStart = size - tail.length;
  const before = await readFully(handle, target.subarray(0, Math.max(0, tailStart - position)), position);
  const rest = tail.subarray(Math.max(0, position + before - tailStart)).subarray(0, target.length - before);
  target.set(rest, before);
  return before + rest.length;
}

async function closeAll(files: Iterable<FrozenFile | FileHandle>): Promise<void> {
  await Promise.all(Array.from(files, (file) => ('handle' in file ? file.handle : file).close()));
}

function requireMetadata(directory: string, frozen: FrozenFiles): FrozenFiles {
  const { names } = frozen;
  if (names.includes(METADATA_NAME) || names.includes(BACKUP_NAME)) return frozen;
  if (names.length === 0) throw unusableDirectory(directory, 'it holds no journal; check the path and the mounts');
  throw missingFile(join(directory, METADATA_NAME), 'this file names the cluster and node of the journal');
}

function frozenFiles(files: ReadonlyMap<string, FrozenFile>): FrozenFiles {
  const truncations: FrozenFiles['truncations'][number][] = [];
  const noop = async (): Promise<void> => undefined;
  const openFrozen = async (path: string): Promise<OpenFile> => {
    const file = files.get(basename(path));
    if (file === undefined) throw Object.assign(new Error(`ENOENT: ${path}`), { code: 'ENOENT' });
    const { size, tail } = file;
    return {
      read: (target, position) => readFrozen(file, target, position),
      write: noop,
      truncate: async (offset) => {
        const isBlank = tail.subarray(Math.max(0, offset - size + tail.length)).every((byte) => byte === 0);
        if (size - offset > tail.length || !isBlank) truncations.push({ path, offset, bytes: size - offset });
      },
      size: async () => size,
      isLinked: async () => true,
      sync: noop,
      close: noop,
    };
  };
  const layer: FileLayer = {
    makeDirectory: async () => false,
    list: async () => [...files.keys()],
    open: openFrozen,
    rename: noop,
    remove: noop,
    syncDirectory: noop,
    lock: async () => noop,
  };
  return { names: [...files.keys()], truncations, layer, close: () => closeAll(files.values()) };
}
