/**
 * Implements `Stream.append`: batches concurrent calls into engine requests, splits them by partition, and retries
 * them. A call's `expected` is the version that its key must have, for optimistic concurrency.
 */
import { isTemporary, meaningOf } from '../../core/error-meaning.ts';
import { ClosedError, InvalidOptionError, isQuorateError, QuorateError } from '../../core/errors.ts';
import { withUnknownOutcome } from '../../core/outcome.ts';
import { unlessAborted, withTimeout } from '../../core/waiting/index.ts';
import { UnconfirmedError } from '../../engines/client/errors.ts';
import type { DriverQuery } from '../../engines/sql/query.ts';
import type { WithPayloadLimit } from '../../replication/state/client.ts';
import { SendBuffer, shareRequest } from '../engine-client/send-buffer.ts';
import { AppendQueue, SLOW_MS, type QueuedAppend } from './append-queue.ts';
import {
  MAX_APPEND_BYTES,
  MAX_CALL_BYTES,
  MAX_RECORDS,
  recordBytes,
  type Append,
  type Appended,
  type NewRecord,
  type StreamInfo,
} from './engine.ts';
import { IdCollisionResolver } from './id-collision-resolver.ts';
import { notVersioned, requireVersioned, type Log, type OpenedStream } from './log.ts';
import { toPosition, type Position } from './position.ts';

/** What `append` resolves with. */
export interface AppendResult<PositionType = Position> {
  /**
   * The position after the appended records, in the partitions that got them. `null` if you passed the option `query`,
   * since the records get their offsets only when your transaction commits.
   *
   * The position covers only those partitions, so also pass `partition` to `read` when you read from it.
   */
  readonly position: PositionType;
  /** The version of the last appended record; `null` unless the stream is versioned. */
  readonly version: number | null;
  /** How many records were new. The other records were dropped as duplicates, by their id. */
  readonly added: number;
}

/** The arguments of one `append` call. */
export interface AppendRequest {
  readonly records: readonly NewRecord[];
  readonly expected: number | null;
  /** Whether later calls for other partitions may overtake this call. See {@link Append}. */
  readonly mayBePassed?: boolean | undefined;
  /** Rejects if the records fail validation. The call keeps its position in the queue while this is pending. */
  readonly checked?: Promise<unknown> | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface PendingAppend extends AppendRequest, QueuedAppend {
  readonly bytes: number;
  readonly queuedAt: number;
  readonly result: PromiseWithResolvers<AppendResult>;
  /** The promise that the caller awaits: `result`, raced against the caller's signal. */
  readonly callerPromise: Promise<AppendResult>;
  /** Whether the call was sent before, in which case some of its records may already be written. */
  wasSent: boolean;
  /** When the call first found its key locked by a transaction. */
  lockedSince: number | undefined;
}

/** A call, split into per-partition appends for one attempt. */
interface SplitCall {
  readonly call: PendingAppend;
  readonly appends: readonly Append[];
  readonly isRepeat: boolean;
}

/** How long a call waits for a transaction that holds its key. */
const LOCK_WAIT_MS = 1000;

/** The maximum total size of a stream's unsent records in one process. */
const MAX_WAITING_MIB = 64;

/** The approximate memory overhead of a pending call, excluding its records. */
const CALL_BYTES = 1024;

/** Sends the records of all callers in call order, batching many calls into one request. */
export class Appender {
  readonly log: Log;
  readonly #queue: AppendQueue<PendingAppend>;
  readonly #pendingAppends: Set<Promise<unknown>>;
  readonly #buffer = new SendBuffer('records', MAX_WAITING_MIB);
  /** The size limit of one request: at most half of `roomBytes`, the largest message payload of an embedded engine. */
  readonly #requestBytes: number;
  /** The stream's metadata as of the last request. Until it is known, all calls are treated as one partition. */
  #info: StreamInfo | undefined;

