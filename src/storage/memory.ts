/**
 * An in-memory journal. Like the file journal, it holds several groups (logs), each with its entries, its other records
 * and at most one checkpoint.
 */
import { checkBytes, copyBytes, joinBytes } from '../core/bytes.ts';
import { QuorateError } from '../core/errors.ts';
import type {
  CheckpointOptions,
  CheckpointPiece,
  Journal,
  JournalRecord,
  ReadOptions,
  ReplayItem,
  ReplayOptions,
} from '../core/journal.ts';
import { checkOptionKeys } from '../core/options.ts';
import { checkSignal, Lifetime } from '../core/waiting/index.ts';
import { checkCheckpoint, checkCheckpointRead, checkRead, checkRecords, checkReplay } from './check-records.ts';

interface MemoryCheckpoint {
  readonly sequence: number;
  readonly data: Uint8Array;
  /** The records, such as votes, that are carried over from before the checkpoint. */
  readonly carry: readonly JournalRecord[];
}

/** A record and its position in the journal's append order. */
interface StoredRecord {
  readonly position: number;
  readonly record: JournalRecord;
}

interface MemoryGroup {
  /** The live log entries, with contiguous indexes. */
  entries: StoredRecord[];
  /** The live records that are not log entries, such as votes. Their index is 0. */
  unindexed: StoredRecord[];
  /** The highest index allowed for the next entry. */
  next: number;
  /** The tentative value of `next` while an append is being validated. */
  proposedNext: number;
  checkpoint: MemoryCheckpoint | undefined;
  checkpointing: boolean;
}

/**
 * Holds the data of a {@link MemoryJournal}, in place of a disk. A new journal with the same store finds all the data
 * again. Only one open journal at a time should use it.
 */
export class MemoryStore {
  /** How many records were ever appended. @internal */
  end = 0;
  /** @internal */
  readonly groups = new Map<string, MemoryGroup>();

  /** All live records, in append order. @internal */
  get records(): JournalRecord[] {
    return recordsOf(this.groups.values());
  }

  /** @internal */
  group(name: string): MemoryGroup {
    const existing = this.groups.get(name);
    if (existing !== undefined) return existing;
    const group = { entries: [], unindexed: [], next: 1, proposedNext: 1, checkpoint: undefined, checkpointing: false };
    this.groups.set(name, group);
    return group;
  }
}

/** Options of a {@link MemoryJournal}. */
export interface MemoryJournalOptions {
  /** Holds the journal's data. @defaultValue a new, empty store, which is lost with the journal */
  readonly store?: MemoryStore;
}

/**
 * A {@link Journal} in memory. Data lasts as long as its {@link MemoryStore}, and writes never fail. Do not use it in a
 * real cluster: a member that forgets its vote or log on restart breaks the protocol's guarantees.
 *
 * Appending and truncating cost O(1) per record. A checkpoint or a replay of one group costs O(records of the group).
 */
export class MemoryJournal implements Journal {
  readonly #store: MemoryStore;
  readonly #lifetime = new Lifetime('The journal');

