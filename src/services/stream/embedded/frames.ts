import { allocateBytes, isBytes, joinBytes } from '../../../core/bytes.ts';
import { decodeText, encodeText } from '../../../core/codec/utf8.ts';
import { MalformedError } from '../../../core/errors.ts';
import { wordAt } from '../../../hashing/mix.ts';
import { BODY_SEED, checksum, hasValidChecksum } from '../../../storage/record-files.ts';
import { recordBytes, type NewRecord, type StoredRecord } from '../engine.ts';

/*
 * The on-disk format of stream records. Each record is stored as a frame, which has a head and a body. Numbers are
 * little endian.
 *
 * Head:
 * - u32 each: the checksum, the size of the body, and the record's size according to `recordBytes`.
 * - f64 each: the offset and the time.
 * - f64 each, only in a versioned stream: the version, the position of the key's previous record, and a skip pointer
 *   to the key's last earlier record whose version is a multiple of `SKIP_INTERVAL`.
 *
 * Body:
 * - The checksum (u32) and the kind (u8).
 * - NUL-separated UTF-8 strings: the id, the key, the data, and the name and value of each header. If the kind is
 *   `ENCRYPTED`, the ciphertext of a whole plain body follows instead, so the checksum can be verified without a key.
 *
 * The appending client encodes the body, and prefixes it with its two sizes. Readers get whole frames. An erased record
 * keeps its head.
 */
const [BODY_BYTES, RECORD_BYTES, OFFSET, TIME, VERSION, PREVIOUS, SKIP_TO] = [4, 8, 12, 20, 28, 36, 44];
const [KIND, TEXT] = [4, 5];
const [ERASED, KEYLESS, KEYED] = [0, 1, 2];
const ENCRYPTED = 255;
const SIZES_BYTES = 8;

/** The skip-pointer interval: how many records of a key a reader can skip in one step. */
export const SKIP_INTERVAL = 256;

