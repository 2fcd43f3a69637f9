import { checkHandler } from '../../core/callback-results.ts';
import { isOwnTimeout, withCallerStack } from '../../core/caller-stack.ts';
import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { asOneCall } from '../../core/outcome.ts';
import type { StandardSchema } from '../../core/standard-schema.ts';
import { checkSignal } from '../../core/waiting/index.ts';
import type { DriverQuery } from '../../engines/sql/query.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import { stoppable } from '../coordination/recipes/stoppable.ts';
import { signalOf } from '../coordination/waits.ts';
import { requireQuery } from '../engine-client/query.ts';
import type { Appender, AppendResult } from './appender.ts';
import { flattenBatches } from './each-of.ts';
import { DEDUPE_WINDOW_MS, type Bounds, type StreamInfo } from './engine.ts';
import { Consumer } from './groups/consumer.ts';
import { checkGroupName, Group } from './groups/group.ts';
import { createPositionTable } from './groups/rules.ts';
import type { ConsumeInOptions, ConsumeOptions, Delivery, DeliveryIn, GroupOptions } from './groups/rules.ts';
import { USER_ID_MARKER } from './id-collision-resolver.ts';
import { checkFrom, notVersioned, requireVersioned, type From, type Log } from './log.ts';
import { toPosition, type Position } from './position.ts';
import { checkReadOptions, queryOf, readBatches, readKey, type ReadOptions } from './read.ts';
import { parseData, toNewRecord, type Format, type RecordDraft, type StreamRecord } from './record.ts';
import { traceAppend } from './traced.ts';

/** Options of {@link Stream.append}. */
export interface AppendOptions extends CallOptions {
  /**
   * Appends only if the key has this version, which is 0 for a new key. All records must have that key, and they are
   * written atomically. A version mismatch fails with `conflict`, and the error has the `actualVersion`.
   *
   * An id that another key has used is not a duplicate here: the record is stored, if necessary with a hash of its key
   * added to the id. With your own ids, this check costs extra requests for a batch, a duplicate or a conflict.
   *
   * @defaultValue any version
   */
  readonly expected?: number | undefined;
}

/** Options of {@link Stream.readKey}. */
export interface ReadKeyOptions extends CallOptions {
  /** Leaves out the records up to this version. @defaultValue 0 */
  readonly afterVersion?: number;
  /**
   * Reads inside your own transaction on the stream's SQL database, and sees its appends. A record that has no offset
   * yet has the offset -1, and no usable `position`. Other engines ignore this option.
   *
   * @defaultValue none
   */
  readonly query?: DriverQuery | undefined;
}

/** The status of a stream. */
export interface StreamStatus extends StreamInfo {
  /** The offsets and the size of each partition. `bytes` is `null` if the engine does not know the size. */
  readonly bounds: readonly (Bounds & { readonly bytes: number | null })[];
  /** The position after all records. */
  readonly end: Position;
  /**
   * The deduplication window that holds now, in milliseconds: a record that was appended with your own id within this
   * time is dropped if its id, key and data are appended again. It shrinks when the engine evicts ids to bound its
   * memory, and is 0 if the engine does not deduplicate.
   *
   * @defaultValue always set by `status`
   */
  readonly deduplicationWindowMs?: number;
}

/** The internals that a stream's handle shares with its groups. */
export interface StreamParts {
  readonly appender: Appender;
  readonly schema: StandardSchema | undefined;
  /** @internal */
  readonly format: Format;
  /** @internal */
  readonly dropsLateDuplicates: boolean;
  /** Returns the appender of a group's dead-letter stream. */
  readonly deadLetterAppender: (group: string) => Appender;
}