  constructor(options: MemoryJournalOptions = {}) {
    checkOptionKeys('MemoryJournal', options, 'store');
    this.#store = options.store ?? new MemoryStore();
    for (const group of this.#store.groups.values()) group.checkpointing = false;
  }

  async append(records: readonly JournalRecord[]): Promise<void> {
    this.#lifetime.requireOpen();
    checkRecords(records, (group) => this.#store.group(group));
    for (const { group, index, data } of records) this.#add({ group, index, data });
  }

  async read(group: string, from: number, to: number, options: ReadOptions = {}): Promise<JournalRecord[]> {
    this.#lifetime.requireOpen();
    const { maxBytes } = checkRead(group, from, to, options);
    const entries = this.#store.groups.get(group)?.entries ?? [];
    const first = entries[0]?.record.index ?? 1;
    const records: JournalRecord[] = [];
    let bytes = 0;
    for (const { record } of entries.slice(Math.max(0, from - first), Math.max(0, to - first + 1))) {
      bytes += record.data.length;
      if (records.length > 0 && bytes > maxBytes) break;
      records.push(record);
    }
    return records;
  }

  async *replay(options: ReplayOptions = {}): AsyncGenerator<ReplayItem, void, void> {
    this.#lifetime.requireOpen();
    const { group, signal } = checkReplay(options);
    const allGroups = this.#store.groups;
    const names = group === undefined ? [...this.#store.groups.keys()] : [group].filter((name) => allGroups.has(name));
    const groups = names.map((name) => ({ ...allGroups.get(name)!, name }));
    const records = recordsOf(groups);
    for (const { name, checkpoint } of groups) {
      if (checkpoint === undefined) continue;
      checkSignal(signal);
      yield { type: 'checkpoint', group: name, chunks: singleChunk(checkpoint.data) };
      for (const record of checkpoint.carry) yield { type: 'record', record };
    }
    for (const record of records) {
      checkSignal(signal);
      yield { type: 'record', record };
    }
  }

  async checkpoint(group: string, chunks: AsyncIterable<Uint8Array>, options: CheckpointOptions): Promise<void> {
    this.#lifetime.requireOpen();
    checkCheckpoint(group, chunks, options);
    const state = this.#store.group(group);
    if (state.checkpointing) {
      throw new QuorateError(
        'checkpoint-under-way',
        `Group ${group} has a checkpoint under way; wait until it is written`,
      );
    }
    const boundary = this.#store.end;
    const next = Math.max(state.next, options.keepFrom);
    state.checkpointing = true;
    try {
      const data = await collect(chunks, () => this.#lifetime.requireOpen());
      const { keepFrom, carry } = options;
      const sequence = (state.checkpoint?.sequence ?? 0) + 1;
      const newest = state.entries.at(-1);
      state.checkpoint = { sequence, data, carry: carry.map((record) => ({ ...record })) };
      state.entries = state.entries.filter(({ position, record }) => position >= boundary || record.index >= keepFrom);
      state.unindexed = state.unindexed.filter(({ position }) => position >= boundary);
      if (newest === undefined || newest.position < boundary) state.next = next;
    } finally {
      state.checkpointing = false;
    }
  }

  async readCheckpoint(group: string, offset: number, maxBytes: number): Promise<CheckpointPiece | null> {
    this.#lifetime.requireOpen();
    checkCheckpointRead(group, offset, maxBytes);
    const checkpoint = this.#store.groups.get(group)?.checkpoint;
    if (checkpoint === undefined) return null;
    const { sequence, data } = checkpoint;
    const start = Math.min(offset, data.length);
    return { sequence, offset: start, size: data.length, data: data.slice(start, start + maxBytes) };
  }

  async close(): Promise<void> {
    await this.#lifetime.close();
  }

  /** Closes the journal at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #add(record: JournalRecord): void {
    const group = this.#store.group(record.group);
    const stored = { position: this.#store.end++, record };
    if (record.index === 0) {
      group.unindexed.push(stored);
      return;
    }
    const first = group.entries[0]?.record.index ?? record.index;
    group.entries.splice(Math.max(0, record.index - first));
    group.entries.push(stored);
    group.next = record.index + 1;
  }
}

function recordsOf(groups: Iterable<Pick<MemoryGroup, 'entries' | 'unindexed'>>): JournalRecord[] {
  const stored = Array.from(groups, ({ entries, unindexed }) => [entries, unindexed]).flat(2);
  return stored.sort((a, b) => a.position - b.position).map(({ record }) => record);
}

async function* singleChunk(data: Uint8Array): AsyncIterable<Uint8Array> {
  if (data.length > 0) yield data;
}

async function collect(chunks: AsyncIterable<Uint8Array>, check: () => void): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) {
    check();
    parts.push(copyBytes(checkBytes('a chunk', chunk)));
  }
  check();
  return joinBytes(parts);
}
