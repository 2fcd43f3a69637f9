/** Keeps the open calls of an RPC server, with the inputs that their handlers hold, within a part of the heap. */
import { tryOrUndefined } from '../../core/callback-results.ts';
import { isPlain } from '../../core/is-plain.ts';
import { measureHeap } from '../../core/system.ts';
import { RequestError } from '../../host/requests/request.ts';
import { SMALL_BYTES } from './budget.ts';
import type { StreamKind } from './contract.ts';
import { BYTE_ARRAY_BYTES, ELEMENTS_BYTES, NEW_SHAPE_BYTES, OBJECT_BYTES } from './heap-quota.ts';

const MIB = 1024 ** 2;

/** The share of the heap for open calls. Decoding, responses and the application need the rest. */
const HEAP_SHARE = 1 / 2;

/** The assumed heap of a platform that does not report its own. */
const DEFAULT_HEAP_BYTES = 2048 * MIB;

/** The share of that memory which streams and large inputs may fill. The rest stays free for ordinary calls. */
const BULK_SHARE = 3 / 4;

/** An input up to this size is part of the estimate for its call, and is never refused. */
const FREE_INPUT_BYTES = 512;

/** The memory that a schema may need for each value of an invalid input: a few issues, each with a message and a path. */
const ISSUE_BYTES = 768;

/** Deeper inputs are refused, which also ends the walk of a circular value. */
const MAX_DEPTH = 1000;

/**
 * Counts the estimated memory of a server's open calls, on all protocols together. The free heap cannot serve as the
 * limit: its measure includes garbage, and omits the young generation.
 */
export class CallMemory {
  readonly #maxBytes = HEAP_SHARE * (tryOrUndefined(measureHeap)?.limit ?? DEFAULT_HEAP_BYTES);
  #bytes = 0;

  /** Returns the error for a call that needs `bytes` more, or `undefined` if they are free. */
  refusalOf(bytes: number, isBulk: boolean): RequestError | undefined {
    if (this.#bytes + bytes <= (isBulk ? BULK_SHARE : 1) * this.#maxBytes) return undefined;
    const problem = `the open calls of the server hold ${Math.ceil(this.#bytes / MIB)} MiB of its heap`;
    return new RequestError('overloaded', `${problem}; try again later, or raise --max-old-space-size`);
  }

  take(bytes: number): void {
    this.#bytes += bytes;
  }

  release(bytes: number): void {
    this.#bytes -= bytes;
  }

  /**
   * Reserves the memory of a decoded input or stream item, and returns the number of bytes to release.
   *
   * @param hasSchema - whether a schema will copy the input, or list its issues
   * @throws RequestError with code `too-large` or `overloaded`
   */
  reserveInput(input: unknown, hasSchema: boolean, stream: StreamKind): number {
    if (typeof input === 'string' ? 2 * input.length <= FREE_INPUT_BYTES : typeof input !== 'object') return 0;
    const size = new ValueSize(input);
    const bytes = size.contentBytes + (hasSchema ? 2 : 1) * size.structureBytes;
    if (bytes <= FREE_INPUT_BYTES) return 0;
    const issueBytes = hasSchema ? ISSUE_BYTES * size.values : 0;
    if (bytes > BULK_SHARE * this.#maxBytes || issueBytes > this.#maxBytes) {
      const remedy = 'send fewer values, or raise --max-old-space-size';
      throw new RequestError('too-large', `the values of the input do not fit into the server's heap; ${remedy}`);
    }
    // The issues are garbage once the schema has run, so they need space only for a moment.
    const refusal =
      this.refusalOf(bytes, stream !== 'none' || bytes > SMALL_BYTES) ??
      (issueBytes > MIB ? this.refusalOf(issueBytes, false) : undefined);
    if (refusal !== undefined) throw refusal;
    this.#bytes += bytes;
    return bytes;
  }
}

/** The memory of a property or an item, with a number or the header of a string. */
const SLOT_BYTES = 24;

/** Hidden classes are counted only after this many values. The first ones are likely shared with other calls. */
const MIN_SHAPE_VALUES = 64;

/** The estimated memory of a decoded value. */
class ValueSize {
  /** The memory of strings and bytes, which a copy shares. */
  contentBytes = 0;
  /** The memory of objects and arrays. */
  structureBytes = 0;
  values = 0;
  /** Recent property names, by a hash of the names before them. Objects with equal names share a hidden class. */
  #names: string[] | undefined;

  /** @throws RequestError with code `too-large` */
  constructor(value: unknown) {
    this.#add(value, 0);
  }

  #add(value: unknown, depth: number): void {
    this.values++;
    this.structureBytes += SLOT_BYTES;
    if (typeof value === 'string') this.contentBytes += 2 * value.length;
    else if (typeof value === 'object' && value !== null) this.#addObject(value, depth + 1);
  }

  #addObject(value: object, depth: number): void {
    if (depth > MAX_DEPTH) throw new RequestError('too-large', `the input is nested deeper than ${MAX_DEPTH} levels`);
    this.structureBytes += OBJECT_BYTES;
    if (Array.isArray(value)) for (const item of value) this.#add(item, depth);
    else if (ArrayBuffer.isView(value)) this.contentBytes += BYTE_ARRAY_BYTES + value.byteLength;
    else if (isPlain(value)) this.#addFields(value as Readonly<Record<string, unknown>>, depth);
  }

  #addFields(fields: Readonly<Record<string, unknown>>, depth: number): void {
    let shape = 0;
    for (const key in fields) {
      const first = key.charCodeAt(0);
      shape = Math.imul(shape + key.length + 131 * first, 0x9e3779b1);
      if (first >= 0x30 && first <= 0x39) this.structureBytes += ELEMENTS_BYTES;
      else if (this.values < MIN_SHAPE_VALUES) this.contentBytes += key.length;
      else if (this.#isNewShape(shape >>> 24, key)) this.contentBytes += NEW_SHAPE_BYTES + 2 * key.length;
      this.#add(fields[key], depth);
    }
  }

  #isNewShape(slot: number, key: string): boolean {
    const names = (this.#names ??= new Array<string>(256));
    if (names[slot] === key) return false;
    names[slot] = key;
    return true;
  }
}
