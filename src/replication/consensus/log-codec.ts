import { ByteReader, ByteWriter } from '../../base/codec/bytes.js';
import { messagePackCodec } from '../../base/codec/messagepack.js';
import { copyBytes } from '../../base/core/bytes.js';
import type { Codec } from '../../base/core/codec.js';
import { MalformedError } from '../../base/core/errors.js';

const FIRST_OF_MESSAGE_PACK = 0x80;

const general = /* @__PURE__ */ messagePackCodec();
const NO_BYTES = /* @__PURE__ */ new Uint8Array(0);

/**
 * The codec of a protocol whose messages with entries have a form of their own. All others are MessagePack, whose maps begin with a
 * byte from 0x80 on.
 */
export class LogCodec<Message> implements Codec {
  /** Any general codec holds these messages too, so a transport that does without this one need not warn. */
  readonly onlySavesTime = true;
  readonly #writer = new ByteWriter();
  readonly #write: (writer: ByteWriter, message: Message) => boolean;
  readonly #read: (reader: ByteReader, kind: number) => unknown;

  /**
   * @param write - returns false for a message that has no form of its own
   * @param read - what should be a message that begins with this byte, which a parser is still to check
   */
  constructor(
    write: (writer: ByteWriter, message: Message) => boolean,
    read: (reader: ByteReader, kind: number) => unknown,
  ) {
    this.#write = write;
    this.#read = read;
  }

  encode(message: unknown): Uint8Array {
    return copyBytes(this.encodeShared(message));
  }

  encodeShared(message: unknown): Uint8Array {
    this.#writer.begin();
    if (typeof message === 'object' && message !== null && this.#write(this.#writer, message as Message)) {
      return this.#writer.written();
    }
    return general.encodeShared?.(message) ?? general.encode(message);
  }

  decode(bytes: Uint8Array): unknown {
    if ((bytes[0] ?? 0) >= FIRST_OF_MESSAGE_PACK) return general.decode(bytes);
    const reader = new ByteReader(bytes);
    return this.#read(reader, reader.byte());
  }
}

const COMMAND = 1;
const NOOP = 2;
const MEMBERS = 3;

interface AnyEntry {
  readonly type: string;
  readonly data: unknown;
}

/** The byte for a kind of entry, below 8: a command, nothing, or who the members are. */
export function kindOfEntry({ type }: AnyEntry): number {
  if (type === 'command') return COMMAND;
  return type === 'noop' ? NOOP : MEMBERS;
}

/** The type of an entry by its byte. The protocol says how it calls one that says who the members are. */
export function typeOfEntry<Members extends string>(kind: number, members: Members): 'command' | 'noop' | Members {
  if (kind === COMMAND) return 'command';
  return kind === NOOP ? 'noop' : members;
}

/** The data of an entry as bytes; those of a command are the same ones. */
export function encodeEntryData({ type, data }: AnyEntry): Uint8Array {
  if (type === 'command') return data as Uint8Array;
  return type === 'noop' ? NO_BYTES : general.encode(data);
}

/**
 * What should be the data of an entry of this kind, which a parser is still to check; that of a command aliases the bytes.
 *
 * @throws MalformedError when there is no such kind, or when one that says nothing has data
 */
export function decodeEntryData(kind: number, bytes: Uint8Array): unknown {
  if (kind === COMMAND) return bytes;
  if (kind === MEMBERS) return general.decode(bytes);
  if (kind !== NOOP) throw new MalformedError(`an entry has the unknown kind ${kind}`);
  if (bytes.length > 0) throw new MalformedError('a no-op entry must not have data');
  return null;
}
