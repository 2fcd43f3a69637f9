import { evictOldest } from '../../../core/collections/evict.ts';
import { isTemporary } from '../../../core/error-meaning.ts';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import type { Report, Reporter } from '../../../core/report.ts';
import { backOffMs, expectWork, sleepInBackground, WakeablePause } from '../../../core/waiting/index.ts';
import { BACK_OFF } from '../../engine-client/link.ts';
import { MAX_BATCH, type StoredSchedule } from '../engine.ts';
import type { JobsLink } from '../link.ts';
import type { QueueRules } from '../rules.ts';
import { MAX_POLL_MS, STANDBY_DELAY } from './loop.ts';
import { advance, lostSlotErrors, type Step } from './plan.ts';
import { GRACE_MS, readRecord, type ScheduleInfo } from './record.ts';
import { StalledClockGuard } from './stalled-clock.ts';
import { createScheduleSnapshot, readPage } from './stored.ts';
import { isoOf, timingOf } from './timing.ts';

/** How many due schedules are advanced at once. */
const BATCH_SIZE = 32;

/** The backoff of a worker while another one keeps advancing the due schedules first. */
const RACE_BACK_OFF = { ...STANDBY_DELAY, maxBackoffMs: 4000 };

/** A temporary error is reported only after this many consecutive failures. */
const REPORT_AFTER_FAILURES = 20;

const MAX_REPORTED = 2000;

/**
 * Runs in each worker. It adds the jobs of schedules with `runBy: 'workers'`, and reports any other schedule that no
 * process is running. A slot is a time at which a schedule is due.
 */
export class ScheduleDispatcher {
  readonly #link: JobsLink;
  readonly #rules: QueueRules;
  readonly #report: Report;
  readonly #signal: AbortSignal;
  /** The problem that was last reported for each schedule. */
  readonly #lastReportedProblems = new Map<string, string>();
  /**
   * Whether another worker was first to add the last scheduled job. If so, this worker reduces contention by polling
   * slightly later and reading only one schedule.
   */
  #isStandby = false;
  #lostRaces = 0;
  readonly #stalledClock = new StalledClockGuard();

  constructor(link: JobsLink, rules: QueueRules, reporter: Reporter, signal: AbortSignal) {
    this.#link = link;
    this.#rules = rules;
    this.#report = link.engineFailures(`a schedule of the queue ${rules.name} needs attention`, reporter);
    this.#signal = signal;
  }

