/**
 * A stored snapshot is a length-prefixed header, followed by the state machine's data. This file writes and reads that
 * format, and recovers a log from its snapshot and records at startup.
 */
import { joinBytes } from '../../core/bytes.ts';
import { messagePackCodec } from '../../core/codec/messagepack.ts';
import { MalformedError } from '../../core/errors.ts';
import type { Journal, JournalRecord } from '../../core/journal.ts';
import { encodeBlock } from '../driver/blocks.ts';
import { replayGroup } from '../driver/replay-group.ts';
import { restoreFrom } from './snapshot-contract.ts';
import type { StateMachine } from './state-machine.ts';

/** The largest accepted header of a snapshot, in bytes. */
const MAX_HEADER_BYTES = 1024 * 1024;

const LENGTH_BYTES = 4;

/** Encodes the start of a stored snapshot: the length of the header in four bytes, then the header. */
export function encodeHeader(header: Uint8Array): Uint8Array {
  return encodeBlock(header);
}

/**
 * The header at the beginning of a snapshot; `undefined` while it is incomplete.
 *
 * @throws MalformedError when the stated length of the header exceeds `MAX_HEADER_BYTES`
 */
function headerOf(bytes: Uint8Array): Uint8Array | undefined {
  if (bytes.length < LENGTH_BYTES) return undefined;
  const length = new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getUint32(0);
  if (length > MAX_HEADER_BYTES) throw new MalformedError(`the snapshot's header claims ${length} bytes`);
  return bytes.length < LENGTH_BYTES + length ? undefined : bytes.subarray(LENGTH_BYTES, LENGTH_BYTES + length);
}

/**
 * Splits a snapshot into its header and the data of the state machine.
 *
 * @throws MalformedError when it does not begin with a header
 */
export async function openSnapshot(
  chunks: AsyncIterable<Uint8Array>,
): Promise<{ readonly header: Uint8Array; readonly rest: AsyncIterable<Uint8Array> }> {
  const iterator = chunks[Symbol.asyncIterator]();
  let bytes: Uint8Array = new Uint8Array(0);
  let header: Uint8Array | undefined;
  while (header === undefined) {
    const next = await iterator.next();
    if (next.done === true) throw new MalformedError('the snapshot ends before its header does');
    bytes = bytes.length === 0 ? next.value : joinBytes([bytes, next.value]);
    header = headerOf(bytes);
  }
  return { header, rest: prepend(bytes.subarray(LENGTH_BYTES + header.length), iterator) };
}

/** Yields `first`, the leftover bytes of an earlier read, and then the rest of the iterator. */
export async function* prepend(first: Uint8Array, rest: AsyncIterator<Uint8Array>): AsyncGenerator<Uint8Array> {
  if (first.length > 0) yield first;
  for (let next = await rest.next(); next.done !== true; next = await rest.next()) yield next.value;
}

const codec = /* @__PURE__ */ messagePackCodec();

/** Encodes and decodes a protocol's snapshot header, as MessagePack. */
export class HeaderCodec<Header> {
  readonly #protocol: string;
  readonly #parse: (value: unknown) => Header | undefined;

  /** @param protocol - the protocol's name, for error messages */
  constructor(protocol: string, parse: (value: unknown) => Header | undefined) {
    this.#protocol = protocol;
    this.#parse = parse;
  }

  encode(header: Header): Uint8Array {
    return encodeHeader(codec.encode(header));
  }

  /**
   * The header at the beginning of a snapshot; `undefined` while it is incomplete.
   *
   * @throws MalformedError if the header is invalid
   */
  decode(bytes: Uint8Array): Header | undefined {
    const header = headerOf(bytes);
    return header && this.#read(header);
  }

  /** Like {@link openSnapshot}, with the header decoded. */
  async open(chunks: AsyncIterable<Uint8Array>): Promise<{ header: Header; rest: AsyncIterable<Uint8Array> }> {
    const { header, rest } = await openSnapshot(chunks);
    return { header: this.#read(header), rest };
  }

  #read(bytes: Uint8Array): Header {
    const header = this.#parse(codec.decode(bytes));
    if (header !== undefined) return header;
    throw new MalformedError(`the snapshot does not begin with a header of ${this.#protocol}`);
  }
}

/** Options of {@link recoverLog}. */
export interface RecoveryOptions<Header> {
  readonly journal: Journal;
  readonly group: string;
  readonly stateMachine: StateMachine;
  readonly headers: HeaderCodec<Header>;
  /** Replays the header of the checkpoint, before the records. */
  readonly replaySnapshot: (header: Header) => void;
  readonly replay: (record: JournalRecord) => void;
}

/**
 * Replays a log's records from the journal, and restores the state machine from the checkpoint. Later entries are
 * applied once they are known to be committed.
 */
export async function recoverLog<Header>(options: RecoveryOptions<Header>): Promise<void> {
  const { journal, group, stateMachine, headers, replaySnapshot, replay } = options;
  await replayGroup(journal, group, replay, async (chunks) => {
    const { header, rest } = await headers.open(chunks);
    replaySnapshot(header);
    await restoreFrom(stateMachine, rest);
  });
}
