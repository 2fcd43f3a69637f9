import type { Clock } from '../../../core/clock.ts';
import { ClosedError } from '../../../core/errors.ts';
import { isCausedByAbort } from '../../../core/interruption.ts';
import type { Report } from '../../../core/report.ts';
import { onAbort, sleep, sleepInBackground, withAnySignal } from '../../../core/waiting/index.ts';
import type { LockOptions } from '../waits.ts';
import type { Grant } from './grant.ts';

/** A leader's grant. */
export interface Leadership extends Grant {
  /** Aborts the signal, but keeps the leadership, since the work may need time to stop. */
  interrupt(reason: Error): void;
}

/** The parts of an election that depend on where its lock is kept. */
export interface Candidacy<Held extends Leadership> {
  readonly clock: Clock;
  /** Receives the errors of the leader's work. */
  readonly report: Report;
  /** The delay before the next campaign, in milliseconds. */
  readonly betweenTermsMs: number;
  acquire(options: LockOptions): Promise<Held>;
}

/** One term of {@link TermLoop.run}. */
export interface Term {
  /** Aborts when the campaign or the work must stop. */
  readonly stop: AbortSignal;
  /** Aborts if `resign` is the reason. */
  readonly resigned: AbortSignal;
}

/** The life of one candidate: campaign, lead until the work stops, pause, and campaign again. */
export class TermLoop<Held extends Leadership> {
  /** The latest leadership, which may have ended. */
  grant: Held | null = null;
  readonly #candidacy: Candidacy<Held>;
  #resignation = new AbortController();

  constructor(candidacy: Candidacy<Held>) {
    this.#candidacy = candidacy;
  }

  get isLeader(): boolean {
    const { grant } = this;
    return grant !== null && !grant.signal.aborted && this.#candidacy.clock.now() < grant.validUntil;
  }

  /** Serves one term after another, until one of `ends` aborts or `serve` resolves with `false`. */
  async run(ends: readonly (AbortSignal | undefined)[], serve: (term: Term) => Promise<boolean>): Promise<boolean> {
    const { clock, betweenTermsMs } = this.#candidacy;
    while (!ends.some((end) => end?.aborted)) {
      const { signal: resigned } = this.#resignation;
      if (!(await withAnySignal([...ends, resigned], (stop) => serve({ stop, resigned })))) return false;
      await withAnySignal(ends, (end) => sleep(clock, betweenTermsMs, end)).catch(() => {});
    }
    return true;
  }

  /**
   * Waits for the leadership.
   *
   * @param end - like a resignation, it also takes back a leadership that was won at the same moment
   */
  async campaign(options: LockOptions, end?: AbortSignal): Promise<Held> {
    const stops = [end, this.#resignation.signal];
    const grant = await withAnySignal([options.signal, ...stops], (signal) =>
      this.#candidacy.acquire({ ...options, signal }),
    );
    const stopped = stops.find((stop) => stop?.aborted);
    if (stopped === undefined) return (this.grant = grant);
    await grant.release();
    throw stopped.reason;
  }

  /** Resolves when the work has thrown, or when it has returned and its signal has aborted. */
  async lead(grant: Held, stop: AbortSignal, work: (grant: Grant) => unknown): Promise<void> {
    const { clock, report } = this.#candidacy;
    const { signal } = grant;
    const interrupt = (): void => grant.interrupt(stop.reason as Error);
    if (stop.aborted) interrupt();
    if (signal.aborted) return;
    const unwatch = onAbort(stop, interrupt);
    try {
      await work(grant);
      await sleepInBackground(clock, Infinity, signal);
    } catch (error) {
      if (!isCausedByAbort(error, signal)) report(error);
    } finally {
      unwatch();
    }
  }

  /** Stops the running campaigns and the current term. Later ones are not affected. */
  resign(reason = new ClosedError('the campaign')): void {
    const resignation = this.#resignation;
    this.#resignation = new AbortController();
    resignation.abort(reason);
  }
}