  /** Works in the background until the signal aborts. */
  start(): void {
    if (this.#link.engine.dueSchedules !== undefined) void this.#dispatchForever();
    void this.#scanOverdueForever();
  }

  async #dispatchForever(): Promise<void> {
    const { clock, engine, pollMs, random } = this.#link;
    const pause = new WakeablePause(clock);
    const unwatch = engine.watchControl?.(this.#rules.name, 'schedules', () => pause.wake());
    for (let failures = 0; !this.#signal.aborted;) {
      try {
        const waitMs = await this.#dispatch();
        failures = 0;
        await pause.wait(expectWork(clock, waitMs, Math.min(4 * pollMs, MAX_POLL_MS)), this.#signal);
      } catch (error) {
        this.#reportError(error, ++failures === REPORT_AFTER_FAILURES);
        const isTransient = isTemporary(error) || isQuorateError(error, 'queue-full');
        await pause.wait(isTransient ? backOffMs(BACK_OFF, failures, random) : MAX_POLL_MS, this.#signal);
      }
    }
    unwatch?.();
  }

  /** Advances a batch of due schedules, and returns the time until the next poll. */
  async #dispatch(): Promise<number> {
    const { clock, engine, random } = this.#link;
    const { now, schedules, nextAt } = await this.#link.attempt(this.#signal, (signal) =>
      engine.dueSchedules!(this.#rules.name, this.#isStandby ? 1 : BATCH_SIZE, { signal }),
    );
    let waitMs = 0;
    if (schedules.length > 0) {
      this.#isStandby = !(await this.#advanceAll(schedules, now));
      this.#lostRaces = this.#isStandby ? this.#lostRaces + 1 : 0;
      // A wake-up must not end this backoff, since each change by the winner causes one.
      if (this.#isStandby)
        await sleepInBackground(clock, backOffMs(RACE_BACK_OFF, this.#lostRaces, random), this.#signal);
    } else {
      this.#lostRaces = 0;
      waitMs = Math.max((nextAt ?? Infinity) - now, this.#stalledClock.minWaitMs(now));
      if (this.#isStandby) waitMs += backOffMs(STANDBY_DELAY, 1, random);
    }
    return waitMs;
  }

  /**
   * All workers read the same due schedules, so the race for the first one decides which worker advances the others.
   * Returns `false` if this worker lost that race.
   */
  async #advanceAll([first, ...others]: readonly StoredSchedule[], now: number): Promise<boolean> {
    const advancing = this.#advance(first!, now);
    // A schedule that fails must not hold up the others.
    if (!(await advancing.catch(() => true))) return false;
    await Promise.all([advancing, ...others.map((stored) => this.#advance(stored, now))]);
    return true;
  }

  /**
   * Adds the due jobs of a schedule, and stores its next due time. Returns `false` if another process changed the
   * schedule first.
   */
  async #advance(stored: StoredSchedule, now: number, maxRuns = Infinity): Promise<boolean> {
    const record = readRecord(stored.name, stored.text);
    if (record instanceof QuorateError) return this.#postpone(stored, now, record);
    const snapshot = createScheduleSnapshot(this.#link, this.#rules, { ...stored, now }, this.#signal);
    // Stored format: 0.2.0 changed schedules without their entries in the index. Storing one again corrects its entry.
    if (record.definition.runBy !== 'workers' || (record.next ?? Infinity) > now) return snapshot.replace(record, []);
    const unfinishedRuns = await snapshot.stillOpen(record);
    const startedAt = (await snapshot.shouldSkipDueRuns?.(record)) ? Infinity : 0;
    let step: Step;
    try {
      step = advance({ ...record, open: unfinishedRuns }, timingOf(record.definition), { now, startedAt, maxRuns });
    } catch (cause) {
      const message = `this worker cannot compute the times of the schedule ${stored.name}: ${reasonOf(cause)}`;
      return this.#postpone(stored, now, new QuorateError('not-supported', message, { cause }));
    }
    try {
      if (!(await snapshot.replace(step.record, step.slots))) return false;
    } catch (error) {
      // The queue may never have capacity for all slots at once, so add one at a time.
      if (isQuorateError(error, 'queue-full') && step.slots.length > 1) return this.#advance(stored, now, 1);
      throw error;
    }
    for (const loss of lostSlotErrors(stored.name, step)) this.#report(loss);
    return true;
  }

  /** Postpones a schedule that this worker cannot run, so that it does not block the others in the due-time index. */
  #postpone({ name, text }: StoredSchedule, now: number, problem: QuorateError): Promise<boolean> {
    const link = this.#link;
    const change = { name, expected: text, text, jobs: [], dueAt: now + MAX_POLL_MS };
    this.#reportOnce(name, problem);
    return link.attempt(this.#signal, (signal) => link.engine.changeSchedule(this.#rules.name, change, { signal }));
  }

  /**
   * Scans for overdue schedules, one page at a time. The initial delay gives a starting process time to define its
   * schedules.
   */
  async #scanOverdueForever(): Promise<void> {
    const { clock, engine } = this.#link;
    const page = { after: null as string | null, limit: MAX_BATCH };
    for (let waitMs = GRACE_MS; ;) {
      await sleepInBackground(clock, waitMs, this.#signal);
      if (this.#signal.aborted) return;
      waitMs = GRACE_MS;
      try {
        const { now, infos } = await this.#link.attempt(this.#signal, (signal) =>
          readPage(engine, this.#rules.name, page, signal),
        );
        if (infos.length === 0 && page.after !== null) waitMs = 0; // restart from the first page
        page.after = infos.at(-1)?.name ?? null;
        for (const info of infos) {
          if (info.overdueMs !== undefined) await this.#handleOverdue(info);
          // Scan again one second after the slot would become overdue.
          else waitMs = Math.min(waitMs, (info.next ?? Infinity) + GRACE_MS + 1000 - now);
        }
      } catch (error) {
        this.#reportError(error);
      }
    }
  }

  /** Runs an overdue `runBy: 'workers'` schedule, which may be missing from the index. Any other is only reported. */
  async #handleOverdue({ name, definition, next }: ScheduleInfo): Promise<void> {
    const link = this.#link;
    if (definition?.runBy === 'workers') {
      const { now, schedules } = await link.attempt(this.#signal, (signal) =>
        link.engine.schedules(this.#rules.name, name, { signal }),
      );
      for (const stored of schedules) await this.#advance(stored, now);
    } else {
      const why = 'no running process has defined it, or the queue is full';
      const remedy = "define it at each start, or once with runBy: 'workers', or remove it with unschedule";
      const message = `the schedule ${name} has been due since ${isoOf(next!)}: ${why}; ${remedy}`;
      this.#reportOnce(name, new QuorateError('slot-missed', message));
    }
  }

  #reportOnce(name: string, problem: QuorateError): void {
    if (this.#lastReportedProblems.get(name) !== problem.message) this.#report(problem);
    evictOldest(this.#lastReportedProblems.set(name, problem.message), MAX_REPORTED);
  }

  /** Reports an error, except for short outages and a closed engine, which the worker reports itself. */
  #reportError(error: unknown, isPersistent = false): void {
    if (this.#signal.aborted || isQuorateError(error, 'closed')) return;
    if (isPersistent || !isTemporary(error)) this.#report(error);
  }
}
