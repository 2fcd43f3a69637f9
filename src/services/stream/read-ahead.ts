import { unlessAborted, withAnySignal, Lifetime } from '../../core/waiting/index.ts';
import { MAX_RECORDS, type RecordPage, type StreamInfo } from './engine.ts';
import type { Log } from './log.ts';

/** The maximum number of prefetched pages per partition of a reader. */
const DEPTH = 2;
/** The maximum number of prefetched pages across all of a stream's readers in a process. */
const MAX_PAGES = 16;

/** Reads pages for one reader, and prefetches the next pages while the reader is catching up. */
export class ReadAhead {
  readonly #log: Log;
  readonly #info: StreamInfo;
  readonly #lifetime = new Lifetime('the reader');
  /** The prefetched pages of each partition, in offset order. A failed request resolves to `null`. */
  readonly #queues = new Map<number, { readonly from: number; readonly page: Promise<RecordPage | null> }[]>();

  constructor(log: Log, info: StreamInfo) {
    this.#log = log;
    this.#info = info;
  }

  /** Returns the page at `from`, using a prefetched page if there is one. Does not retry. */
  async read(partition: number, from: number, signal: AbortSignal): Promise<RecordPage> {
    const prefetched = await unlessAborted(this.#take(partition, from), signal);
    // A prefetched page may be stale, so only a fresh read can show that the reader is at the end.
    const isUsable = prefetched !== null && prefetched.next < prefetched.end;
    const page = isUsable ? prefetched : await this.#log.read(this.#info, partition, from, signal);
    this.#prefetch(partition, from, page);
    return page;
  }

  close(): void {
    void this.#lifetime.close();
    for (const partition of this.#queues.keys()) this.#drop(partition);
  }

  async #take(partition: number, from: number): Promise<RecordPage | null> {
    const queue = this.#queues.get(partition);
    if (queue?.[0]?.from !== from) {
      this.#drop(partition);
      return null;
    }
    this.#log.pagesAhead--;
    return queue.shift()!.page;
  }

  #drop(partition: number): void {
    this.#log.pagesAhead -= this.#queues.get(partition)?.length ?? 0;
    this.#queues.delete(partition);
  }

  #prefetch(partition: number, from: number, { records, next, end }: RecordPage): void {
    const log = this.#log;
    const { caps } = log.link.engine;
    // On an engine that reuses offsets, the next read starts at this page's last record, which `TruncationCheck` reads
    // again to verify that it was not lost.
    const first = caps.reusesOffsets === true ? (records.at(-1)?.offset ?? from) : next;
    const step = first - from;
    if (step <= 0 || caps.fetchesAhead === true || this.#lifetime.isClosed) return;
    const queue = this.#queues.get(partition) ?? [];
    this.#queues.set(partition, queue);
    // The start of the page after next is predictable only after a full page without gaps.
    const depth = records.length === MAX_RECORDS && next - from === MAX_RECORDS ? DEPTH : 1;
    while (queue.length < depth && log.pagesAhead < MAX_PAGES && next + (queue.length + 1) * step < end) {
      const offset = first + queue.length * step;
      const page = withAnySignal([this.#lifetime.signal, log.link.closed], (combined) =>
        log.link.attempt(combined, (signal) => log.read(this.#info, partition, offset, signal)),
      );
      queue.push({ from: offset, page: page.catch(() => null) });
      log.pagesAhead++;
    }
  }
}
