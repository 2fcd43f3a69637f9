import { allocateBytes } from 'quorate/core';
import type { CommittedCommand, StateMachine } from 'quorate/host';

/** The number of commands per snapshot chunk. */
const PUTS_PER_CHUNK = 1000;

/** Encodes a put as a two-byte key length, the ASCII key and the value. */
export function put(key: string, value: Uint8Array): Uint8Array {
  const bytes = allocateBytes(2 + key.length + value.length);
  bytes[0] = key.length >> 8;
  bytes[1] = key.length;
  for (let i = 0; i < key.length; i++) bytes[2 + i] = key.charCodeAt(i);
  bytes.set(value, 2 + key.length);
  return bytes;
}

/** Stores the latest put for each key. A snapshot lists these puts, each with a four-byte length prefix. */
export class PutMachine implements StateMachine<null> {
  /** `snapshot` copies the entries, so the node can keep applying while it reads them. */
  readonly snapshotIsFrozen = true;
  readonly #puts = new Map<string, Uint8Array>();
  readonly #decoder = new TextDecoder();

  apply(commands: readonly CommittedCommand[]): null[] {
    return commands.map(({ data }) => {
      this.#put(data);
      return null;
    });
  }

  snapshot(): Iterable<Uint8Array> {
    return encodeChunks([...this.#puts.values()]);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const all: Uint8Array[] = [];
    for await (const chunk of chunks) all.push(chunk.slice());
    const bytes = Buffer.concat(all);
    this.#puts.clear();
    for (let offset = 0; offset < bytes.length;) {
      const end = offset + 4 + bytes.readUInt32BE(offset);
      this.#put(bytes.subarray(offset + 4, end));
      offset = end;
    }
  }

  #put(data: Uint8Array): void {
    const keyEnd = 2 + data[0]! * 256 + data[1]!;
    this.#puts.set(this.#decoder.decode(data.subarray(2, keyEnd)), data);
  }
}

function* encodeChunks(puts: readonly Uint8Array[]): Iterable<Uint8Array> {
  for (let i = 0; i < puts.length; i += PUTS_PER_CHUNK) {
    const batch = puts.slice(i, i + PUTS_PER_CHUNK);
    const chunk = Buffer.allocUnsafe(batch.reduce((sum, data) => sum + 4 + data.length, 0));
    let offset = 0;
    for (const data of batch) {
      chunk.set(data, chunk.writeUInt32BE(data.length, offset));
      offset += 4 + data.length;
    }
    yield chunk;
  }
}