  /** @param pendingAppends - tracks each append until it settles, so that `close` can wait for it */
  constructor(log: Log, pendingAppends: Set<Promise<unknown>>) {
    this.log = log;
    this.#pendingAppends = pendingAppends;
    this.#requestBytes = Math.min(MAX_CALL_BYTES, ((log.link.engine as WithPayloadLimit).roomBytes ?? Infinity) / 2);
    const partitionOf = (record: NewRecord): number => (this.#info ? this.#partitionOf(this.#info, record) : 0);
    this.#queue = new AppendQueue(log.link.clock, (calls) => this.#send(calls), partitionOf);
  }

  /**
   * Queues records for the next batch, and resolves when they are stored.
   * @throws OverloadedError, TimeoutError, ClosedError; the signal's abort reason; the error with which the engine
   *   rejected the append
   */
  append(request: AppendRequest): Promise<AppendResult> {
    const { records, expected, checked, signal } = request;
    const bytes = checkSize(request);
    if (this.log.link.closed.aborted) throw new ClosedError('Streams');
    this.#buffer.checkCapacity();
    const result = Promise.withResolvers<AppendResult>();
    checked?.catch(result.reject);
    const callerPromise = unlessAborted(result.promise, signal);
    this.#pendingAppends.add(result.promise);
    this.#buffer.count(records.length, bytes + CALL_BYTES);
    this.#queue.add({
      records,
      expected,
      mayBePassed: request.mayBePassed,
      blocksOwnPartitions: request.mayBePassed === true || this.log.link.engine.separatesPartitions?.() === true,
      checked,
      signal,
      bytes,
      result,
      callerPromise,
      queuedAt: this.log.link.clock.now(),
      weight: Math.max(records.length, (bytes * MAX_RECORDS) / this.#requestBytes),
      state: 'ready',
      wasSent: false,
      lockedSince: undefined,
    });
    return callerPromise;
  }

  /** Appends inside the user's transaction, without queueing or retries. */
  async appendInTransaction(query: DriverQuery, request: AppendRequest): Promise<AppendResult<null>> {
    const { log } = this;
    const { engine, closed } = log.link;
    if (!engine.caps.transactions)
      throw new QuorateError('not-supported', `${engine.name} cannot append in your transaction; use an Outbox`);
    checkSize(request);
    await request.checked;
    if (closed.aborted) throw new ClosedError('Streams');
    return log.useInTransaction(query, async (info) => {
      const appends = this.#split(info, request);
      if (info.versioned && !request.records.every(({ id }) => log.link.isOwnId(id))) log.link.mayReuseIds = true;
      const answers = await new IdCollisionResolver(engine, info, { query }).append(appends);
      return { ...combineResults(info, appends, answers), position: null };
    });
  }

  async #send(all: readonly PendingAppend[]): Promise<void> {
    const { link } = this.log;
    const calls = await this.#dropInvalid(all);
    if (calls.length === 0) return;
    const unanswered = new Set(calls);
    const start = link.clock.now();
    // The timeout runs from the newest call, so that batches queued during an outage do not each wait a full timeout.
    const remainingMs = Math.max(1, link.timeoutMs - (start - Math.max(...calls.map(({ queuedAt }) => queuedAt))));
    const attempt = async (signal: AbortSignal): Promise<void> => {
      // Opening a missing stream would create it without versions, and calls with `expected` would then be refused.
      // Refuse them first, so that they do not create the stream.
      if (
        this.#info === undefined &&
        calls.every(({ expected }) => expected !== null) &&
        (await this.log.isMissing(signal))
      )
        throw notVersioned(this.log.name, 'expected');
      await this.log.use(signal, (opened) =>
        this.#attempt(opened, unanswered, link.clock.now() - start >= SLOW_MS, signal),
      );
    };
    const request = (abandoned?: AbortSignal): Promise<void> => link.call(abandoned, attempt, remainingMs);
    try {
      if (calls.some(({ signal }) => signal === undefined)) await request();
      else
        await shareRequest(
          calls.map(({ callerPromise }) => callerPromise),
          request,
        );
    } catch (error) {
      for (const call of unanswered) this.#fail(call, error);
      unanswered.clear();
    }
  }

  /** Fails the calls whose check fails, and returns the others. */
  async #dropInvalid(calls: readonly PendingAppend[]): Promise<readonly PendingAppend[]> {
    for (const call of calls) if (call.checked) await call.checked.catch((error: unknown) => this.#fail(call, error));
    return calls.filter(({ state }) => state !== 'done');
  }