export function headBytes(isVersioned: boolean): number {
  return isVersioned ? SKIP_TO + 8 : VERSION;
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Encodes records for an append request. */
export function encodeRecords(records: readonly NewRecord[]): Uint8Array {
  const sizes = records.map(recordBytes);
  const bytes = allocateBytes(sizes.reduce((sum, size) => sum + size, 0));
  const view = viewOf(bytes);
  let at = 0;
  for (const [index, { id, key, data, headers }] of records.entries()) {
    let text = `${id}\0${key ?? ''}\0${data}`;
    for (const name in headers) text += `\0${name}\0${headers[name]!}`;
    const body = at + SIZES_BYTES;
    const end = body + TEXT + encodeText(text, bytes, body + TEXT);
    bytes[body + KIND] = key === null ? KEYLESS : KEYED;
    view.setUint32(at, end - body, true);
    view.setUint32(at + 4, sizes[index]!, true);
    view.setUint32(body, checksum(bytes, body + KIND, end, BODY_SEED), true);
    at = end;
  }
  return bytes.subarray(0, at);
}

/** The offsets of a record's fields within an encoded append. */
export interface RecordOffsets {
  /** The record's size according to `recordBytes`. */
  readonly countedBytes: number;
  readonly body: number;
  readonly id: number;
  /** The start of the key. The id ends one byte earlier. */
  readonly key: number;
  readonly keyEnd: number;
  readonly end: number;
}

/** Locates the records in the output of {@link encodeRecords}. @throws MalformedError */
export function locateRecords(bytes: Uint8Array): RecordOffsets[] {
  const records: RecordOffsets[] = [];
  for (let at = 0; at < bytes.length;) {
    const body = at + SIZES_BYTES;
    const end = body + (wordAt(bytes, at) >>> 0);
    const key = bytes.indexOf(0, body + TEXT) + 1;
    const keyEnd = bytes.indexOf(0, key);
    if (key === 0 || keyEnd < 0 || keyEnd >= end || end > bytes.length)
      throw new MalformedError('a record of an append is cut off');
    records.push({ countedBytes: wordAt(bytes, at + 4) >>> 0, body, id: body + TEXT, key, keyEnd, end });
    at = end;
  }
  return records;
}

/** One record of an encoded append, with its sizes. */
export function encodedRecord(bytes: Uint8Array, { body, end }: RecordOffsets): Uint8Array {
  return bytes.subarray(body - SIZES_BYTES, end);
}

const DIGEST_BYTES = 12;

/** Encodes one digest per record. Zeros stand for a record without one. */
export function encodeDigests(digests: readonly (readonly number[] | undefined)[]): Uint8Array {
  const bytes = new Uint8Array(digests.length * DIGEST_BYTES);
  const view = viewOf(bytes);
  for (const [index, digest] of digests.entries())
    digest?.forEach((word, at) => view.setUint32(index * DIGEST_BYTES + 4 * at, word, true));
  return bytes;
}

/**
 * Reads a digest from the output of {@link encodeDigests}. Stored format: never throws on malformed input, because
 * 0.4.0 logged these bytes without validating them.
 */
export function digestAt(bytes: Uint8Array | undefined, index: number): readonly [number, number, number] | undefined {
  if (!isBytes(bytes)) return undefined;
  const at = index * DIGEST_BYTES;
  const digest = [wordAt(bytes, at) >>> 0, wordAt(bytes, at + 4) >>> 0, wordAt(bytes, at + 8) >>> 0] as const;
  return digest.some((word) => word !== 0) ? digest : undefined;
}

export function isIntact(bytes: Uint8Array, { body, end }: RecordOffsets): boolean {
  const kind = bytes[body + KIND];
  return kind !== ERASED && kind !== ENCRYPTED && hasValidChecksum(bytes, body, end, BODY_SEED);
}

export function encryptedBody(ciphertext: Uint8Array): Uint8Array {
  const body = allocateBytes(TEXT + ciphertext.length);
  body[KIND] = ENCRYPTED;
  body.set(ciphertext, TEXT);
  viewOf(body).setUint32(0, checksum(body, KIND, body.length, BODY_SEED), true);
  return body;
}

/** Back pointers from a record of a versioned stream to earlier records of the same key. */
export interface KeyLinks {
  readonly version: number;
  readonly previous: number;
  /** The skip pointer: the position of the key's last earlier record whose version is a multiple of `SKIP_INTERVAL`. */
  readonly leap: number;
}

/** A view of one frame at a time. */
export class Frame {
  readonly bytes: Uint8Array;
  readonly headBytes: number;
  /** The start of the current frame in `bytes`. */
  at = 0;
  readonly #view: DataView;

  constructor(bytes: Uint8Array, isVersioned: boolean) {
    this.bytes = bytes;
    this.headBytes = headBytes(isVersioned);
    this.#view = viewOf(bytes);
  }

  get end(): number {
    return this.at + this.headBytes + this.#view.getUint32(this.at + BODY_BYTES, true);
  }

  /** The record's size as counted towards retention limits (`recordBytes`). */
  get countedBytes(): number {
    return this.#view.getUint32(this.at + RECORD_BYTES, true);
  }

  get offset(): number {
    return this.#number(OFFSET);
  }

  get time(): number {
    return this.#number(TIME);
  }

  get links(): KeyLinks {
    return { version: this.#number(VERSION), previous: this.#number(PREVIOUS), leap: this.#number(SKIP_TO) };
  }

  get isErased(): boolean {
    return this.bytes[this.at + this.headBytes + KIND] === ERASED;
  }

  /** `undefined` for a plain or erased record. */
  get ciphertext(): Uint8Array | undefined {
    const body = this.at + this.headBytes;
    return this.bytes[body + KIND] === ENCRYPTED ? this.bytes.subarray(body + TEXT, this.end) : undefined;
  }

  /** A copy with another body, for a reader. Readers do not check the head, so its checksum stays as it is. */
  withBody(body: Uint8Array): Uint8Array {
    const copy = joinBytes([this.bytes.subarray(this.at, this.at + this.headBytes), body]);
    viewOf(copy).setUint32(BODY_BYTES, body.length, true);
    return copy;
  }

  #number(field: number): number {
    return this.#view.getFloat64(this.at + field, true);
  }

  /**
   * Whether the frame's head is complete and has a correct checksum.
   * @param seed - the checksum seed for the frame's position, so that the frame is invalid at any other position
   */
  hasValidHead(seed: number): boolean {
    const end = this.at + this.headBytes;
    return end <= this.bytes.length && hasValidChecksum(this.bytes, this.at, end, seed);
  }

  hasValidBody(): boolean {
    return this.end <= this.bytes.length && hasValidChecksum(this.bytes, this.at + this.headBytes, this.end, BODY_SEED);
  }

  write(
    encoded: Uint8Array,
    record: RecordOffsets,
    offset: number,
    time: number,
    links: KeyLinks | null,
    seed: number,
  ): void {
    const { at, bytes } = this;
    const view = this.#view;
    view.setUint32(at + BODY_BYTES, record.end - record.body, true);
    view.setUint32(at + RECORD_BYTES, record.countedBytes, true);
    view.setFloat64(at + OFFSET, offset, true);
    view.setFloat64(at + TIME, time, true);
    if (links !== null) {
      view.setFloat64(at + VERSION, links.version, true);
      view.setFloat64(at + PREVIOUS, links.previous, true);
      view.setFloat64(at + SKIP_TO, links.leap, true);
    }
    view.setUint32(at, checksum(bytes, at + 4, at + this.headBytes, seed), true);
    bytes.set(encoded.subarray(record.body, record.end), at + this.headBytes);
  }

  /** Returns the zeroed body that replaces the frame's body when the record is erased. */
  erasedBody(): Uint8Array {
    const body = new Uint8Array(this.end - this.at - this.headBytes);
    viewOf(body).setUint32(0, checksum(body, KIND, body.length, BODY_SEED), true);
    return body;
  }

  record(): StoredRecord {
    const body = this.at + this.headBytes;
    const text = decodeText(this.bytes, body + TEXT, this.end);
    if (text === undefined) throw new MalformedError(`the record at offset ${this.offset} is not UTF-8`);
    const key = text.indexOf('\0') + 1;
    const data = text.indexOf('\0', key) + 1;
    const headers = text.indexOf('\0', data) + 1;
    return {
      id: text.slice(0, key - 1),
      key: this.bytes[body + KIND] === KEYED ? text.slice(key, data - 1) : null,
      data: headers === 0 ? text.slice(data) : text.slice(data, headers - 1),
      headers: headers === 0 ? {} : headersOf(text.slice(headers).split('\0')),
      offset: this.offset,
      time: this.time,
      version: this.headBytes > VERSION ? this.#number(VERSION) : null,
    };
  }
}

function headersOf(texts: readonly string[]): Record<string, string> {
  return Object.fromEntries(texts.flatMap((name, index) => (index % 2 === 0 ? [[name, texts[index + 1] ?? '']] : [])));
}

/** Decodes frames that a member has verified, skipping erased records. */
export function decodeFrames(bytes: Uint8Array, isVersioned: boolean): StoredRecord[] {
  const records: StoredRecord[] = [];
  for (const frame = new Frame(bytes, isVersioned); frame.at < bytes.length; frame.at = frame.end)
    if (!frame.isErased) records.push(frame.record());
  return records;
}
