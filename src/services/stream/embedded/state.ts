/**
 * The replicated state of embedded streams, and the code that applies commands to it.
 *
 * The command `cut` trims partitions, `addKey` stores an encryption key under the label `madeFor`, and `openMore`
 * creates or updates a stream. Custom record ids, which the user supplies, are deduplicated over a longer window than
 * generated ids.
 */
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { decoder } from '../../../core/utf8.ts';
import { bytesOf, hashKey32 } from '../../../hashing/key.ts';
import type { RecordFile } from '../../../storage/record-files.ts';
import * as Engine from '../engine.ts';
import { keyErased, streamDeleted, streamFull, versionConflict } from '../errors.ts';
import { CUSTOM_ID_WINDOW_MS, customIdWindowMs } from '../given-ids.ts';
import { canCreateStream, tooManyStreams } from '../stream-count.ts';
import { DataKeys, type Cryptography, type DataKey, type Nonces } from './data-keys.ts';
import type { Disk } from './disk.ts';
import { digestAt, encryptedBody, locateRecords, type KeyLinks, type RecordOffsets } from './frames.ts';
import { Partition, type SavedPartition } from './partition.ts';
import type { AppendChange, Command, StreamRef, AppendOutcome, CommandStamp } from './protocol.ts';
import { digestOf, RecentRecordIds, NEW_KEY, type Digest, type GenerationSpan } from './tables.ts';

/** A stream in a member's state. */
export interface StoredStream {
  info: Engine.StreamInfo;
  /** The log index of the command that created the stream. */
  readonly index: number;
  readonly partitions: readonly Partition[];
  /** For each partition, the position just after its last unencrypted record. */
  readonly plainEnds: number[];
}

/**
 * The contents of a snapshot. `tables` holds the hash tables of recent record ids, used for deduplication, followed by
 * the key index of each versioned partition, and the hash tables of custom ids.
 */
export interface SavedState {
  readonly head: {
    readonly index: number;
    readonly time: number;
    readonly spans: readonly GenerationSpan[];
    /**
     * The metadata of the tables of user-supplied ids. Stored format: absent in a snapshot of 0.4.0.
     */
    readonly given?: { readonly spans: readonly GenerationSpan[]; readonly evictedAt: number | null };
    readonly streams: readonly (readonly [Engine.StreamInfo, index: number, readonly SavedPartition[]])[];
    /**
     * Present only if records are encrypted, which needs version 2 of the snapshot encoding. `plainEnds[i]` belongs to
     * `streams[i]`.
     */
    readonly encrypted?: { readonly keys: readonly DataKey[]; readonly plainEnds: readonly number[][] };
  };
  readonly tables: readonly Uint32Array[];
}

/** A pending overwrite of an erased key's records. */
export interface Erasure {
  readonly partition: Partition;
  /** The position of the key's newest record. */
  readonly lastPosition: number;
}

/** The records that a command appends to one partition. */
export interface PartitionAppend {
  readonly partitionNumber: number;
  readonly partition: Partition;
  /** The version that the key must have, or -1 for any version. */
  readonly expected: number;
  /** The encoded records of the whole command. `records` locates those of this append. */
  readonly bytes: Uint8Array;
  readonly records: readonly RecordOffsets[];
  /** For each record, its digest if the user gave its id. */
  readonly customIdDigests: readonly (Digest | undefined)[];
  /** The nonces for the records, if they must be encrypted. */
  readonly nonces: Nonces | undefined;
}

/** The minimum segment size when a small `maxBytes` shrinks segments below `segmentBytes`. */
const SMALL_SEGMENT_BYTES = 64 * 1024;

/** The minimum disk space that a file occupies. */
const BLOCK_BYTES = 4096;

/** The replicated state of the streams. Commands update it and write to the files, but never read the files. */
export class StreamsState {
  /** The log index of the last applied command. */
  index = 0;
  time = 0;
  readonly streams = new Map<string, StoredStream>();
  /** Files that are no longer in use, but cannot be deleted yet because the last snapshot may still reference them. */
  readonly droppedFiles: string[] = [];
  /** The disk space of the files that were dropped since a snapshot was begun. */
  droppedBytes = 0;
  readonly erasures: Erasure[] = [];
  readonly dataKeys: DataKeys;
  readonly #disk: Disk;
  readonly #recentIds: RecentRecordIds;
  /**
   * The digests of the records with user-supplied ids. This table may differ between members, so it must not affect a
   * command's result.
   */
  readonly #customIds = new RecentRecordIds([], CUSTOM_ID_WINDOW_MS);
  #keyCount = 0;