  /**
   * Makes one attempt to send the unanswered calls, and settles those that get a response.
   * @param isSlow - whether earlier attempts took long. If so, each partition gets its own request, so that one failing
   *   partition does not delay the others.
   */
  async #attempt(
    { info, tail, sweeper }: OpenedStream,
    unanswered: Set<PendingAppend>,
    isSlow: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const splitCalls: SplitCall[] = [];
    for (const call of unanswered)
      try {
        call.signal?.throwIfAborted();
        splitCalls.push({ call, appends: this.#split(info, call), isRepeat: call.wasSent });
        call.wasSent = true;
      } catch (error) {
        unanswered.delete(call);
        this.#fail(call, error);
      }
    if (splitCalls.length === 0) return;
    const write = async (batch: readonly SplitCall[]): Promise<void> => {
      const all: Append[] = [];
      for (const { appends } of batch) all.push(...appends);
      const answers = await new IdCollisionResolver(this.log.link.engine, info, { signal }).append(all);
      let index = 0;
      let bytes = 0;
      for (const splitCall of batch) {
        const callAnswers = answers.slice(index, (index += splitCall.appends.length));
        if (unanswered.delete(splitCall.call)) this.#settle(info, splitCall, callAnswers);
        bytes += splitCall.call.bytes;
      }
      sweeper.appended(bytes);
      for (const partition of new Set(all.map((append) => append.partition))) tail.appended(partition);
    };
    if (this.#info !== info) this.#queue.requeue();
    this.#info = info;
    const maySplit = isSlow && splitCalls.every(({ call }) => call.blocksOwnPartitions);
    const writes = this.log.link.engine.separatesPartitions?.()
      ? groupByPartition(splitCalls).map((batch) =>
          write(batch).catch((error: unknown) => this.#failIfFinal(batch, unanswered, error, signal)),
        )
      : (maySplit ? groupByPartition(splitCalls) : [splitCalls]).map(write);
    const results = await Promise.allSettled(writes);
    const errors = results.flatMap((result): unknown[] => (result.status === 'rejected' ? [result.reason] : []));
    if (errors.length > 0) throw errors.find((error) => meaningOf(error).outcome === 'unknown') ?? errors[0];
  }

  /** Fails calls that must not be sent again when other partitions are retried. Rethrows any other error. */
  #failIfFinal(batch: readonly SplitCall[], unanswered: Set<PendingAppend>, error: unknown, signal: AbortSignal): void {
    const mayRetry = isTemporary(error) && !(error instanceof UnconfirmedError);
    if (mayRetry || signal.aborted || isQuorateError(error, 'stream-deleted')) throw error;
    for (const { call, isRepeat } of batch)
      if (unanswered.delete(call)) this.#fail(call, isRepeat ? withUnknownOutcome(error) : error);
  }

  #settle(info: StreamInfo, { call, appends, isRepeat }: SplitCall, answers: readonly Appended[]): void {
    try {
      call.result.resolve(combineResults(info, appends, answers));
      this.#finish(call);
    } catch (error) {
      void this.#retryOrFail(call, answers[0]!, isRepeat && appends.length > 1 ? withUnknownOutcome(error) : error);
    }
  }

  /**
   * Resends a call whose key was locked by a transaction, if that transaction ends in time. Otherwise fails the call.
   */
  async #retryOrFail(call: PendingAppend, answer: Appended, refusal: unknown): Promise<void> {
    const { clock } = this.log.link;
    const untilFree = 'refused' in answer ? answer.untilFree : undefined;
    const timeoutMs = (call.lockedSince ??= clock.now()) + LOCK_WAIT_MS - clock.now();
    if (timeoutMs <= 0 || untilFree === undefined) return this.#fail(call, refusal);
    this.#queue.setState(call, 'held');
    const limit = { clock, timeoutMs, signal: call.signal, what: 'a held key' };
    await withTimeout(limit, untilFree).then(
      () => this.#queue.setState(call, 'ready'),
      () => this.#fail(call, refusal),
    );
  }

