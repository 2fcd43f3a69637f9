/** Reads arbitrary offsets of a Kafka topic through a private consumer, with a prefetch buffer per partition. */
import { ClosedError } from '../../../base/core/errors.ts';
import { systemRandomId } from '../../../base/core/system.ts';
import { KeyedMutex, onAbort, WakeablePause, holdProcessUntil, withAnySignal } from '../../../base/waiting/index.ts';
import { MAX_PAGE_BYTES, MAX_RECORDS, recordBytes } from '../engine.ts';
import { trimmed } from '../errors.ts';
import type { RecordPage, StoredRecord, StreamInfo } from '../engine.ts';
import { beyondEndError } from '../log.ts';
import type { KafkaMessage } from './client.ts';
import { isTombstone, toStored } from './record.ts';
import { MIN_TTL_MS, ConsumerSession } from './session.ts';
import type { Topics } from './topics.ts';

/** How long a lagging reader waits for data before it checks that its records still exist, in milliseconds. */
const STALL_CHECK_MS = 2000;

/** The prefetched records of a partition, from `from` up to `next`. */
class PrefetchWindow {
  from: number;
  next: number;
  end = 0;
  bytes = 0;
  /**
   * Whether offsets may be missing because of retention. The client skips them silently, as it skips compacted offsets.
   */
  mayHaveGap = true;
  /** Whether the next batch may have been fetched before the last seek. */
  maybeStale = true;
  readonly changed: WakeablePause;
  readonly #records: StoredRecord[] = [];

  constructor(from: number, changed: WakeablePause) {
    this.from = this.next = from;
    this.changed = changed;
  }

  add(records: readonly StoredRecord[], next: number): void {
    for (const record of records) {
      if (record.offset < this.next) continue;
      this.#records.push(record);
      this.bytes += recordBytes(record);
    }
    this.next = next;
    this.changed.wake();
  }