  constructor(disk: Disk, saved?: SavedState, cryptography?: Cryptography) {
    const tables = [...(saved?.tables ?? [])].reverse();
    this.dataKeys = new DataKeys(cryptography, saved?.head.encrypted?.keys);
    this.#disk = disk;
    this.#recentIds = new RecentRecordIds(saved?.head.spans.map((span) => [span, tables.pop()!]));
    if (saved === undefined) return;
    ({ index: this.index, time: this.time } = saved.head);
    for (const [at, [info, index, partitions]] of saved.head.streams.entries()) {
      const nextKeys = (): Uint32Array | undefined => (info.versioned ? tables.pop() : undefined);
      this.#create(info, index, partitions, nextKeys, saved.head.encrypted?.plainEnds[at]);
    }
    const { spans, evictedAt } = saved.head.given ?? { spans: [], evictedAt: this.time };
    this.#customIds = new RecentRecordIds(
      spans.map((span) => [span, tables.pop()!]),
      CUSTOM_ID_WINDOW_MS,
    );
    this.#customIds.evictedAt = evictedAt;
  }

  /** How many keys all versioned streams have. */
  get keyCount(): number {
    return this.#keyCount;
  }

  /** Returns how long user-supplied ids are currently remembered for deduplication, in milliseconds. */
  deduplicationWindowMs(now: number): number {
    const recentMs = Math.min(Engine.DEDUPE_WINDOW_MS, customIdWindowMs(this.#recentIds.evictedAt, now, 0));
    return customIdWindowMs(this.#customIds.evictedAt, now, recentMs);
  }

  /**
   * If the record at index `at` duplicates an earlier record (same user-supplied id, key and data), returns the earlier
   * record's version. Returns `undefined` otherwise, or if the key has been erased.
   */
  versionOfDuplicate(append: PartitionAppend, at: number): number | undefined {
    const [record, digest] = [append.records[at]!, append.customIdDigests[at]];
    const version = digest && this.#customIds.versionOf(digest);
    return version === undefined || append.partition.keys.get(keyDigest(append, record)).erasedAt > 0
      ? undefined
      : version;
  }

  save(): SavedState {
    const given = this.#customIds.save();
    const [generations, all] = [this.#recentIds.save(), [...this.streams.values()]];
    const streams = all.map(
      ({ info, index, partitions }) => [info, index, partitions.map((item) => item.save())] as const,
    );
    const keys = all.flatMap(({ info, partitions }) =>
      info.versioned ? partitions.map((item) => item.keys.save()) : [],
    );
    const encrypted = this.dataKeys.cipher && {
      keys: this.dataKeys.save(),
      plainEnds: all.map((item) => [...item.plainEnds]),
    };
    return {
      head: {
        index: this.index,
        time: this.time,
        spans: generations.map(([span]) => span),
        given: { spans: given.map(([span]) => span), evictedAt: this.#customIds.evictedAt },
        streams,
        ...(encrypted && { encrypted }),
      },
      tables: [...generations.map(([, rows]) => rows), ...keys, ...given.map(([, rows]) => rows)],
    };
  }

  /** All files by name. */
  segments(): Map<string, RecordFile & { readonly partition: Partition }> {
    const partitions = [...this.streams.values()].flatMap((stream) => stream.partitions);
    return new Map(
      partitions.flatMap((partition) => partition.segments.map((item) => [item.name, { ...item, partition }])),
    );
  }

  /** Looks up a stream by name and id. @throws `streamDeleted` */
  find(ref: StreamRef): StoredStream {
    const stream = this.streams.get(ref.name);
    if (stream?.info.id !== ref.id) throw streamDeleted(ref as Engine.StreamInfo);
    return stream;
  }

  /**
   * After a restore, advances all partitions to an offset that the old cluster never reached, so that a position from
   * the old cluster skips no new records.
   */
  skipTo(to: number): void {
    for (const stream of this.streams.values()) {
      const gaps = stream.partitions.map(({ end }, partition) => ({ partition, from: end.offset, to }));
      stream.info = { ...stream.info, gaps: [...(stream.info.gaps ?? []), ...gaps] };
      for (const { end } of stream.partitions) end.offset = Math.max(end.offset, to);
    }
  }

  /** Returns the answer, or the `QuorateError` with which the command is refused. */
  apply(command: Command, index: number): unknown {
    this.index = index;
    this.time = Math.max(this.time, command.time);
    this.#recentIds.expire(this.time);
    this.#customIds.expire(this.time);
    if (command.$stream === 'addKey') {
      this.dataKeys.add(command.madeFor, command.key); // an error here is local, and must stop this member
      return null;
    }
    try {
      return this.#run(command) ?? null;
    } catch (error) {
      if (error instanceof QuorateError) return error;
      throw error;
    }
  }

  #run(command: Exclude<Command, { $stream: 'addKey' }>): unknown {
    if (command.$stream === 'open' || command.$stream === 'openMore') return this.#open(command);
    const stream = this.find(command);
    switch (command.$stream) {
      case 'append':
      case 'appendEncrypted':
        return splitAppends(stream, command).map((append) => this.#append(stream, append, command));
      case 'erase':
        return this.#erase(stream.info, partitionOf(stream, command.partition), command.key, command);
      case 'cut':
        for (const [number, start] of command.starts) this.#drop(partitionOf(stream, number).trim(start));
        return null;
      case 'delete':
        for (const { segments, keys } of stream.partitions) {
          this.#drop(segments);
          this.#keyCount -= keys.size;
        }
        return this.streams.delete(command.name);
    }
  }

  #drop(files: readonly RecordFile[]): void {
    for (const { name, from, to } of files) {
      this.droppedFiles.push(name);
      this.droppedBytes += Math.max(to - from, BLOCK_BYTES);
    }
  }

  #open(definition: Command & { $stream: 'open' | 'openMore' }): Engine.StreamInfo {
    const { name, id, partitions, hash, versioned } = definition;
    if (!this.streams.has(name)) {
      // Stored format: `open` counts ordinary and dead-letter streams against one limit.
      const canCreate =
        definition.$stream === 'open' ? this.streams.size < Engine.MAX_STREAMS : canCreateStream(name, this.streams);
      if (!canCreate) throw tooManyStreams(definition);
      this.#create({ name, id, partitions, hash, versioned, maxBytes: null, maxAgeMs: null }, this.index);
    }
    const stream = this.streams.get(name)!;
    return (stream.info = withLimits(stream.info, definition));
  }

  #create(
    info: Engine.StreamInfo,
    index: number,
    saved?: readonly SavedPartition[],
    nextKeys?: () => Uint32Array | undefined,
    savedPlainEnds?: number[],
  ): void {
    const identity = { index, seed: hashKey32(`${index} ${info.id}`), isVersioned: info.versioned };
    const partitions = Array.from(
      { length: info.partitions },
      (_, number) => new Partition(this.#disk, identity, number, saved?.[number], nextKeys?.()),
    );
    for (const { keys } of partitions) this.#keyCount += keys.size;
    const plainEnds = savedPlainEnds ?? partitions.map(({ end }) => end.position);
    this.streams.set(info.name, { info, index, partitions, plainEnds });
  }

  #append(stream: StoredStream, append: PartitionAppend, stamp: CommandStamp): AppendOutcome {
    const { info } = stream;
    const { partition, bytes, records } = append;
    const { end, keys, seed } = partition;
    const refused = info.versioned ? this.#findRefusal(info, append, stamp) : undefined;
    if (refused !== undefined) {
      const { code, message, actualVersion } = refused;
      return { code, message, ...(actualVersion !== undefined && { actualVersion }) };
    }
    const segmentBytes = Math.min(stamp.segmentBytes, Math.max(maxPartitionBytes(info) / 4, SMALL_SEGMENT_BYTES));
    const [before, keysBefore] = [end.offset, keys.size];
    let version: number | undefined;
    for (let at = 0; at < records.length; at++) {
      const record = records[at]!;
      const id = digestOf(bytes, record.id, record.key - 1, seed);
      version = this.#recentIds.versionOf(id);
      if (version !== undefined) continue;
      const links = info.versioned ? keys.extend(keyDigest(append, record), end.position, record.countedBytes) : null;
      this.#write(stream, append, at, links, segmentBytes);
      partition.changedAt = this.index;
      this.#recentIds.add(id, (version = links?.version ?? 0), this.time);
      if (append.customIdDigests[at] !== undefined)
        this.#customIds.add(append.customIdDigests[at]!, version, this.time);
    }
    this.#keyCount += keys.size - keysBefore;
    return [end.offset - before, end.offset, version!];
  }

  #write(
    { info, plainEnds }: StoredStream,
    append: PartitionAppend,
    at: number,
    links: KeyLinks | null,
    segmentBytes: number,
  ): void {
    const { partitionNumber, partition, bytes, nonces } = append;
    const record = append.records[at]!;
    if (nonces === undefined) {
      partition.append(bytes, record, this.time, links, segmentBytes);
      plainEnds[partitionNumber] = partition.end.position;
      return;
    }
    const plain = {
      group: cipherGroup(info, partitionNumber, this.time, links),
      index: partition.end.offset,
      data: bytes.subarray(record.body, record.end),
    };
    const body = encryptedBody(this.dataKeys.cipher!.sealReserved(plain, nonces.head, nonces.first + at).data);
    partition.append(body, { ...record, body: 0, end: body.length }, this.time, links, segmentBytes);
  }

  /**
   * Checks an append to a versioned stream for erased keys, version conflicts and size limits. `maxBytes` applies to
   * the records' `countedBytes`.
   */
  #findRefusal(info: Engine.StreamInfo, append: PartitionAppend, { maxKeys }: CommandStamp): QuorateError | undefined {
    const { partition, expected, bytes } = append;
    const keyTextOf = ({ key, keyEnd }: RecordOffsets): string => decoder.decode(bytes.subarray(key, keyEnd));
    const newKeys = new Set<string>();
    let addedBytes = 0;
    for (const record of append.records) {
      if (this.#recentIds.versionOf(digestOf(bytes, record.id, record.key - 1, partition.seed)) !== undefined) continue;
      const digest = keyDigest(append, record);
      const key = partition.keys.get(digest);
      if (key.erasedAt > 0) return keyErased(info, keyTextOf(record));
      if (expected >= 0 && expected !== key.version)
        return versionConflict(info, keyTextOf(record), expected, key.version);
      if (key === NEW_KEY) newKeys.add(digest.join());
      addedBytes += record.countedBytes;
    }
    if (addedBytes > 0 && partition.bytes + addedBytes > maxPartitionBytes(info))
      return streamFull(info, `it may have ${info.maxBytes} bytes; raise maxBytes`);
    return newKeys.size > 0 && this.#keyCount + newKeys.size > maxKeys ? tooManyKeys(info, maxKeys) : undefined;
  }

  #erase(info: Engine.StreamInfo, partition: Partition, keyText: string, { maxKeys }: CommandStamp): void {
    if (!info.versioned) return;
    const digest = digestOfKey(partition, keyText);
    const key = partition.keys.get(digest);
    if (key === NEW_KEY && this.#keyCount >= maxKeys) throw tooManyKeys(info, maxKeys);
    if (key === NEW_KEY) this.#keyCount++;
    partition.keys.erase(digest, this.index);
    partition.erasedBytes += key.bytes;
    this.erasures.push({ partition, lastPosition: key.last });
  }
}

