import type { Cancel, Clock } from '../../core/clock.ts';
import { countWhile } from '../../core/collections/search.ts';
import { checkOptionKeys, pickOptions } from '../../core/options.ts';
import { systemClock } from '../../core/system.ts';
import { Lifetime } from '../../core/waiting/index.ts';
import { memoryStore } from '../coordination/memory-engine.ts';
import type { CoordinationStore } from '../coordination/store.ts';
import { LINK_KEYS } from '../engine-client/link.ts';
import { RecentRecordIds } from './embedded/tables.ts';
import * as Engine from './engine.ts';
import { keyErased, streamDeleted, streamFull, trimmed, versionConflict } from './errors.ts';
import { CUSTOM_ID_WINDOW_MS, customIdDigest, customIdWindowMs } from './given-ids.ts';
import { storeGroups } from './groups/store-groups.ts';
import { canCreateStream, tooManyStreams } from './stream-count.ts';
import { Streams, type StreamsOptions } from './streams.ts';

/**
 * Creates in-memory streams for tests. With a `VirtualClock` as `clock`, retries and retention take no time.
 *
 * @throws InvalidOptionError
 */
export function memoryStreams(options: StreamsOptions = {}): Streams {
  checkOptionKeys('memoryStreams', options, LINK_KEYS);
  const store = memoryStore(pickOptions(options, 'clock random onError log'));
  return new Streams(new MemoryStreamEngine(options.clock ?? systemClock, store), pickOptions(options, LINK_KEYS));
}

/** One partition, stored as a plain array. */
class Partition {
  start = 0;
  end = 0;
  bytes = 0;
  trimmedTime: number | null = null;
  records: Engine.StoredRecord[] = [];
  /** The recent record ids for deduplication, oldest first. */
  readonly recentIds = new Map<string, Pick<Engine.StoredRecord, 'time' | 'version'>>();
  /** The records of each key of a versioned stream; `null` once it is erased. */
  readonly keys = new Map<string, Engine.StoredRecord[] | null>();

  append(
    info: Engine.StreamInfo,
    { records, expected }: Engine.Append,
    time: number,
    customIds: RecentRecordIds,
  ): Engine.Appended {
    for (const [id, recent] of this.recentIds) {
      if (time - recent.time <= Engine.DEDUPE_WINDOW_MS) break;
      this.recentIds.delete(id);
    }
    const ids = new Set<string>();
    const digests = new Map(records.map((record) => [record, customIdDigest(info, record)]));
    const duplicateVersions = records.map((record) => {
      const digest = this.keys.get(record.key!) === null ? undefined : digests.get(record);
      return digest && customIds.versionOf(digest);
    });
    const newRecords = records.filter(
      ({ id }, at) => duplicateVersions[at] === undefined && !this.recentIds.has(id) && !ids.has(id) && ids.add(id),
    );
    const refused = info.versioned && newRecords.length > 0 ? this.#findRefusal(info, newRecords, expected) : undefined;
    if (refused !== undefined) return { refused };
    for (const record of newRecords) {
      const keyRecords = info.versioned ? (this.keys.get(record.key!) ?? []) : undefined;
      const { id, key, data, headers } = record;
      const version = keyRecords === undefined ? null : keyRecords.length + 1;
      const stored = { id, key, data, headers, offset: this.end++, time, version };
      if (keyRecords !== undefined) this.keys.set(record.key!, (keyRecords.push(stored), keyRecords));
      this.records.push(stored);
      this.recentIds.set(record.id, { time, version });
      const digest = digests.get(record);
      if (digest !== undefined) customIds.add(digest, version ?? 0, time);
      this.bytes += Engine.recordBytes(record);
    }
    const version = info.versioned
      ? (duplicateVersions.at(-1) ?? this.recentIds.get(records.at(-1)!.id)!.version)
      : null;
    return { added: newRecords.length, next: this.end, version };
  }

