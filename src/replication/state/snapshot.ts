import { ByteReader, ByteWriter } from '../../base/codec/bytes.js';
import { MalformedError } from '../../base/core/errors.js';
import { blocksIn, encodeBlock } from '../../io/driver/blocks.js';
import type { Collection } from './collections/collection.js';
import type { ProgramFacts } from './programs.js';
import type { Store } from './store.js';
import type { Chain } from './updates/update.js';
import { readValue, writeValue } from './values.js';

/** What belongs to a state besides its collections. */
export interface SnapshotHead {
  /** The time of the last command. */
  readonly time: number;
  /** The commands that the program of each member has, by member. */
  readonly programs: Readonly<Record<string, readonly string[]>>;
  /** Whether the log may hold batches, see `Programs`. */
  readonly batches?: boolean;
  /** The number of the last command, in a log that may hold batches. */
  readonly number?: number;
  /** What members have announced besides their commands. */
  readonly facts?: Readonly<Record<string, ProgramFacts>>;
  /** Where a log of updates stands; left out in one of calls. */
  readonly chain?: Chain;
}

/** A collection and what it is called. */
export interface NamedCollection {
  readonly name: string;
  readonly kind: string;
  readonly collection: Collection;
}

/*
 * A snapshot is a list of blocks, each behind its length in four bytes. The first one holds the format and the head. Each other one
 * holds the name of a collection, its kind, and records: how many values, and the values. So programs that lack a collection
 * can read it as long as nothing is in that. Format 2 is that of logs which may hold batches, for programs that cannot read those;
 * format 3 that of logs of updates.
 */
const FORMAT = 1;
const FORMAT_WITH_BATCHES = 2;
const FORMAT_WITH_UPDATES = 3;

/** A record that is larger has a block of its own. */
const BLOCK_BYTES = 65_536;

/** So many are read in a turn of the event loop: some microseconds each, and ten times as long in a program that has just begun. */
const STEP_RECORDS = 128;

/** Encodes all as of this call, a block each time that somebody asks for one. */
export function encodeSnapshot(head: SnapshotHead, collections: readonly NamedCollection[]): Iterable<Uint8Array> {
  const contents = collections.map(({ name, kind, collection }) => ({ name, kind, records: collection.records() }));
  return blocksOf(head, contents);
}

type Contents = Omit<NamedCollection, 'collection'> & { readonly records: Iterable<readonly unknown[]> };

function* blocksOf(head: SnapshotHead, contents: readonly Contents[]): Generator<Uint8Array> {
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
 * @param rest - resolves when others had their turn
 * @throws MalformedError
 * @throws QuorateError with code `unknown-collection` when a log of calls has a collection that the program lacks
 */
export async function readSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  store: Pick<Store, 'collections' | 'collection' | 'declared'>,
  rest: () => Promise<void>,
): Promise<SnapshotHead> {
  let head: SnapshotHead | undefined;
  for await (const block of blocksIn(chunks, 'the snapshot of the state')) {
    const reader = new ByteReader(block);
    if (head === undefined) {
      head = readHead(reader);
      continue;
    }
    const [name, kind] = [reader.ascii(), reader.ascii()];
    await readRecords(
      reader,
      head.chain === undefined ? store.declared(name, kind) : store.collection(name, kind),
      rest,
    );
  }
  if (head === undefined) throw new MalformedError('the snapshot is empty');
  for (const { collection } of store.collections) await collection.loaded?.(rest);
  return head;
}

function readHead(reader: ByteReader): SnapshotHead {
  const format = reader.byte();
  if (format >= FORMAT && format <= FORMAT_WITH_UPDATES) return readValue(reader) as SnapshotHead;
  const found = `the snapshot of the state has format ${format}, and this version of quorate reads up to ${FORMAT_WITH_UPDATES}`;
  throw new MalformedError(`${found}; install the version that the other members have`);
}

async function readRecords(reader: ByteReader, collection: Collection, rest: () => Promise<void>): Promise<void> {
  for (let count = 1; reader.left > 0; count++) {
    const record = new Array<unknown>(reader.byte()); // one that grows would reserve 17 places
    for (let at = 0; at < record.length; at++) record[at] = readValue(reader);
    collection.load(record);
    if (count % STEP_RECORDS === 0) await rest();
  }
}
