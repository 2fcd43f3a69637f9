import { createHash, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { QuorateError } from '../../../core/errors.ts';
import { asRefusal } from '../../../core/interruption.ts';
import { reasonOf } from '../../../core/reason.ts';
import { systemClock } from '../../../core/system.ts';
import { linkAbort, retryTemporary, unlessAborted, withTimeout, Lifetime } from '../../../core/waiting/index.ts';
import { nodeFileLayer } from '../../../storage/file/node-file-layer.ts';
import { download, flush, isWorthRetrying, unpack } from './archive.ts';
import { checkVersion } from './options.ts';
import { checkSource, type VersionSource } from './source.ts';
import { readJson } from './state-files.ts';
import { requireVersions } from './versions.ts';

/** The file in a version's folder with the digest of its archive. */
const DIGEST_FILE = '.quorate-sha256.json';
const FETCH_TIMEOUT_MS = 30 * 60_000;
const ATTEMPTS = 3;
const BACK_OFF = { clock: systemClock, backoffMs: 1000, maxBackoffMs: 2000 };
/** How much of a failure's reason is kept, in characters: tar may complain about every file. */
const MAX_REASON_LENGTH = 500;

/**
 * Fetches versions for an agent, one at a time. A version's folder appears whole or not at all, and is never replaced.
 */
export class Downloads {
  readonly #versions: string | null;
  /**
   * The name of the temporary download folder. It is derived from the agent's directory, so a restarted agent cleans up
   * its own leftovers, and agents that share a versions folder do not collide.
   */
  readonly #tempFolderName: string;
  readonly #lifetime = new Lifetime('the agent');
  #queueTail: Promise<void> = Promise.resolve();

  constructor(directory: string, versions: string | null) {
    this.#versions = versions;
    this.#tempFolderName = `.fetch-${createHash('sha256').update(directory).digest('hex').slice(0, 16)}`;
  }

  /** Whether the agent needs a folder for this version, and has none. */
  lacks(version: string): boolean {
    return this.#versions !== null && !existsSync(join(this.#versions, version));
  }

  /** Downloads and unpacks a version, unless it is installed already. Implements `Agent.fetch`. */
  async fetch(version: string, uncheckedSource: VersionSource, signal?: AbortSignal): Promise<void> {
    const source = checkSource(uncheckedSource);
    const versions = requireVersions(this.#versions);
    const folder = join(versions, checkVersion(version));
    const controller = new AbortController();
    const removeAbortListeners = linkAbort(controller, [signal, this.#lifetime.signal]);
    const fetched = this.#queueTail.then(async () => {
      controller.signal.throwIfAborted();
      if (!existsSync(folder)) await install(source, folder, join(versions, this.#tempFolderName), controller.signal);
      checkDigest(folder, source);
      await nodeFileLayer.syncDirectory(versions, 'metadata-file');
    });
    this.#queueTail = fetched.then(removeAbortListeners, removeAbortListeners);
    try {
      await unlessAborted(fetched, controller.signal);
    } catch (error) {
      // A download that `close` cuts short installs nothing.
      throw error === this.#lifetime.signal.reason ? asRefusal(error) : error;
    }
  }

  /** Ends all downloads, and removes their files. */
  close(): Promise<void> {
    return this.#lifetime.close(() => this.#queueTail);
  }
}

async function install(source: VersionSource, folder: string, scratch: string, signal: AbortSignal): Promise<void> {
  const archive = join(scratch, 'archive');
  // Unpack into a folder with a random name. If the name were predictable, a symlink such as `../NAME/file` would pass
  // the path traversal check, and then point outside once the folder is renamed.
  const files = join(scratch, randomUUID());
  try {
    await remove(scratch);
    await mkdir(files, { recursive: true });
    const timeoutOptions = { clock: systemClock, timeoutMs: FETCH_TIMEOUT_MS, signal, what: 'the download' };
    const mayRetry = (error: unknown, failures: number): boolean => failures < ATTEMPTS && isWorthRetrying(error);
    await withTimeout(timeoutOptions, (timeoutSignal) =>
      retryTemporary({ ...BACK_OFF, signal: timeoutSignal }, () => download(source, archive, timeoutSignal), mayRetry),
    );
    await unpack(archive, files, signal);
    await remove(join(files, DIGEST_FILE));
    await writeFile(join(files, DIGEST_FILE), JSON.stringify(source.sha256));
    await flush(files, signal);
    await rename(files, folder);
  } catch (cause) {
    if (existsSync(folder)) return; // another agent was faster
    const { origin, pathname } = new URL(source.url);
    const reason = reasonOf((cause as Error).cause ?? cause)
      .trim()
      .slice(0, MAX_REASON_LENGTH);
    const remedy = 'nothing has changed; check the URL, the digest and the archive, and deploy again';
    throw new QuorateError('no-such-version', `cannot fetch ${origin}${pathname}: ${reason}; ${remedy}`, { cause });
  } finally {
    await remove(scratch);
  }
}

function checkDigest(folder: string, { sha256 }: VersionSource): void {
  const found = readJson(join(folder, DIGEST_FILE)) as string | null;
  if (found === sha256) return;
  const message = `${folder} exists already, and its SHA-256 is ${found ?? 'unknown'}, not ${sha256}`;
  throw new QuorateError('no-such-version', `${message}; give the new version another name`);
}

function remove(path: string): Promise<void> {
  return rm(path, { recursive: true, force: true, maxRetries: 3 });
}
