import { isQuorateError } from '../../core/errors.ts';
import { linkAbort, sleepInBackground, retryForever, WakeablePause } from '../../core/waiting/index.ts';
import { outsideTrace } from '../../host/requests/traced.ts';
import { BACK_OFF } from '../engine-client/link.ts';
import type { StreamInfo } from './engine.ts';
import type { Log } from './log.ts';

/** The fraction by which a stream may exceed a retention limit before it is swept. */
const SLACK = 1 / 16;

/**
 * The minimum and maximum interval between sweeps by age, and the delay between a sweep's requests, in milliseconds.
 */
const [MIN_INTERVAL_MS, MAX_INTERVAL_MS, STEP_DELAY_MS] = [250, 60_000, 5];

/** A writer rereads the stored limits after appending this many bytes, but at most once per `MIN_INTERVAL_MS`. */
const REFRESH_BYTES = 1024 ** 2;

/**
 * Enforces a stream's stored retention limits. It runs in every process that has opened the stream, and any process may
 * change the limits.
 */
export class Sweeper {
  readonly #log: Log;
  readonly #wakeUp: WakeablePause;
  readonly #stopped = new AbortController();
  #info: StreamInfo;
  #refreshedAt: number;
  #appendedBytes = 0;

  constructor(log: Log, info: StreamInfo) {
    const { clock, engine, closed } = log.link;
    this.#log = log;
    this.#info = info;
    this.#refreshedAt = clock.now();
    this.#wakeUp = new WakeablePause(clock);
    if (!info.versioned && engine.caps.administers)
      void outsideTrace(() => this.#run()).finally(linkAbort(this.#stopped, [closed]));
  }

  /** Counts appended bytes, and triggers an early sweep once enough have accumulated. */
  appended(bytes: number): void {
    this.#appendedBytes += bytes;
    const isBeyondSlack = this.#appendedBytes >= (this.#info.maxBytes ?? Infinity) * SLACK;
    if (!isBeyondSlack && !(this.#appendedBytes >= REFRESH_BYTES && this.#mayRefresh)) return;
    this.#appendedBytes = 0;
    this.#wakeUp.wake();
  }

  stop(): void {
    this.#stopped.abort();
  }

  get #mayRefresh(): boolean {
    return this.#log.link.clock.now() - this.#refreshedAt >= MIN_INTERVAL_MS;
  }

  async #run(): Promise<void> {
    const { link, name } = this.#log;
    const { clock, random, engine } = link;
    const { signal } = this.#stopped;
    const report = link.engineFailures(`old records of the stream ${name} cannot be removed`);
    const onFailure = (error: unknown): void => (isQuorateError(error, 'stream-deleted') ? this.stop() : report(error));
    const sweep = (): Promise<boolean> => link.attempt(signal, (signal) => engine.sweep(this.#info, { signal }));
    while (!signal.aborted) {
      if (this.#mayRefresh) await this.#refreshLimits();
      const { maxBytes, maxAgeMs } = this.#info;
      // This rejects only when the sweeper or the engine is closed.
      const hasMore =
        (maxBytes ?? maxAgeMs) !== null &&
        (await retryForever({ ...BACK_OFF, clock, random, signal }, sweep, onFailure).catch(() => null));
      if (hasMore === null) return;
      const everyMs = Math.min(Math.max((maxAgeMs ?? Infinity) * SLACK, MIN_INTERVAL_MS), MAX_INTERVAL_MS);
      await (hasMore ? sleepInBackground(clock, STEP_DELAY_MS, signal) : this.#wakeUp.wait(everyMs, signal));
    }
  }

  /** Rereads the stored limits. On failure, the cached limits stay in effect. */
  async #refreshLimits(): Promise<void> {
    const { link } = this.#log;
    this.#refreshedAt = link.clock.now();
    const stored = await link
      .attempt(this.#stopped.signal, (signal) => this.#log.readStoredInfo(signal))
      .catch(() => this.#info);
    if (stored?.id === this.#info.id) this.#info = stored;
    else if (link.engine.find !== undefined) this.stop(); // the stream was deleted
  }
}
