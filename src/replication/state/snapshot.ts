/**
 * The snapshot format of a replicated state. It depends on what the state's log holds: calls, which every member runs,
 * or updates, which are the changes that the primary computed.
 */
import { ByteReader, ByteWriter } from '../../core/codec/bytes.ts';
import { MalformedError } from '../../core/errors.ts';
import { decodeBlocks, encodeBlock } from '../../host/driver/blocks.ts';
import type { Collection } from './collections/collection.ts';
import type { ProgramVersionInfo } from './programs.ts';
import type { Store } from './store.ts';
import type { UpdateChain } from './updates/update.ts';
import { readValue, writeValue } from './values.ts';

/** The header of a snapshot: all state outside the collections. */
export interface SnapshotHead {
  /** The time of the last command. */
  readonly time: number;
  /** The commands that the program of each member has, by member. */
  readonly programs: Readonly<Record<string, readonly string[]>>;
  /** Whether the log may hold batches, see `Programs`. */
  readonly batches?: boolean;
  /** The number of the last command, in a log that may hold batches. */
  readonly number?: number;
  /** The version information ("facts") that each member has announced. */
  readonly facts?: Readonly<Record<string, ProgramVersionInfo>>;
  /** The position in a log of updates; absent in a log of calls. */
  readonly chain?: UpdateChain;
}

/** A collection with its name and kind. */
export interface NamedCollection {
  readonly name: string;
  readonly kind: string;
  readonly collection: Collection;
}

/*
 * A snapshot is a sequence of blocks, each prefixed with a 4-byte length. The first block holds the format and the
 * header. Each other block holds a collection's name and kind, then records: a value count, and the values. Empty
 * collections have no block, so programs that lack them can still read the snapshot. Format 2 marks a log with batches,
 * so that programs without batch support reject it. Format 3 marks a log of updates.
 */
const FORMAT = 1;
const FORMAT_WITH_BATCHES = 2;
const FORMAT_WITH_UPDATES = 3;

/** A block ends once it reaches this size. Records are never split. */
const BLOCK_BYTES = 65_536;

/**
 * Records read per turn of the event loop. Each takes a few microseconds, or ten times that in a process that has just
 * started.
 */
const RECORDS_PER_YIELD = 128;

/** Captures the state now, and encodes it lazily, one block at a time. */
export function encodeSnapshot(head: SnapshotHead, collections: readonly NamedCollection[]): Iterable<Uint8Array> {
  const contents = collections.map(({ name, kind, collection }) => ({ name, kind, records: collection.records() }));
  return blocksOf(head, contents);
}

type CollectionRecords = Omit<NamedCollection, 'collection'> & { readonly records: Iterable<readonly unknown[]> };

function* blocksOf(head: SnapshotHead, contents: readonly CollectionRecords[]): Generator<Uint8Array> {
  const writer = new ByteWriter();
  writer.byte(head.chain !== undefined ? FORMAT_WITH_UPDATES : head.batches === true ? FORMAT_WITH_BATCHES : FORMAT);
  writeValue(writer, head);
  yield encodeBlock(writer.written());
  for (const { name, kind, records } of contents) {
    writer.begin();
    for (const record of records) {
      if (writer.length === 0) {
        writer.ascii(name);
        writer.ascii(kind);
      }
      writer.byte(record.length);
      for (const value of record) writeValue(writer, value);
      if (writer.length < BLOCK_BYTES) continue;
      yield encodeBlock(writer.written());
      writer.begin();
    }
    if (writer.length > 0) yield encodeBlock(writer.written());
  }
}

/**
 * Fills empty collections from a snapshot, and returns its head.
 *
 * @param yieldToLoop - lets other tasks run
 * @throws MalformedError
 * @throws QuorateError with code `unknown-collection` when a log of calls has a collection that the program lacks
 */
export async function readSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  store: Pick<Store, 'collections' | 'collection' | 'declared'>,
  yieldToLoop: () => Promise<void>,
): Promise<SnapshotHead> {
  let head: SnapshotHead | undefined;
  for await (const block of decodeBlocks(chunks, 'the snapshot of the state')) {
    const reader = new ByteReader(block);
    if (head === undefined) {
      head = readHead(reader);
      continue;
    }
    const [name, kind] = [reader.ascii(), reader.ascii()];
    await readRecords(
      reader,
      head.chain === undefined ? store.declared(name, kind) : store.collection(name, kind),
      yieldToLoop,
    );
  }
  if (head === undefined) throw new MalformedError('the snapshot is empty');
  for (const { collection } of store.collections) await collection.loaded?.(yieldToLoop);
  return head;
}

function readHead(reader: ByteReader): SnapshotHead {
  const format = reader.byte();
  if (format >= FORMAT && format <= FORMAT_WITH_UPDATES) return readValue(reader) as SnapshotHead;
  const problem = `the snapshot of the state has format ${format}, and this version of quorate reads up to ${FORMAT_WITH_UPDATES}`;
  throw new MalformedError(`${problem}; install the version that the other members have`);
}

async function readRecords(
  reader: ByteReader,
  collection: Collection,
  yieldToLoop: () => Promise<void>,
): Promise<void> {
  for (let count = 1; reader.left > 0; count++) {
    const record = new Array<unknown>(reader.byte()); // preallocated: a growing array would reserve 17 slots
    for (let at = 0; at < record.length; at++) record[at] = readValue(reader);
    collection.load(record);
    if (count % RECORDS_PER_YIELD === 0) await yieldToLoop();
  }
}