  dropBelow(from: number): void {
    const firstKept = this.#records.findIndex(({ offset }) => offset >= from);
    for (const record of this.#records.splice(0, firstKept === -1 ? Infinity : firstKept))
      this.bytes -= recordBytes(record);
    this.from = from;
  }

  page(): RecordPage {
    return firstPage({ records: this.#records, next: this.next, end: this.end });
  }
}

/** The first records that fit into one page. */
export function firstPage({ records, next, end }: RecordPage): RecordPage {
  let count = 0;
  for (let bytes = 0; count < Math.min(records.length, MAX_RECORDS) && bytes <= MAX_PAGE_BYTES; count++)
    bytes += recordBytes(records[count]!);
  return { records: records.slice(0, count), next: records[count]?.offset ?? next, end: Math.max(end, next) };
}

/**
 * Checks that `from` is within the partition, and returns the partition's end offset.
 *
 * @throws QuorateError with code `trimmed` or `foreign-position` if `from` is out of range
 */
export async function checkInRange(
  topics: Topics,
  stream: StreamInfo,
  partition: number,
  from: number,
  signal: AbortSignal | undefined,
): Promise<number> {
  const { start, end } = await topics.boundsOf(stream, partition, signal);
  if (from < start) throw trimmed(stream, partition, from, start);
  if (from > end) throw beyondEndError(stream, partition, from);
  return end;
}

/**
 * Reads partitions through a Kafka consumer, for clients that give no direct access to brokers. The consumer is the
 * only member of a private group. The user's groups are not used for fetching, because the client overwrites a group's
 * position when it fetches an offset that is out of range.
 */
export class Reader {
  readonly #topics: Topics;
  readonly #stream: StreamInfo;
  readonly #windows = new Map<number, PrefetchWindow>();
  readonly #fetching = new Set<number>();
  readonly #readQueues = new KeyedMutex<number>('reads of one partition');
  readonly #closingSessions = new Set<Promise<unknown>>();
  #session: ConsumerSession | undefined;
  #hasJoined = false;
  #isClosed = false;

  constructor(topics: Topics, stream: StreamInfo) {
    this.#topics = topics;
    this.#stream = stream;
  }

  /** Starts connecting, if not already started. @throws ClosedError */
  start(): ConsumerSession {
    if (this.#isClosed) throw new ClosedError('the reader');
    return (this.#session ??= this.#newSession());
  }

  /**
   * Waits for a page whose `next` is above `from`.
   *
   * @throws QuorateError with code `trimmed` or `foreign-position`; the error that crashed the consumer
   */
  read(partition: number, from: number, callerSignal?: AbortSignal): Promise<RecordPage> {
    return this.#readQueues.run(partition, callerSignal, () =>
      withAnySignal([callerSignal, this.start().signal], async (signal) => {
        for (;;) {
          signal.throwIfAborted();
          const window = this.#windowAt(partition, from);
          if (window.mayHaveGap) await this.#check(partition, window, signal);
          else if (window.next > from) return window.page();
          else {
            const isBehind = from < window.end;
            await holdProcessUntil(
              this.#topics.clock,
              window.changed.wait(isBehind ? STALL_CHECK_MS : Infinity, signal),
            );
            window.mayHaveGap ||= isBehind && window.next === from;
          }
        }
      }),
    );
  }

  /** Stops fetching a partition, and drops its buffer. */
  forget(partition: number): void {
    this.#windows.get(partition)?.changed.wake();
    this.#windows.delete(partition);
    this.#updateFetching(partition);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#session?.close();
    await Promise.all(this.#closingSessions);
  }

  #newSession(): ConsumerSession {
    const { name } = this.#stream;
    const session = new ConsumerSession(this.#topics, `${name}.reader:${systemRandomId()}`, MIN_TTL_MS);
    const batches = new Map<number, readonly KafkaMessage[]>();
    // Each join resets the client to the start of all partitions.
    session.on('group_join', ({ memberAssignment }) => {
      const partitions = memberAssignment[name] ?? [];
      session.consumer.pause([{ topic: name, partitions }]);
      this.#fetching.clear();
      this.#hasJoined = true;
      for (const [partition, window] of this.#windows) this.#seek(partition, window);
    });
    session.on('end_batch_process', ({ partition, firstOffset, lastOffset, highWatermark }) => {
      const [first, last, end] = [Number(firstOffset ?? lastOffset), Number(lastOffset), Number(highWatermark)];
      this.#onBatch(partition, { first, last, end }, batches.get(partition) ?? []);
      batches.delete(partition);
    });
    onAbort(session.signal, () => {
      this.#session = undefined;
      this.#hasJoined = false;
      this.#windows.clear();
      const ended: Promise<unknown> = session.close().then(() => this.#closingSessions.delete(ended));
      this.#closingSessions.add(ended);
    });
    session.start(name, (messages, partition) => batches.set(partition, messages));
    return session;
  }

  #windowAt(partition: number, from: number): PrefetchWindow {
    let window = this.#windows.get(partition);
    if (window === undefined || from < window.from || from > window.next) {
      this.#windows.set(partition, (window = new PrefetchWindow(from, new WakeablePause(this.#topics.clock))));
      this.#seek(partition, window);
    }
    window.dropBelow(from);
    this.#updateFetching(partition);
    return window;
  }

  async #check(partition: number, window: PrefetchWindow, signal: AbortSignal): Promise<void> {
    const { from } = window;
    window.mayHaveGap = false; // reset before the request, so that a gap that appears meanwhile is checked too
    try {
      window.end = await checkInRange(this.#topics, this.#stream, partition, from, signal);
    } catch (error) {
      this.forget(partition);
      throw error;
    }
  }

  /**
   * Adds a fetched batch to the partition's buffer, or seeks again if the batch is stale.
   * @param batch - the batch's offset range, and the partition's end offset
   */
  #onBatch(
    partition: number,
    batch: Record<'first' | 'last' | 'end', number>,
    messages: readonly KafkaMessage[],
  ): void {
    const window = this.#windows.get(partition);
    if (window === undefined || batch.end < window.next) return this.forget(partition);
    const followsGap = batch.first > window.next;
    if (batch.last < window.next || (followsGap && window.maybeStale)) this.#seek(partition, window);
    else {
      window.mayHaveGap ||= followsGap;
      window.end = batch.end;
      this.#topics.hasReadTombstone ||= messages.some(isTombstone);
      const records = messages.map((message) => toStored(this.#stream, partition, message));
      window.add(records, batch.last + 1);
      this.#updateFetching(partition);
    }
    window.maybeStale = false;
  }

  #seek(partition: number, window: PrefetchWindow): void {
    if (!this.#hasJoined) return;
    window.maybeStale = true;
    this.#session?.withConsumer((consumer) =>
      consumer.seek({ topic: this.#stream.name, partition, offset: `${window.next}` }),
    );
    this.#updateFetching(partition);
  }

  /** Pauses or resumes fetching a partition, depending on whether its window has free capacity. */
  #updateFetching(partition: number): void {
    const hasCapacity = (this.#windows.get(partition)?.bytes ?? Infinity) < 2 * MAX_PAGE_BYTES;
    if (!this.#hasJoined || hasCapacity === this.#fetching.has(partition)) return;
    this.#fetching[hasCapacity ? 'add' : 'delete'](partition);
    const partitions = [{ topic: this.#stream.name, partitions: [partition] }];
    this.#session?.withConsumer((consumer) => (hasCapacity ? consumer.resume(partitions) : consumer.pause(partitions)));
  }
}
