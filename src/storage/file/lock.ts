import { randomBytes } from 'node:crypto';
import {
  chmod,
  constants,
  mkdir,
  open,
  readdir,
  rename,
  rm,
  rmdir,
  symlink,
  unlink,
  type FileHandle,
} from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { join, relative, resolve as resolvePath } from 'node:path';
import { tryOrUndefined } from '../../core/callback-results.ts';
import { lacksDescriptors } from './descriptors.ts';
import { JournalError, unusableDirectory } from './errors.ts';
import { NO_SOCKETS, openFailure } from './system-failure.ts';

/** Names that the lock uses in the directory of a journal. */
const LOCK_NAME = /^(?:lock|claim)-\d+-[0-9a-f]+$/;

/** The longest address of a Unix socket that all POSIX systems accept, in bytes. */
const MAX_SOCKET_PATH_BYTES = 103;

/**
 * Locks a directory exclusively, and resolves to a function that unlocks it.
 *
 * The lock is a Unix socket in the directory, on which the holder listens. The kernel closes it when the holder exits,
 * even after `kill -9`, so a failed connect shows that the lock is stale. Unlike a PID file, this works across
 * containers that share a volume but not a PID namespace, and for a worker thread that exits while its process
 * continues. It does not work across kernels, whether on separate machines or in containers with their own kernels.
 *
 * Each claimant publishes its own socket before it looks for others, so of two claimants at least one sees the other.
 * Both may be refused, but they never both succeed. A socket is renamed to its published name only once it is
 * listening, so a published socket that does not answer is permanently stale and safe to remove.
 *
 * @throws JournalError `journal-locked` if the lock is held, `journal-permission` if it belongs to another user,
 *   `journal-directory` if no socket can be created in the directory
 */
export async function lockDirectory(directory: string): Promise<() => Promise<void>> {
  const handle = await open(directory, constants.O_RDONLY | constants.O_DIRECTORY);
  const name = `${process.pid}-${randomBytes(6).toString('hex')}`;
  const server = createServer((socket) => socket.destroy());
  const release = async () => {
    await rm(join(directory, `lock-${name}`), { force: true });
    await new Promise<void>((resolve) => server.close(() => resolve()));
  };
  try {
    await withSocketPath(directory, handle, `claim-${name}`, (path) => listen(server, path, directory));
    await publishClaim(directory, name);
    await checkNotHeld(directory, handle, `lock-${name}`);
    return release;
  } catch (error) {
    await release();
    throw error;
  } finally {
    await handle.close();
  }
}

/**
 * Renames the socket to its published name, and lets all users probe it; the directory's permissions control access.
 * Fails if another claimant has removed the unpublished socket as stale.
 */
async function publishClaim(directory: string, name: string): Promise<void> {
  try {
    await chmod(join(directory, `claim-${name}`), 0o666);
    await rename(join(directory, `claim-${name}`), join(directory, `lock-${name}`));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    const message = `The journal in ${directory} is being opened by another process at this moment: only one process may use it`;
    throw new JournalError('journal-locked', message, { path: directory, cause: error });
  }
}

/** Throws if another lock socket answers. Removes stale sockets. */
async function checkNotHeld(directory: string, handle: FileHandle, ownName: string): Promise<void> {
  for (const name of await readdir(directory)) {
    if (name === ownName || !LOCK_NAME.test(name)) continue;
    const state = name.startsWith('lock-') ? await withSocketPath(directory, handle, name, probeLock) : 'stale';
    if (state !== 'stale') throw lockHeldError(directory, name, state);
    await rm(join(directory, name), { force: true });
  }
}

function lockHeldError(directory: string, name: string, state: 'held' | 'denied'): JournalError {
  const id = name.split('-')[1];
  if (state === 'held') {
    const message =
      `The journal in ${directory} is open already, in process ${id}. Close it there first; ` +
      'a lock that a dead process left behind is removed automatically';
    return new JournalError('journal-locked', message, { path: directory });
  }
  const path = join(directory, name);
  const message =
    `The lock ${path} belongs to another user, so this process cannot see whether process ${id} still has the journal open. ` +
    'End that process, or remove the file if it has ended; then start all servers on this directory as the same user';
  return new JournalError('journal-permission', message, { path });
}

function listen(server: Server, path: string, directory: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error) => void listenFailure(directory, error).then(reject));
    // `exclusive` stops a node:cluster worker from delegating the socket to its primary process.
    server.listen({ path, exclusive: true }, () => {
      server.unref();
      resolve();
    });
  });
}

/**
 * Explains a failure to create the socket. EPERM can mean that the file system has no sockets or that the directory is
 * not writable, so a probe tells the two apart.
 */
export async function listenFailure(directory: string, error: NodeJS.ErrnoException): Promise<Error> {
  if (error.code !== 'EPERM') return openFailure(directory, error);
  const probe = join(directory, `probe-${process.pid}`);
  const isWritable = await mkdir(probe).then(
    () => rmdir(probe).then(() => true),
    () => false,
  );
  return isWritable ? unusableDirectory(directory, NO_SOCKETS, error) : openFailure(directory, error);
}

/**
 * Checks whether a process listens on the socket (`held`) or not (`stale`). Returns `denied` if access is denied. Any
 * other inconclusive result, such as a full backlog on Linux, counts as `held`. macOS reports a full backlog as
 * ECONNREFUSED, which cannot be told from a stale socket.
 */
function probeLock(path: string): Promise<'held' | 'stale' | 'denied'> {
  return new Promise((resolve, reject) => {
    const socket = connect(path);
    socket.once('connect', () => {
      socket.destroy();
      resolve('held');
    });
    socket.once('error', (error: NodeJS.ErrnoException) => {
      const { code } = error;
      if (lacksDescriptors(error)) reject(error); // it says nothing about the lock
      else if (code === 'EACCES') resolve('denied');
      else resolve(code === 'ECONNREFUSED' || code === 'ENOENT' ? 'stale' : 'held');
    });
  });
}

/**
 * Calls `use` with a short address of a socket, because addresses are limited to about a hundred bytes. The socket
 * itself is always in the directory.
 */
async function withSocketPath<T>(
  directory: string,
  handle: FileHandle,
  name: string,
  use: (path: string) => Promise<T>,
): Promise<T> {
  const path = join(directory, name);
  if (isShort(path)) return use(path);
  const candidates = [fromWorkingDirectory(path)];
  if (process.platform === 'linux') candidates.push(`/proc/self/fd/${handle.fd}/${name}`);
  const short = candidates.find(isShort);
  if (short !== undefined) return use(short);
  const link = `/tmp/quorate-lock-${randomBytes(8).toString('hex')}`; // `tmpdir()` is itself long on macOS
  await symlink(resolvePath(directory), link).catch((cause: unknown) => {
    const reason = 'its path is too long for a lock socket; choose a shorter one, or make /tmp writable';
    throw unusableDirectory(directory, reason, cause);
  });
  return use(join(link, name)).finally(() => unlink(link));
}

function isShort(path: string): boolean {
  return Buffer.byteLength(path) <= MAX_SOCKET_PATH_BYTES;
}

/** Makes a path relative to the working directory. Returns it unchanged if the working directory was removed. */
function fromWorkingDirectory(path: string): string {
  return tryOrUndefined(() => relative(process.cwd(), path)) ?? path;
}
