import { lstatSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import type { NodeId } from 'quorate/core';
import { ControlServer, isAlive, type ControlRequest } from './control.js';
import { reasonOf } from './errors.js';
import { UsageError } from '../helpers/errors.js';

/** The information that other terminals need to use a `--keep` cluster. */
export interface Running {
  /** The process that started the servers. */
  readonly pid: number;
  /** The folder with the journals. */
  readonly directory: string;
  /** Whether clients need a certificate. */
  readonly secure: boolean;
  /** The servers; `null` until the demo run has finished. */
  readonly servers: Readonly<Record<NodeId, ServerPlace>> | null;
}

/** A server's process id and address. */
export interface ServerPlace {
  readonly pid: number;
  readonly address: string;
}

/** The result of looking for a `--keep` cluster. */
export type Found =
  | { readonly state: 'none' }
  /** The cluster's process died without cleaning up. */
  | { readonly state: 'stale'; readonly running: Running | null }
  | { readonly state: 'alive'; readonly running: Running };

const JOURNALS = 'quorate-kv-';

/** Some systems limit a socket path to about 100 bytes. */
const MAX_SOCKET_PATH = 100;

/** Includes the user id, because all users share the temporary folder. */
function placeFolder(): string {
  return join(tmpdir(), `quorate-demo-${ownUser()}`);
}

/** The path of the control socket of a `--keep` cluster. */
export function controlPath(): string {
  return join(placeFolder(), 'control');
}

/** Creates a journal folder private to this user. @throws UsageError */
export function makeJournalFolder(): string {
  return makeFolder(join(tmpdir(), JOURNALS), 'the journals');
}

/**
 * Makes a cluster discoverable from other terminals, through a private folder with a file of server addresses and a
 * control socket. Each user has one such folder, and so at most one `--keep` cluster.
 */
export class Place {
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
  static async take(running: Running, answer: (request: ControlRequest) => Promise<unknown>): Promise<Place> {
    const folder = placeFolder();
    if (Buffer.byteLength(folder) > MAX_SOCKET_PATH - 16)
      throw new UsageError(`the path ${tmpdir()} is too long for a socket; set TMPDIR to a shorter one`);
    const made = makeFolder(`${folder}-`, 'the running cluster');
    writeRunning(made, running);
    const control = await ControlServer.listen(join(made, 'control'), answer);
    try {
      renameSync(made, folder);
      return new Place(folder, control);
    } catch (error) {
      await control.close();
      rmSync(made, { recursive: true, force: true });
      if (!['EEXIST', 'ENOTEMPTY', 'ENOTDIR', 'EPERM', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? ''))
        throw error;
      throw new UsageError(takenBy(await findRunning()));
    }
  }

  /** Publishes the current server addresses and process ids. */
  update(running: Running): void {
    writeRunning(this.#folder, running);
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
export async function findRunning(): Promise<Found> {
  const folder = placeFolder();
  const stat = lstatSync(folder, { throwIfNoEntry: false });
  if (stat === undefined) return { state: 'none' };
  if (!stat.isDirectory() || stat.uid !== ownUser() || (stat.mode & 0o077) !== 0)
    throw new UsageError(`${folder} is no folder of yours alone; remove it, or set TMPDIR to a folder of your own`);
  const running = readRunning(folder);
  if (running !== null && (await isAlive(join(folder, 'control')))) return { state: 'alive', running };
  return { state: 'stale', running };
}

/** Removes the files left by a crashed cluster. */
export function removeStale(running: Running | null): void {
  rmSync(placeFolder(), { recursive: true, force: true });
  if (running === null || dirname(running.directory) !== tmpdir() || !basename(running.directory).startsWith(JOURNALS))
    return;
  rmSync(running.directory, { recursive: true, force: true, maxRetries: 5 });
}

/** The error message for a crashed cluster. */
export function staleMessage(running: Running | null): string {
  const who = running === null ? 'a cluster' : `the cluster of process ${running.pid}`;
  return `${who} died and left ${placeFolder()} behind; npm run demo -- stop removes it`;
}

function takenBy(found: Found): string {
  if (found.state === 'stale') return staleMessage(found.running);
  const who = found.state === 'alive' ? `, that of process ${found.running.pid}` : '';
  return `a cluster stays already${who}; use it, or end it by npm run demo -- stop`;
}

/** The user id; 0 on systems without user ids. */
function ownUser(): number {
  return process.getuid?.() ?? 0;
}

function makeFolder(prefix: string, what: string): string {
  try {
    return mkdtempSync(prefix); // mode 0700
  } catch (error) {
    const remedy = 'set TMPDIR to a folder that can be written';
    throw new UsageError(`cannot create a folder for ${what} in ${tmpdir()}: ${reasonOf(error)}; ${remedy}`);
  }
}

/** Writes atomically, so that readers never see a partial file. */
function writeRunning(folder: string, running: Running): void {
  const file = join(folder, 'cluster.json');
  writeFileSync(`${file}.new`, `${JSON.stringify(running)}\n`, { mode: 0o600 });
  renameSync(`${file}.new`, file);
}

function readRunning(folder: string): Running | null {
  try {
    return JSON.parse(readFileSync(join(folder, 'cluster.json'), 'utf8')) as Running;
  } catch {
    return null;
  }
}
