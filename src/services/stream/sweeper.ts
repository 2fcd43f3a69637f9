import { isQuorateError } from '../../base/core/errors.js';
import { linkAbort, pauseInBackground, retryForever, WakeablePause } from '../../base/waiting/index.js';
import { BACK_OFF } from '../engine-client/link.js';
import type { StreamInfo } from './engine.js';
import type { Log } from './log.js';

/** The share of a limit by which a stream may exceed it before it is swept. */
const SLACK = 1 / 16;

/** The shortest and the longest time between sweeps by age, and the rest between two requests, in milliseconds. */
const [MIN_MS, MAX_MS, REST_MS] = [250, 60_000, 5];

/** A writer looks for changed limits after so many bytes at the latest, though only once in `MIN_MS`. */
const LOOK_BYTES = 1024 ** 2;

/** Applies the stored limits of a stream, in each process that has opened it. Any other process may change them. */
export class Sweeper {
  readonly #log: Log;
  readonly #pause: WakeablePause;
  readonly #over = new AbortController();
  #info: StreamInfo;
  #lookedAt: number;
  #bytes = 0;

  constructor(log: Log, info: StreamInfo) {
    const { clock, engine, closed } = log.link;
    this.#log = log;
    this.#info = info;
    this.#lookedAt = clock.now();
    this.#pause = new WakeablePause(clock);
    if (!info.versioned && engine.caps.administers) void this.#run().finally(linkAbort(this.#over, [closed]));
  }

  appended(bytes: number): void {
    this.#bytes += bytes;
    const isBeyondSlack = this.#bytes >= (this.#info.maxBytes ?? Infinity) * SLACK;
    if (!isBeyondSlack && !(this.#bytes >= LOOK_BYTES && this.#mayLook)) return;
    this.#bytes = 0;
    this.#pause.wake();
  }

  stop(): void {
    this.#over.abort();
  }

  get #mayLook(): boolean {
    return this.#log.link.clock.now() - this.#lookedAt >= MIN_MS;
  }

  async #run(): Promise<void> {
    const { link, name } = this.#log;
    const { clock, random, engine } = link;
    const { signal } = this.#over;
    const report = link.reporter(link.reporting, `old records of the stream ${name} cannot be removed`);
    const failed = (error: unknown): void => (isQuorateError(error, 'stream-deleted') ? this.stop() : report(error));
    const sweep = (): Promise<boolean> => link.attempt(signal, (signal) => engine.sweep(this.#info, { signal }));
    while (!signal.aborted) {
      if (this.#mayLook) await this.#look();
      const { maxBytes, maxAgeMs } = this.#info;
      // It rejects only when this or the engine is closed.
      const hasMore =
        (maxBytes ?? maxAgeMs) !== null &&
        (await retryForever({ ...BACK_OFF, clock, random, signal }, sweep, failed).catch(() => null));
      if (hasMore === null) return;
      const everyMs = Math.min(Math.max((maxAgeMs ?? Infinity) * SLACK, MIN_MS), MAX_MS);
      await (hasMore ? pauseInBackground(clock, REST_MS, signal) : this.#pause.wait(everyMs, signal));
    }
  }

  /** Reads the stored limits. If that fails, the known ones hold until the next look. */
  async #look(): Promise<void> {
    const { link } = this.#log;
    this.#lookedAt = link.clock.now();
    const stored = await link.attempt(this.#over.signal, (signal) => this.#log.stored(signal)).catch(() => this.#info);
    if (stored?.id === this.#info.id) this.#info = stored;
    else if (link.engine.find !== undefined) this.stop(); // it was deleted
  }
}
