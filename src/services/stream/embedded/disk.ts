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

/** Ends the name of each file. Backups of a journal take such files along. */
export const SUFFIX = '.records';

/** Says up to which command the other files are complete and durable: a checksum (u32), and the index (f64). */
const SYNCED = `synced${SUFFIX}`;
const SYNCED_BYTES = 12;

/** So much waits in memory before it is written without a reader. The journal has it meanwhile. */
const UNWRITTEN_BYTES = 1024 ** 2;

/** The end of a file, which is still in memory. */
interface Tail {
  readonly position: number;
  frame: Frame;
  length: number;
}

/** The files of a member. Writes wait in memory and go out together, and a read sees all writes before it. */
export class Disk {
  readonly #files: SegmentFiles;
  readonly #tails = new Map<string, Tail>();
  readonly #unsynced = new Set<string>();
  #manifest: { readonly name: string; readonly bytes: Uint8Array } | undefined;
  #unwritten = 0;
  #calls: Promise<unknown> = Promise.resolve();
  #syncs: Promise<unknown> = Promise.resolve();
  /** After a failed change nobody knows what the files hold. */
  #failure: Error | null = null;

  constructor(files: SegmentFiles) {
    this.#files = files;
  }

  /** Room for a frame at the end of a file. Fill it at once. */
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

  /** Writes if much waits, and returns what the next command must wait for. @throws the error of an earlier write */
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
    return this.#syncs.then(() => this.#change(() => this.#files.remove(name))); // a sync may have its name
  }

  /** Has the next sync cover a file that an earlier process may have left in the cache of the system. */
  adopt(name: string): void {
    this.#unsynced.add(name);
  }

  /** Makes all durable, and then notes that the files have what the commands up to an index did. */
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

  /** Lists the files that a backup must have. A new name leaves the old manifest whole for a backup that is reading it. */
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

  /** What the last sync has noted; 0 if there was none. */
  async synced(): Promise<number> {
    const note = await this.read(SYNCED, 0, SYNCED_BYTES);
    const isValid =
      note.length === SYNCED_BYTES && viewOf(note).getUint32(0, true) === checksum(note, 4, note.length, 1);
    return isValid ? viewOf(note).getFloat64(4, true) : 0;
  }

  /** Resolves when the files are left alone. What waits is dropped, since the next start applies it again. */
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

/** What the disk cannot read counts as damage, and so is fetched again. */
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
