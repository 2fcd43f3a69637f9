import { withUnknownOutcome } from '../../base/core/error-meaning.js';
import { ClosedError, InvalidOptionError, QuorateError } from '../../base/core/errors.js';
import { Batch, deferred, unlessAborted, type Deferred } from '../../base/waiting/index.js';
import type { DriverQuery } from '../../io/sql/query.js';
import type { WithRoom } from '../../replication/state/client.js';
import { SendBuffer, whileAnyWaits } from '../engine-client/send-buffer.js';
import {
  MAX_APPEND_BYTES,
  MAX_CALL_BYTES,
  MAX_RECORDS,
  recordBytes,
  type Append,
  type Appended,
  type NewRecord,
  type StreamInfo,
} from './engine.js';
import { requireVersioned, type Log } from './log.js';
import { toPosition, type Position } from './position.js';

/** What `append` resolves with. */
export interface AppendResult<Known = Position> {
  /**
   * The position after the appended records, in the partitions that got them. `null` if you passed the option `query`,
   * since the records get their offsets only when your transaction commits.
   */
  readonly position: Known;
  /** The version of the last appended record; `null` unless the stream is versioned. */
  readonly version: number | null;
  /** How many records were new. The other records were dropped as duplicates, by their id. */
  readonly added: number;
}

/** The records of one caller. */
export interface Request {
  readonly records: readonly NewRecord[];
  readonly expected: number | null;
  /** Rejects if they must not be appended. Until then they keep their place in the order. */
  readonly checked?: Promise<unknown> | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface Waiting extends Request {
  readonly bytes: number;
  readonly since: number;
  readonly result: Deferred<AppendResult>;
  /** What the caller awaits: the result, unless its signal aborts first. */
  readonly awaited: Promise<AppendResult>;
}

/** How large the records of one stream that wait in a process may be together. */
const MAX_WAITING_MIB = 64;

/** About what a call that waits takes beside its records. */
const CALL_BYTES = 1024;

/** Sends the records of all callers in the order of their calls, many in one request. */
export class Appender {
  readonly log: Log;
  readonly #batch: Batch<Waiting>;
  readonly #unsent: Set<Promise<void>>;
  readonly #buffer = new SendBuffer('records', MAX_WAITING_MIB);

  /** @param unsent - has each append until its answer, so that `close` can wait */
  constructor(log: Log, unsent: Set<Promise<void>>) {
    this.log = log;
    this.#unsent = unsent;
    const callBytes = Math.min(MAX_CALL_BYTES, ((log.link.engine as WithRoom).roomBytes ?? Infinity) / 2);
    const weightOf = ({ records, bytes }: Waiting): number =>
      Math.max(records.length, (bytes * MAX_RECORDS) / callBytes);
    this.#batch = new Batch(MAX_RECORDS, (requests) => this.#send(requests), { clock: log.link.clock, weightOf });
  }

  /** @throws OverloadedError, TimeoutError, ClosedError; the reason of the signal; what refuses it */
  append(request: Request): Promise<AppendResult> {
    const { records, expected, checked, signal } = request;
    const bytes = checkSize(request);
    if (this.log.link.closed.aborted) throw new ClosedError('Streams');
    this.#buffer.checkRoom();
    const result = deferred<AppendResult>();
    checked?.catch(result.reject);
    const awaited = unlessAborted(result.promise, signal);
    const since = this.log.link.clock.now();
    const sent = this.#batch.add({ records, expected, checked, signal, bytes, since, result, awaited });
    this.#unsent.add(sent);
    void this.#buffer.hold(records.length, bytes + CALL_BYTES, sent).then(() => this.#unsent.delete(sent));
    return awaited;
  }

  /** Appends as a part of the user's transaction: at once, and only once. */
  async appendIn(query: DriverQuery, request: Request): Promise<AppendResult<null>> {
    const { log } = this;
    const { engine, closed } = log.link;
    if (!engine.caps.transactions)
      throw new QuorateError('not-supported', `${engine.name} cannot append in your transaction; use an Outbox`);
    checkSize(request);
    await request.checked;
    if (closed.aborted) throw new ClosedError('Streams');
    return log.useIn(query, async (info) => {
      const appends = this.#divide(info, request);
      return { ...resultOf(info, appends, await engine.append(info, appends, { query })), position: null };
    });
  }

