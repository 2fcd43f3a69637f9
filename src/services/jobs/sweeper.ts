import { QuorateError } from '../../base/core/errors.js';
import { reporter, type Report, type ReportOptions } from '../../base/core/report.js';
import { pauseInBackground, WakeablePause } from '../../base/waiting/index.js';
import { MAX_BATCH } from './engine.js';
import type { Link } from './link.js';
import type { QueueRules } from './rules.js';

/** The time between two sweeps: of a busy queue, and of an idle one. */
const [BUSY_MS, IDLE_MS] = [1000, 60_000];

/** Removes the finished jobs of a queue by age and count, until its signal aborts. */
export class Sweeper {
  readonly #link: Link;
  readonly #rules: QueueRules;
  readonly #report: Report;
  readonly #signal: AbortSignal;
  readonly #idle: WakeablePause;

  constructor(link: Link, rules: QueueRules, reporting: ReportOptions, signal: AbortSignal) {
    this.#link = link;
    this.#rules = rules;
    this.#report = reporter(reporting, `the cleanup of the queue ${rules.name} needs attention`);
    this.#signal = signal;
    this.#idle = new WakeablePause(link.clock);
    void this.#sweepForever();
  }

  /** Brings the next sweep forward. */
  noteFinished(): void {
    this.#idle.wake();
  }

  async #sweepForever(): Promise<void> {
    const signal = this.#signal;
    const { done, dead } = this.#rules.keep;
    for (;;) {
      await pauseInBackground(this.#link.clock, BUSY_MS, signal);
      if (signal.aborted) return;
      await this.#sweep().catch((error: unknown) => signal.aborted || this.#report(error));
      await this.#idle.wait(Math.min(IDLE_MS, done.maxAgeMs, dead.maxAgeMs), signal);
    }
  }

  async #sweep(): Promise<void> {
    await this.#remove('done');
    const count = await this.#remove('dead');
    if (count === 0) return;
    const message = `${count} dead jobs were removed, since they exceeded the age or count in keep.dead; handle dead jobs sooner, or raise keep.dead`;
    this.#report(new QuorateError('job-failed', message));
  }

  async #remove(state: 'done' | 'dead'): Promise<number> {
    const [link, { name, keep }] = [this.#link, this.#rules];
    for (let all = 0; ;) {
      const count = await link.attempt(this.#signal, (signal) =>
        link.engine.sweep(name, { state, ...keep[state] }, { signal }),
      );
      all += count;
      if (count < MAX_BATCH) return all;
    }
  }
}