/** Returns `info` with the definition's retention limits applied. */
export function withLimits(info: Engine.StreamInfo, definition: Engine.StreamDefinition): Engine.StreamInfo {
  const { maxBytes = info.maxBytes, maxAgeMs = info.maxAgeMs } = definition;
  return { ...info, maxBytes, maxAgeMs: info.versioned ? null : maxAgeMs };
}

/**
 * Returns the associated data that the cipher authenticates along with the offset. A record therefore cannot be
 * decrypted at another location, or with another time, version or back pointers (`previous` and `leap`).
 */
export function cipherGroup(
  { id }: Engine.StreamInfo,
  partition: number,
  time: number,
  links: KeyLinks | null,
): string {
  const linked = links === null ? '' : `/${links.version}/${links.previous}/${links.leap}`;
  return `${id}/${partition}/${time}${linked}`;
}

/** Each partition's share of `maxBytes`. */
export function maxPartitionBytes({ maxBytes, partitions }: Engine.StreamInfo): number {
  return (maxBytes ?? Infinity) / partitions;
}

/** Returns the partition with this number. @throws InvalidOptionError */
export function partitionOf({ partitions }: StoredStream, number: number): Partition {
  if (number < partitions.length) return partitions[number]!;
  throw new InvalidOptionError('partition', number, `below ${partitions.length}`);
}

