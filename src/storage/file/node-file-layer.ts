/** The real file system, behind the `FileLayer` interface that the file journal uses. */
import { constants, fstatSync, readlinkSync, write } from 'node:fs';
import { mkdir, open, readdir, rename, rm, statfs, type FileHandle } from 'node:fs/promises';
import { Lifetime } from '../../core/waiting/index.ts';
import { withDescriptor } from './descriptors.ts';
import type { FileLayer, OpenFile, OpenMode } from './file-layer.ts';
import { lockDirectory } from './lock.ts';
import { adaptToWindows, lockByHandle } from './windows.ts';
import { writeAll, type WriteSome } from './write-all.ts';

const { O_CREAT, O_DSYNC, O_RDONLY, O_RDWR, O_TRUNC } = constants;
const FLAGS: Readonly<Record<OpenMode, number>> = {
  create: O_RDWR | O_CREAT | O_TRUNC,
  read: O_RDONLY,
  update: O_RDWR,
};

/**
 * On Linux, O_DSYNC makes each write durable, which needs one thread pool call instead of two. On macOS the flag does
 * not flush the disk's cache, so an explicit sync is used.
 */
const SYNC_FLAG = process.platform === 'linux' ? O_DSYNC : 0;

/** Owner-only permissions, because journals contain all user data. */
const PRIVATE_FILE = 0o600;
const PRIVATE_DIRECTORY = 0o700;

const IS_WINDOWS = process.platform === 'win32';

const systemLayer: FileLayer = {
  async makeDirectory(path) {
    try {
      await mkdir(path, PRIVATE_DIRECTORY);
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
      throw error;
    }
  },
  list: (directory) => withDescriptor(() => readdir(directory)),
  async open(path, mode, writesSync = false) {
    const flag = writesSync ? SYNC_FLAG : 0;
    return new NodeFile(await withDescriptor(() => open(path, FLAGS[mode] | flag, PRIVATE_FILE)), flag !== 0);
  },
  rename: (from, to) => rename(from, to),
  remove: (path) => rm(path, { force: true }),
  async syncDirectory(path) {
    const handle = await withDescriptor(() => open(path, IS_WINDOWS ? 'r+' : 'r')); // Windows flushes only writable handles
    try {
      await handle.sync();
    } finally {
      await handle.close();
    }
  },
  async freeBytes(directory) {
    const stats = await statfs(directory).catch(() => null);
    return stats?.blocks ? stats.bavail * stats.frsize : Infinity;
  },
  lock: (directory) => withDescriptor(() => (IS_WINDOWS ? lockByHandle(directory) : lockDirectory(directory))),
};

/**
 * The file system of the machine, through `node:fs`. Creates files and directories with owner-only permissions, except
 * on Windows, where they inherit the permissions of their parent.
 */
export const nodeFileLayer: FileLayer = IS_WINDOWS ? /* @__PURE__ */ adaptToWindows(systemLayer) : systemLayer;

/** Reads from `position` until `target` is full or the file ends; resolves to how many bytes were read. */
export async function readFully(handle: FileHandle, target: Uint8Array, position: number): Promise<number> {
  let done = 0;
  while (done < target.length) {
    const { bytesRead } = await handle.read(target, done, target.length - done, position + done);
    if (bytesRead === 0) break;
    done += bytesRead;
  }
  return done;
}

class NodeFile implements OpenFile {
  readonly #handle: FileHandle;
  /** Whether a write is durable when it returns. */
  readonly #writesSync: boolean;
  /**
   * Whether the file may have unsynced data. Initially true, because an earlier process may not have synced its writes.
   */
  #dirty = true;
  /** The number of writes in flight. `close` waits for them, because another file may reuse the descriptor. */
  #writes = 0;
  #onIdle: (() => void) | undefined;
  readonly #lifetime = new Lifetime('the file');

  constructor(handle: FileHandle, writesSync: boolean) {
    this.#handle = handle;
    this.#writesSync = writesSync;
  }

  read(target: Uint8Array, position: number): Promise<number> {
    return readFully(this.#handle, target, position);
  }

  write(source: Uint8Array, position: number): Promise<void> {
    this.#dirty ||= !this.#writesSync;
    return writeAll(this.#writeSome, source, position);
  }

  /** Uses the callback API: `FileHandle` promises make a small durable write 10% slower. */
  readonly #writeSome: WriteSome = (source, position, done) => {
    if (this.#lifetime.isClosed)
      return done(Object.assign(new Error('EBADF: the file is closed'), { code: 'EBADF' }), 0);
    write(this.#handle.fd, source, 0, source.length, position, (error, bytesWritten) => {
      if (--this.#writes === 0) this.#onIdle?.();
      done(error, bytesWritten);
    });
    this.#writes++;
  };

  truncate(size: number): Promise<void> {
    this.#dirty = true;
    return this.#handle.truncate(size);
  }

  async size(): Promise<number> {
    return (await this.#handle.stat()).size;
  }

  // Uses synchronous calls: they read kernel memory in a few microseconds, while the thread pool would add 50
  // microseconds to each commit.
  async isLinked(): Promise<boolean> {
    const { fd } = this.#handle;
    return isLinkedInProc(fd) || fstatSync(fd).nlink > 0;
  }

  // fdatasync suffices: it covers the size, and no other property of a file is ever read.
  async sync(): Promise<void> {
    if (!this.#dirty) return;
    await this.#handle.datasync();
    this.#dirty = false;
  }

  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  async #close(): Promise<void> {
    if (this.#writes > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve));
    await this.#handle.close();
  }
}

/**
 * Checks through /proc that an open file has not been deleted. `fstat` would work too, but it reads the change time;
 * since Linux 6.13 the next write must then store a new timestamp, which makes it 10% slower.
 */
function isLinkedInProc(fd: number): boolean {
  try {
    return process.platform === 'linux' && !readlinkSync(`/proc/self/fd/${fd}`).endsWith(' (deleted)');
  } catch {
    return false; // there is no /proc
  }
}
