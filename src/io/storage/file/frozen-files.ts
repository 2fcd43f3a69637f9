import { constants, open, readdir, stat, type FileHandle } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { parseCheckpointName } from './checkpoint-file.js';
import { JournalError, missingFile, unusableDirectory } from './errors.js';
import type { FileLayer, OpenFile } from './file-layer.js';
import { BACKUP_NAME, METADATA_NAME } from './metadata.js';
import { readFully } from './node-file-layer.js';
import { isAttached, isOfJournal } from './recovery.js';
import { ZEROS_BYTES } from './segment.js';

/** Checkpoints are rare, so that a second attempt nearly always succeeds. */
const ATTEMPTS = 20;

const PAGE_BYTES = 4096;

/** What is asked of the system; tests put something between. */
export interface DirectoryAccess {
  list(directory: string): Promise<string[]>;
  open(path: string): Promise<FileHandle>;
  /** Names a file: another one under the same path has another number. Undefined when there is none. */
  inode(path: string): Promise<number | undefined>;
}

const system: DirectoryAccess = {
  list: (directory) => readdir(directory),
  open: (path) => open(path, constants.O_RDONLY),
  inode: async (path) => (await stat(path).catch(() => undefined))?.ino,
};

interface FrozenFile {
  readonly handle: FileHandle;
  readonly size: number;
  /** The end of the file as it was: a journal in use writes over the zeros there. */
  readonly tail: Buffer;
}

/**
 * The files of a journal as they are at one moment, for reading only: also beside the process that has the journal open.
 * What recovery wants to change is taken note of and not done.
 */
export interface FrozenFiles {
  /** The names of the files of a journal, with the one that says whose it is, and those that are attached. */
  readonly names: readonly string[];
  readonly layer: FileLayer;
  /** Bytes at the end of a file that recovery would cut off: what a crash, or a write under way, left. */
  readonly cut: readonly { readonly path: string; readonly offset: number; readonly bytes: number }[];
  close(): Promise<void>;
}

/**
 * Opens the files of a journal as they are at one moment. A journal in use only grows, into the zeros at its end first,
 * except when a checkpoint replaces files: whoever has all of them open, and then finds each still in its place and no
 * checkpoint besides, holds what a crash at that moment would have left. Open files stay readable when they are removed
 * later.
 *
 * @throws what the system says; JournalError `journal-directory` when this is no journal, `journal-missing-file` when
 *   what it says whose it is is missing, `journal-locked` when it changes all the time
 */
export async function freeze(directory: string, access: DirectoryAccess = system): Promise<FrozenFiles> {
  const files = new Map<string, FileHandle>();
  try {
    for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
      // Attached files stay open, since opening thousands may take longer than from one checkpoint to the next.
      for (const name of files.keys()) if (!isAttached(name)) await release(files, name);
      // Opened before the listing, so that it cannot refer to a segment that is newer than the list.
      await openAll(directory, new Set([METADATA_NAME]), files, access);
      const isWanted = (name: string): boolean => name === BACKUP_NAME || isOfJournal(name) || isAttached(name);
      const names = new Set((await access.list(directory)).filter(isWanted));
      for (const name of files.keys()) if (!names.has(name)) await release(files, name);
      const frozen = (await openAll(directory, names, files, access)) && (await takeStock(directory, files, access));
      if (frozen) return requireMetadata(directory, frozen);
    }
    const message = `The journal in ${directory} changed during each of ${ATTEMPTS} attempts to read it: try again`;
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

/** Adds those that are not open yet. False when one went away meanwhile. */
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

/** The files with their sizes of this moment; undefined when one was replaced, one of the journal was removed, or a checkpoint came. */
async function takeStock(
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
    const inPlace = (await access.inode(join(directory, name))) ?? (isAttached(name) ? ino : undefined);
    if (ino !== inPlace) return void (await release(files, name));
    frozen.set(name, { handle, size, tail: await readTail(handle, isAttached(name) ? 0 : size) });
  }
  return frozenFiles(frozen);
}

/** Page by page from the end, so that nothing is seen without what was written before it. */
async function readTail(handle: FileHandle, size: number): Promise<Buffer> {
  const tail = Buffer.alloc(Math.min(size, ZEROS_BYTES));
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
  const cut: FrozenFiles['cut'][number][] = [];
  const nothing = async (): Promise<void> => undefined;
  const openFrozen = async (path: string): Promise<OpenFile> => {
    const file = files.get(basename(path));
    if (file === undefined) throw Object.assign(new Error(`ENOENT: ${path}`), { code: 'ENOENT' });
    const { size, tail } = file;
    return {
      read: (target, position) => readFrozen(file, target, position),
      write: nothing,
      truncate: async (offset) => {
        const isBlank = tail.subarray(Math.max(0, offset - size + tail.length)).every((byte) => byte === 0);
        if (size - offset > tail.length || !isBlank) cut.push({ path, offset, bytes: size - offset });
      },
      size: async () => size,
      isLinked: async () => true,
      sync: nothing,
      close: nothing,
    };
  };
  const layer: FileLayer = {
    makeDirectory: async () => false,
    list: async () => [...files.keys()],
    open: openFrozen,
    rename: nothing,
    remove: nothing,
    syncDirectory: nothing,
    lock: async () => nothing,
  };
  return { names: [...files.keys()], cut, layer, close: () => closeAll(files.values()) };
}
