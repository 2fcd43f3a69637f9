/**
 * Buffered, ordered access to the files in which an embedded member stores stream records. A frame is the on-disk form
 * of one record.
 */
import { ClosedError, isQuorateError, QuorateError } from '../../../core/errors.ts';
import {
  checksum,
  decodeManifest,
  encodeManifest,
  manifestName,
  type RecordFile,
} from '../../../storage/record-files.ts';
import type { SegmentFiles } from './files.ts';
import { Frame, viewOf } from './frames.ts';

/** The suffix of every file name. Journal backups include files with this suffix. */
export const SUFFIX = '.records';

/**
 * The sync marker file. It holds a checksum (u32) and the log index (f64) up to which the other files are complete and
 * durable.
 */
const SYNC_MARKER = `synced${SUFFIX}`;
const SYNC_MARKER_BYTES = 12;

/** Buffered writes are flushed at this size, or earlier for a read. Until then the journal holds the data. */
const MAX_BUFFERED_BYTES = 1024 ** 2;

/** The end of a file, which is still in memory. */
interface Tail {
  readonly position: number;
  frame: Frame;
  length: number;
}

/** A member's record files. Writes are buffered and flushed together, and a read sees all earlier writes. */
export class Disk {
  readonly #files: SegmentFiles;
  readonly #tails = new Map<string, Tail>();
  readonly #unsynced = new Set<string>();
  #manifest: { readonly name: string; readonly bytes: Uint8Array } | undefined;
  #bufferedBytes = 0;
  #operationQueue: Promise<unknown> = Promise.resolve();
  #syncQueue: Promise<unknown> = Promise.resolve();
  /** The first write error. All later calls fail with it, because the contents of the files are unknown. */
  #failure: Error | null = null;

  constructor(files: SegmentFiles) {
    this.#files = files;
  }

  /** Allocates a frame at the end of a file. The caller must fill it synchronously. */
  extend(name: string, position: number, bytes: number, isVersioned: boolean): Frame {
    let tail = this.#tails.get(name);
    if (tail === undefined) {
      tail = { position, frame: new Frame(new Uint8Array(Math.max(bytes, 1024)), isVersioned), length: 0 };
      this.#tails.set(name, tail);
    } else if (tail.length + bytes > tail.frame.bytes.length) {
      const old = tail.frame.bytes;
      tail.frame = new Frame(new Uint8Array(2 * (tail.length + bytes)), isVersioned);
      tail.frame.bytes.set(old);
    }
    tail.frame.at = tail.length;
    tail.length += bytes;
    this.#bufferedBytes += bytes;
    return tail.frame;
  }

  /**
   * Flushes the buffer if it is full, and returns a promise that the next command must await (backpressure).
   * @throws the error of an earlier write
   */
  flushIfFull(): Promise<unknown> | undefined {
    if (this.#failure !== null) throw this.#failure;
    if (this.#bufferedBytes < MAX_BUFFERED_BYTES) return undefined;
    const earlier = this.#operationQueue;
    this.#flush();
    return earlier;
  }

  async list(): Promise<Map<string, number>> {
    this.#flush();
    const all = await this.#enqueue(() => this.#files.list());
    return new Map(
      [...all].filter(([name]) => name.endsWith(SUFFIX) && name !== SYNC_MARKER && name !== this.#manifest?.name),
    );
  }

  read(name: string, position: number, length: number): Promise<Uint8Array> {
    this.#flush([name]);
    return this.#enqueue(() => this.#files.read(name, position, length).catch(emptyIfBadSector));
  }

  write(name: string, position: number, bytes: Uint8Array): Promise<void> {
    this.#flush([name]);
    this.#unsynced.add(name);
    return this.#enqueueWrite(() => this.#files.write(name, position, bytes));
  }

  truncate(name: string, size: number): Promise<void> {
    this.#unsynced.add(name);
    return this.#enqueueWrite(() => this.#files.truncate(name, size));
  }

  remove(name: string): Promise<void> {
    this.#flush([name]);
    this.#unsynced.delete(name);
    // A running sync may use the file.
    return this.#syncQueue.then(() => this.#enqueueWrite(() => this.#files.remove(name)));
  }

  /** Includes a file in the next sync, because an earlier process may have left its data in the OS page cache. */
  markUnsynced(name: string): void {
    this.#unsynced.add(name);
  }

  /** Makes all writes durable, and then records in the sync marker that the files are complete up to `index`. */
  sync(index: number): Promise<void> {
    return this.#enqueueSync(async () => {
      this.#flush();
      const names = [...this.#unsynced];
      this.#unsynced.clear();
      // Wait for the writes that are already queued.
      await this.#enqueue(async () => {});
      await this.#trackFailure(this.#files.sync(names));
      const marker = new Uint8Array(SYNC_MARKER_BYTES);
      viewOf(marker).setFloat64(4, index, true);
      viewOf(marker).setUint32(0, checksum(marker, 4, SYNC_MARKER_BYTES, 1), true);
      await this.#writeDurably(SYNC_MARKER, marker);
    });
  }

  /**
   * Writes the list of files that a backup must include. A new file name keeps the old manifest intact for a backup
   * that is reading it.
   */
  setManifest(index: number, files: Iterable<RecordFile>): Promise<void> {
    const manifest = { name: manifestName(index), bytes: encodeManifest(files) };
    return this.#enqueueSync(async () => {
      const old = this.#manifest?.name ?? manifest.name;
      this.#manifest = manifest;
      await this.#writeDurably(manifest.name, manifest.bytes);
      if (old !== manifest.name) await this.#enqueueWrite(() => this.#files.remove(old));
    });
  }

