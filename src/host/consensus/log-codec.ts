/**
 * The parts of the wire format that all consensus protocols share: the choice between binary and MessagePack, the
 * cluster id prefix, and the encoding of entries.
 */
import { copyBytes } from '../../core/bytes.ts';
import type { Codec } from '../../core/codec.ts';
import { ByteReader, ByteWriter } from '../../core/codec/bytes.ts';
import { messagePackCodec } from '../../core/codec/messagepack.ts';
import { MalformedError } from '../../core/errors.ts';
import type { Stamped } from '../log/cluster-gate.ts';

const MIN_MSGPACK_BYTE = 0x80;
/** Marks a binary message that is prefixed with the sender's cluster id (a float64). */
const WITH_CLUSTER_ID = 0x7f;

const fallbackCodec = /* @__PURE__ */ messagePackCodec();
const NO_BYTES = /* @__PURE__ */ new Uint8Array(0);

/**
 * The codec of a protocol that has its own binary format for replication messages. All other messages are MessagePack
 * maps, whose first byte is 0x80 or higher.
 */
export class LogCodec<Message> implements Codec {
  /**
   * Marks this codec as only an optimization. A general codec can encode the same messages, so a transport that ignores
   * this codec need not warn.
   */
  readonly onlySavesTime = true;
  readonly #writer = new ByteWriter();
  readonly #write: (writer: ByteWriter, message: Message) => boolean;
  readonly #read: (reader: ByteReader, kind: number) => unknown;

  /**
   * @param write - encodes a message; returns false if the message has no binary format of its own
   * @param read - decodes a message whose first byte is `kind`; a parser must still validate the result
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
    if (typeof message === 'object' && message !== null && this.#writeBinary(message)) {
      return this.#writer.written();
    }
    return fallbackCodec.encodeShared?.(message) ?? fallbackCodec.encode(message);
  }

  /** Writes a message in the binary format, or returns false to fall back to MessagePack. */
  #writeBinary(message: Stamped): boolean {
    const { $clusterId } = message;
    if ($clusterId !== undefined) {
      this.#writer.byte(WITH_CLUSTER_ID);
      this.#writer.number($clusterId);
    }
    return this.#write(this.#writer, message as Message);
  }

  decode(bytes: Uint8Array): unknown {
    if ((bytes[0] ?? 0) >= MIN_MSGPACK_BYTE) return fallbackCodec.decode(bytes);
    const reader = new ByteReader(bytes);
    const kind = reader.byte();
    if (kind !== WITH_CLUSTER_ID) return this.#read(reader, kind);
    const $clusterId = reader.number();
    const message = this.#read(reader, reader.byte()) as { $clusterId?: number };
    message.$clusterId = $clusterId;
    return message;
  }
}

const COMMAND = 1;
const NOOP = 2;
const MEMBERS = 3;

interface AnyEntry {
  readonly type: string;
  readonly data: unknown;
}

/** The code of an entry's kind: command, no-op or membership. Always below 8. */
export function kindOfEntry({ type }: AnyEntry): number {
  if (type === 'command') return COMMAND;
  return type === 'noop' ? NOOP : MEMBERS;
}

/** The entry type for a kind code. `members` is the protocol's name for membership entries. */
export function typeOfEntry<Members extends string>(kind: number, members: Members): 'command' | 'noop' | Members {
  if (kind === COMMAND) return 'command';
  return kind === NOOP ? 'noop' : members;
}

/** Encodes the data of an entry. A command's bytes are returned without a copy. */
export function encodeEntryData({ type, data }: AnyEntry): Uint8Array {
  if (type === 'command') return data as Uint8Array;
  return type === 'noop' ? NO_BYTES : fallbackCodec.encode(data);
}

/**
 * Decodes the data of an entry; a parser must still validate the result. A command's data aliases `bytes`.
 *
 * @throws MalformedError if the kind is unknown, or a no-op entry has data
 */
export function decodeEntryData(kind: number, bytes: Uint8Array): unknown {
  if (kind === COMMAND) return bytes;
  if (kind === MEMBERS) return fallbackCodec.decode(bytes);
  if (kind !== NOOP) throw new MalformedError(`an entry has the unknown kind ${kind}`);
  if (bytes.length > 0) throw new MalformedError('a no-op entry must not have data');
  return null;
}
