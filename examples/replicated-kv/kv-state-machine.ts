import { messagePackCodec } from 'quorate/codec';
import type { CommittedCommand, StateMachine } from 'quorate/host';

/** Any JSON value. */
export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

/** A key and its value. */
export type Entry = readonly [key: string, value: Json];

/** The result of a command: `null` on success, otherwise the reason for rejecting it. */
export type PutResult = { readonly problem: string } | null;

/** A page of entries, and the offset of the next page (`null` after the last page). */
export interface Page {
  readonly entries: readonly Entry[];
  readonly next: number | null;
}

/** The number of entries per snapshot chunk. */
const SNAPSHOT_ENTRIES = 1000;

const codec = messagePackCodec();

/** Encodes a put command for the log. */
export function encodePut(key: string, value: Json): Uint8Array {
  return codec.encode([key, value]);
}

/**
 * A map that is the same on every server, because each applies the same commands in the same order and nothing else
 * changes it. Keys are never removed, so insertion order gives each entry a stable index.
 */
export class KvStateMachine implements StateMachine<PutResult> {
  /** `snapshot` copies the entries, so the node can keep applying while it reads them. */
  readonly snapshotIsFrozen = true;
  #values = new Map<string, Json>();
  #keys: string[] = [];

  /** How many keys there are. */
  get size(): number {
    return this.#keys.length;
  }

  /** The value of a key; `undefined` when it has none. */
  get(key: string): Json | undefined {
    return this.#values.get(key);
  }

  /** Returns the entries from index `from` that fit into `maxBytes`, and at least one if any remain. */
  page(from: number, maxBytes: number): Page {
    const entries: Entry[] = [];
    let bytes = 0;
    let index = from;
    for (; index < this.#keys.length; index++) {
      const entry = this.#entryAt(index);
      bytes += codec.encode(entry).length;
      if (bytes > maxBytes && entries.length > 0) break;
      entries.push(entry);
    }
    return { entries, next: index < this.#keys.length ? index : null };
  }

  /** Applies committed commands. A malformed command gets an error result, because throwing would stop the node. */
  apply(commands: readonly CommittedCommand[]): PutResult[] {
    return commands.map(({ data }) => {
      const command = codec.decode(data);
      if (!isEntry(command)) return { problem: 'the command is no key with a value' };
      this.#put(command);
      return null;
    });
  }

  /** Copies the entries now, and encodes them lazily. */
  snapshot(): Iterable<Uint8Array> {
    const entries = Array.from(this.#keys, (_, index) => this.#entryAt(index));
    return encodeEntries(entries);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#values = new Map();
    this.#keys = [];
    for await (const entries of decodeEntries(chunks)) {
      for (const entry of entries) this.#put(entry);
    }
  }

  #entryAt(index: number): Entry {
    const key = this.#keys[index]!;
    return [key, this.#values.get(key)!];
  }

  #put([key, value]: Entry): void {
    if (!this.#values.has(key)) this.#keys.push(key);
    this.#values.set(key, value);
  }
}

/** Each snapshot chunk is a four-byte length followed by the encoded entries. */
function* encodeEntries(entries: readonly Entry[]): Iterable<Uint8Array> {
  for (let from = 0; from < entries.length; from += SNAPSHOT_ENTRIES) {
    const body = codec.encode(entries.slice(from, from + SNAPSHOT_ENTRIES));
    const chunk = new Uint8Array(4 + body.length);
    new DataView(chunk.buffer).setUint32(0, body.length);
    chunk.set(body, 4);
    yield chunk;
  }
}

/** The inverse of `encodeEntries`. The input may be split anywhere, so incomplete data is buffered. */
async function* decodeEntries(chunks: AsyncIterable<Uint8Array>): AsyncIterable<readonly Entry[]> {
  let rest: Buffer = Buffer.alloc(0);
  for await (const chunk of chunks) {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 4 && rest.length >= 4 + rest.readUInt32BE(0)) {
      const end = 4 + rest.readUInt32BE(0);
      yield codec.decode(rest.subarray(4, end)) as readonly Entry[];
      rest = rest.subarray(end);
    }
  }
  if (rest.length > 0) throw new Error('the snapshot ends in the middle of a piece');
}

function isEntry(value: unknown): value is Entry {
  return Array.isArray(value) && value.length === 2 && typeof value[0] === 'string';
}
