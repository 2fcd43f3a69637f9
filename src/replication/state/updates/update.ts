/**
 * The format of updates. In a log of updates, only the primary runs commands, and it replicates their changes and
 * results. In a log of calls, every member runs each command. An epoch is one member's period as the primary.
 */
import { joinBytes } from '../../../core/bytes.ts';
import { ByteReader, ByteWriter } from '../../../core/codec/bytes.ts';
import { messagePackCodec } from '../../../core/codec/messagepack.ts';
import { MalformedError, QuorateError } from '../../../core/errors.ts';
import { isRefused, type CallResult } from '../call-result.ts';
import { addChange, type ChangeList } from '../change-log.ts';
import type { Collection } from '../collections/collection.ts';
import { checkStateKey, type StateKey } from '../collections/keys.ts';
import { copyForStorage } from '../collections/stored-value.ts';
import type { Store } from '../store.ts';
import { readValue, writeValue } from '../values.ts';

/** The current position in a log of updates. Plain data. */
export interface UpdateChain {
  /** The index of the entry that started the current epoch; 0 before the first epoch. */
  epoch: number;
  /** How many parts of the current epoch were applied. */
  sequence: number;
  /** The version of the data; 0 while no program has used it. */
  version: number;
}

/** The changes and results of a batch of commands. */
export interface Update {
  /** The number of the last command. `commands` are numbered consecutively up to it. */
  readonly number: number;
  readonly time: number;
  /** The data version after this update. */
  readonly version: number;
  /** Stored format: whether the log switches back to calls after this update. No primary sets it. */
  readonly isLast: boolean;
  /** The session commands. The payload is stripped from commands that ran. */
  readonly commands: readonly Uint8Array[];
  /** The result of each command. */
  readonly results: readonly CallResult[];
  readonly changes: ChangeList;
}

/*
 * The first byte of an entry is its type; 1 and 2 are used by a log of calls. A primary starts its epoch with a lone
 * BEGIN. It then sends updates, split into parts that fit into a message: PART or LAST_PART, the epoch, a sequence
 * number, and bytes. A part takes effect only directly after its predecessor, so an update is always applied to the
 * state on which it was computed.
 *
 * An update holds its format, number, time, version, `isLast` flag and commands, and the name and kind of each changed
 * collection. The rest is results (0, command index, result) and changes (1-based collection index, key, value).
 */
const BEGIN = 3;
const PART = 4;
const LAST_PART = 5;
const FORMAT = 1;
const RESULT = 0;

/** The size limit of an update. Members buffer its parts in memory until the last part arrives. */
const MAX_UPDATE_BYTES = 256 * 1024 ** 2;

/** The entry that starts an epoch. */
export const EPOCH_START = /* @__PURE__ */ Uint8Array.of(BEGIN);

/** One part of an update. Each part is one log entry. */
export interface UpdatePart {
  readonly epoch: number;
  readonly sequence: number;
  readonly isLast: boolean;
  readonly bytes: Uint8Array;
}

export function isEpochStart(entry: Uint8Array): boolean {
  return entry[0] === BEGIN;
}

export function isPart(entry: Uint8Array): boolean {
  return entry[0] === PART || entry[0] === LAST_PART;
}

const headerWriter = /* @__PURE__ */ new ByteWriter();

export function encodePart({ epoch, sequence, isLast, bytes }: UpdatePart): Uint8Array {
  headerWriter.begin();
  headerWriter.byte(isLast ? LAST_PART : PART);
  headerWriter.count(epoch);
  headerWriter.count(sequence);
  return joinBytes([headerWriter.written(), bytes]);
}

/** Decodes a part. Its bytes are a view of the entry. @throws MalformedError */
export function decodePart(entry: Uint8Array): UpdatePart {
  const reader = new ByteReader(entry);
  const isLast = reader.byte() === LAST_PART;
  const [epoch, sequence] = [reader.count(), reader.count()];
  return { epoch, sequence, isLast, bytes: entry.subarray(entry.length - reader.left) };
}

/** Encodes an update one command at a time, so that an encoding error can be attributed to its command. */
export class UpdateWriter {
  readonly #body = new ByteWriter();
  readonly #collections = new Map<Collection, number>();

  /** How many bytes the results and changes take so far. */
  get length(): number {
    return this.#body.length;
  }

  /**
   * Adds the changes and the result of the store's last command.
   *
   * @throws NotEncodableError, or QuorateError with code `too-large`; nothing is added then
   */
  add(store: Store, position: number, result: CallResult, maxResultBytes = Infinity): void {
    const body = this.#body;
    const { length } = body;
    try {
      store.changes.visitLast(this.#addChange);
      if (result === undefined) return;
      body.count(RESULT);
      body.count(position);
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
    if (body.length <= MAX_UPDATE_BYTES) return;
    throw new QuorateError(
      'too-large',
      `the changes take more than ${MAX_UPDATE_BYTES} bytes; make them in several commands`,
    );
  };

  /** Returns the encoded update with the added results and changes, and resets the writer. */
  take(store: Store, { number, time, version, isLast, commands }: Update): Uint8Array {
    headerWriter.begin();
    headerWriter.byte(FORMAT);
    for (const count of [number, time, version, Number(isLast), commands.length]) headerWriter.count(count);
    for (const command of commands) headerWriter.piece(command);
    headerWriter.count(this.#collections.size);
    for (const collection of this.#collections.keys()) {
      const { name, kind } = store.nameOf(collection);
      headerWriter.ascii(name);
      headerWriter.ascii(kind);
    }
    const bytes = joinBytes([headerWriter.written(), this.#body.written()]);
    this.#body.begin();
    this.#collections.clear();
    return bytes;
  }
}

/** An error that is too large keeps its code and this much of its message. */
const TRUNCATED_LENGTH = 200;

/** Checks that a result is small enough for a session to cache. @throws QuorateError if it is too large */
function checkResultSize(result: CallResult, maxBytes: number): void {
  const { length } = messagePackCodec().encode(result);
  if (length <= maxBytes) return;
  const problem = `takes ${length} bytes, and ${maxBytes} are allowed`;
  if (isRefused(result)) {
    const { code, message } = result.error;
    throw new QuorateError(
      code.slice(0, TRUNCATED_LENGTH),
      `${message.slice(0, TRUNCATED_LENGTH)} (shortened: the error ${problem})`,
    );
  }
  throw new QuorateError(
    'too-large',
    `the result ${problem}, so the command changed nothing; return a key, and read the value with a query`,
  );
}

/**
 * Decodes another member's update against the store's collections, without applying it.
 *
 * @throws QuorateError with code `unknown-format` or `unknown-collection` for an update of a later version; with
 *   another code if it is malformed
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
    value === undefined ? value : copyForStorage(value),
  );
}