/**
 * A durable log, divided into partitions by key. Made by `Streams.stream`. Each call waits through an outage for up to `timeoutMs`.
 *
 * - With `expected`, an id that another key has used is not a duplicate. The record is stored with a hash of its key
 *   added to the id, or on NATS with the id unchanged. If only some ids of a batch are shared, and the two appends race
 *   in different requests, the others may be stored alone: the call then fails with `conflict` and the outcome
 *   `unknown`.
 *
 * NATS and Kafka keep no time of trimmed records, so there a read from a `Date` reports `trimmed` for any time up to
 * the oldest record of a trimmed partition. Records that were deleted by hand in Redis, NATS, MySQL or SQLite are
 * skipped and reported too, unless the stream is versioned. On PostgreSQL they are skipped without a report.
 *
 * Consumers detect lost records by a fingerprint that is stored with their position. A record that was trimmed or
 * erased since cannot be checked. A partition has no fingerprint until it finishes a record, and a seek clears the
 * fingerprint. A position that you store yourself is only an offset. In these cases a new process notices the loss only
 * while the position is beyond the end.
 *
 * Readers, groups and callers of `waitFor` in one process share their requests, if they got the stream with the same
 * options.
 *
 * With `format: 'bytes'`, a key or header value that is binary, has NUL or begins with `base64:` is written as
 * `base64:` and its bytes: `base64:AP8=`. A repeated header is a list: `base64:MQ==,Mg==`. A binary or long key counts
 * towards the 8 KiB of the headers. A copy of a record gets a new `time`.
 *
 * @typeParam Input - the data that is appended
 * @typeParam Data - the data as parsed by the stream's schema
 */
export class Stream<Input = unknown, Data = Input> {
  readonly name: string;
  readonly #parts: StreamParts;
  readonly #log: Log;

  /** @internal */
  constructor(parts: StreamParts) {
    this.#parts = parts;
    this.#log = parts.appender.log;
    this.name = this.#log.name;
  }

  /** For aggregates and projections. @internal */
  get parts(): StreamParts {
    return this.#parts;
  }

  /**
   * Appends inside your own database transaction. The stream must be stored in the same database. The records can be
   * read once the transaction has committed. Roll back the transaction if the call throws.
   */
  append(
    records: RecordDraft<Input> | readonly RecordDraft<Input>[],
    options: AppendOptions & { readonly query: DriverQuery },
  ): Promise<AppendResult<null>>;
  /**
   * Appends one record, or 1 to 1,000 records of up to 4 MiB in all. Calls from one process are applied in order, and
   * may be sent together in one request.
   *
   * After an error with the outcome `unknown` some records may be stored: append them again with the same ids.
   *
   * @throws QuorateError with code `too-large`, `invalid-input`, `layout-differs`, `conflict`, `erased` or
   *   `stream-full`
   */
  append(records: RecordDraft<Input> | readonly RecordDraft<Input>[], options?: AppendOptions): Promise<AppendResult>;
  append(
    records: RecordDraft<Input> | readonly RecordDraft<Input>[],
    options?: AppendOptions,
  ): Promise<AppendResult<Position | null>> {
    const mayBePassed = false;
    return this.write(records, options, mayBePassed);
  }

