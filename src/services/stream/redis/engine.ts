import type { Cancel } from '../../../core/clock.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { RedisClient } from '../../../engines/redis/connection.ts';
import { rawMessageOf } from '../../../engines/redis/errors.ts';
import {
  ScriptClient,
  type RangeEntry,
  type ScriptArgument,
  type ScriptSettings,
} from '../../../engines/redis/script-client.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import type { CoordinationStore } from '../../coordination/store.ts';
import * as Engine from '../engine.ts';
import { keyErased, streamDeleted, streamFull, trimmed, versionConflict } from '../errors.ts';
import { customIdWindowMs } from '../given-ids.ts';
import { storeGroups } from '../groups/store-groups.ts';
import { MAX_LISTED, tooManyStreams } from '../stream-count.ts';
import { customIdField } from './given-ids.ts';
import { keysOf, NAMES, partitionKey } from './layout.ts';
import { SCRIPT } from './script.ts';

type InfoRow = readonly [
  id: string,
  partitions: string,
  hash: string,
  versioned: string,
  maxBytes: string,
  maxAgeMs: string,
];

/** The appends of one script call, with a list for each property. `false` means none, as JSON `null` is truthy in Lua. */
interface AppendColumns {
  /** For each append: its partition's number among the call's keys, and its last record's number, both from 1. */
  readonly partitions: readonly number[];
  readonly lasts: readonly number[];
  readonly expected: readonly (number | false)[];
  /** For each record. `given` is the digest of a record with a user-supplied id. */
  readonly ids: readonly string[];
  readonly bytes: readonly string[];
  readonly keys: readonly (string | false)[];
  readonly headers: readonly (string | false)[];
  readonly given: readonly (string | false)[];
}

/** The records of a page as JSON, or the last entry of a long page that the client must fetch. */
type PageContent = string | readonly [entryId: string, time: string, recordId: string];

/** The result of the Lua function `decide`, for one append. The script pads it to three values. */
type Decision =
  | readonly [added: number, next: number, version: number | null]
  | readonly ['erased', key: string]
  | readonly ['conflict', key: string, version: number]
  | readonly ['maxBytes', limit: string]
  | readonly ['maxmemory'];

type EngineResult<Name extends 'list' | 'append' | 'bounds' | 'readKey'> = ReturnType<Engine.StreamEngine[Name]>;

/** The maximum partitions per script call. The script fetches some records of each partition, and they may be large. */
const [BOUNDS_BATCH, SWEEP_BATCH] = [32, 8];

const MAXMEMORY_MESSAGE = 'Redis has reached maxmemory; lower maxBytes or maxAgeMs, trim streams, or raise maxmemory';

/**
 * The stream engine for Redis. Each call runs an operation of the Lua script in `script.ts`, on the keys that
 * `layout.ts` describes.
 */
export class RedisStreamEngine implements Engine.StreamEngine {
  readonly name = 'Redis';
  readonly caps = {
    wakes: true,
    versions: true,
    transactions: false,
    deduplicates: true,
    administers: true,
    fillsOffsets: true,
    bytes: true,
    reusesOffsets: true,
  };
  readonly groups: Engine.GroupEngine;
  readonly #prefix: string;
  readonly #client: ScriptClient;
  readonly #store: CoordinationStore;

  /** @param store - stores the consumer groups, and is closed with the engine */
  constructor(Redis: RedisClient, settings: ScriptSettings, store: CoordinationStore) {
    this.#prefix = settings.prefix;
    this.#client = new ScriptClient(Redis, settings, SCRIPT, [settings.prefix + NAMES]);
    this.#store = store;
    this.groups = storeGroups(store);
  }

  /** Verifies the connection, and returns a warning for each server setting that could lose records. */
  async findRisks(): Promise<readonly string[]> {
    await this.#client.run(['names', 0]);
    return this.#client.findDataLossRisks('records');
  }

