import { lstatSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import type { NodeId } from 'quorate/core';
import { ControlServer, isAlive, type ControlRequest } from './control.ts';
import { reasonOf } from './errors.ts';
import { UsageError } from '../helpers/errors.ts';

/** The information that other terminals need to use a `--keep` cluster. */
export interface ClusterInfo {
  /** The process that started the servers. */
  readonly pid: number;
  /** The folder with the journals. */
  readonly directory: string;
  /** Whether clients need a certificate. */
  readonly secure: boolean;
  /** The servers; `null` until the demo run has finished. */
  readonly servers: Readonly<Record<NodeId, ServerInfo>> | null;
}

/** A server's process id and address. */
export interface ServerInfo {
  readonly pid: number;
  readonly address: string;
}

/** The result of looking for a `--keep` cluster. */
export type ClusterLookup =
  | { readonly state: 'none' }
  /** The cluster's process died without cleaning up. */
  | { readonly state: 'stale'; readonly running: ClusterInfo | null }
  | { readonly state: 'alive'; readonly running: ClusterInfo };

const JOURNAL_PREFIX = 'quorate-kv-';

/** Some systems limit a socket path to about 100 bytes. */
const MAX_SOCKET_PATH = 100;

/** Includes the user id, because all users share the temporary folder. */
function registrationFolder(): string {
  if (process.platform === 'win32')
    throw new UsageError(
      '--keep and its commands need Unix sockets; on Windows, run the demo without them, or in WSL 2',
    );
  return join(tmpdir(), `quorate-demo-${userId()}`);
}

/** The path of the control socket of a `--keep` cluster. */
export function controlPath(): string {
  return join(registrationFolder(), 'control');
}

/** Creates a journal folder private to this user. @throws UsageError */
export function makeJournalFolder(): string {
  return makeFolder(join(tmpdir(), JOURNAL_PREFIX), 'the journals');
}

/**
 * Makes a cluster discoverable from other terminals, through a private folder with a file of server addresses and a
 * control socket. Each user has one such folder, and so at most one `--keep` cluster.
 */
export class ClusterRegistration {
  readonly #folder: string;
  readonly #control: ControlServer;

  private constructor(folder: string, control: ControlServer) {
    this.#folder = folder;
    this.#control = control;
  }

  /**
   * Registers a cluster. The folder is prepared elsewhere and renamed atomically, so readers never see it incomplete
   * and only one of several concurrent attempts succeeds.
   *
   * @throws UsageError if another cluster is registered or has left its files behind
   */
  static async take(
    running: ClusterInfo,
    handler: (request: ControlRequest) => Promise<unknown>,
  ): Promise<ClusterRegistration> {
    const folder = registrationFolder();
    if (Buffer.byteLength(folder) > MAX_SOCKET_PATH - 16)
      throw new UsageError(`the path ${tmpdir()} is too long for a socket; set TMPDIR to a shorter one`);
    const staging = makeFolder(`${folder}-`, 'the running cluster');
    writeClusterInfo(staging, running);
    const control = await ControlServer.listen(join(staging, 'control'), handler);
    try {
      renameSync(staging, folder);
      return new ClusterRegistration(folder, control);
    } catch (error) {
      await control.close();
      rmSync(staging, { recursive: true, force: true });
      if (!['EEXIST', 'ENOTEMPTY', 'ENOTDIR', 'EPERM', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? ''))
        throw error;
      throw new UsageError(conflictMessage(await findCluster()));
    }
  }

  /** Publishes the current server addresses and process ids. */
  update(running: ClusterInfo): void {
    writeClusterInfo(this.#folder, running);
  }

  /**
   * Removes the folder before pending requests are answered, so that the caller of `stop` can start a new cluster at
   * once.
   */
  async leave(): Promise<void> {
    rmSync(this.#folder, { recursive: true, force: true });
    await this.#control.close();
  }
}

/** Looks for a `--keep` cluster. @throws UsageError if the registration folder is not private to this user */
export async function findCluster(): Promise<ClusterLookup> {
  const folder = registrationFolder();
  const stat = lstatSync(folder, { throwIfNoEntry: false });
  if (stat === undefined) return { state: 'none' };
  if (!stat.isDirectory() || stat.uid !== userId() || (stat.mode & 0o077) !== 0)
    throw new UsageError(`${folder} is no folder of yours alone; remove it, or set TMPDIR to a folder of your own`);
  const running = readClusterInfo(folder);
  if (running !== null && (await isAlive(join(folder, 'control')))) return { state: 'alive', running };
  return { state: 'stale', running };
}

/** Removes the files left by a crashed cluster. */
export function removeStale(running: ClusterInfo | null): void {
  rmSync(registrationFolder(), { recursive: true, force: true });
  if (
    running === null ||
    dirname(running.directory) !== tmpdir() ||
    !basename(running.directory).startsWith(JOURNAL_PREFIX)
  )
    return;
  rmSync(running.directory, { recursive: true, force: true, maxRetries: 5 });
}

/** The error message for a crashed cluster. */
export function staleMessage(running: ClusterInfo | null): string {
  const who = running === null ? 'a cluster' : `the cluster of process ${running.pid}`;
  return `${who} died and left ${registrationFolder()} behind; npm run demo -- stop removes it`;
}

function conflictMessage(lookup: ClusterLookup): string {
  if (lookup.state === 'stale') return staleMessage(lookup.running);
  const who = lookup.state === 'alive' ? `, that of process ${lookup.running.pid}` : '';
  return `a cluster stays already${who}; use it, or end it by npm run demo -- stop`;
}

/** The user id; 0 on systems without user ids. */
function userId(): number {
  return process.getuid?.() ?? 0;
}

function makeFolder(prefix: string, purpose: string): string {
  try {
    return mkdtempSync(prefix); // mode 0700
  } catch (error) {
    const remedy = 'set TMPDIR to a folder that can be written';
    throw new UsageError(`cannot create a folder for ${purpose} in ${tmpdir()}: ${reasonOf(error)}; ${remedy}`);
  }
}

/** Writes atomically, so that readers never see a partial file. */
function writeClusterInfo(folder: string, running: ClusterInfo): void {
  const file = join(folder, 'cluster.json');
  writeFileSync(`${file}.new`, `${JSON.stringify(running)}\n`, { mode: 0o600 });
  renameSync(`${file}.new`, file);
}

function readClusterInfo(folder: string): ClusterInfo | null {
  try {
    return JSON.parse(readFileSync(join(folder, 'cluster.json'), 'utf8')) as ClusterInfo;
  } catch {
    return null;
  }
}
