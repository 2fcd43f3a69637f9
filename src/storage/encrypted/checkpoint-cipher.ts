/**
 * Encrypts (`seal`) and decrypts (`open`) journal checkpoints with AES-256-GCM. `SEALED` is the prefix that marks
 * encrypted data.
 */
import { createCipheriv, createDecipheriv } from 'node:crypto';
import { checkBytes, copyBytes, joinBytes } from '../../core/bytes.ts';
import { QuorateError } from '../../core/errors.ts';
import type { CheckpointPiece } from '../../core/journal.ts';
import { SEALED } from '../../core/sealed.ts';
import { decryptionError, isEncrypted, NONCE_BYTES, TAG_BYTES } from './format.ts';
import { KEY_ID_BYTES, SALT_BYTES, type Keyring } from './keyring.ts';

const KEY_PURPOSE = 'quorate journal checkpoint';
const HEADER_BYTES = SEALED.length + KEY_ID_BYTES + SALT_BYTES;
/** The plaintext size of a frame, the unit of encryption and therefore of reading. */
const FRAME_BYTES = 64 * 1024;
const SEALED_FRAME_BYTES = FRAME_BYTES + TAG_BYTES;

interface Frame {
  readonly frame: Uint8Array;
  readonly isLast: boolean;
}

/** Reads a chunk of a checkpoint, starting at an offset. */
export type ReadChunk = (offset: number, maxBytes: number) => Promise<CheckpointPiece | null>;

/**
 * Encrypts checkpoints in frames. Each nonce holds the frame number and a last-frame flag, so frames cannot be dropped,
 * reordered or truncated unnoticed. The group name is authenticated too.
 *
 * Layout: `SEALED`, key id, salt; then ciphertext and tag for each 64 KiB.
 */
export class CheckpointCipher {
  readonly #keys: Keyring;

  constructor(keys: Keyring) {
    this.#keys = keys;
  }

  async *seal(group: string, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
    const { head: header, key } = this.#keys.derive(KEY_PURPOSE);
    yield joinBytes([SEALED, header]);
    let frameIndex = 0;
    for await (const { frame, isLast } of splitIntoFrames(chunks, FRAME_BYTES)) {
      const cipher = createCipheriv('aes-256-gcm', key, nonceOf(frameIndex++, isLast)).setAAD(
        Buffer.from(group, 'latin1'),
      );
      yield joinBytes([cipher.update(frame), cipher.final(), cipher.getAuthTag()]);
    }
  }

  /** Decrypts a checkpoint. @throws QuorateError with code `journal-key`, `journal-plain` or `journal-damaged` */
  async *open(group: string, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
    const { header, rest } = await splitHeader(chunks);
    if (!this.#isEncrypted(group, header)) {
      if (header.length > 0) yield header;
      yield* rest;
      return;
    }
    let frameIndex = 0;
    for await (const frame of splitIntoFrames(rest, SEALED_FRAME_BYTES)) {
      const plaintext = this.#openFrame(group, header, frame, frameIndex++);
      if (plaintext.length > 0) yield plaintext;
    }
  }

