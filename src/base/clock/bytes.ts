import { checkBytes } from '../core/bytes.js';
import { MAX_COUNT_BYTES, readCount, writeCount, type Cursor } from '../core/counts.js';
import { InvalidOptionError, MalformedError } from '../core/errors.js';
import { checkNodeId, isNodeId, type NodeId } from '../core/node-id.js';
import { isCount } from '../core/parsing.js';

/** The first byte. Later versions write another one when they change the form. */
const FORMAT = 1;

/** Puts ids of nodes and counts together. Throws InvalidOptionError for what a {@link CountReader} would refuse. */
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

  /** An id, whose length takes a byte. */
  node(id: NodeId): void {
    this.#reserve(1 + checkNodeId('node', id).length);
    this.#bytes[this.#used++] = id.length;
    for (let i = 0; i < id.length; i++) this.#bytes[this.#used++] = id.charCodeAt(i);
  }

  /** All that was written, in memory of its own. */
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

/** Reads what a {@link CountWriter} wrote. All methods throw MalformedError for anything else. */
export class CountReader {
  readonly #bytes: Uint8Array;
  readonly #cursor: Cursor = { at: 1 };
  readonly #what: string;
  #lastNode = '';

  /** @param what - what the bytes should be, for the error */
  constructor(bytes: Uint8Array, what: string) {
    this.#bytes = checkBytes('bytes', bytes);
    this.#what = what;
    if (bytes[0] !== FORMAT) throw new MalformedError(`these bytes are not ${what}, or a newer version wrote them`);
  }

  /** @param min - the smallest that is allowed */
  count(min = 0): number {
    const count = readCount(this.#bytes, this.#cursor);
    return count >= min ? count : this.#fail();
  }

  /** The next id. Ids come in ascending order, each once. */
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

  /** Nothing may follow. */
  end(): void {
    this.check(this.#cursor.at === this.#bytes.length);
  }

  /** What must hold of what was read. */
  check(holds: boolean): void {
    if (!holds) this.#fail();
  }

  #fail(): never {
    throw new MalformedError(`these bytes are not ${this.#what}`);
  }
}
