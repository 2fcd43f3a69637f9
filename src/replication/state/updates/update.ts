import { ByteReader, ByteWriter } from '../../../base/codec/bytes.js';
import { messagePackCodec } from '../../../base/codec/messagepack.js';
import { joinBytes } from '../../../base/core/bytes.js';
import { MalformedError, QuorateError } from '../../../base/core/errors.js';
import { isRefused, type CallResult } from '../call-result.js';
import { addChange, type Notes } from '../change-log.js';
import type { Collection } from '../collections/collection.js';
import { keptValue } from '../collections/kept-value.js';
import { checkStateKey, type StateKey } from '../collections/keys.js';
import type { Store } from '../store.js';
import { readValue, writeValue } from '../values.js';

/** Where a log of updates stands. Plain data. */
export interface Chain {
  /** The index of the entry with which the last primary began; 0 before the first. */
  epoch: number;
  /** How many of its parts were applied. */
  sequence: number;
  /** The version of the data; 0 while no program has used it. */
  version: number;
  /** Where the log changed over from calls, and a checksum of this member's data there; `null` while that is not known. */
  origin: string | null;
}

/** What some commands did. */
export interface Update {
  /** The number of the last command. Those of `commands` end with it. */
  readonly number: number;
  readonly time: number;
  /** The version of the data after it. */
  readonly version: number;
  /** Whether the log holds calls again after it. */
  readonly isLast: boolean;
  /** Commands of sessions. Those that ran lack their call. */
  readonly commands: readonly Uint8Array[];
  /** What each of them returned or threw. */
  readonly results: readonly CallResult[];
  readonly changes: Notes;
}

/*
 * The first byte of an entry stands where a call has the format of its stamp. A primary begins with BEGIN alone. Then it sends updates, each
 * cut into parts that fit into a message: PART or LAST_PART, its epoch, a sequence number, and bytes. A part counts only right behind the one
 * with the number before, so an update is never applied to another state than it was made on.
 *
 * An update: its format; number, time and version; whether it is the last; its commands; the name and kind of each collection that it
 * changes; then to its end results (0, the place of the command, the result) and changes (the collection from 1, key, value).
 */
const BEGIN = 3;
const PART = 4;
const LAST_PART = 5;
const FORMAT = 1;
const RESULT = 0;

/** Members keep the parts of an update in memory until the last one is there. */
const MOST_UPDATE_BYTES = 256 * 1024 ** 2;

/** The entry with which a primary begins. */
export const BEGINNING = /* @__PURE__ */ Uint8Array.of(BEGIN);

/** One part of an update. Each part is one log entry. */
export interface Part {
  readonly epoch: number;
  readonly sequence: number;
  readonly isLast: boolean;
  readonly bytes: Uint8Array;
}

export function isBeginning(entry: Uint8Array): boolean {
  return entry[0] === BEGIN;
}

export function isPart(entry: Uint8Array): boolean {
  return entry[0] === PART || entry[0] === LAST_PART;
}

const head = /* @__PURE__ */ new ByteWriter();

export function encodePart({ epoch, sequence, isLast, bytes }: Part): Uint8Array {
  head.begin();
  head.byte(isLast ? LAST_PART : PART);
  head.count(epoch);
  head.count(sequence);
  return joinBytes([head.written(), bytes]);
}

/** A part, whose bytes alias the entry. @throws MalformedError */
export function decodePart(entry: Uint8Array): Part {
  const reader = new ByteReader(entry);
  const isLast = reader.byte() === LAST_PART;
  const [epoch, sequence] = [reader.count(), reader.count()];
  return { epoch, sequence, isLast, bytes: entry.subarray(entry.length - reader.left) };
}

/** Encodes updates while their commands run, so that the command which did something wrong is known. */
export class UpdateWriter {
  readonly #body = new ByteWriter();
  readonly #collections = new Map<Collection, number>();

  /** How many bytes the results and changes take so far. */
  get length(): number {
    return this.#body.length;
  }