  #fail(call: PendingAppend, error: unknown): void {
    call.result.reject(error);
    this.#finish(call);
  }

  #finish(call: PendingAppend): void {
    this.#pendingAppends.delete(call.result.promise);
    this.#buffer.count(-call.records.length, -call.bytes - CALL_BYTES);
    this.#queue.setState(call, 'done');
  }

  #partitionOf(info: StreamInfo, { key, id, headers }: NewRecord): number {
    return info.partitions === 1 ? 0 : this.log.partitionOf(info, key ?? id, headers);
  }

  /**
   * Splits a call into one append per partition, or several if one would be too large. The append that contains the
   * last record comes last.
   */
  #split(info: StreamInfo, { records, expected, mayBePassed }: AppendRequest): Append[] {
    if (expected !== null) requireVersioned(info, 'expected');
    if (info.versioned && records.some(({ key }) => key === null))
      throw new InvalidOptionError('key', undefined, `given, since the stream ${info.name} is versioned`);
    if (records.length === 1 || expected !== null)
      return [{ partition: this.#partitionOf(info, records[0]!), records, expected, mayBePassed }];
    const appends = new Set<Append & { readonly records: NewRecord[]; bytes: number }>();
    const currentByPartition = new Map<number, Append & { readonly records: NewRecord[]; bytes: number }>();
    for (const record of records) {
      const partition = this.#partitionOf(info, record);
      const bytes = recordBytes(record);
      if ((currentByPartition.get(partition)?.bytes ?? Infinity) + bytes > MAX_APPEND_BYTES)
        currentByPartition.set(partition, { partition, records: [], expected, bytes: 0 });
      const append = currentByPartition.get(partition)!;
      append.records.push(record);
      append.bytes += bytes;
      // Move this append to the end of the set.
      appends.delete(append);
      appends.add(append);
    }
    return Array.from(appends, ({ partition, records }) => ({ partition, records, expected }));
  }
}

/** Groups calls so that no two groups share a partition. Each group keeps the order of its calls. */
function groupByPartition(all: readonly SplitCall[]): SplitCall[][] {
  const mergedInto: number[] = [];
  const rootOf = (partition: number): number => (partition in mergedInto ? rootOf(mergedInto[partition]!) : partition);
  for (const { appends } of all)
    for (const { partition } of appends) {
      const [root, other] = [rootOf(appends[0]!.partition), rootOf(partition)];
      if (other !== root) mergedInto[other] = root;
    }
  const groups: SplitCall[][] = [];
  for (const call of all) (groups[rootOf(call.appends[0]!.partition)] ??= []).push(call);
  return Object.values(groups);
}

/**
 * Checks that an append is within the limits on record count and size.
 * @returns the size of the request in bytes
 * @throws QuorateError with code `too-large`
 */
function checkSize({ records, expected }: AppendRequest): number {
  const bytes = records.reduce((sum, record) => sum + recordBytes(record), 0);
  const maxBytes = expected === null ? MAX_CALL_BYTES : MAX_APPEND_BYTES;
  if (records.length <= MAX_RECORDS && bytes <= maxBytes) return bytes;
  const limit = `the limit is ${MAX_RECORDS} records or ${maxBytes} bytes`;
  throw new QuorateError(
    'too-large',
    `an append has ${records.length} records of ${bytes} bytes, but ${limit}; split it`,
  );
}

/**
 * Combines the engine's per-partition responses into the result of one call.
 * @throws the error of the first append that the engine rejected
 */
function combineResults(info: StreamInfo, appends: readonly Append[], answers: readonly Appended[]): AppendResult {
  const offsets = new Map<number, number>();
  let added = 0;
  let version: number | null = null;
  for (const [index, answer] of answers.entries()) {
    if ('refused' in answer)
      throw answers.every((other) => 'refused' in other) ? answer.refused : withUnknownOutcome(answer.refused);
    const { partition } = appends[index]!;
    offsets.set(partition, Math.max(offsets.get(partition) ?? 0, answer.next ?? 0));
    added += answer.added;
    version = answer.version;
  }
  return { position: toPosition(info, offsets), version, added };
}
