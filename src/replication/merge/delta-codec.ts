import { decodeContext, encodeContext, hasDot, type CausalContext } from '../../clock/context.ts';
import { checkBytes, copyBytes } from '../../core/bytes.ts';
import { ByteReader, ByteWriter } from '../../core/codec/bytes.ts';
import { MalformedError } from '../../core/errors.ts';
import { type Key } from '../../core/key.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Delta, DeltaEntry } from './store.ts';

/*
 * The binary format of CRDT deltas and full states. Every write is an event, identified by the replica that made it
 * (`actor`) and a sequence number (`count`). Equal deltas have equal bytes.
 *
 * A delta has this version byte, the causal context, then a section per actor in id order. A section has the actor's
 * id, its entry count, and its entries by ascending event number. An entry has the difference from the previous number,
 * the length of the prefix shared with the previous path, the remaining keys, and the value.
 */
const VERSION = 1;

/**
 * The maximum number of keys in a path, including the top-level field and any set element. Paths are prefix-compressed,
 * so without a limit a small message could decode into a huge amount of memory.
 */
export const MAX_DEPTH = 16;

/** The type tags of a path's keys: a short Latin-1 string, any string, a non-negative integer, any number. */
const KEY_SHORT_TEXT = 1;
const KEY_TEXT = 2;
const KEY_UINT = 3;
const KEY_NUMBER = 4;

const writer = /* @__PURE__ */ new ByteWriter();

/**
 * Encodes a delta whose entries are sorted.
 *
 * @param marker - an optional tag for a journal record. It is encoded as an extra actor without entries, which decoders
 *   skip
 */
export function encodeDelta({ context, entries }: Delta, marker?: string): Uint8Array {
  writer.begin();
  writer.byte(VERSION);
  writer.block(encodeContext(context));
  if (marker !== undefined) {
    writer.ascii(marker);
    writer.count(0);
  }
  for (let i = 0; i < entries.length;) {
    const { actor } = entries[i]!;
    let end = i;
    while (end < entries.length && entries[end]!.actor === actor) end++;
    writer.ascii(actor);
    writer.count(end - i);
    let previous: Pick<DeltaEntry, 'count' | 'path'> = { count: 0, path: [] };
    for (; i < end; i++) {
      writeEntry(entries[i]!, previous);
      previous = entries[i]!;
    }
  }
  return copyBytes(writer.written());
}

function writeEntry({ count, path, value }: DeltaEntry, previous: Pick<DeltaEntry, 'count' | 'path'>): void {
  let sharedKeys = 0;
  while (sharedKeys < path.length && path[sharedKeys] === previous.path[sharedKeys]) sharedKeys++;
  writer.count(count - previous.count);
  writer.count(sharedKeys);
  writer.count(path.length - sharedKeys);
  for (let i = sharedKeys; i < path.length; i++) writeKey(path[i]!);
  writer.piece(value);
}

function writeKey(key: Key): void {
  if (typeof key === 'string') {
    const isShort = key.length < 256 && isLatin(key);
    writer.byte(isShort ? KEY_SHORT_TEXT : KEY_TEXT);
    if (isShort) writer.ascii(key);
    else writer.text(key.toWellFormed());
  } else if (Number.isSafeInteger(key) && key >= 0) {
    writer.byte(KEY_UINT);
    writer.count(key);
  } else {
    writer.byte(KEY_NUMBER);
    writer.number(key);
  }
}

function isLatin(text: string): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 0xff) return false;
  return true;
}

/**
 * Decodes untrusted bytes. Memory use is proportional to their length.
 *
 * @throws MalformedError if they are not a delta, or were written by a later version
 */
export function decodeDelta(bytes: Uint8Array): Delta {
  const reader = new ByteReader(checkBytes('bytes', bytes));
  const version = reader.byte();
  if (version !== VERSION) {
    throw new MalformedError(
      `the merged state has format version ${version}, but this program reads ${VERSION}; upgrade quorate`,
    );
  }
  const context = decodeContext(reader.block());
  const entries: DeltaEntry[] = [];
  for (let previousActor = ''; reader.left > 0;) {
    const actor = reader.ascii();
    if (actor <= previousActor) throw malformedError();
    previousActor = actor;
    readEntries(reader, actor, context, entries);
  }
  return { context, entries };
}

function readEntries(reader: ByteReader, actor: NodeId, context: CausalContext, entries: DeltaEntry[]): void {
  let [count, path]: [number, readonly Key[]] = [0, []];
  for (let left = reader.count(); left > 0; left--) {
    const distance = reader.count();
    count += distance;
    if (distance === 0 || !hasDot(context, actor, count)) throw malformedError();
    const sharedKeys = reader.count();
    const newKeys = reader.count();
    if (sharedKeys > path.length || sharedKeys + newKeys > MAX_DEPTH) throw malformedError();
    const keys = path.slice(0, sharedKeys);
    for (let i = 0; i < newKeys; i++) keys.push(readKey(reader));
    path = keys;
    entries.push({ actor, count, path, value: readBytes(reader) });
  }
}

function readKey(reader: ByteReader): Key {
  const kind = reader.byte();
  if (kind === KEY_SHORT_TEXT) return reader.ascii();
  if (kind === KEY_TEXT) return reader.text().toWellFormed();
  if (kind === KEY_UINT) return reader.count();
  const number = kind === KEY_NUMBER ? reader.number() : NaN;
  if (!Number.isFinite(number) || Object.is(number, -0)) throw malformedError();
  return number;
}

const NO_BYTES = new Uint8Array(0);

/**
 * Reads a length-prefixed value and copies it. A view would keep the whole message in memory for as long as the entry
 * lives.
 */
function readBytes(reader: ByteReader): Uint8Array {
  const bytes = reader.piece();
  return bytes.length === 0 ? NO_BYTES : copyBytes(bytes);
}

function malformedError(): MalformedError {
  return new MalformedError(
    'these bytes are not a merged state or a delta; pass the result of encode() or takeDelta()',
  );
}