  async open(definition: Engine.StreamDefinition, options?: CallOptions): Promise<Engine.StreamInfo> {
    const { name, id, partitions, hash, versioned, maxBytes, maxAgeMs } = definition;
    const limits = [maxBytes, maxAgeMs].map((limit) => (limit === null ? '' : limit));
    const args = ['open', name, id, partitions, hash, Number(versioned), ...limits];
    const stream = { maxBytes: null, maxAgeMs: null, ...definition };
    return infoOf(name, await this.#run<InfoRow>(stream, allPartitionsOf(stream), args, options));
  }

  async list(options?: CallOptions): EngineResult<'list'> {
    const names = (await this.#client.run(['names', MAX_LISTED], options?.signal)) as readonly string[];
    const found = await Promise.all(names.map((name) => this.#info('info', name, options)));
    return found.filter((info) => info !== undefined);
  }

  find(name: string, options?: CallOptions): Promise<Engine.StreamInfo | undefined> {
    return this.#info('find', name, options);
  }

  async #info(operation: string, name: string, options?: CallOptions): Promise<Engine.StreamInfo | undefined> {
    const keys = [...keysOf(this.#prefix, name), partitionKey(this.#prefix, name, 0)];
    const running = this.#client.run([operation], options?.signal, keys);
    const row = (await running.catch((error: unknown) => {
      throw layoutErrorOf(error) ?? error;
    })) as InfoRow | null;
    return row === null ? undefined : infoOf(name, row);
  }

  async append(
    stream: Engine.StreamInfo,
    appends: readonly Engine.Append[],
    options?: CallOptions,
  ): EngineResult<'append'> {
    const partitions = [...new Set(appends.map(({ partition }) => partition))];
    const records: Engine.NewRecord[] = [];
    const columns: AppendColumns = {
      partitions: appends.map(({ partition }) => partitions.indexOf(partition) + 1),
      lasts: appends.map((append) => records.push(...append.records)),
      expected: appends.map(({ expected }) => expected ?? false),
      ids: records.map(({ id }) => id),
      bytes: records.map((record) => String(Engine.recordBytes(record))),
      keys: records.map(({ key }) => key ?? false),
      headers: records.map(({ headers }) => Object.keys(headers).length > 0 && JSON.stringify(headers)),
      given: records.map((record) => customIdField(stream, record) ?? false),
    };
    // The data follows as plain arguments, which need no escaping.
    const args = ['append', stream.id, JSON.stringify(columns), ...records.map(({ data }) => data)];
    const reply = await this.#client.unlessEvicting('records', options?.signal, () =>
      this.#run<readonly unknown[]>(stream, partitions, args, options),
    );
    return appends.map((append, at) =>
      toAppendResult(stream, append, reply.slice(3 * at, 3 * at + 3) as unknown as Decision),
    );
  }

  /**
   * Reading in Lua costs the server several times as much as a plain `XRANGE`. So for a long page, the script only checks
   * the bounds and chooses the last entry. If the entries change before they are fetched, the script reads them itself.
   */
  async read(
    stream: Engine.StreamInfo,
    partition: number,
    from: number,
    options?: CallOptions,
  ): Promise<Engine.RecordPage> {
    for (let mayRefer = true; ; mayRefer = false) {
      const args = ['read', stream.id, from, Number(mayRefer)];
      // The script returns `next` as a string. It can be as large as the caller's `from`, and the Redis client rounds
      // integer replies near `Number.MAX_SAFE_INTEGER`.
      const [content, next, end] = await this.#run<[PageContent, string, number]>(stream, [partition], args, options);
      if (typeof content === 'string') return { records: recordsOf(content), next: Number(next), end };
      const [entryId, time, recordId] = content;
      const key = partitionKey(this.#prefix, stream.name, partition);
      const entries = await this.#client.range(key, String(from), entryId, options?.signal);
      // Emptying the reply frees its buffers early. Promises that have reached the old generation still refer to it.
      const records = entries.splice(0).map(([, fields], at) => recordOf(from + at, fields));
      // A trim or an erasure changes the count. After a failover or a deletion, other records may have these offsets.
      const last = records.length === Number(next) - from ? records.at(-1) : undefined;
      if (last?.id === recordId && last.time === Number(time)) return { records, next: Number(next), end };
    }
  }

  async bounds(stream: Engine.StreamInfo, options?: CallOptions): EngineResult<'bounds'> {
    const rows: [number, number, number][] = [];
    for (const partitions of partitionBatchesOf(stream, BOUNDS_BATCH))
      rows.push(...(await this.#run<typeof rows>(stream, partitions, ['bounds', stream.id], options)));
    return rows.map(([start, end, bytes]) => ({ start, end, bytes }));
  }

  async boundsOf(stream: Engine.StreamInfo, partition: number, options?: CallOptions): Promise<Engine.Bounds> {
    const [[start, end]] = await this.#run<[[number, number]]>(stream, [partition], ['bounds', stream.id], options);
    return { start, end };
  }

  offsetAt(stream: Engine.StreamInfo, partition: number, time: number, options?: CallOptions): Promise<number> {
    return this.#run(stream, [partition], ['offset_at', stream.id, time], options);
  }

  trimmedTime(stream: Engine.StreamInfo, partition: number, options?: CallOptions): Promise<number | null> {
    return this.#run(stream, [partition], ['trimmed_time', stream.id], options);
  }

  async deduplicationWindowMs(stream: Engine.StreamInfo, options?: CallOptions): Promise<number> {
    const [evictedAt, now] = await this.#run<[number, number]>(stream, [], ['evicted_at', stream.id], options);
    return customIdWindowMs(evictedAt, now);
  }

  async readKey(
    stream: Engine.StreamInfo,
    { partition, key, afterVersion }: Parameters<Engine.StreamEngine['readKey']>[1],
    options?: CallOptions,
  ): EngineResult<'readKey'> {
    const args = ['read_key', stream.id, key, afterVersion];
    const [entries, version] = await this.#run<[string, number]>(stream, [partition], args, options);
    if (version < 0) throw keyErased(stream, key);
    return { records: recordsOf(entries), version };
  }

  erase(stream: Engine.StreamInfo, partition: number, key: string, options?: CallOptions): Promise<void> {
    return this.#runInSteps(stream, partition, ['erase', stream.id, key], options);
  }

  trim(stream: Engine.StreamInfo, partition: number, before: number, options?: CallOptions): Promise<void> {
    return this.#runInSteps(stream, partition, ['trim', stream.id, before], options);
  }

  async sweep(stream: Engine.StreamInfo, options?: CallOptions): Promise<boolean> {
    let hasMore = false;
    for (const partitions of partitionBatchesOf(stream, SWEEP_BATCH))
      if ((await this.#run(stream, partitions, ['sweep', stream.id], options)) === 1) hasMore = true;
    return hasMore;
  }

  async delete(stream: Engine.StreamInfo, options?: CallOptions): Promise<void> {
    await this.#run(stream, allPartitionsOf(stream), ['delete', stream.name, stream.id], options);
  }

  watch(stream: Engine.StreamInfo, wake: (partition: number | null) => void): Cancel {
    const messagePrefix = `${stream.id} `;
    return this.#client.listen((message) => {
      if (message === null || message === stream.id) wake(null);
      else if (message.startsWith(messagePrefix))
        for (const partition of message.slice(messagePrefix.length).split(' ')) wake(Number(partition));
    });
  }

  close(): Promise<void> {
    this.#client.close();
    return this.#store.close();
  }

  /** Repeats an operation until it is complete. Redis serves other clients between the steps. */
  async #runInSteps(
    stream: Engine.StreamInfo,
    partition: number,
    args: readonly ScriptArgument[],
    options: CallOptions | undefined,
  ): Promise<void> {
    for (let hasMore = true; hasMore;) hasMore = (await this.#run(stream, [partition], args, options)) === 1;
  }

  async #run<Reply>(
    stream: Engine.StreamInfo,
    partitions: readonly number[],
    args: readonly ScriptArgument[],
    options: CallOptions | undefined,
  ): Promise<Reply> {
    const [prefix, { name }] = [this.#prefix, stream];
    const keys = [...keysOf(prefix, name), ...partitions.map((partition) => partitionKey(prefix, name, partition))];
    try {
      return (await this.#client.run(args, options?.signal, keys)) as Reply;
    } catch (error) {
      throw toStreamError(stream, error) ?? layoutErrorOf(error) ?? error;
    }
  }
}

function allPartitionsOf({ partitions }: Engine.StreamInfo): number[] {
  return Array.from({ length: partitions }, (_, partition) => partition);
}

function partitionBatchesOf(stream: Engine.StreamInfo, size: number): number[][] {
  const all = allPartitionsOf(stream);
  return Array.from({ length: Math.ceil(all.length / size) }, (_, index) =>
    all.slice(index * size, (index + 1) * size),
  );
}

/** Translates a script error into the matching `StreamEngine` error. */
function toStreamError(stream: Engine.StreamInfo, error: unknown): QuorateError | undefined {
  const [code, ...rest] = rawMessageOf(error).split(/[ ;]/);
  if (code === 'DELETED') return streamDeleted(stream);
  if (code === 'TRIMMED') return trimmed(stream, Number(rest[0]), Number(rest[1]), Number(rest[2]));
  if (code === 'TOOMANY') return tooManyStreams(stream);
  return code === 'OOM' ? streamFull(stream, MAXMEMORY_MESSAGE) : undefined;
}

/** Translates errors about Redis keys that were lost or changed outside the script. */
function layoutErrorOf(error: unknown): QuorateError | undefined {
  const reply = rawMessageOf(error);
  const [, code, key] = /^(KEYSLOST|OTHERFORMAT) (.*?);/.exec(reply) ?? [];
  if (code === 'OTHERFORMAT')
    return new QuorateError('unknown-format', `the key ${key} in Redis has an unknown format; upgrade quorate`);
  if (code === 'KEYSLOST') {
    const remedy = 'set maxmemory-policy noeviction, then restore a backup or delete the remaining keys';
    return new QuorateError('wrong-server', `Redis has lost the key ${key}, and still has keys ${key}:*; ${remedy}`);
  }
  if (!reply.includes('ID specified in XADD')) return undefined;
  const message = 'another program has added an entry to a partition in Redis; stop it, and delete that key';
  return new QuorateError('wrong-server', message, { cause: error, outcome: 'unknown' });
}

function infoOf(name: string, [id, partitions, hash, versioned, maxBytes, maxAgeMs]: InfoRow): Engine.StreamInfo {
  const limitOf = (text: string): number | null => (text === '' ? null : Number(text));
  const layout = { partitions: Number(partitions), hash, versioned: versioned === '1' };
  return { name, id, ...layout, maxBytes: limitOf(maxBytes), maxAgeMs: limitOf(maxAgeMs) };
}

function toAppendResult(stream: Engine.StreamInfo, { expected }: Engine.Append, decision: Decision): Engine.Appended {
  switch (decision[0]) {
    case 'erased':
      return { refused: keyErased(stream, decision[1]) };
    case 'conflict':
      return { refused: versionConflict(stream, decision[1], expected!, decision[2]) };
    case 'maxBytes':
      return { refused: streamFull(stream, `it may have ${decision[1]} bytes; raise maxBytes`) };
    case 'maxmemory':
      return { refused: streamFull(stream, MAXMEMORY_MESSAGE) };
    default:
      return { added: decision[0], next: decision[1], version: decision[2] };
  }
}

function recordsOf(json: string): Engine.StoredRecord[] {
  return (JSON.parse(json) as RangeEntry<string>[]).map(([id, fields]) => recordOf(parseInt(id, 10), fields));
}

/**
 * Decodes only the fields that readers get. An entry has `time`, `bytes` and `id`, then its optional fields, and `data`
 * last.
 */
function recordOf(offset: number, fields: RangeEntry[1]): Engine.StoredRecord {
  const optional: Partial<Record<string, string>> = {};
  for (let at = 6; at < fields.length - 2; at += 2) optional[fields[at]!.toString()] = fields[at + 1]!.toString();
  const { key = null, version, headers } = optional;
  return {
    id: fields[5]!.toString(),
    key,
    data: fields.at(-1)!.toString(),
    headers: headers === undefined ? {} : (JSON.parse(headers) as Record<string, string>),
    offset,
    time: Number(fields[1]!.toString()),
    version: version === undefined ? null : Number(version),
  };
}
