/**
 * The internal handle through which readers and writers reach one stream. It opens the stream lazily, checks its
 * layout, and resolves starting points to offsets.
 */
import { InvalidOptionError, isQuorateError, QuorateError } from '../../core/errors.ts';
import type { Report } from '../../core/report.ts';
import type { DriverQuery } from '../../engines/sql/query.ts';
import { HASH, shardOf } from '../shards/layout.ts';
import type { Bounds, RecordPage, StreamInfo, StreamLayout, StreamRetention } from './engine.ts';
import type { StreamLink } from './link.ts';
import { checkPosition, foreignPosition, parsePosition, toPosition, type Offsets, type Position } from './position.ts';
import { SharedRequests } from './shared-requests.ts';
import { Sweeper } from './sweeper.ts';
import { Tail } from './tail.ts';

/** The stream settings that the user specified. Omitted settings keep their stored values. */
export type RequestedSettings = Partial<Omit<StreamLayout, 'hash'> & StreamRetention>;

/** Where reading begins: at the oldest record, after the newest, at a time, or after a record or an append. */
export type From = 'start' | 'end' | Date | (Position & {});

/** An open stream, with the state that its readers and writers in this process share. */
export interface OpenedStream {
  readonly info: StreamInfo;
  readonly tail: Tail;
  readonly sweeper: Sweeper;
}

/** Validates an option that says where reading starts. @throws InvalidOptionError */
export function checkFrom(option: string, from: From): From {
  if (from === 'start' || from === 'end') return from;
  const time = (Object(from) as Partial<Date>).getTime?.();
  return Number.isFinite(time) ? from : checkPosition(option, from, "'start', 'end', a Date, or ");
}

/** A handle to a stream by name. The first call opens the stream, and so does the first call after it was deleted. */
export class Log {
  readonly link: StreamLink;
  readonly name: string;
  /**
   * `shared.ask(key, ...)` merges concurrent requests with the same key, so that a thousand readers in a process cost
   * the engine about as much as one.
   */
  readonly shared = new SharedRequests();
  /** How many pages the stream's readers have prefetched; see `ReadAhead`. */
  pagesAhead = 0;
  readonly #settings: RequestedSettings;
  readonly #reportTrimmed: Report;
  readonly #usesFirstPartition: boolean;
  #opened: OpenedStream | undefined;

  /** @param usesFirstPartition - for dead letters, whose stream the server's own tools may have created with more */
  constructor(link: StreamLink, name: string, requested: RequestedSettings, usesFirstPartition = false) {
    this.#usesFirstPartition = usesFirstPartition;
    this.link = link;
    this.name = name;
    this.#settings = requested;
    this.#reportTrimmed = link.reporter.failures(`a reader of the stream ${name} misses records`);
  }

