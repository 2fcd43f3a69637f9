/**
 * The binary format shared by version vectors and causal contexts: a version byte, followed by node ids and
 * variable-length integers (counts).
 */
import { checkBytes } from '../core/bytes.ts';
import { MAX_COUNT_BYTES, readCount, writeCount, type Cursor } from '../core/counts.ts';
import { InvalidOptionError, MalformedError } from '../core/errors.ts';
import { checkNodeId, isNodeId, type NodeId } from '../core/node-id.ts';
import { isCount } from '../core/parsing.ts';

/** The format version, written as the first byte. */
const FORMAT = 1;

/**
 * Serializes the node ids and event counts of a version vector or causal context. Throws InvalidOptionError for values
 * that a {@link CountReader} would reject.
 */
export class CountWriter {
  #bytes = new Uint8Array(64);
  #used = 1;

  constructor() {
    this.#bytes[0] = FORMAT;
  }

  count(value: number): void {
    if (!isCount(value)) throw new InvalidOptionError('a count of events', value, 'a whole number, 0 or more');
    this.#reserve(MAX_COUNT_BYTES);
    this.#used = writeCount(this.#bytes, this.#used, value);
  }

  /** Writes a node id with a one-byte length prefix. */
  node(id: NodeId): void {
    this.#reserve(1 + checkNodeId('node', id).length);
    this.#bytes[this.#used++] = id.length;
    for (let i = 0; i < id.length; i++) this.#bytes[this.#used++] = id.charCodeAt(i);
  }

  /** Returns a copy of the written bytes. */
  finish(): Uint8Array {
    return this.#bytes.slice(0, this.#used);
  }

  #reserve(length: number): void {
    if (this.#used + length <= this.#bytes.length) return;
    const bytes = new Uint8Array(2 * this.#bytes.length + length);
    bytes.set(this.#bytes);
    this.#bytes = bytes;
  }
}

/** Decodes the output of a {@link CountWriter}. All methods throw MalformedError for invalid input. */
export class CountReader {
  readonly #bytes: Uint8Array;
  readonly #cursor: Cursor = { at: 1 };
  readonly #description: string;
  #lastNode = '';

  /**
   * Starts reading, and checks the format version in the first byte.
   *
   * @param description - names the expected content in error messages, such as "a version vector"
   */
  constructor(bytes: Uint8Array, description: string) {
    this.#bytes = checkBytes('bytes', bytes);
    this.#description = description;
    if (bytes[0] !== FORMAT)
      throw new MalformedError(`these bytes are not ${description}, or a newer version wrote them`);
  }

  /** Reads a count, which must be at least `min`. */
  count(min = 0): number {
    const count = readCount(this.#bytes, this.#cursor);
    return count >= min ? count : this.#fail();
  }

  /** Reads a node id. Ids must be in strictly ascending order. */
  node(): NodeId {
    const length = this.#bytes[this.#cursor.at++] ?? 0;
    const end = this.#cursor.at + length;
    let id = '';
    if (end > this.#bytes.length) this.#fail();
    while (this.#cursor.at < end) id += String.fromCharCode(this.#bytes[this.#cursor.at++]!);
    if (!isNodeId(id) || id <= this.#lastNode) this.#fail();
    this.#lastNode = id;
    return id;
  }

  /** Throws if unread bytes remain. */
  end(): void {
    this.check(this.#cursor.at === this.#bytes.length);
  }

  /** Rejects the input as malformed unless `isValid` is true. */
  check(isValid: boolean): void {
    if (!isValid) this.#fail();
  }

  #fail(): never {
    throw new MalformedError(`these bytes are not ${this.#description}`);
  }
}