export function digestOfKey({ seed }: Partition, key: string): Digest {
  const bytes = bytesOf(key);
  return digestOf(bytes, 0, bytes.length, seed);
}

function keyDigest({ bytes, partition }: PartitionAppend, { key, keyEnd }: RecordOffsets): Digest {
  return digestOf(bytes, key, keyEnd, partition.seed);
}

export function splitAppends(
  stream: StoredStream,
  command: AppendChange | (Command & { $stream: 'appendEncrypted' }),
): PartitionAppend[] {
  const { appends, records: bytes } = command;
  const reserved = command.$stream === 'append' ? undefined : command.nonces;
  const all = locateRecords(bytes);
  const partitionAppends: PartitionAppend[] = [];
  for (let at = 0, first = 0; at < appends.length; at += 3) {
    const partitionNumber = appends[at]!;
    const nonces = reserved && { head: reserved.head, first: reserved.first + first };
    const records = all.slice(first, first + appends[at + 2]!);
    const customIdDigests = records.map((_, index) => digestAt(command.given, first + index));
    first += records.length;
    const partition = partitionOf(stream, partitionNumber);
    partitionAppends.push({
      partitionNumber,
      partition,
      expected: appends[at + 1]!,
      bytes,
      records,
      customIdDigests,
      nonces,
    });
  }
  return partitionAppends;
}

function tooManyKeys(info: Engine.StreamInfo, maxKeys: number): QuorateError {
  return streamFull(
    info,
    `all versioned streams together may have ${maxKeys} keys; raise maxKeys, or --max-keys, on all members`,
  );
}