  /**
   * Makes one attempt to open the stream, shared with other callers.
   *
   * @throws QuorateError with code `layout-differs` if the stream was created with a different layout
   */
  async open(callerSignal: AbortSignal): Promise<OpenedStream> {
    if (this.#opened !== undefined) return this.#opened;
    const info = await this.shared.ask('open', callerSignal, (signal) => this.#openInEngine({ signal }));
    return (this.#opened ??= { info, tail: new Tail(this.link, info), sweeper: new Sweeper(this, info) });
  }

  /** Reads the stream's current settings in one attempt; `undefined` if it does not exist. Creates nothing. */
  async readStoredInfo(signal: AbortSignal): Promise<StreamInfo | undefined> {
    const { engine } = this.link;
    if (engine.find !== undefined) return engine.find(this.name, { signal });
    return (await engine.list({ signal })).find(({ name }) => name === this.name);
  }

  /**
   * Whether the stream does not exist, and this handle has no options that define it. Calls that only read or delete
   * check this first, since opening the stream would permanently give it the default layout.
   */
  async isMissing(callerSignal: AbortSignal | undefined): Promise<boolean> {
    if (this.#opened !== undefined || Object.keys(this.#settings).length > 0) return false;
    const { engine } = this.link;
    // A list may be incomplete, so only `find` proves that a stream is missing.
    return (
      engine.find !== undefined &&
      (await this.link.call(callerSignal, (signal) => this.readStoredInfo(signal))) === undefined
    );
  }

  /** Makes one attempt at a request, without retries. */
  async use<Result>(signal: AbortSignal, request: (opened: OpenedStream) => Promise<Result>): Promise<Result> {
    const opened = await this.open(signal);
    return this.evictIfDeleted(opened, request(opened));
  }

  /** Makes a request that the user awaits, and retries it while the engine is unavailable. */
  call<Result>(
    callerSignal: AbortSignal | undefined,
    request: (info: StreamInfo, signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    return this.link.call(callerSignal, (signal) => this.use(signal, ({ info }) => request(info, signal)));
  }

  /**
   * Makes one attempt at a request inside the user's transaction. It uses no other connection, since the pool may have
   * none free.
   */
  async useInTransaction<Result>(query: DriverQuery, request: (info: StreamInfo) => Promise<Result>): Promise<Result> {
    if (this.#opened !== undefined) return this.evictIfDeleted(this.#opened, request(this.#opened.info));
    const result = await request(await this.#openInEngine({ query }));
    // A rollback would undo a stream that the transaction created, so its info must not be cached. Open the stream
    // again outside the transaction to fill the cache. If that fails, the next append reports the error.
    this.link.attempt(this.link.closed, (signal) => this.open(signal)).catch(() => null);
    return result;
  }

  /** Awaits `request`, and drops the cached stream if the request finds that it was deleted. */
  async evictIfDeleted<Result>(opened: OpenedStream, request: Promise<Result>): Promise<Result> {
    try {
      return await request;
    } catch (error) {
      if (isQuorateError(error, 'stream-deleted') && this.#opened === opened) this.forget();
      throw error;
    }
  }

  /** Drops the cached stream, so that the next call opens it again. */
  forget(): void {
    this.#opened?.sweeper.stop();
    this.#opened = undefined;
  }

  /**
   * Reads the bounds of the partitions in one attempt, shared with other callers.
   *
   * @param needed - the result may lack the other partitions
   */
  bounds(
    info: StreamInfo,
    callerSignal: AbortSignal,
    needed?: readonly number[],
  ): Promise<Readonly<Record<number, Bounds>>> {
    const { engine } = this.link;
    if (needed?.length !== 1 || engine.boundsOf === undefined)
      return this.shared.ask(`bounds ${info.id}`, callerSignal, (signal) => engine.bounds(info, { signal }));
    const partition = needed[0]!;
    return this.shared.ask(`bounds ${info.id} ${partition}`, callerSignal, async (signal) => ({
      [partition]: await engine.boundsOf!(info, partition, { signal }),
    }));
  }

  /** Reads a page in one attempt, shared with other callers. */
  read(info: StreamInfo, partition: number, from: number, callerSignal: AbortSignal): Promise<RecordPage> {
    return this.shared.ask(`read ${info.id} ${partition} ${from}`, callerSignal, async (signal) => {
      const { engine } = this.link;
      const page = await engine.read(info, partition, from, { signal });
      const hasGap = page.records.length < page.next - from;
      if (hasGap && engine.caps.fillsOffsets === true && !info.versioned)
        this.#reportTrimmed(externalDeletionError(info, partition, from, page));
      return page;
    });
  }

  partitionOf({ partitions }: StreamInfo, key: string, headers?: Readonly<Record<string, string>>): number {
    return this.link.engine.partitionOf?.(key, partitions, headers) ?? shardOf(key, partitions);
  }

  /**
   * Resolves a starting point to offsets, in one attempt.
   *
   * @param partitions - the partitions to return offsets for. By default all partitions, or only those in `from` if it
   * is a position
   * @throws QuorateError with code `foreign-position`; InvalidOptionError
   */
  async resolveOffsets(
    info: StreamInfo,
    from: From,
    signal: AbortSignal,
    partitions?: readonly number[],
  ): Promise<Offsets> {
    const { engine } = this.link;
    const all = partitions ?? Array.from({ length: info.partitions }, (_, partition) => partition);
    if (typeof from !== 'string') {
      const offsets = await Promise.all(
        all.map((partition) => engine.offsetAt(info, partition, from.getTime(), { signal })),
      );
      return new Map(all.map((partition, index) => [partition, offsets[index]!]));
    }
    if (from === 'start' || from === 'end') {
      const bounds = await this.bounds(info, signal, all);
      return new Map(all.map((partition) => [partition, bounds[partition]![from as 'start' | 'end']]));
    }
    const offsets = parsePosition(info, from);
    const bounds = await this.bounds(info, signal, [...offsets.keys()]);
    for (const [partition, offset] of offsets)
      if (offset > bounds[partition]!.end) throw beyondEndError(info, partition, offset);
    if (partitions === undefined) return offsets;
    // The server's own tools may have added partitions. A position needs no offset for one that never had a record.
    if (!engine.caps.administers && partitions.some((partition) => !offsets.has(partition))) {
      const all = await this.bounds(info, signal);
      if (partitions.every((partition) => offsets.has(partition) || all[partition]!.end === 0))
        return new Map(partitions.map((partition) => [partition, offsets.get(partition) ?? 0]));
    }
    if (partitions.every((partition) => offsets.has(partition)))
      return new Map(partitions.map((partition) => [partition, offsets.get(partition)!]));
    const covered = `this one covers only partition ${[...offsets.keys()].join(', ')}`;
    throw new InvalidOptionError(
      'from',
      from,
      `a position in all partitions that are read, but ${covered}; pass the option partition`,
    );
  }

  /** Like `resolveOffsets`, for a reader. Reports an error if `from` is a time, and records since then were trimmed. */
  async resolveStartOffsets(
    info: StreamInfo,
    from: From,
    signal: AbortSignal,
    partitions?: readonly number[],
  ): Promise<Offsets> {
    const offsets = await this.resolveOffsets(info, from, signal, partitions);
    if (typeof from === 'string') return offsets;
    const bounds = await this.bounds(info, signal, partitions);
    for (const [partition, offset] of offsets) {
      if (offset === 0 || offset > bounds[partition]!.start) continue;
      const time = (await this.link.engine.trimmedTime?.(info, partition, { signal })) ?? null;
      if (time !== null && time < from.getTime()) continue;
      const what = `records since ${from.toISOString()} ${time === null ? 'may have been' : 'were'} removed`;
      const where = `from partition ${partition} of the stream ${info.name}, so reading begins at offset ${offset}`;
      this.#reportTrimmed(new QuorateError('trimmed', `${what} ${where}; read from 'start', or keep records longer`));
      break;
    }
    return offsets;
  }

  async #openInEngine(options: { readonly signal?: AbortSignal; readonly query?: DriverQuery }): Promise<StreamInfo> {
    const { name, link } = this;
    const { partitions = 1, versioned = false, ...limits } = this.#settings;
    const layout = { name, id: link.newId(), hash: HASH, partitions, versioned };
    // Set the limits only after the layout check, so that a program with the wrong layout cannot remove records.
    const info = this.#requireLayout(await link.engine.open(layout, options));
    if (this.#usesFirstPartition) return { ...info, partitions: 1, ignoresOtherPartitions: true };
    const hasLimits = Object.entries(limits).every(([limit, value]) => info[limit as keyof StreamRetention] === value);
    return hasLimits ? info : this.#requireLayout(await link.engine.open({ ...layout, ...limits }, options));
  }

  #requireLayout(info: StreamInfo): StreamInfo {
    const { name, link } = this;
    for (const option of ['partitions', 'versioned'] as const) {
      const requested = this.#settings[option];
      if (requested === undefined || requested === info[option]) continue;
      const what = `the stream ${name} was created with ${option}: ${info[option]}, not ${requested}`;
      const ifEmpty = `if it is still empty, call streams.stream('${name}').delete(), and give all processes the same options`;
      throw new QuorateError(
        'layout-differs',
        `${what}; that cannot change, so keep the old value, or copy the records to a new stream; ${ifEmpty}`,
      );
    }
    if (info.hash === HASH || link.engine.partitionOf !== undefined) return info;
    throw new QuorateError(
      'unknown-format',
      `the stream ${name} partitions its keys by the unknown hash ${info.hash}; upgrade quorate`,
    );
  }
}

function externalDeletionError({ name }: StreamInfo, partition: number, from: number, page: RecordPage): QuorateError {
  const what = `partition ${partition} of the stream ${name} has only ${page.records.length} records`;
  const why = 'the others were deleted on the server, and are skipped; remove records only by trim or retention';
  return new QuorateError('trimmed', `${what} at offsets ${from} to ${page.next - 1}: ${why}`);
}

/** The error for a position beyond the end. Accepting it would make the reader skip new records below that offset. */
export function beyondEndError(info: StreamInfo, partition: number, offset: number): QuorateError {
  const position = toPosition(info, new Map([[partition, offset]]));
  return foreignPosition(
    info,
    position,
    'is beyond the end, so the server has lost records in a failover or a restore',
  );
}

/** Checks that a stream is versioned, as `feature` requires. @throws QuorateError with code `not-supported` */
export function requireVersioned(info: StreamInfo, feature: string): StreamInfo {
  if (info.versioned) return info;
  throw notVersioned(info.name, feature);
}

export function notVersioned(name: string, feature: string): QuorateError {
  return new QuorateError('not-supported', `${feature} needs a stream with versioned: true, and ${name} is not one`);
}
