/**
 * The polling loop that each replica runs for a schedule. When a scheduled time (a slot) is due, the replicas race to
 * advance the stored record with a compare-and-set, and the winner's write creates the run.
 */
import type { Clock } from '../../../core/clock.ts';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import type { Report } from '../../../core/report.ts';
import { backOffMs, expectWork, holdProcess, WakeablePause, Lifetime } from '../../../core/waiting/index.ts';
import { outsideTrace } from '../../../host/requests/traced.ts';
import { BACK_OFF } from '../../engine-client/link.ts';
import { DefinitionContest } from './contest.ts';
import type { Definition } from './definition.ts';
import { advance, lostSlotErrors, type Step } from './plan.ts';
import { GRACE_MS, readRecord, type OpenRuns, type ScheduleRecord } from './record.ts';
import { StalledClockGuard } from './stalled-clock.ts';
import { isoOf, timingOf } from './timing.ts';

/** A schedule as it was just read. */
export interface ScheduleSnapshot {
  readonly now: number;
  /** The stored JSON; `null` if the schedule does not exist. */
  readonly text: string | null;
  /** Filters the record's runs to the unfinished ones. */
  stillOpen(record: ScheduleRecord): Promise<readonly OpenRuns[]>;
  /** Whether the runs that are due now must be counted as missed instead of started, because the queue is paused. */
  shouldSkipDueRuns?(record: ScheduleRecord): Promise<boolean>;
  /**
   * Atomically stores a record and creates a run for each slot. Returns false if the schedule changed since it was
   * read.
   */
  replace(record: ScheduleRecord, slots: readonly number[]): Promise<boolean>;
}

export interface LoopOptions {
  readonly name: string;
  /** This process's definition. The stored definition may differ. */
  readonly definition: Definition;
  /** The engine's time when this process defined the schedule. */
  readonly startedAt: number;
  readonly clock: Clock;
  readonly random: () => number;
  readonly report: Report;
  /** Reads the schedule. The signal also applies to the methods of the returned snapshot. */
  readonly read: (signal: AbortSignal) => Promise<ScheduleSnapshot>;
  /** Called once, when the loop is closed or finds its engine closed. */
  readonly onEnd: () => void;
  /** Called with each record that is read. */
  readonly onRecord?: (record: ScheduleRecord) => void;
}

/** The maximum poll interval. Timers stop while a machine is suspended, and other processes may change the schedule. */
export const MAX_POLL_MS = 15_000;

/**
 * An extra delay for replicas that lost the race to start the last run. The same replica then keeps winning, which
 * avoids write conflicts.
 */
export const STANDBY_DELAY = { backoffMs: 250, maxBackoffMs: 250 };

/**
 * Starts a run for each due slot (scheduled time) of a stored schedule, competing with the loops of other replicas.
 * Keeps the process alive until it is closed.
 */
export class ScheduleLoop {
  readonly #running: Promise<void>;
  readonly #options: LoopOptions;
  readonly #wakeUp: WakeablePause;
  readonly #lifetime = new Lifetime('the schedule');
  #contest: DefinitionContest;
  #startedAt: number;
  #hasPolled = false;
  /** The slot that this loop last waited for. */
  #awaitedSlot: number | null = null;
  /** Whether another replica took the last slot. */
  #isStandby = false;
  /** Set when the queue was full, until the schedule has caught up. Each step then adds only one of the due runs. */
  #addsOneRunAtATime = false;
  readonly #stalledClock = new StalledClockGuard();
  /** A step that was sent, but whose outcome is still unknown. */
  #unconfirmedStep: Step | undefined;
  #lastProblem: QuorateError | undefined;
  #pollFailure: string | undefined;
  /** What was wrong with the record that was last read. */
  #recordProblem: string | undefined;
  /** The errors of the last write, such as missed slots. They apply until the schedule advances past `next`. */
  #writeProblems: { readonly next: number | null; readonly messages: readonly string[] } | undefined;

  constructor(options: LoopOptions) {
    this.#options = options;
    this.#startedAt = options.startedAt;
    this.#contest = new DefinitionContest(options.name, options.definition, options.clock);
    this.#wakeUp = new WakeablePause(options.clock);
    this.#running = outsideTrace(() => this.#run()).finally(holdProcess(options.clock));
  }

  get isClosed(): boolean {
    return this.#lifetime.isClosed;
  }

