/** Deletes finished jobs that exceed a queue's retention limits (its `keep` option). */
import { QuorateError } from '../../core/errors.ts';
import type { Report, Reporter } from '../../core/report.ts';
import { sleepInBackground, WakeablePause } from '../../core/waiting/index.ts';
import type { DriverQuery } from '../../engines/sql/query.ts';
import { MAX_BATCH } from './engine.ts';
import type { JobsLink } from './link.ts';
import { MAX_COUNT, type QueueRules, type Retention } from './rules.ts';

/** The sweep interval while jobs are finishing. */
const BUSY_INTERVAL_MS = 1000;
/** The sweep interval of an idle queue. */
const IDLE_INTERVAL_MS = 60_000;

/** A `maxCount` below this is applied at every sweep. */
const LARGE_COUNT = 10_000;

/**
 * Deletes expired done jobs before an `add` that reuses the id of a done job. With a very short retention (`keep`), the
 * add would otherwise be dropped as a duplicate until a worker's next periodic cleanup.
 */
export async function freeIds(
  link: JobsLink,
  rules: QueueRules,
  ids: readonly string[],
  callerSignal?: AbortSignal,
  query?: DriverQuery,
): Promise<void> {
  const { name, keep } = rules;
  if (ids.length === 0 || (keep.done.maxCount > 0 && keep.done.maxAgeMs >= IDLE_INTERVAL_MS)) return;
  const minAgeMs = keep.done.maxCount === 0 ? 0 : keep.done.maxAgeMs;
  if (query !== undefined) return link.engine.freeIdsIn?.(query, name, ids, minAgeMs, { signal: callerSignal });
  const states = await link.call(callerSignal, (signal) => link.engine.states(name, [...new Set(ids)], { signal }));
  if (states.includes('done'))
    await link.call(callerSignal, (signal) => sweepAll(link, name, 'done', keep.done, signal));
}

/** Removes the jobs beyond the limits, and returns how many of them were not cancelled. */
async function sweepAll(
  link: JobsLink,
  name: string,
  state: 'done' | 'dead',
  { maxAgeMs, maxCount }: Required<Retention>,
  callerSignal: AbortSignal,
): Promise<number> {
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

/**
 * Decides when a sweep applies `maxCount`. To do so, an SQL engine reads all kept jobs, so a large limit is checked
 * after a hundredth of it has finished, a minute after any job has finished, and otherwise rarely.
 */
class CountCheck {
  finishedJobs = 0;
  #checkedAt = -Infinity;

  /** Returns the limits for a sweep that starts now. */
  limitsAt(now: number, limits: Required<Retention>): Required<Retention> {
    const { maxCount } = limits;
    if (maxCount < LARGE_COUNT) return limits;
    const intervalMs = IDLE_INTERVAL_MS * (this.finishedJobs > 0 ? 1 : maxCount / 1000);
    const isDue = this.finishedJobs >= Math.floor(maxCount / 100) || now - this.#checkedAt >= intervalMs;
    if (!isDue) return { ...limits, maxCount: MAX_COUNT };
    this.finishedJobs = 0;
    this.#checkedAt = now;
    return limits;
  }
}

const createCountChecks = () => ({ done: new CountCheck(), dead: new CountCheck() });

/** Removes the finished jobs of a queue by age and count, until its signal aborts. */
export class Sweeper {
  readonly #link: JobsLink;
  readonly #rules: QueueRules;
  readonly #report: Report;
  readonly #signal: AbortSignal;
  readonly #idle: WakeablePause;
  #countChecks = createCountChecks();
  #nextDeadSweepAt = -Infinity;

  constructor(link: JobsLink, rules: QueueRules, reporter: Reporter, signal: AbortSignal) {
    this.#link = link;
    this.#rules = rules;
    this.#report = link.engineFailures(`the cleanup of the queue ${rules.name} needs attention`, reporter);
    this.#signal = signal;
    this.#idle = new WakeablePause(link.clock);
    void this.#sweepForever();
  }

  /** Brings the next sweep forward. */
  onJobFinished(): void {
    this.#countChecks.done.finishedJobs++;
    this.#countChecks.dead.finishedJobs++;
    this.#idle.wake();
  }

  async #sweepForever(): Promise<void> {
    const signal = this.#signal;
    const { done, dead } = this.#rules.keep;
    for (;;) {
      await sleepInBackground(this.#link.clock, BUSY_INTERVAL_MS, signal);
      if (signal.aborted) return;
      await this.#sweep().catch((error: unknown) => {
        this.#countChecks = createCountChecks(); // the next sweep repeats the checks
        if (!signal.aborted) this.#report(error);
      });
      await this.#idle.wait(Math.min(IDLE_INTERVAL_MS, done.maxAgeMs, dead.maxAgeMs), signal);
    }
  }

  #limitsOf(state: 'done' | 'dead'): Required<Retention> {
    return this.#countChecks[state].limitsAt(this.#link.clock.now(), this.#rules.keep[state]);
  }

  async #sweep(): Promise<void> {
    const link = this.#link;
    const { maxAgeMs, maxCount } = this.#rules.keep.dead;
    await sweepAll(link, this.#rules.name, 'done', this.#limitsOf('done'), this.#signal);
    if (link.clock.now() < this.#nextDeadSweepAt) return;
    const count = await sweepAll(link, this.#rules.name, 'dead', this.#limitsOf('dead'), this.#signal);
    // If only their age is limited, dead jobs need sweeping only at the idle interval, however busy the queue is.
    if (maxCount === MAX_COUNT) this.#nextDeadSweepAt = link.clock.now() + Math.min(IDLE_INTERVAL_MS, maxAgeMs);
    if (count <= 0) return;
    const message = `${count} dead jobs were removed, since they exceeded the age or count in keep.dead; handle dead jobs sooner, or raise keep.dead`;
    this.#report(new QuorateError('job-failed', message));
  }
}
