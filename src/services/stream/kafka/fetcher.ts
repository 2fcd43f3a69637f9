import type { Clock } from '../../../core/clock.ts';
import { isTemporary } from '../../../core/error-meaning.ts';
import { exponentialMs, unlessAborted, WakeablePause } from '../../../core/waiting/index.ts';
import { MAX_PAGE_BYTES } from '../engine.ts';
import { findKafkaError, fromKafka } from './errors.ts';
import type { Broker, FetchedPartition } from './messages.ts';

/**
 * The initial long-poll timeout of a fetch. It is short, because a new read must wait until the pending fetch returns.
 */
const MIN_WAIT_MS = 10;
/** The wait doubles while the fetcher is idle, up to this limit. */
const MAX_WAIT_MS = 500;

const READ_COMMITTED = 1;

/** Errors that a single partition can cause. kafkajs fails the whole request, and does not identify the partition. */
const PARTITION_ERRORS = /^[A-Z_]+$|^KafkaJSUnsupportedMagicByte|^(Range)?Error$/;

interface PendingRead {
  readonly topic: string;
  readonly partition: number;
  readonly from: number;
  readonly resolve: (fetched: FetchedPartition) => void;
  readonly reject: (error: unknown) => void;
}

/** Batches all pending reads for one broker, with one fetch request in flight at a time. */
export class Fetcher {
  readonly #clock: Clock;
  readonly #send: Broker['fetch'];
  readonly #wakeUp: WakeablePause;
  readonly #reads = new Set<PendingRead>();
  #idleRounds = 0;
  #isRunning = false;

  constructor(clock: Clock, send: Broker['fetch']) {
    this.#clock = clock;
    this.#send = send;
    this.#wakeUp = new WakeablePause(clock);
  }

  /** Waits for an answer with at least one message, or without any if compaction has emptied the batch at `from`. */
  fetch(topic: string, partition: number, from: number, signal: AbortSignal | undefined): Promise<FetchedPartition> {
    const { promise, resolve, reject } = Promise.withResolvers<FetchedPartition>();
    const read = { topic, partition, from, resolve, reject };
    this.#reads.add(read);
    this.#idleRounds = 0;
    this.#wakeUp.wake();
    if (!this.#isRunning) void this.#run();
    return unlessAborted(promise, signal).finally(() => this.#reads.delete(read));
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#reads.size > 0) {
      const waitMs = exponentialMs(MIN_WAIT_MS, this.#idleRounds++, MAX_WAIT_MS);
      const until = this.#clock.now() + waitMs;
      await this.#request(this.#nextReads(), waitMs);
      // Wait out the rest of the interval to avoid a busy loop. A broker may return an empty response early, for
      // example while it throttles the client.
      if (this.#idleRounds > 0) await this.#wakeUp.wait(Math.max(0, until - this.#clock.now()));
    }
    this.#isRunning = false;
  }

  /**
   * Selects the reads for the next request, grouped by partition. A request can have only one offset per partition, so
   * the selected reads move to the end of the queue, and reads at other offsets go next.
   */
  #nextReads(): PendingRead[][] {
    const byPartition = new Map<string, PendingRead[]>();
    for (const read of [...this.#reads]) {
      const key = `${read.topic} ${read.partition}`;
      const partitionReads = byPartition.get(key) ?? [];
      if (partitionReads.length > 0 && partitionReads[0]!.from !== read.from) continue;
      byPartition.set(key, [...partitionReads, read]);
      this.#reads.delete(read);
      this.#reads.add(read);
    }
    return [...byPartition.values()];
  }

  /** Sends a fetch. If one partition fails the request, bisects the request until only that partition fails. */
  async #request(byPartition: readonly PendingRead[][], maxWaitTime: number): Promise<void> {
    const topics = byPartition
      .map((partitionReads) => partitionReads[0]!)
      .map(({ topic, partition, from }) => ({
        topic,
        partitions: [{ partition, fetchOffset: `${from}`, maxBytes: MAX_PAGE_BYTES }],
      }));
    const reads = byPartition.flat();
    try {
      const sentAt = this.#clock.now();
      const { responses } = await this.#send({ isolationLevel: READ_COMMITTED, maxWaitTime, topics });
      // kafkajs hides a batch without records. A broker answers a long poll early only if it has data, and always
      // includes the first batch of a single partition. So such an answer without messages had only empty batches.
      const isProbe = byPartition.length === 1 && maxWaitTime === MAX_WAIT_MS;
      const hadData = isProbe && this.#clock.now() - sentAt < MAX_WAIT_MS / 2;
      for (const { topicName, partitions } of responses)
        for (const fetched of partitions) {
          const own = reads.filter(({ topic, partition }) => topic === topicName && partition === fetched.partition);
          const isBehind = own.some(({ from }) => from < Number(fetched.lastStableOffset));
          if (fetched.messages.length > 0 || (isBehind && hadData)) this.#resolveReads(own, fetched);
          else if (isBehind && !isProbe) await this.#request([own], MAX_WAIT_MS);
        }
    } catch (error) {
      // A batch that cannot be decompressed gives a permanent error.
      const mayBeLocal = findKafkaError(error, PARTITION_ERRORS) !== undefined || !isTemporary(fromKafka(error));
      if (byPartition.length > 1 && mayBeLocal) {
        const half = byPartition.length >> 1;
        await this.#request(byPartition.slice(0, half), 0);
        await this.#request(byPartition.slice(half), 0);
      } else for (const read of reads) if (this.#reads.delete(read)) read.reject(error);
    }
  }

  #resolveReads(reads: readonly PendingRead[], fetched: FetchedPartition): void {
    this.#idleRounds = 0;
    for (const read of reads) if (this.#reads.delete(read)) read.resolve(fetched);
  }
}
