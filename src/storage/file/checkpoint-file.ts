/**
 * Reads and writes checkpoint files. A checkpoint is a snapshot that replaces the older records of one group (one of
 * the logs in a journal).
 */
import { dirname, join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { CheckpointPiece, ReplayItem } from '../../core/journal.ts';
import { systemClock } from '../../core/system.ts';
import { soon, Lifetime } from '../../core/waiting/index.ts';
import { corruption } from './errors.ts';
import type { FileLayer, OpenFile } from './file-layer.ts';
import { checkFormat } from './format.ts';
import { KEY_PREFIX_BYTES, protectionAt } from './protection.ts';
import { SharedFile } from './shared-file.ts';

/** Checkpoint data is checksummed in blocks of this size, so that any chunk can be read and verified on its own. */
const BLOCK_BYTES = 64 * 1024;

/** The size of one read or write. With one system call per block, the calls would dominate the cost. */
const BATCH_BYTES = 4 * BLOCK_BYTES;

/** A checkpoint is synced in steps of this size. Appends would wait behind one large sync at its end. */
const SYNC_BYTES = 8 * BATCH_BYTES;

/** `QJCP` in ASCII, little-endian. */
const MAGIC = 0x50434a51;
const TRAILER_BYTES = 12;
const NAME = /^checkpoint-(\d{10})-([a-z0-9_%-]+)$/;

const nextTurn = (): Promise<void> => new Promise((resolve) => soon(systemClock, resolve));

/** The metadata in a checkpoint file's footer. */
export interface CheckpointFooter {
  readonly group: string;
  /** 1 for the first checkpoint of the group. */
  readonly sequence: number;
  /** The size of the data, in bytes. */
  readonly size: number;
  /** The checkpoint supersedes the group's records before this position, except the entries `first` to `last`. */
  readonly boundary: number;
  readonly first: number;
  /** `first - 1` when no entry was kept. */
  readonly last: number;
  /** The highest index allowed for the next entry; null if any index is allowed. */
  readonly next: number | null;
  /** The data of the records, such as votes, that are carried over from before the checkpoint. */
  readonly carry: readonly Uint8Array[];
  /** CRC-32 of each block of data. */
  readonly blocks: readonly number[];
}

/**
 * The footer as stored in the file. `format` is the version of the journal's file format; it is omitted for version 1.
 */
interface StoredFooter extends Omit<CheckpointFooter, 'carry'> {
  readonly format?: number;
  readonly carry: readonly string[];
}

/**
 * A checkpoint on disk. Layout: the data, a JSON footer (carried records in base64), then a trailer with the footer's
 * length, its CRC-32 and `QJCP`.
 */
export class CheckpointFile extends SharedFile {
  readonly footer: CheckpointFooter;
  #protection: number | undefined;

  constructor(path: string, footer: CheckpointFooter, file: OpenFile) {
    super(path, file);
    this.footer = footer;
  }

  /** Yields the first items of a replay: the checkpoint, then its carried records. */
  *items(signal: AbortSignal | undefined): Generator<ReplayItem> {
    const { group, carry } = this.footer;
    signal?.throwIfAborted();
    yield { type: 'checkpoint', group, chunks: this.chunks(signal) };
    for (const data of carry) yield { type: 'record', record: { group, index: 0, data } };
  }

  /** The key that encrypted the data, if any; see protection.ts. */
  async protection(): Promise<number> {
    if (this.#protection !== undefined) return this.#protection;
    const prefix = new Uint8Array(KEY_PREFIX_BYTES);
    this.retain();
    await this.read(prefix, 0).finally(() => this.release());
    return (this.#protection = protectionAt(prefix, 0));
  }

  /** Reads and verifies a chunk of the data. */
  async readChunk(offset: number, maxBytes: number): Promise<CheckpointPiece> {
    const { sequence, size } = this.footer;
    const start = Math.min(offset, size);
    const end = Math.min(start + maxBytes, size);
    const firstBlock = Math.floor(start / BLOCK_BYTES);
    const blocksStart = firstBlock * BLOCK_BYTES;
    const blocksEnd = Math.min(Math.ceil(end / BLOCK_BYTES) * BLOCK_BYTES, size);
    const bytes = Buffer.allocUnsafeSlow(Math.max(0, blocksEnd - blocksStart));
    await this.read(bytes, blocksStart);
    for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
      const actual = crc32(bytes.subarray(at, at + BLOCK_BYTES));
      const expected = this.footer.blocks[firstBlock + at / BLOCK_BYTES];
      if (actual !== expected) throw corruption(this.path, blocksStart + at, 'a block of the checkpoint is damaged');
    }
    return { sequence, offset: start, size, data: new Uint8Array(bytes.buffer, start - blocksStart, end - start) };
  }

  /** Yields all data, verified, one block per event loop turn, so that processing it does not block other work. */
  async *chunks(signal?: AbortSignal): AsyncIterable<Uint8Array> {
    this.retain();
    let next = this.readChunk(0, BATCH_BYTES);
    try {
      for (let offset = 0; offset < this.footer.size; offset += BATCH_BYTES) {
        const { data } = await next;
        if (offset + BATCH_BYTES < this.footer.size) next = this.readChunk(offset + BATCH_BYTES, BATCH_BYTES);
        next.catch(() => undefined); // the error surfaces when `next` is awaited
        for (let at = 0; at < data.length; at += BLOCK_BYTES) {
          signal?.throwIfAborted();
          yield data.subarray(at, at + BLOCK_BYTES);
          await nextTurn();
        }
      }
    } finally {
      await next.catch(() => undefined);
      await this.release();
    }
  }
}

/** Writes the data of a checkpoint. */
export class CheckpointDataWriter {
  /** CRC-32 of each block that is full. */
  readonly #blockChecksums: number[] = [];
  readonly #file: OpenFile;
  readonly #batch = Buffer.allocUnsafeSlow(BATCH_BYTES);
  #batchBytes = 0;
  /** The bytes written to the file so far. */
  #writtenBytes = 0;
  /**
   * The background sync of the previous `SYNC_BYTES` of data, which runs while more data is written.
   *
   * A file marks itself clean when a sync ends, and skips syncs while it is clean. So this sync must end before the
   * last write that the next sync has to cover.
   */
  #syncing: Promise<void> | undefined;

  constructor(file: OpenFile) {
    this.#file = file;
  }

  /** Appends a chunk of any size. Yields to the event loop after each block. */
  async write(chunk: Uint8Array): Promise<void> {
    for (let at = 0; at < chunk.length;) {
      const part = chunk.subarray(at, at + BLOCK_BYTES - (this.#batchBytes % BLOCK_BYTES));
      this.#batch.set(part, this.#batchBytes);
      this.#batchBytes += part.length;
      at += part.length;
      if (this.#batchBytes % BLOCK_BYTES > 0) continue;
      this.#blockChecksums.push(crc32(this.#batch.subarray(this.#batchBytes - BLOCK_BYTES, this.#batchBytes)));
      await (this.#batchBytes === BATCH_BYTES ? this.#flush() : nextTurn());
    }
  }

  /** Writes the remaining data and the footer. The caller must sync the file. */
  async finish(footer: Omit<CheckpointFooter, 'size' | 'blocks'>, format: number): Promise<CheckpointFooter> {
    const rest = this.#batchBytes % BLOCK_BYTES;
    if (rest > 0) this.#blockChecksums.push(crc32(this.#batch.subarray(this.#batchBytes - rest, this.#batchBytes)));
    if (this.#batchBytes > 0) await this.#flush();
    await this.#syncing; // a later sync would not report its error again
    const complete = { ...footer, size: this.#writtenBytes, blocks: this.#blockChecksums };
    await this.#file.write(encodeFooter(complete, format), complete.size);
    return complete;
  }

  async #flush(): Promise<void> {
    const isSyncDue = (this.#writtenBytes + this.#batchBytes) % SYNC_BYTES === 0;
    if (isSyncDue) await this.#syncing;
    await this.#file.write(this.#batch.subarray(0, this.#batchBytes), this.#writtenBytes);
    this.#writtenBytes += this.#batchBytes;
    this.#batchBytes = 0;
    if (!isSyncDue) return;
    this.#syncing = this.#file.sync('checkpoint-file');
    this.#syncing.catch(() => undefined); // the error surfaces when it is awaited
  }
}

/** The path of a checkpoint. The group's name is escaped so that distinct names stay distinct on any file system. */
export function checkpointPath(directory: string, group: string, sequence: number): string {
  const escaped = group.replace(/[^a-z0-9_-]/g, (character) => `%${character.charCodeAt(0).toString(16)}`);
  return join(directory, `checkpoint-${String(sequence).padStart(10, '0')}-${escaped}`);
}

/**
 * Parses a checkpoint file name into the escaped group name and the sequence number. Returns undefined for other files.
 */
export function parseCheckpointName(name: string): { readonly group: string; readonly sequence: number } | undefined {
  const match = NAME.exec(name);
  return match === null ? undefined : { sequence: Number(match[1]), group: match[2]! };
}

/**
 * Opens a checkpoint and reads its footer, which must match the file name. The data is verified later, when it is read.
 */
export async function openCheckpoint(fileLayer: FileLayer, path: string): Promise<CheckpointFile> {
  const file = await fileLayer.open(path, 'read');
  return Lifetime.closeOnFailure(file, async () => {
    const footer = await readFooter(file, path);
    if (path !== checkpointPath(dirname(path), footer.group, footer.sequence))
      throw corruption(path, 0, 'it was renamed');
    return new CheckpointFile(path, footer, file);
  });
}

function encodeFooter(footer: CheckpointFooter, format: number): Buffer {
  const carry = footer.carry.map((data) => data.toBase64());
  const json = Buffer.from(JSON.stringify({ ...(format > 1 && { format }), ...footer, carry }));
  const trailer = Buffer.alloc(TRAILER_BYTES);
  trailer.writeUInt32LE(json.length, 0);
  trailer.writeUInt32LE(crc32(json), 4);
  trailer.writeUInt32LE(MAGIC, 8);
  return Buffer.concat([json, trailer]);
}

async function readFooter(file: OpenFile, path: string): Promise<CheckpointFooter> {
  const trailerStart = (await file.size()) - TRAILER_BYTES;
  const trailer = Buffer.alloc(TRAILER_BYTES);
  if (trailerStart < 0) throw corruption(path, 0, 'the checkpoint is too short');
  await file.read(trailer, trailerStart);
  const jsonStart = trailerStart - trailer.readUInt32LE(0);
  // Reject an empty footer: its checksum is 0, so a zeroed length and checksum would match it.
  if (trailer.readUInt32LE(8) !== MAGIC || jsonStart < 0 || jsonStart === trailerStart) {
    throw corruption(path, trailerStart, 'the checkpoint has no valid end');
  }
  const json = Buffer.alloc(trailerStart - jsonStart);
  await file.read(json, jsonStart);
  if (crc32(json) !== trailer.readUInt32LE(4))
    throw corruption(path, jsonStart, 'the metadata of the checkpoint is damaged');
  const footer = JSON.parse(json.toString()) as StoredFooter;
  checkFormat(path, footer.format ?? 1);
  if (footer.size !== jsonStart)
    throw corruption(path, jsonStart, 'the size of the checkpoint does not match its metadata');
  return { ...footer, carry: footer.carry.map((data) => new Uint8Array(Buffer.from(data, 'base64'))) };
}
