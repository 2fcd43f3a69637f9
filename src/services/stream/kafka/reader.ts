import { holdProcessUntil } from '../../../core/waiting/index.ts';
import { MAX_PAGE_BYTES, MAX_RECORDS, recordBytes, type RecordPage, type StreamInfo } from '../engine.ts';
import { trimmed } from '../errors.ts';
import { beyondEndError } from '../log.ts';
import { findKafkaError } from './errors.ts';
import { committedMessagesOf, nextOffsetOf } from './messages.ts';
import { isTombstone, toStored } from './record.ts';
import type { Topics } from './topics.ts';

/** Reads any partition of a stream from any offset. It fetches from the leaders, without a consumer group. */
export class PartitionReader {
  readonly #topics: Topics;
  readonly #stream: StreamInfo;
  /** By partition, the records of the last fetch that did not fit into a page. */
  readonly #leftovers = new Map<number, RecordPage>();

  constructor(topics: Topics, stream: StreamInfo) {
    this.#topics = topics;
    this.#stream = stream;
  }

  /**
   * Waits for a page whose `next` is above `from`.
   *
   * @throws QuorateError with code `trimmed` or `foreign-position` if `from` is out of range
   */
  async read(partition: number, from: number, signal?: AbortSignal): Promise<RecordPage> {
    const leftover = this.#leftovers.get(partition);
    const all = leftover?.records[0]?.offset === from ? leftover : await this.#fetch(partition, from, signal);
    const page = firstPage(all);
    this.#leftovers.set(partition, { ...all, records: all.records.slice(page.records.length) });
    return page;
  }

  /** Drops a partition's buffered records. */
  forget(partition: number): void {
    this.#leftovers.delete(partition);
  }

  async #fetch(partition: number, from: number, signal: AbortSignal | undefined): Promise<RecordPage> {
    const stream = this.#stream;
    try {
      const fetched = await holdProcessUntil(
        this.#topics.clock,
        this.#topics.leaders.fetch(stream.name, partition, from, signal),
      );
      const messages = committedMessagesOf(fetched, from);
      this.#topics.hasReadTombstone ||= messages.some(isTombstone);
      const records = messages.map((message) => toStored(stream, partition, message));
      return { records, next: nextOffsetOf(fetched, from), end: Number(fetched.highWatermark) };
    } catch (error) {
      if (findKafkaError(error, /^(OFFSET_OUT_OF_RANGE|UNKNOWN_TOPIC)/) === undefined) throw error;
      const { start, end } = await this.#topics.boundsOf(stream, partition, signal);
      if (from < start) throw trimmed(stream, partition, from, start);
      if (from > end) throw beyondEndError(stream, partition, from);
      throw error;
    }
  }
}

/** The first records that fit into one page. */
function firstPage({ records, next, end }: RecordPage): RecordPage {
  let count = 0;
  for (let bytes = 0; count < Math.min(records.length, MAX_RECORDS) && bytes <= MAX_PAGE_BYTES; count++)
    bytes += recordBytes(records[count]!);
  return { records: records.slice(0, count), next: records[count]?.offset ?? next, end: Math.max(end, next) };
}