  /** Writes the manifest again if it is damaged or missing. */
  renewManifest(): Promise<void> {
    return this.#enqueueSync(async () => {
      const { name, bytes } = this.#manifest!;
      if (decodeManifest(await this.read(name, 0, bytes.length)) === undefined) await this.#writeDurably(name, bytes);
    });
  }

  async #writeDurably(name: string, bytes: Uint8Array): Promise<void> {
    await this.#enqueueWrite(() => this.#files.write(name, 0, bytes));
    await this.#trackFailure(this.#files.sync([name]));
  }

  #enqueueSync(sync: () => Promise<void>): Promise<void> {
    const synced = this.#syncQueue.then(sync);
    this.#syncQueue = synced.catch(() => {});
    return synced;
  }

  /** Returns the index in the sync marker, or 0 if there is no valid marker. */
  async readSyncedIndex(): Promise<number> {
    const marker = await this.read(SYNC_MARKER, 0, SYNC_MARKER_BYTES);
    const isValid =
      marker.length === SYNC_MARKER_BYTES &&
      viewOf(marker).getUint32(0, true) === checksum(marker, 4, marker.length, 1);
    return isValid ? viewOf(marker).getFloat64(4, true) : 0;
  }

  /**
   * Resolves when no file operation is in flight. Buffered writes are dropped, since a restart replays them from the
   * log.
   */
  async close(): Promise<void> {
    this.#failure ??= new ClosedError('the member');
    await Promise.all([this.#operationQueue, this.#syncQueue]);
    await this.#files.close?.();
  }

  #flush(names: Iterable<string> = this.#tails.keys()): void {
    for (const name of names) {
      const tail = this.#tails.get(name);
      if (tail === undefined) continue;
      this.#tails.delete(name);
      this.#bufferedBytes -= tail.length;
      // The error is stored in `#failure`, and later calls throw it.
      this.write(name, tail.position, tail.frame.bytes.subarray(0, tail.length)).catch(() => {});
    }
  }

  #enqueueWrite(change: () => Promise<void>): Promise<void> {
    return this.#enqueue(() => this.#trackFailure(change()));
  }

  async #trackFailure(change: Promise<void>): Promise<void> {
    try {
      await change;
    } catch (error) {
      throw (this.#failure ??= diskError('journal-failed', 'written', error));
    }
  }

  #enqueue<Result>(call: () => Promise<Result>): Promise<Result> {
    const result = this.#operationQueue.then(async () => {
      if (this.#failure !== null) throw this.#failure;
      return call().catch((error: unknown) => Promise.reject(diskError('journal-read', 'read', error)));
    });
    this.#operationQueue = result.catch(() => {});
    return result;
  }
}

/** Treats an unreadable sector as damaged data, so that it is fetched again. */
function emptyIfBadSector(error: unknown): Uint8Array {
  if ((Object(error) as NodeError).code !== 'EIO') throw error;
  return new Uint8Array(0);
}

function diskError(code: 'journal-failed' | 'journal-read', verb: string, cause: unknown): QuorateError {
  if (isQuorateError(cause)) return cause;
  const { code: systemCode, message } = Object(cause) as NodeError;
  const problem = `the files of the records cannot be ${verb} (${message ?? String(cause)})`;
  if (systemCode !== 'ENOSPC' && systemCode !== 'EDQUOT')
    return new QuorateError(code, `${problem}; check the disk`, { cause });
  return new QuorateError('journal-full', `${problem}; make room on the disk, and start the member again`, { cause });
}

interface NodeError {
  readonly code?: string;
  readonly message?: string;
}
