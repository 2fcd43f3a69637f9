import { ClosedError, isQuorateError, QuorateError } from '../../../base/core/errors.js';
import {
  checksum,
  decodeManifest,
  encodeManifest,
  manifestName,
  type RecordFile,
} from '../../../io/driver/record-files.js';
import type { SegmentFiles } from './files.js';
import { Frame, viewOf } from './frames.js';

/** The suffix of every file name. Journal backups include files with this suffix. */
export const SUFFIX = '.records';

/**
 * The sync marker file. It holds a checksum (u32) and the log index (f64) up to which the other files are complete and
 * durable.
 */
const SYNCED = `synced${SUFFIX}`;
const SYNCED_BYTES = 12;

/** Buffered writes are flushed at this size, or earlier for a read. Until then the journal holds the data. */
const UNWRITTEN_BYTES = 1024 ** 2;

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
  #unwritten = 0;
  #calls: Promise<unknown> = Promise.resolve();
  #syncs: Promise<unknown> = Promise.resolve();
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
    this.#unwritten += bytes;
    return tail.frame;
  }

  /**
   * Flushes the buffer if it is full, and returns a promise that the next command must await (backpressure).
   * @throws the error of an earlier write
   */
  relieve(): Promise<unknown> | undefined {
    if (this.#failure !== null) throw this.#failure;
    if (this.#unwritten < UNWRITTEN_BYTES) return undefined;
    const earlier = this.#calls;
    this.#flush();
    return earlier;
  }

  async list(): Promise<Map<string, number>> {
    this.#flush();
    const all = await this.#call(() => this.#files.list());
    return new Map(
      [...all].filter(([name]) => name.endsWith(SUFFIX) && name !== SYNCED && name !== this.#manifest?.name),
    );
  }

  read(name: string, position: number, length: number): Promise<Uint8Array> {
    this.#flush([name]);
    return this.#call(() => this.#files.read(name, position, length).catch(emptyIfBadSector));
  }

  write(name: string, position: number, bytes: Uint8Array): Promise<void> {
    this.#flush([name]);
    this.#unsynced.add(name);
    return this.#change(() => this.#files.write(name, position, bytes));
  }

  truncate(name: string, size: number): Promise<void> {
    this.#unsynced.add(name);
    return this.#change(() => this.#files.truncate(name, size));
  }

  remove(name: string): Promise<void> {
    this.#flush([name]);
    this.#unsynced.delete(name);
    return this.#syncs.then(() => this.#change(() => this.#files.remove(name))); // a running sync may use the file
  }

  /** Includes a file in the next sync, because an earlier process may have left its data in the OS page cache. */
  adopt(name: string): void {
    this.#unsynced.add(name);
  }

  /** Makes all writes durable, and then records in the sync marker that the files are complete up to `index`. */
  sync(index: number): Promise<void> {
    return this.#inTurn(async () => {
      this.#flush();
      const names = [...this.#unsynced];
      this.#unsynced.clear();
      await this.#call(async () => {});
      await this.#orFail(this.#files.sync(names));
      const note = new Uint8Array(SYNCED_BYTES);
      viewOf(note).setFloat64(4, index, true);
      viewOf(note).setUint32(0, checksum(note, 4, SYNCED_BYTES, 1), true);
      await this.#writeDurably(SYNCED, note);
    });
  }

  /**
   * Writes the list of files that a backup must include. A new file name keeps the old manifest intact for a backup
   * that is reading it.
   */
  setManifest(index: number, files: Iterable<RecordFile>): Promise<void> {
    const manifest = { name: manifestName(index), bytes: encodeManifest(files) };
    return this.#inTurn(async () => {
      const old = this.#manifest?.name ?? manifest.name;
      this.#manifest = manifest;
      await this.#writeDurably(manifest.name, manifest.bytes);
      if (old !== manifest.name) await this.#change(() => this.#files.remove(old));
    });
  }

  /** Writes the manifest again if it is damaged or missing. */
  renewManifest(): Promise<void> {
    return this.#inTurn(async () => {
      const { name, bytes } = this.#manifest!;
      if (decodeManifest(await this.read(name, 0, bytes.length)) === undefined) await this.#writeDurably(name, bytes);
    });
  }

  async #writeDurably(name: string, bytes: Uint8Array): Promise<void> {
    await this.#change(() => this.#files.write(name, 0, bytes));
    await this.#orFail(this.#files.sync([name]));
  }

  #inTurn(sync: () => Promise<void>): Promise<void> {
    const synced = this.#syncs.then(sync);
    this.#syncs = synced.catch(() => {});
    return synced;
  }

  /** Returns the index in the sync marker, or 0 if there is no valid marker. */
  async synced(): Promise<number> {
    const note = await this.read(SYNCED, 0, SYNCED_BYTES);
    const isValid =
      note.length === SYNCED_BYTES && viewOf(note).getUint32(0, true) === checksum(note, 4, note.length, 1);
    return isValid ? viewOf(note).getFloat64(4, true) : 0;
  }

  /**
   * Resolves when no file operation is in flight. Buffered writes are dropped, since a restart replays them from the
   * log.
   */
  async close(): Promise<void> {
    this.#failure ??= new ClosedError('the member');
    await Promise.all([this.#calls, this.#syncs]);
    await this.#files.close?.();
  }

  #flush(names: Iterable<string> = this.#tails.keys()): void {
    for (const name of names) {
      const tail = this.#tails.get(name);
      if (tail === undefined) continue;
      this.#tails.delete(name);
      this.#unwritten -= tail.length;
      this.write(name, tail.position, tail.frame.bytes.subarray(0, tail.length)).catch(() => {}); // later calls throw it
    }
  }

  #change(change: () => Promise<void>): Promise<void> {
    return this.#call(() => this.#orFail(change()));
  }

  async #orFail(change: Promise<void>): Promise<void> {
    try {
      await change;
    } catch (error) {
      throw (this.#failure ??= diskError('journal-failed', 'written', error));
    }
  }

  #call<Result>(call: () => Promise<Result>): Promise<Result> {
    const result = this.#calls.then(async () => {
      if (this.#failure !== null) throw this.#failure;
      return call().catch((error: unknown) => Promise.reject(diskError('journal-read', 'read', error)));
    });
    this.#calls = result.catch(() => {});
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
  const { code: system, message } = Object(cause) as NodeError;
  const what = `the files of the records cannot be ${verb} (${message ?? String(cause)})`;
  if (system !== 'ENOSPC' && system !== 'EDQUOT') return new QuorateError(code, `${what}; check the disk`, { cause });
  return new QuorateError('journal-full', `${what}; make room on the disk, and start the member again`, { cause });
}

interface NodeError {
  readonly code?: string;
  readonly message?: string;
}