  #findRefusal(
    info: Engine.StreamInfo,
    newRecords: readonly Engine.NewRecord[],
    expected: number | null,
  ): ReturnType<typeof keyErased> | undefined {
    const erased = newRecords.find(({ key }) => this.keys.get(key!) === null);
    if (erased !== undefined) return keyErased(info, erased.key!);
    const version = this.keys.get(newRecords[0]!.key!)?.length ?? 0;
    if (expected !== null && expected !== version) return versionConflict(info, newRecords[0]!.key!, expected, version);
    const bytes = newRecords.reduce((sum, record) => sum + Engine.recordBytes(record), this.bytes);
    if (bytes <= (info.maxBytes ?? Infinity) / info.partitions) return undefined;
    return streamFull(info, `it may have ${info.maxBytes} bytes; raise maxBytes`);
  }

  /** The index of the first record from an offset on. */
  indexOf(offset: number): number {
    return countWhile(this.records.length, (index) => this.records[index]!.offset < offset);
  }

  retain(isKept: (record: Engine.StoredRecord) => boolean): void {
    this.records = this.records.filter(isKept);
    this.bytes = this.records.reduce((sum, record) => sum + Engine.recordBytes(record), 0);
  }

  trim(before: number): void {
    this.start = Math.max(this.start, Math.min(before, this.end));
    this.trimmedTime = this.records[this.indexOf(this.start) - 1]?.time ?? this.trimmedTime;
    this.retain(({ offset }) => offset >= this.start);
  }
}

function pageOf(records: readonly Engine.StoredRecord[], first: number): Engine.StoredRecord[] {
  let bytes = 0;
  const isBelowLimit = (record: Engine.StoredRecord): boolean => {
    const before = bytes;
    bytes += Engine.recordBytes(record);
    return before <= Engine.MAX_PAGE_BYTES;
  };
  return records.slice(first, first + Engine.MAX_RECORDS).filter(isBelowLimit);
}

type EngineResult<Name extends 'open' | 'list' | 'append' | 'read' | 'bounds' | 'readKey'> = ReturnType<
  Engine.StreamEngine[Name]
>;

/** The in-memory reference implementation of `StreamEngine`. */
export class MemoryStreamEngine implements Engine.StreamEngine {
  readonly name = 'memory';
  readonly caps = {
    wakes: true,
    versions: true,
    transactions: false,
    deduplicates: true,
    administers: true,
    bytes: true,
  };
  readonly groups: Engine.GroupEngine;
  readonly #clock: Clock;
  readonly #store: CoordinationStore;
  readonly #streams = new Map<string, { info: Engine.StreamInfo; readonly partitions: readonly Partition[] }>();
  readonly #watchers = new Set<(id: string, partition: number | null) => void>();
  /** The digests of the records with user-supplied ids, which are deduplicated over a longer window. */
  readonly #customIds = new RecentRecordIds([], CUSTOM_ID_WINDOW_MS);
  readonly #lifetime = new Lifetime('the engine');

  /** @param store - stores the consumer groups, and is closed with the engine */
  constructor(clock: Clock, store: CoordinationStore) {
    this.#clock = clock;
    this.#store = store;
    this.groups = storeGroups(store);
  }

  async open(definition: Engine.StreamDefinition): EngineResult<'open'> {
    const streams = this.#streamsIfOpen();
    if (!streams.has(definition.name)) {
      if (!canCreateStream(definition.name, streams)) throw tooManyStreams(definition);
      const partitions = Array.from({ length: definition.partitions }, () => new Partition());
      streams.set(definition.name, { info: { ...definition, maxBytes: null, maxAgeMs: null }, partitions });
    }
    const stream = streams.get(definition.name)!;
    const { maxBytes = stream.info.maxBytes, maxAgeMs = stream.info.maxAgeMs } = definition;
    return (stream.info = { ...stream.info, maxBytes, maxAgeMs: stream.info.versioned ? null : maxAgeMs });
  }