  /**
   * Implements `append`. `mayBePassed` lets later appends overtake this append while it is blocked, and requires
   * `expected`.
   *
   * @internal
   */
  async write(
    input: RecordDraft<Input> | readonly RecordDraft<Input>[],
    options: (AppendOptions & { readonly query?: DriverQuery }) | undefined,
    mayBePassed: boolean,
  ): Promise<AppendResult<Position | null>> {
    const { appender, schema, format, dropsLateDuplicates } = this.#parts;
    if (options !== undefined) checkOptionKeys('append', options, 'expected query signal', this.#log.link.reporter);
    const signal = checkSignal(options?.signal);
    const drafts = (Array.isArray(input) ? input : [input]) as readonly RecordDraft[];
    const records = drafts.map((draft) =>
      toNewRecord(draft, () => this.#log.link.newId(), format, this.#log.link.reporter),
    );
    if (records.length === 0) throw new InvalidOptionError('records', input, 'at least one record');
    const expected = options?.expected === undefined ? null : checkNumber('expected', options.expected, { min: 0 });
    const other = expected === null ? undefined : records.find(({ key }) => key !== records[0]!.key);
    if (other !== undefined)
      throw new InvalidOptionError('key', other.key, 'the same in all records when expected is given');
    // Mark user-supplied ids, which are deduplicated over a longer window. Skip the appends of aggregates, the only
    // callers that set `mayBePassed`, because their ids are generated.
    if (!mayBePassed)
      for (const [index, { id }] of drafts.entries())
        if (id !== undefined)
          Object.assign(records[index]!, { [USER_ID_MARKER]: dropsLateDuplicates ? id : undefined });
    const query = options !== undefined && 'query' in options ? requireQuery(options.query) : undefined;
    const validation =
      schema && Promise.all(records.map((record) => parseData(schema, format.decode(record).data, 'a record')));
    validation?.catch(() => null); // the append rejects with this error, unless it fails earlier
    return traceAppend<AppendResult<Position | null>>(this.name, records, (records) => {
      const request = { records, expected, mayBePassed, checked: validation, signal };
      return query === undefined ? appender.append(request) : appender.appendInTransaction(query, request);
    }).catch((error: unknown) => {
      throw isOwnTimeout(error, signal) ? withCallerStack(error) : error;
    });
  }

  /**
   * Reads the records, for a reader that keeps its own position. To share the work among processes, use
   * {@link Stream.consume}.
   *
   * @throws QuorateError with code `trimmed` if retention removed records before they were read; `foreign-position` if
   * the position is from another stream, or the server has lost records; `stream-deleted` if the stream was deleted
   */
  read(options: ReadOptions = {}): AsyncIterableIterator<StreamRecord<Data>> {
    checkReadOptions('read', options, this.#log.link.reporter);
    return flattenBatches(stoppable(options.signal, (signal) => this.#batches(options, signal)));
  }

  /** Reads like {@link Stream.read}, but yields batches of up to 1,000 records from one partition. This is faster. */
  readBatches(options: ReadOptions = {}): AsyncIterableIterator<readonly StreamRecord<Data>[]> {
    checkReadOptions('readBatches', options, this.#log.link.reporter);
    return stoppable(options.signal, (signal) => this.#batches(options, signal));
  }

  /**
   * Reads the records of one key of a versioned stream.
   *
   * @throws QuorateError with code `erased` if the key was erased
   */
  readKey(key: string, options: ReadKeyOptions = {}): AsyncIterableIterator<StreamRecord<Data>> {
    const { afterVersion = 0 } = checkOptionKeys(
      'readKey',
      options,
      'afterVersion query signal',
      this.#log.link.reporter,
    );
    const query = queryOf(this.#log, options);
    const keyQuery = {
      key: this.#parts.format.keyOf(key),
      afterVersion: checkNumber('afterVersion', afterVersion, { min: 0 }),
    };
    const batches = stoppable(options.signal, (signal) => readKey(this.#log, this.#parts, keyQuery, signal, query));
    return flattenBatches(batches) as AsyncIterableIterator<StreamRecord<Data>>;
  }

  /**
   * Joins a group that handles each record exactly once: the position is stored in the transaction in which the handler
   * runs. The handler may run again after a rollback, so it should do nothing but queries.
   */
  consume(
    group: string,
    handler: (record: StreamRecord<Data>, delivery: DeliveryIn) => unknown,
    options: ConsumeInOptions,
  ): Consumer;
  /**
   * Joins a group that handles each record at least once, in order for each key. Processes with the same group share
   * the partitions.
   *
   * @param group - the group's name: up to 48 letters, digits and `_-`
   * @throws InvalidOptionError
   */
  consume(
    group: string,
    handler: (record: StreamRecord<Data>, delivery: Delivery) => unknown,
    options?: ConsumeOptions,
  ): Consumer;
  consume(group: string, handler: (record: never, delivery: never) => unknown, options: ConsumeOptions = {}): Consumer {
    return new Consumer(this.#parts, checkGroupName(group), checkHandler('handler', handler), options);
  }

  /**
   * Returns a consumer group, to inspect, pause or seek it. Makes no request, and does not join the group.
   *
   * @throws InvalidOptionError
   */
  group(name: string, options: GroupOptions = {}): Group<Input> {
    const table = createPositionTable(
      checkOptionKeys('group', options ?? {}, 'database table', this.#log.link.reporter),
      this.#log.link.appSchema,
    );
    return new Group(this.#parts, checkGroupName(name), table);
  }

  /** Lists the names of the stream's consumer groups, up to 1,000. */
  async groups(options?: CallOptions): Promise<readonly string[]> {
    const { groups } = this.#log.link.engine;
    const callerSignal = signalOf('groups', options, this.#log.link.reporter);
    if (await this.#log.isMissing(callerSignal)) return [];
    return this.#log.call(callerSignal, (info, signal) => groups.list(info, { signal }));
  }

  /** Returns the stream's layout, limits and offsets. Creates the stream if it is missing, since `end` needs its id. */
  async status(options?: CallOptions): Promise<StreamStatus> {
    return this.#log.call(signalOf('status', options, this.#log.link.reporter), async (info, signal) => {
      const { engine } = this.#log.link;
      const bounds = await engine.bounds(info, { signal });
      const deduplicationWindowMs = this.#parts.dropsLateDuplicates
        ? await engine.deduplicationWindowMs?.(info, { signal })
        : undefined;
      const { maxBytes, maxAgeMs } = (await this.#log.readStoredInfo(signal)) ?? info;
      return {
        ...info,
        maxBytes,
        maxAgeMs,
        bounds,
        deduplicationWindowMs: deduplicationWindowMs ?? (engine.caps.deduplicates ? DEDUPE_WINDOW_MS : 0),
        end: toPosition(info, new Map(bounds.map(({ end }, partition) => [partition, end]))),
      };
    });
  }

  /** Removes the records before `before`, whether or not they were read. Not for a versioned stream. */
  async trim(before: From, options?: CallOptions): Promise<void> {
    const log = this.#log;
    checkFrom('before', before);
    const signal = signalOf('trim', options, this.#log.link.reporter);
    if (await log.isMissing(signal)) return;
    const offsets = await log.call(signal, (info, signal) => {
      if (!info.versioned) return log.resolveOffsets(info, before, signal);
      throw new QuorateError(
        'not-supported',
        `the stream ${info.name} is versioned, so it cannot be trimmed; use erase to remove a key`,
      );
    });
    await asOneCall(signal, async (write) => {
      for (const [partition, offset] of offsets)
        await write(log.call(signal, (info, signal) => log.link.engine.trim(info, partition, offset, { signal })));
    });
  }

  /**
   * Removes the records of a key from a versioned stream, and refuses the key from now on. Copies stay in backups and
   * projections.
   */
  async erase(key: string, options?: CallOptions): Promise<void> {
    const log = this.#log;
    const stored = this.#parts.format.keyOf(key);
    const callerSignal = signalOf('erase', options, this.#log.link.reporter);
    if (await log.isMissing(callerSignal)) throw notVersioned(log.name, 'erase');
    await log.call(callerSignal, (info, signal) =>
      log.link.engine.erase(info, log.partitionOf(requireVersioned(info, 'erase'), stored), stored, { signal }),
    );
  }

  /**
   * Deletes the stream with its records, groups and dead letters.
   *
   * @throws QuorateError with code `conflict` if the stream still has consumers
   */
  async delete(options?: CallOptions): Promise<void> {
    const signal = signalOf('delete', options, this.#log.link.reporter);
    if (await this.#log.isMissing(signal)) return;
    const groups = (await this.groups(options)).map((name) => this.group(name));
    for (const group of groups) await group.requireUnused(signal);
    await asOneCall(signal, async (write) => {
      for (const group of groups) await write(group.delete(options));
      await this.#log.call(signal, (info, signal) => this.#log.link.engine.delete(info, { signal }));
    });
    this.#log.forget();
  }

  #batches(options: ReadOptions, signal: AbortSignal): AsyncGenerator<readonly StreamRecord<Data>[], void> {
    return readBatches(this.#log, this.#parts, options, signal) as AsyncGenerator<StreamRecord<Data>[], void>;
  }
}