  /**
   * Adds what the last command of a store has changed, and its result.
   *
   * @throws NotEncodableError, and QuorateError with code `too-large`: then nothing was added
   */
  add(store: Store, place: number, result: CallResult, maxResultBytes = Infinity): void {
    const body = this.#body;
    const { length } = body;
    try {
      store.changes.visitLast(this.#addChange);
      if (result === undefined) return;
      body.count(RESULT);
      body.count(place);
      const start = body.length;
      writeValue(body, result);
      if (body.length - start > maxResultBytes) checkResultSize(result, maxResultBytes);
    } catch (error) {
      body.truncate(length);
      throw error;
    }
  }

  readonly #addChange = (collection: Collection, key: unknown, value: unknown): void => {
    const body = this.#body;
    const collections = this.#collections;
    if (!collections.has(collection)) collections.set(collection, collections.size + 1);
    body.count(collections.get(collection)!);
    writeValue(body, key);
    writeValue(body, value);
    if (body.length <= MOST_UPDATE_BYTES) return;
    throw new QuorateError(
      'too-large',
      `the changes take more than ${MOST_UPDATE_BYTES} bytes; make them in several commands`,
    );
  };

  /** The bytes of an update, whose results and changes were added. The next one begins. */
  take(store: Store, { number, time, version, isLast, commands }: Update): Uint8Array {
    head.begin();
    head.byte(FORMAT);
    for (const count of [number, time, version, Number(isLast), commands.length]) head.count(count);
    for (const command of commands) head.piece(command);
    head.count(this.#collections.size);
    for (const collection of this.#collections.keys()) {
      const { name, kind } = store.nameOf(collection);
      head.ascii(name);
      head.ascii(kind);
    }
    const bytes = joinBytes([head.written(), this.#body.written()]);
    this.#body.begin();
    this.#collections.clear();
    return bytes;
  }
}

/** An error that is too large keeps its code and this much of its message. */
const KEPT_CHARACTERS = 200;

/** Measures a result as sessions do. @throws QuorateError if they would not keep it */
function checkResultSize(result: CallResult, maxBytes: number): void {
  const { length } = messagePackCodec().encode(result);
  if (length <= maxBytes) return;
  const found = `takes ${length} bytes, and ${maxBytes} are allowed`;
  if (isRefused(result)) {
    const { code, message } = result.error;
    throw new QuorateError(
      code.slice(0, KEPT_CHARACTERS),
      `${message.slice(0, KEPT_CHARACTERS)} (shortened: the error ${found})`,
    );
  }
  throw new QuorateError(
    'too-large',
    `the result ${found}, so the command changed nothing; return a key, and read the value with a query`,
  );
}

/**
 * The update in bytes from another member, with the collections of a store. Changes nothing.
 *
 * @throws QuorateError with code `unknown-format` or `unknown-collection` for that of a later version; any other for what is none
 */
export function decodeUpdate(bytes: Uint8Array, store: Store): Update {
  const reader = new ByteReader(bytes);
  const format = reader.byte();
  if (format !== FORMAT) {
    const remedy = 'install the version of quorate that the other members have';
    throw new QuorateError(
      'unknown-format',
      `an update has format ${format}, and this version reads ${FORMAT}; ${remedy}`,
    );
  }
  const [number, time, version, isLast] = [reader.count(), reader.count(), reader.count(), reader.count() === 1];
  const commands: Uint8Array[] = [];
  for (let left = reader.count(); left > 0; left--) commands.push(reader.piece());
  const collections: Collection[] = [];
  for (let left = reader.count(); left > 0; left--) collections.push(store.collection(reader.ascii(), reader.ascii()));
  const results = new Array<CallResult>(commands.length);
  const changes: unknown[] = [];
  while (reader.left > 0) {
    const tag = reader.count();
    if (tag === RESULT) results[reader.count()] = Object(readValue(reader)) as CallResult;
    else readChange(reader, collections[tag - 1], changes);
  }
  return { number, time, version, isLast, commands, results, changes };
}

function readChange(reader: ByteReader, collection: Collection | undefined, changes: unknown[]): void {
  if (collection === undefined) throw new MalformedError('an update changes a collection that it does not name');
  const [key, value] = [readValue(reader) as StateKey | undefined, readValue(reader)];
  addChange(
    changes,
    collection,
    key === undefined ? key : checkStateKey(key),
    value === undefined ? value : keptValue(value),
  );
}