  async list(): EngineResult<'list'> {
    return Array.from(this.#streamsIfOpen().values(), ({ info }) => info).sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async find(name: string): Promise<Engine.StreamInfo | undefined> {
    return this.#streamsIfOpen().get(name)?.info;
  }

  async append(stream: Engine.StreamInfo, appends: readonly Engine.Append[]): EngineResult<'append'> {
    const { info, partitions } = this.#find(stream);
    const time = Math.floor(this.#clock.wall());
    this.#customIds.expire(time);
    const answers = appends.map((append) => partitions[append.partition]!.append(info, append, time, this.#customIds));
    for (const { partition } of appends) for (const wake of this.#watchers) wake(info.id, partition);
    return answers;
  }

  async read(stream: Engine.StreamInfo, partitionNumber: number, from: number): EngineResult<'read'> {
    const partition = this.#find(stream).partitions[partitionNumber]!;
    const { start, end } = partition;
    if (from < start) throw trimmed(stream, partitionNumber, from, start);
    const records = pageOf(partition.records, partition.indexOf(from));
    return { records, next: records.length > 0 ? records.at(-1)!.offset + 1 : Math.max(from, end), end };
  }

  async bounds(stream: Engine.StreamInfo): EngineResult<'bounds'> {
    return this.#find(stream).partitions.map(({ start, end, bytes }) => ({ start, end, bytes }));
  }

  async offsetAt(stream: Engine.StreamInfo, partition: number, time: number): Promise<number> {
    const { records, end } = this.#find(stream).partitions[partition]!;
    return records.find((record) => record.time >= time)?.offset ?? end;
  }

  async trimmedTime(stream: Engine.StreamInfo, partition: number): Promise<number | null> {
    return this.#find(stream).partitions[partition]!.trimmedTime;
  }

  async deduplicationWindowMs(stream: Engine.StreamInfo): Promise<number> {
    this.#find(stream);
    return customIdWindowMs(this.#customIds.evictedAt, this.#clock.wall());
  }

  async readKey(
    stream: Engine.StreamInfo,
    query: Parameters<Engine.StreamEngine['readKey']>[1],
  ): EngineResult<'readKey'> {
    const keyRecords = this.#find(stream).partitions[query.partition]!.keys.get(query.key);
    if (keyRecords === null) throw keyErased(stream, query.key);
    return { records: pageOf(keyRecords ?? [], query.afterVersion), version: keyRecords?.length ?? 0 };
  }

  async erase(stream: Engine.StreamInfo, partitionNumber: number, key: string): Promise<void> {
    const partition = this.#find(stream).partitions[partitionNumber]!;
    partition.keys.set(key, null);
    partition.retain((record) => record.key !== key);
  }

  async trim(stream: Engine.StreamInfo, partition: number, before: number): Promise<void> {
    this.#find(stream).partitions[partition]!.trim(before);
  }

  async sweep(stream: Engine.StreamInfo): Promise<boolean> {
    const { info, partitions } = this.#find(stream);
    const oldest = this.#clock.wall() - (info.maxAgeMs ?? Infinity);
    for (const partition of info.versioned ? [] : partitions) {
      let bytesToDrop = partition.bytes - (info.maxBytes ?? Infinity) / info.partitions;
      const first = partition.records.find(
        (record) => (bytesToDrop -= Engine.recordBytes(record)) < 0 && record.time >= oldest,
      );
      if (first !== partition.records[0]) partition.trim(first?.offset ?? partition.end);
    }
    return false;
  }

  async delete({ name, id }: Engine.StreamInfo): Promise<void> {
    if (this.#streamsIfOpen().get(name)?.info.id === id) this.#streams.delete(name);
    for (const wake of this.#watchers) wake(id, null);
  }

  watch(stream: Engine.StreamInfo, wake: (partition: number | null) => void): Cancel {
    const watcher = (id: string, partition: number | null): void => void (id === stream.id && wake(partition));
    this.#watchers.add(watcher);
    wake(null);
    return () => void this.#watchers.delete(watcher);
  }

  close(): Promise<void> {
    return this.#lifetime.close(() => this.#store.close());
  }

  #streamsIfOpen(): Map<string, { info: Engine.StreamInfo; readonly partitions: readonly Partition[] }> {
    this.#lifetime.requireOpen();
    return this.#streams;
  }

  #find(stream: Engine.StreamInfo): { readonly info: Engine.StreamInfo; readonly partitions: readonly Partition[] } {
    const found = this.#streamsIfOpen().get(stream.name);
    if (found?.info.id !== stream.id) throw streamDeleted(stream);
    return found;
  }
}
