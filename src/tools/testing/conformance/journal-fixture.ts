/** The fixture and helpers that the conformance cases for journals (write-ahead logs) share. */
import type { Journal, JournalRecord, ReplayItem } from '../../../core/journal.ts';
import { decoder, encoder } from '../../../core/utf8.ts';
import { assert, type ConformanceCase } from './case.ts';

/** How {@link journalCases} makes journals. */
export interface JournalSetup {
  /** Creates empty storage for each case, in which a journal can be opened, closed and reopened. */
  place(): JournalPlace | Promise<JournalPlace>;
  /** The timeout for each case, in milliseconds. @defaultValue 10000: enough for a slow disk */
  readonly timeoutMs?: number;
}

/** Where the journal of one case is stored. */
export interface JournalPlace {
  /** Opens the journal in this storage. */
  open(): Journal | Promise<Journal>;
  /**
   * Simulates a power cut: open journals become unusable, and {@link JournalPlace.open} finds the data that survived.
   * Required if `crashes` of {@link JournalSupports} is set.
   */
  crash?(): void | Promise<void>;
  /** Deletes the storage, after its journals are closed. @defaultValue no cleanup */
  remove?(): void | Promise<void>;
}

/** What a journal guarantees. Selects the cases that {@link journalCases} returns. */
export interface JournalSupports {
  /** Stored data is still there when the journal is reopened. If `false`, the cases check only the open journal. */
  readonly persistent: boolean;
  /** While the journal is open, a second `open` on the same storage rejects. */
  readonly exclusive: boolean;
  /** The setup can simulate a power cut during writes. The cut must not corrupt stored data. */
  readonly crashes: boolean;
}

/** Manages the journal of one case. */
export class JournalFixture {
  readonly storage: JournalPlace;
  readonly #supports: JournalSupports;
  #journal: Journal;

  constructor(storage: JournalPlace, journal: Journal, supports: JournalSupports) {
    this.storage = storage;
    this.#journal = journal;
    this.#supports = supports;
  }

  /** The journal that is open. */
  get journal(): Journal {
    return this.#journal;
  }

  /** Closes and reopens the journal. Does nothing if the journal is not persistent. */
  async reopen(): Promise<Journal> {
    if (!this.#supports.persistent) return this.#journal;
    await this.#journal.close();
    return this.open();
  }

  /** Simulates a power cut, and reopens the journal. */
  async crash(): Promise<Journal> {
    assert(this.storage.crash !== undefined, 'the storage to have crash(), because supports.crashes is set');
    await this.storage.crash();
    await this.#journal.close().catch(() => {}); // unusable now, but it may still hold resources
    return this.open();
  }

  /** Opens the journal again, after the previous instance was closed or has crashed. */
  async open(): Promise<Journal> {
    return (this.#journal = await this.storage.open());
  }

  /** Closes everything. */
  async end(): Promise<void> {
    await this.#journal.close().catch(() => {});
    await this.storage.remove?.();
  }
}

/** Creates a conformance case from a function that receives an open journal and its fixture. */
export type JournalTest = (
  name: string,
  run: (journal: Journal, fixture: JournalFixture) => Promise<void>,
) => ConformanceCase;

/** A log entry. Its data defaults to its group and index. */
export function entry(group: string, index: number, data = `${group}${index}`): JournalRecord {
  return { group, index, data: encoder.encode(data) };
}

/** Log entries with indexes `from` to `to`, inclusive. */
export function entries(group: string, from: number, to: number, data?: string): JournalRecord[] {
  return Array.from({ length: to - from + 1 }, (_, i) => entry(group, from + i, data));
}

/** Creates a record with index 0: metadata that is stored beside the log entries, such as a vote. */
export function metadataRecord(group: string, data: string): JournalRecord {
  return { group, index: 0, data: encoder.encode(data) };
}

/** Yields the strings as UTF-8 chunks, to be used as the content of a checkpoint. */
export async function* chunksOf(...chunks: readonly string[]): AsyncIterable<Uint8Array> {
  for (const chunk of chunks) yield encoder.encode(chunk);
}

/** Yields the strings as UTF-8 chunks and then throws, to make a checkpoint fail. */
export async function* failingChunks(error: Error, ...chunks: readonly string[]): AsyncIterable<Uint8Array> {
  yield* chunksOf(...chunks);
  throw error;
}

/** Returns a stream of chunks that does not end until `open` is called, to keep a checkpoint in progress. */
export function gatedChunks(...chunks: readonly string[]): { chunks: AsyncIterable<Uint8Array>; open: () => void } {
  const { promise: opened, resolve: open } = Promise.withResolvers<void>();
  async function* generate(): AsyncIterable<Uint8Array> {
    yield* chunksOf(...chunks);
    await opened;
  }
  return { chunks: generate(), open };
}

/** Replays a journal, and formats each item as a short string. */
export async function replayAll(journal: Journal): Promise<string[]> {
  const items: string[] = [];
  for await (const item of journal.replay()) items.push(await formatItem(item));
  return items;
}

/** Formats a replay item: a record as in {@link formatRecords}, and a checkpoint as `g=state`. */
export async function formatItem(item: ReplayItem): Promise<string> {
  if (item.type === 'record') return formatRecords([item.record]).join();
  let state = '';
  for await (const chunk of item.chunks) state += decodeText(chunk);
  return `${item.group}=${state}`;
}

/** Formats each record as group, index and data, such as `g2:new`. */
export function formatRecords(records: readonly JournalRecord[]): string[] {
  return records.map(({ group, index, data }) => `${group}${index}:${decodeText(data)}`);
}

/** Decodes UTF-8 bytes. */
export function decodeText(data: Uint8Array = new Uint8Array()): string {
  return decoder.decode(data);
}
