/** Deletes finished jobs that exceed a queue's retention limits (its `keep` option). */
import { QuorateError } from '../../base/core/errors.js';
import type { Report, ReportOptions } from '../../base/core/report.js';
import { sleepInBackground, WakeablePause } from '../../base/waiting/index.js';
import { MAX_BATCH } from './engine.js';
import type { JobsLink } from './link.js';
import { MAX_COUNT, type QueueRules } from './rules.js';

/** The sweep interval while jobs are finishing. */
const BUSY_INTERVAL_MS = 1000;
/** The sweep interval of an idle queue. */
const IDLE_INTERVAL_MS = 60_000;

/**
 * Deletes expired done jobs before an `add` that reuses the id of a done job. With a very short retention (`keep`), the
 * add would otherwise be dropped as a duplicate until a worker's next periodic cleanup.
 */
export async function freeIds(
  link: JobsLink,
  rules: QueueRules,
  ids: readonly string[],
  callerSignal?: AbortSignal,
): Promise<void> {
  const { name, keep } = rules;
  if (ids.length === 0 || (keep.done.maxCount > 0 && keep.done.maxAgeMs >= IDLE_INTERVAL_MS)) return;
  const states = await link.call(callerSignal, (signal) => link.engine.states(name, [...new Set(ids)], { signal }));
  if (states.includes('done')) await link.call(callerSignal, (signal) => sweepAll(link, rules, 'done', signal));
}

/** Removes the jobs that `keep` does not cover, and returns how many of them were not cancelled. */
async function sweepAll(
  link: JobsLink,
  { name, keep }: QueueRules,
  state: 'done' | 'dead',
  callerSignal: AbortSignal,
): Promise<number> {
  const { maxAgeMs, maxCount } = keep[state];
  // An age of 0 includes the current millisecond.
  const rule = { state, maxAgeMs, maxCount: maxAgeMs === 0 ? 0 : maxCount };
  let total = 0;
  const onCancelled = (count: number): void => void (total -= count);
  for (;;) {
    const count = await link.attempt(callerSignal, (signal) => link.engine.sweep(name, rule, { signal, onCancelled }));
    total += count;
    if (count < MAX_BATCH) return total;
  }
}

/** Removes the finished jobs of a queue by age and count, until its signal aborts. */
export class Sweeper {
  readonly #link: JobsLink;
  readonly #rules: QueueRules;
  readonly #report: Report;
  readonly #signal: AbortSignal;
  readonly #idle: WakeablePause;
  #nextDeadSweepAt = -Infinity;

  constructor(link: JobsLink, rules: QueueRules, reporting: ReportOptions, signal: AbortSignal) {
    this.#link = link;
    this.#rules = rules;
    this.#report = link.reporter(reporting, `the cleanup of the queue ${rules.name} needs attention`);
    this.#signal = signal;
    this.#idle = new WakeablePause(link.clock);
    void this.#sweepForever();
  }

  /** Brings the next sweep forward. */
  onJobFinished(): void {
    this.#idle.wake();
  }

  async #sweepForever(): Promise<void> {
    const signal = this.#signal;
    const { done, dead } = this.#rules.keep;
    for (;;) {
      await sleepInBackground(this.#link.clock, BUSY_INTERVAL_MS, signal);
      if (signal.aborted) return;
      await this.#sweep().catch((error: unknown) => signal.aborted || this.#report(error));
      await this.#idle.wait(Math.min(IDLE_INTERVAL_MS, done.maxAgeMs, dead.maxAgeMs), signal);
    }
  }

  async #sweep(): Promise<void> {
    const link = this.#link;
    const { maxAgeMs, maxCount } = this.#rules.keep.dead;
    await sweepAll(link, this.#rules, 'done', this.#signal);
    if (link.clock.now() < this.#nextDeadSweepAt) return;
    const count = await sweepAll(link, this.#rules, 'dead', this.#signal);
    // If only their age is limited, dead jobs need sweeping only at the idle interval, however busy the queue is.
    if (maxCount === MAX_COUNT) this.#nextDeadSweepAt = link.clock.now() + Math.min(IDLE_INTERVAL_MS, maxAgeMs);
    if (count <= 0) return;
    const message = `${count} dead jobs were removed, since they exceeded the age or count in keep.dead; handle dead jobs sooner, or raise keep.dead`;
    this.#report(new QuorateError('job-failed', message));
  }
}
