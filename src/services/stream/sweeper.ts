import { isQuorateError } from '../../base/core/errors.js';
import { reporter } from '../../base/core/report.js';
import { linkAbort, pauseInBackground, retryForever, WakeablePause } from '../../base/waiting/index.js';
import { BACK_OFF } from '../engine-client/link.js';
import type { StreamInfo } from './engine.js';
import type { StreamLink } from './log.js';

/** The share of a limit by which a stream may exceed it before it is swept. */
const SLACK = 1 / 16;

/** The shortest and the longest time between sweeps by age, and the rest between two requests, in milliseconds. */
const [MIN_MS, MAX_MS, REST_MS] = [250, 60_000, 5];

/** Applies the retention of a stream, in each process that has opened it. */
export class Sweeper {
  readonly #pause: WakeablePause;
  readonly #over = new AbortController();
  readonly #slackBytes: number;
  #bytes = 0;

  constructor(link: StreamLink, info: StreamInfo) {
    this.#pause = new WakeablePause(link.clock);
    this.#slackBytes = (info.maxBytes ?? Infinity) * SLACK;
    if (info.versioned || (info.maxBytes ?? info.maxAgeMs) === null || !link.engine.caps.administers) return;
    void this.#run(link, info).finally(linkAbort(this.#over, [link.closed]));
  }

  appended(bytes: number): void {
    if ((this.#bytes += bytes) < this.#slackBytes) return;
    this.#bytes = 0;
    this.#pause.wake();
  }

  stop(): void {
    this.#over.abort();
  }

  async #run(link: StreamLink, info: StreamInfo): Promise<void> {
    const { clock, random, engine } = link;
    const { signal } = this.#over;
    const report = reporter({ ...link.reporting, clock }, `old records of the stream ${info.name} cannot be removed`);
    const everyMs = Math.min(Math.max((info.maxAgeMs ?? Infinity) * SLACK, MIN_MS), MAX_MS);
    const failed = (error: unknown): void => (isQuorateError(error, 'stream-deleted') ? this.stop() : report(error));
    const sweep = (): Promise<boolean> => link.attempt(signal, (signal) => engine.sweep(info, { signal }));
    while (!signal.aborted) {
      // It rejects only when this or the engine is closed.
      const hasMore = await retryForever({ ...BACK_OFF, clock, random, signal }, sweep, failed).catch(() => null);
      if (hasMore === null) return;
      await (hasMore ? pauseInBackground(clock, REST_MS, signal) : this.#pause.wait(everyMs, signal));
    }
  }
}