  async #send(all: readonly Waiting[]): Promise<void> {
    const { log } = this;
    const { link } = log;
    const requests = await passed(all);
    if (requests.length === 0) return;
    const sent = new Set<Waiting>();
    const waits = requests.map(({ awaited }) => awaited);
    try {
      // The time limit counts from the newest call, so that those behind an outage do not wait for it in turn.
      const leftMs = Math.max(1, link.timeoutMs - (link.clock.now() - requests.at(-1)!.since));
      await whileAnyWaits(waits, (left) => link.call(left, (signal) => this.#attempt(requests, sent, signal), leftMs));
    } catch (error) {
      for (const { result } of requests) result.reject(error);
    }
  }

  /** @param sent - those that an earlier attempt may have written */
  #attempt(requests: readonly Waiting[], sent: Set<Waiting>, signal: AbortSignal): Promise<void> {
    return this.log.use(signal, async ({ info, tail, sweeper }) => {
      const divided = requests.flatMap((request) => {
        try {
          request.signal?.throwIfAborted();
          return [{ request, appends: this.#divide(info, request), isRepeat: sent.has(request) }];
        } catch (error) {
          request.result.reject(error);
          return [];
        }
      });
      if (divided.length === 0) return;
      for (const { request } of divided) sent.add(request);
      const all = divided.flatMap(({ appends }) => appends);
      const answers = await this.log.link.engine.append(info, all, { signal });
      let at = 0;
      for (const { request, appends, isRepeat } of divided) {
        try {
          request.result.resolve(resultOf(info, appends, answers.slice(at, (at += appends.length))));
          sweeper.appended(request.bytes);
        } catch (error) {
          request.result.reject(isRepeat && appends.length > 1 ? withUnknownOutcome(error) : error);
        }
      }
      for (const partition of new Set(all.map((append) => append.partition))) tail.appended(partition);
    });
  }

  /** One append for each partition, or more where one would be too large. That of the last record comes last. */
  #divide(info: StreamInfo, { records, expected }: Request): Append[] {
    if (expected !== null) requireVersioned(info, 'expected');
    if (info.versioned && records.some(({ key }) => key === null))
      throw new InvalidOptionError('key', undefined, `given, since the stream ${info.name} is versioned`);
    const partitionOf = ({ key, id, headers }: NewRecord): number => this.log.partitionOf(info, key ?? id, headers);
    if (records.length === 1 || expected !== null) return [{ partition: partitionOf(records[0]!), records, expected }];
    const appends = new Set<Append & { readonly records: NewRecord[]; bytes: number }>();
    const open = new Map<number, Append & { readonly records: NewRecord[]; bytes: number }>();
    for (const record of records) {
      const [partition, bytes] = [partitionOf(record), recordBytes(record)];
      if ((open.get(partition)?.bytes ?? Infinity) + bytes > MAX_APPEND_BYTES)
        open.set(partition, { partition, records: [], expected, bytes: 0 });
      const append = open.get(partition)!;
      append.records.push(record);
      append.bytes += bytes;
      appends.delete(append);
      appends.add(append);
    }
    return Array.from(appends, ({ partition, records }) => ({ partition, records, expected }));
  }
}

/** Those whose check passes. The callers of the others have its error. */
async function passed(requests: readonly Waiting[]): Promise<readonly Waiting[]> {
  if (requests.every(({ checked }) => checked === undefined)) return requests;
  const checks = await Promise.allSettled(requests.map(async ({ checked }) => checked));
  return requests.filter((_, at) => checks[at]!.status === 'fulfilled');
}

/** @returns its bytes @throws QuorateError with code `too-large` */
function checkSize({ records, expected }: Request): number {
  const bytes = records.reduce((sum, record) => sum + recordBytes(record), 0);
  const maxBytes = expected === null ? MAX_CALL_BYTES : MAX_APPEND_BYTES;
  if (records.length <= MAX_RECORDS && bytes <= maxBytes) return bytes;
  const limit = `the limit is ${MAX_RECORDS} records or ${maxBytes} bytes`;
  throw new QuorateError(
    'too-large',
    `an append has ${records.length} records of ${bytes} bytes, but ${limit}; split it`,
  );
}

/** @throws what refused a part of it */
function resultOf(info: StreamInfo, appends: readonly Append[], answers: readonly Appended[]): AppendResult {
  const offsets = new Map<number, number>();
  let [added, version] = [0, null as number | null];
  for (const [at, answer] of answers.entries()) {
    if ('refused' in answer)
      throw answers.every((other) => 'refused' in other) ? answer.refused : withUnknownOutcome(answer.refused);
    const { partition } = appends[at]!;
    offsets.set(partition, Math.max(offsets.get(partition) ?? 0, answer.next ?? 0));
    added += answer.added;
    version = answer.version;
  }
  return { position: toPosition(info, offsets), version, added };
}