  get problems(): string[] {
    const problems = [this.#pollFailure, this.#recordProblem, ...(this.#writeProblems?.messages ?? [])];
    return problems.filter((problem) => problem !== undefined);
  }

  /** Takes a new definition from this process, and polls at once. */
  wake(definition: Definition): void {
    this.#contest = new DefinitionContest(this.#options.name, definition, this.#options.clock);
    this.#stalledClock.reset();
    this.#wakeUp.wake();
  }

  close(): Promise<void> {
    void this.#lifetime.close(() => this.#options.onEnd());
    return this.#running;
  }

  async #run(): Promise<void> {
    const { clock, random, report } = this.#options;
    const { signal } = this.#lifetime;
    for (let failures = 0; !signal.aborted;) {
      let waitMs: number;
      try {
        const dueInMs = Math.min(await this.#poll(signal), this.#contest.isOpen ? MAX_POLL_MS : Infinity);
        waitMs = expectWork(clock, dueInMs, MAX_POLL_MS * (1 - random() / 4));
        failures = 0;
        this.#pollFailure = undefined;
      } catch (error) {
        if (signal.aborted || isQuorateError(error, 'closed')) return void this.close();
        this.#pollFailure = reasonOf(error);
        report(error);
        this.#contest.reset();
        waitMs = backOffMs(BACK_OFF, ++failures, random);
      }
      await this.#wakeUp.wait(waitMs, signal);
    }
  }

  /**
   * Starts the due slots, and returns the time until the next poll. The engine's time decides what is due, never the
   * local timer.
   */
  async #poll(signal: AbortSignal): Promise<number> {
    const { clock, random, read } = this.#options;
    const snapshot = await read(signal);
    const { now } = snapshot;
    const readAt = clock.now();
    const isFirst = !this.#hasPolled;
    this.#hasPolled = true;
    this.#startedAt = Math.min(this.#startedAt, now);
    const minWaitMs = this.#stalledClock.minWaitMs(now);
    const record = this.#parseRecord(snapshot);
    if (record === null) this.#contest.reset();
    else this.#contest.begin(record);
    if (record !== null && !isFirst && (await this.#reconcileDefinition(snapshot, record))) return 0;
    if (record === null || record.next === null) return Infinity;
    const standByMs = backOffMs(STANDBY_DELAY, 1, random);
    if (record.next > now) {
      this.#isStandby ||= this.#awaitedSlot !== null && this.#awaitedSlot <= now;
      this.#awaitedSlot = record.next;
      return Math.max(record.next - now + (this.#isStandby ? standByMs : 0), minWaitMs);
    }
    // This replica has just started, so it would count a run that is already due as missed. Wait briefly, so that a
    // replica that was already up can start the run normally.
    if (isFirst) return standByMs;
    const step = await this.#advance(snapshot, record);
    this.#isStandby = step === null;
    this.#awaitedSlot = step?.record.next ?? null;
    return step === null ? standByMs : Math.max(0, (step.record.next ?? Infinity) - now - (clock.now() - readAt));
  }

  /**
   * Resolves a difference between the definitions of processes; see `DefinitionContest`. Returns whether the record
   * must be read again.
   */
  async #reconcileDefinition(snapshot: ScheduleSnapshot, stored: ScheduleRecord): Promise<boolean> {
    const { record, warning } = this.#contest.step(stored, snapshot.now);
    if (record === undefined) return false;
    if ((await snapshot.replace(record, [])) && warning !== undefined) this.#reportWrite(record, [warning]);
    return true;
  }

  /** Parses the stored record. Reports the problem and returns `null` if it is missing or unreadable. */
  #parseRecord({ now, text }: ScheduleSnapshot): ScheduleRecord | null {
    const { name, onRecord } = this.#options;
    const record = text === null ? null : readRecord(name, text);
    this.#recordProblem = undefined;
    if (record === null) {
      const why = 'it was removed, or the engine has lost its data';
      const message = `the schedule ${name} is no longer stored, and does not run: ${why}; to go on, define it again`;
      return (this.#reportOnce(new QuorateError('not-found', message)), null);
    }
    if (this.#lastProblem?.code === 'not-found') this.#lastProblem = undefined;
    if (record instanceof QuorateError) return (this.#reportOnce(record), null);
    onRecord?.(record);
    if (this.#writeProblems?.next !== record.next) this.#writeProblems = undefined;
    if (this.#unconfirmedStep?.record.next === record.next) this.#reportLostSlots(this.#unconfirmedStep);
    this.#unconfirmedStep = undefined;
    const reached = Math.max(record.since, record.last ?? 0);
    if (reached - now > GRACE_MS) {
      const remedy = 'to restart it from the current time, remove it and define it again';
      const message = `the schedule ${name} had reached ${isoOf(reached)}, but the clock has gone back, so the schedule waits`;
      this.#reportOnce(new QuorateError('clock-offset', `${message}; ${remedy}`));
    }
    return record;
  }

  /** Stores the next step. Returns `null` if another replica won the race. */
  async #advance(snapshot: ScheduleSnapshot, record: ScheduleRecord): Promise<Step | null> {
    const startedAt = (await snapshot.shouldSkipDueRuns?.(record)) ? Infinity : this.#startedAt;
    const context = { now: snapshot.now, startedAt, maxRuns: this.#addsOneRunAtATime ? 1 : Infinity };
    const step = advance({ ...record, open: await snapshot.stillOpen(record) }, timingOf(record.definition), context);
    this.#unconfirmedStep = step;
    const isStored = await snapshot.replace(step.record, step.slots).catch((cause: unknown) => {
      if (isQuorateError(cause, 'queue-full')) {
        this.#unconfirmedStep = undefined;
        this.#addsOneRunAtATime = true; // the queue may never have capacity for all due runs at once
      }
      throw cause;
    });
    this.#unconfirmedStep = undefined;
    if (!isStored) return null;
    this.#addsOneRunAtATime &&= (step.record.next ?? Infinity) <= snapshot.now;
    this.#reportLostSlots(step);
    return step;
  }

  #reportLostSlots(step: Step): void {
    this.#reportWrite(step.record, lostSlotErrors(this.#options.name, step));
  }

  #reportWrite({ next }: ScheduleRecord, errors: readonly QuorateError[]): void {
    this.#writeProblems = { next, messages: errors.map(reasonOf) };
    for (const error of errors) this.#options.report(error);
  }

  #reportOnce(error: QuorateError): void {
    this.#recordProblem = error.message;
    if (error.message !== this.#lastProblem?.message) this.#options.report(error);
    this.#lastProblem = error;
  }
}
