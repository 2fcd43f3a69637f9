import { setTimeout as sleep } from 'node:timers/promises';
import type { KvClient } from './client.ts';
import { recordCall, type History } from './history.ts';
import type { Json } from './kv-state-machine.ts';
import type { Progress } from './progress.ts';
import type { Workload } from './workload.ts';

/** Measurements of the write phase. */
export interface LoadResult {
  /** The time from the first call to the last acknowledgement. */
  readonly elapsedMs: number;
  /** The latency of each write including retries, in ascending order. */
  readonly latenciesMs: Float64Array;
  /** Keys for which a read through the leader missed the acknowledged value during the run. */
  readonly staleReads: readonly string[];
}

/** The delay between verification reads, so that they do not distort the measurement. */
const READ_PAUSE_MS = 5;

/** Performs all writes, `inFlight` at a time, while a reader verifies acknowledged writes. */
export async function runLoad(
  workload: Workload,
  client: KvClient,
  progress: Progress,
  history: History,
  inFlight: number,
): Promise<LoadResult> {
  const load = new Load(workload, client, progress, history);
  const start = performance.now();
  const writers = Array.from({ length: inFlight }, (_, process) => load.write(process));
  await Promise.all([load.readAlong(inFlight), ...writers]);
  const elapsedMs = load.lastAcknowledgedAt - start;
  return { elapsedMs, latenciesMs: load.latenciesMs.sort(), staleReads: load.staleReads };
}

class Load {
  readonly latenciesMs: Float64Array;
  readonly staleReads: string[] = [];
  lastAcknowledgedAt = 0;
  readonly #workload: Workload;
  readonly #client: KvClient;
  readonly #progress: Progress;
  readonly #history: History;
  #next = 0;
  #acknowledged: number[] = [];

  constructor(workload: Workload, client: KvClient, progress: Progress, history: History) {
    this.#workload = workload;
    this.#client = client;
    this.#progress = progress;
    this.#history = history;
    this.latenciesMs = new Float64Array(workload.size);
  }

  /** The loop of one writer: sends the next write and awaits it, until none remain. */
  async write(process: number): Promise<void> {
    for (;;) {
      await this.#progress.admitted(() => this.#next);
      if (this.#next >= this.#workload.size) return;
      await this.#put(process, this.#next++);
    }
  }

  /** Verifies random acknowledged keys through the leader until all writes are done. */
  async readAlong(process: number): Promise<void> {
    await this.#progress.reached(1);
    while (this.#acknowledged.length < this.#workload.size) {
      const index = this.#acknowledged[Math.floor(Math.random() * this.#acknowledged.length)]!;
      await this.#check(process, ...this.#workload.at(index));
      await sleep(READ_PAUSE_MS);
    }
  }

  async #put(process: number, index: number): Promise<void> {
    const [key, value] = this.#workload.at(index);
    const start = performance.now();
    const { node, term } = await recordCall(
      this.#history,
      { op: 'put', process, key, value },
      { make: () => this.#client.put(key, value), repeats: true, describe: () => ({ outcome: 'ok' }) },
    );
    const at = performance.now();
    this.latenciesMs[index] = at - start;
    this.lastAcknowledgedAt = at;
    this.#acknowledged.push(index);
    this.#progress.acknowledge({ node, term, at });
  }

  async #check(process: number, key: string, expected: Json): Promise<void> {
    const { found, value } = await recordCall(
      this.#history,
      { op: 'get', process, key },
      { make: () => this.#client.get(key), repeats: true, describe: (reply) => ({ outcome: 'ok', ...reply }) },
    );
    if (!found || JSON.stringify(value) !== JSON.stringify(expected)) this.staleReads.push(key);
  }
}
