import { holdProcessUntil } from '../../../base/waiting/index.ts';
import type { RecordPage, StreamInfo } from '../engine.ts';
import { committedMessagesOf, nextOffsetOf } from './cluster.ts';
import { findKafkaError } from './errors.ts';
import type { Leaders } from './leaders.ts';
import { checkInRange, firstPage, Reader } from './reader.ts';
import { isTombstone, toStored } from './record.ts';
import type { Topics } from './topics.ts';

/** Reads any partition of a stream from any offset. The methods are as in {@link Reader}. */
export type PartitionReader = Pick<Reader, 'read' | 'forget'> & Partial<Pick<Reader, 'start' | 'close'>>;

/** Creates the best reader that the client supports. */
export function createReader(topics: Topics, stream: StreamInfo): PartitionReader {
  const { leaders } = topics;
  return leaders === null ? new Reader(topics, stream) : new DirectReader(topics, leaders, stream);
}

/** Fetches directly from partition leaders, without a consumer group or a connection of its own. */
class DirectReader implements PartitionReader {
  readonly #topics: Topics;
  readonly #leaders: Leaders;
  readonly #stream: StreamInfo;
  /** By partition, the records of the last fetch that did not fit into a page. */
  readonly #leftovers = new Map<number, RecordPage>();

  constructor(topics: Topics, leaders: Leaders, stream: StreamInfo) {
    this.#topics = topics;
    this.#leaders = leaders;
    this.#stream = stream;
  }

  async read(partition: number, from: number, signal?: AbortSignal): Promise<RecordPage> {
    const leftover = this.#leftovers.get(partition);
    const all = leftover?.records[0]?.offset === from ? leftover : await this.#fetch(partition, from, signal);
    const page = firstPage(all);
    this.#leftovers.set(partition, { ...all, records: all.records.slice(page.records.length) });
    return page;
  }

  forget(partition: number): void {
    this.#leftovers.delete(partition);
  }

  async #fetch(partition: number, from: number, signal: AbortSignal | undefined): Promise<RecordPage> {
    const stream = this.#stream;
    try {
      const fetched = await holdProcessUntil(
        this.#topics.clock,
        this.#leaders.fetch(stream.name, partition, from, signal),
      );
      const messages = committedMessagesOf(fetched, from);
      this.#topics.hasReadTombstone ||= messages.some(isTombstone);
      const records = messages.map((message) => toStored(stream, partition, message));
      return { records, next: nextOffsetOf(fetched, from), end: Number(fetched.highWatermark) };
    } catch (error) {
      if (findKafkaError(error, /^(OFFSET_OUT_OF_RANGE|UNKNOWN_TOPIC)/) !== undefined)
        await checkInRange(this.#topics, stream, partition, from, signal); // throws the exact error
      throw error;
    }
  }
}
