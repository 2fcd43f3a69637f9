import { setTimeout as sleep } from 'node:timers/promises';
import { isQuorateError } from 'quorate/core';
import type { KvClient } from './client.ts';
import { ExampleError } from '../helpers/errors.ts';
import { recordCall, type History } from './history.ts';

/** The keys that callers contend for. They cannot collide with workload keys, which end in `#` and a number. */
export const CONTENDED_KEYS: readonly string[] = ['contended/1', 'contended/2', 'contended/3'];

/** Callers for each key. All of them call at the same time, then all pause. */
const CALLERS = 4;

/** A few hundred calls per second give good coverage without distorting the measured load. */
const PAUSE_MS = 25;

/** The maximum number of attempts for the final put. */
const FINAL_PUT_ATTEMPTS = 100;

/** The client methods that {@link Contention} uses. */
type ContentionClient = Pick<KvClient, 'putOnce' | 'get'>;

/**
 * Concurrent callers that read and write a few shared keys while the main load runs and leaders are killed. Each put
 * writes a unique value and is never retried, because a retry could overwrite a newer value. Some outcomes are
 * therefore unknown and the final values unpredictable, so the linearizability check verifies them.
 */
export class Contention {
  /** The number of logical processes (callers) that this adds to the history. */
  static readonly processes = CONTENDED_KEYS.length * CALLERS;

  readonly #client: ContentionClient;
  readonly #history: History;
  readonly #firstProcess: number;
  #puts = 0;
  #stopped = false;

  constructor(client: ContentionClient, history: History, firstProcess: number) {
    this.#client = client;
    this.#history = history;
    this.#firstProcess = firstProcess;
  }

  /** Runs until `stop` is called. */
  async run(): Promise<void> {
    await Promise.all(CONTENDED_KEYS.map((key, i) => this.#contend(key, this.#firstProcess + i * CALLERS)));
  }

  /** Begins no new calls. */
  stop(): void {
    this.#stopped = true;
  }

  /**
   * Writes each key one last time. All earlier proposals precede this write in the log, so once it is acknowledged no
   * write with an unknown outcome can still take effect, and the servers can be read one by one.
   */
  async settle(): Promise<void> {
    for (const [i, key] of CONTENDED_KEYS.entries()) {
      for (let tries = 1; !(await this.#put(key, this.#firstProcess + i * CALLERS)); tries++) {
        if (tries === FINAL_PUT_ATTEMPTS) throw new ExampleError(`the last put of ${key} did not succeed`);
        await sleep(PAUSE_MS);
      }
    }
  }

  async #contend(key: string, firstProcess: number): Promise<void> {
    while (!this.#stopped) {
      const calls = Array.from({ length: CALLERS }, (_, i) =>
        Math.random() < 0.5 ? this.#put(key, firstProcess + i) : this.#get(key, firstProcess + i),
      );
      await Promise.all(calls);
      await sleep(PAUSE_MS);
    }
  }

  #put(key: string, process: number): Promise<boolean> {
    const value = ++this.#puts;
    const make = () => this.#client.putOnce(key, value);
    const call = { op: 'put', process, key, value } as const;
    return this.#succeeds(
      recordCall(this.#history, call, { make, repeats: false, describe: () => ({ outcome: 'ok' }) }),
    );
  }

  #get(key: string, process: number): Promise<boolean> {
    const make = () => this.#client.get(key);
    const call = { op: 'get', process, key } as const;
    return this.#succeeds(
      recordCall(this.#history, call, { make, repeats: true, describe: (reply) => ({ outcome: 'ok', ...reply }) }),
    );
  }

  /** Returns whether a call succeeded. Errors caused by a killed leader are expected. */
  async #succeeds(call: Promise<unknown>): Promise<boolean> {
    try {
      await call;
      return true;
    } catch (error) {
      if (isQuorateError(error)) return false;
      throw error;
    }
  }
}
