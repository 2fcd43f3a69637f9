import type { Clock } from '../../../base/core/clock.js';
import { deferred, doubled, unlessAborted, WakeablePause } from '../../../base/waiting/index.js';
import { MAX_PAGE_BYTES } from '../engine.js';
import type { Broker, Fetched } from './cluster.js';
import { findKafkaError } from './errors.js';

/**
 * How long a broker holds a fetch that finds nothing, in milliseconds. A new read has to wait for that fetch, so the
 * time is short after each read, and doubles while nothing happens.
 */
const MIN_WAIT_MS = 10;
const MAX_WAIT_MS = 500;

const READ_COMMITTED = 1;

/** Errors that a single partition can cause. kafkajs fails the whole request, and does not identify the partition. */
const OF_A_PARTITION = /^[A-Z_]+$|^KafkaJS(NotImplemented|UnsupportedMagicByte)|^(Range)?Error$/;

interface Read {
  readonly topic: string;
  readonly partition: number;
  readonly from: number;
  readonly resolve: (fetched: Fetched) => void;
  readonly reject: (error: unknown) => void;
}

/** Batches all pending reads for one broker, with one fetch request in flight at a time. */
export class Fetcher {
  readonly #clock: Clock;
  readonly #send: Broker['fetch'];
  readonly #pause: WakeablePause;
  readonly #reads = new Set<Read>();
  #idleRounds = 0;
  #isRunning = false;

  constructor(clock: Clock, send: Broker['fetch']) {
    this.#clock = clock;
    this.#send = send;
    this.#pause = new WakeablePause(clock);
  }

  /** Waits for an answer with at least one message. */
  fetch(topic: string, partition: number, from: number, signal: AbortSignal | undefined): Promise<Fetched> {
    const { promise, resolve, reject } = deferred<Fetched>();
    const read = { topic, partition, from, resolve, reject };
    this.#reads.add(read);
    this.#idleRounds = 0;
    this.#pause.wake();
    if (!this.#isRunning) void this.#run();
    return unlessAborted(promise, signal).finally(() => this.#reads.delete(read));
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#reads.size > 0) {
      const waitMs = doubled(MIN_WAIT_MS, this.#idleRounds++, MAX_WAIT_MS);
      const until = this.#clock.now() + waitMs;
      await this.#request(this.#nextReads(), waitMs);
      // A broker may answer early with nothing, as for a batch that compaction has emptied.
      if (this.#idleRounds > 0) await this.#pause.wait(Math.max(0, until - this.#clock.now()));
    }
    this.#isRunning = false;
  }

  /** A request has one offset for each partition, so reads at different offsets take turns. */
  #nextReads(): Read[][] {
    const byPartition = new Map<string, Read[]>();
    for (const read of [...this.#reads]) {
      const key = `${read.topic} ${read.partition}`;
      const same = byPartition.get(key) ?? [];
      if (same.length > 0 && same[0]!.from !== read.from) continue;
      byPartition.set(key, [...same, read]);
      this.#reads.delete(read);
      this.#reads.add(read);
    }
    return [...byPartition.values()];
  }

  /** Sends a fetch. If one partition fails the request, bisects the request until only that partition fails. */
  async #request(byPartition: readonly Read[][], maxWaitTime: number): Promise<void> {
    const topics = byPartition
      .map((same) => same[0]!)
      .map(({ topic, partition, from }) => ({
        topic,
        partitions: [{ partition, fetchOffset: `${from}`, maxBytes: MAX_PAGE_BYTES }],
      }));
    const reads = byPartition.flat();
    try {
      const { responses } = await this.#send({ isolationLevel: READ_COMMITTED, maxWaitTime, topics });
      for (const { topicName, partitions } of responses)
        for (const fetched of partitions) if (fetched.messages.length > 0) this.#answer(reads, topicName, fetched);
    } catch (error) {
      if (byPartition.length > 1 && findKafkaError(error, OF_A_PARTITION) !== undefined) {
        const half = byPartition.length >> 1;
        await this.#request(byPartition.slice(0, half), 0);
        await this.#request(byPartition.slice(half), 0);
      } else for (const read of reads) if (this.#reads.delete(read)) read.reject(error);
    }
  }

  #answer(reads: readonly Read[], topic: string, fetched: Fetched): void {
    this.#idleRounds = 0;
    for (const read of reads)
      if (read.topic === topic && read.partition === fetched.partition && this.#reads.delete(read))
        read.resolve(fetched);
  }
}