  /** Returns a decrypted chunk of a checkpoint. `read` supplies the stored bytes. */
  async readChunk(group: string, read: ReadChunk, offset: number, maxBytes: number): Promise<CheckpointPiece | null> {
    const start = await read(0, HEADER_BYTES);
    if (start === null) return null;
    const { sequence, size: sealedSize, data: header } = start;
    if (!this.#isEncrypted(group, header)) {
      const chunk = await read(offset, maxBytes);
      // An encrypted checkpoint may have replaced the unencrypted checkpoint meanwhile.
      return chunk?.sequence === sequence ? chunk : this.readChunk(group, read, offset, maxBytes);
    }
    const frames = Math.ceil((sealedSize - HEADER_BYTES) / SEALED_FRAME_BYTES);
    const size = sealedSize - HEADER_BYTES - frames * TAG_BYTES;
    if (frames === 0 || size < 0) throw decryptionError(`checkpoint of group ${group}`);
    const from = Math.min(offset, size);
    const to = Math.min(from + maxBytes, size);
    const first = Math.min(Math.floor(from / FRAME_BYTES), frames - 1);
    const plaintext: Uint8Array[] = [];
    for (let frameIndex = first; frameIndex === first || frameIndex * FRAME_BYTES < to; frameIndex++) {
      const begin = HEADER_BYTES + frameIndex * SEALED_FRAME_BYTES;
      const frame = await readExactly(read, begin, Math.min(SEALED_FRAME_BYTES, sealedSize - begin), sequence);
      if (frame === null) return this.readChunk(group, read, offset, maxBytes); // the checkpoint was replaced
      plaintext.push(this.#openFrame(group, header, { frame, isLast: frameIndex === frames - 1 }, frameIndex));
    }
    const skipped = first * FRAME_BYTES;
    return { sequence, size, offset: from, data: joinBytes(plaintext).subarray(from - skipped, to - skipped) };
  }

  #isEncrypted(group: string, header: Uint8Array): boolean {
    const label = `checkpoint of group ${group}`;
    if (!isEncrypted(header, this.#keys, label, header.length >= HEADER_BYTES)) return false;
    if (header.length < HEADER_BYTES) throw decryptionError(label);
    return true;
  }

  #openFrame(group: string, header: Uint8Array, { frame, isLast }: Frame, frameIndex: number): Uint8Array {
    const label = `checkpoint of group ${group}`;
    const key = this.#keys.find(KEY_PURPOSE, header.subarray(SEALED.length));
    if (frame.length < TAG_BYTES) throw decryptionError(label);
    const decipher = createDecipheriv('aes-256-gcm', key, nonceOf(frameIndex, isLast));
    decipher.setAAD(Buffer.from(group, 'latin1')).setAuthTag(frame.subarray(-TAG_BYTES));
    try {
      return joinBytes([decipher.update(frame.subarray(0, -TAG_BYTES)), decipher.final()]);
    } catch (error) {
      throw decryptionError(label, error);
    }
  }
}

function nonceOf(frameIndex: number, isLast: boolean): Buffer {
  const nonce = Buffer.alloc(NONCE_BYTES);
  nonce.writeUIntBE(frameIndex, 0, 6);
  nonce[NONCE_BYTES - 1] = isLast ? 1 : 0;
  return nonce;
}

/** Reads exactly `bytes` bytes of a checkpoint. Returns null if a newer checkpoint has replaced it. */
async function readExactly(
  read: ReadChunk,
  offset: number,
  bytes: number,
  sequence: number,
): Promise<Uint8Array | null> {
  const parts: Uint8Array[] = [];
  for (let total = 0; total < bytes;) {
    const chunk = await read(offset + total, bytes - total);
    if (chunk === null || chunk.sequence !== sequence) return null;
    if (chunk.data.length === 0)
      throw new QuorateError('journal-damaged', 'A checkpoint is shorter than its recorded size');
    parts.push(chunk.data);
    total += chunk.data.length;
  }
  return parts.length === 1 ? parts[0]! : joinBytes(parts);
}

/** Splits a stream into frames of `length` bytes. Always yields a final frame, which may be shorter or empty. */
async function* splitIntoFrames(chunks: AsyncIterable<Uint8Array>, length: number): AsyncGenerator<Frame, void, void> {
  let buffered: Uint8Array[] = [];
  let total = 0;
  for await (const chunk of chunks) {
    total += checkBytes('a chunk', chunk).length;
    buffered.push(total <= length ? copyBytes(chunk) : chunk); // the source may reuse its buffer for the next chunk
    if (total <= length) continue;
    const bytes = joinBytes(buffered);
    let start = 0;
    for (; total - start > length; start += length)
      yield { frame: bytes.subarray(start, start + length), isLast: false };
    buffered = [bytes.slice(start)];
    total -= start;
  }
  yield { frame: joinBytes(buffered), isLast: true };
}

/** Reads a checkpoint's header, which identifies its key. */
export async function readHeader(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const { header, rest } = await splitHeader(chunks);
  // Starting and leaving the loop closes the underlying stream.
  for await (const _ of rest) break;
  return header;
}

/** Splits a stream into the header and the remaining chunks. */
async function splitHeader(
  chunks: AsyncIterable<Uint8Array>,
): Promise<{ header: Uint8Array; rest: AsyncIterable<Uint8Array> }> {
  const iterator = chunks[Symbol.asyncIterator]() as AsyncIterator<Uint8Array, void>;
  let bytes: Uint8Array = new Uint8Array();
  while (bytes.length < HEADER_BYTES) {
    const next = await iterator.next();
    if (next.done === true) break;
    bytes = joinBytes([bytes, next.value]);
  }
  async function* rest(): AsyncGenerator<Uint8Array, void, void> {
    try {
      if (bytes.length > HEADER_BYTES) yield bytes.subarray(HEADER_BYTES);
      yield* { [Symbol.asyncIterator]: () => iterator };
    } finally {
      await iterator.return?.();
    }
  }
  return { header: bytes.subarray(0, HEADER_BYTES), rest: rest() };
}
