/**
 * Adapts the file journal to Windows, where an open file cannot be replaced, a deleted file may keep its name until it
 * is closed, and virus scanners open files for a moment.
 */
import { randomUUID } from 'node:crypto';
import { constants, open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { systemClock } from '../../core/system.ts';
import { sleep, Lifetime } from '../../core/waiting/index.ts';
import { JournalError, unusableDirectory } from './errors.ts';
import { FileInUseError, type FileLayer } from './file-layer.ts';

/** libuv's flag for a handle that excludes all other handles. Node.js passes it on, but does not export it. */
const UV_FS_O_EXLOCK = 0x1000_0000;

const REMOVED_NAME = /^removed-[0-9a-f-]{36}$/;

/** The longest backoff, in milliseconds. All retries together take twice as long. */
const MAX_BACKOFF_MS = 2048;
/** The longest backoff when the holder is probably a backup or another journal, which may keep the file for hours. */
const SHORT_BACKOFF_MS = 32;

const codeOf = (error: unknown): string | undefined => (error as NodeJS.ErrnoException).code;
/** Windows reports a file in use with either code. EPERM can also mean a missing permission. */
const mayBeInUse = (error: unknown): boolean => codeOf(error) === 'EBUSY' || codeOf(error) === 'EPERM';

/** Wraps a file layer that follows the rules of Windows. */
export function adaptToWindows(inner: FileLayer): FileLayer {
  const rename = (from: string, to: string): Promise<void> => renameWithRetries(inner, from, to);
  /** Deletes a file unless it is in use. The next call of `lock` deletes any leftovers. */
  const discard = (path: string): Promise<void> =>
    inner.remove(path).catch((error: unknown) => {
      if (!mayBeInUse(error)) throw error;
    });
  return {
    ...inner,
    rename,
    // Renaming first frees the name at once, even while a backup reads the file.
    async remove(path) {
      const removed = join(dirname(path), `removed-${randomUUID()}`);
      try {
        await rename(path, removed);
        await discard(removed);
      } catch (error) {
        if (codeOf(error) !== 'ENOENT') throw error;
      }
    },
    async lock(directory) {
      for (const name of await inner.list(directory)) if (REMOVED_NAME.test(name)) await discard(join(directory, name));
      return inner.lock(directory);
    },
  };
}

async function renameWithRetries(layer: FileLayer, from: string, to: string): Promise<void> {
  for (let backoffMs = 1; ; backoffMs *= 2) {
    try {
      return await layer.rename(from, to);
    } catch (error) {
      if (!mayBeInUse(error)) throw error;
      if (backoffMs > SHORT_BACKOFF_MS && (await mayWrite(layer, to))) throw new FileInUseError(to, error);
      if (backoffMs > MAX_BACKOFF_MS) throw codeOf(error) === 'EBUSY' ? new FileInUseError(from, error) : error;
      await sleep(systemClock, backoffMs);
    }
  }
}

/** Whether a file exists, and its permissions let this process change it. */
function mayWrite(layer: FileLayer, path: string): Promise<boolean> {
  return layer.open(path, 'update').then(
    (file) => file.close().then(() => true),
    (error: unknown) => codeOf(error) === 'EBUSY',
  );
}

/**
 * Locks a directory by opening its file `lock` exclusively, and resolves to a function that unlocks it. Windows closes
 * the file when the process ends, so the lock is never stale.
 *
 * @throws JournalError `journal-locked` if the lock is held, `journal-directory` if it would exclude nobody
 */
export async function lockByHandle(directory: string): Promise<() => Promise<void>> {
  const flags = constants.O_RDWR | constants.O_CREAT | UV_FS_O_EXLOCK;
  const tryOpen = () =>
    open(join(directory, 'lock'), flags).catch((error: unknown) => {
      if (codeOf(error) !== 'EBUSY') throw error;
      return null;
    });
  const handle = (await tryOpen()) ?? (await sleep(systemClock, SHORT_BACKOFF_MS).then(tryOpen));
  if (handle === null) {
    const message = `The journal in ${directory} is open already, in this or another process. Close it there first`;
    throw new JournalError('journal-locked', message, { path: directory });
  }
  return Lifetime.closeOnFailure(handle, async () => {
    // Verify the lock by opening the file again, which must fail. A runtime without libuv may ignore `UV_FS_O_EXLOCK`.
    const second = await tryOpen();
    if (second === null) return () => handle.close();
    await second.close();
    throw unusableDirectory(directory, 'a file in it cannot be locked; on Windows, use Node.js and a local disk');
  });
}
