import { reasonOf } from '../../base/core/reason.js';
import type { Report } from '../../base/core/report.js';
import { Batch, Deadlines, pauseInBackground, retryForever } from '../../base/waiting/index.js';
import { MAX_BATCH } from './engine.js';
import { BACK_OFF, type Link } from './link.js';
import { leaseLost, type Run } from './run.js';

interface Settings {
  readonly link: Link;
  readonly queue: string;
  readonly ttlMs: number;
  readonly report: Report;
  /** Aborts when the worker gives up what is not written yet. */
  readonly signal: AbortSignal;
}

/** A write, which learns whether its run still had the job. */
interface Write {
  readonly run: Run;
  holds: boolean;
}

/** Keeps the leases of one worker, and writes what its runs have to say, many in one request. */
export class Leases {
  readonly #settings: Settings;
  /** The runs that may still have their job. */
  readonly #held = new Set<Run>();
  readonly #batch: Batch<Write>;
  readonly #deadlines: Deadlines<Run>;
  /** Why the engine last failed, unless it has answered since. */
  #trouble: unknown;
  /** How late the last turn of the renewals was. */
  #blockedMs = 0;

  constructor(settings: Settings) {
    const { clock } = settings.link;
    this.#settings = settings;
    this.#batch = new Batch(MAX_BATCH, (writes) => this.#send(writes), { clock, weightOf: ({ run }) => run.weight });
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#held.size,
      isOpen: (run, deadline) => this.#held.has(run) && run.validUntil === deadline,
      expire: (run) => run.abort(leaseLost(run.stored.id, this.#whyLate())),
    });
    void this.#renew();
  }

  /** Renews the lease of a run until its end is written. */
  hold(run: Run): void {
    this.#held.add(run);
    this.#deadlines.add(run, run.validUntil);
  }

  /** Says whether the run still had its job. Never rejects. */
  async write(run: Run): Promise<boolean> {
    const write = { run, holds: false };
    await this.#batch.add(write);
    return write.holds;
  }

  async #renew(): Promise<void> {
    const { link, ttlMs, signal } = this.#settings;
    const { clock } = link;
    while (!signal.aborted) {
      const dueAt = clock.now() + ttlMs / 6;
      await pauseInBackground(clock, ttlMs / 6, signal);
      const due = [...this.#held].filter(({ validUntil }) => validUntil - clock.now() <= (ttlMs * 2) / 3);
      this.#blockedMs = clock.now() - dueAt;
      await Promise.all(due.map((run) => this.write(run)));
    }
    this.#deadlines.close();
  }

  #whyLate(): string {
    const { ttlMs } = this.#settings;
    if (this.#trouble !== undefined) return `it was not renewed within ${ttlMs} ms: ${reasonOf(this.#trouble)}`;
    if (this.#blockedMs < ttlMs / 3) return `the engine did not renew it within ${ttlMs} ms`;
    const remedy = 'move long computations to a worker thread, or raise ttlMs';
    return `the event loop was blocked or the process frozen for ${Math.round(this.#blockedMs)} ms; ${remedy}`;
  }

  async #send(writes: readonly Write[]): Promise<void> {
    const { link, queue, ttlMs, report, signal } = this.#settings;
    const { clock, random, engine } = link;
    const runs = [...this.#newestOf(writes)];
    if (runs.length === 0) return;
    const settlements = runs.map((run) => run.takeSettlement(ttlMs));
    let sentAt = 0;
    const answers = await retryForever(
      { ...BACK_OFF, maxBackoffMs: Math.min(BACK_OFF.maxBackoffMs, ttlMs / 6), clock, random, signal },
      () => ((sentAt = clock.now()), link.attempt(signal, (signal) => engine.settle(queue, settlements, { signal }))),
      (error) => report((this.#trouble = error)),
    ).catch(() => []); // the worker has given up
    this.#trouble = undefined;
    const holding = new Set(runs.filter((_, at) => answers[at] === true));
    for (const write of writes) write.holds = holding.has(write.run);
    for (const [at, run] of runs.entries()) {
      if (holding.has(run) && settlements[at]!.type === 'renew')
        this.#deadlines.add(run, (run.validUntil = sentAt + ttlMs));
      else this.#held.delete(run);
      if (!holding.has(run)) run.abort(leaseLost(run.stored.id, 'another worker has it, or it was removed'));
    }
  }

  /** One run for each job. This worker may have claimed a job again whose lease it had lost. */
  #newestOf(writes: readonly Write[]): Iterable<Run> {
    const newest = new Map<string, Run>();
    for (const { run } of writes) {
      if (!this.#held.has(run)) continue;
      const other = newest.get(run.stored.id) ?? run;
      const [older, newer] = other.validUntil > run.validUntil ? [run, other] : [other, run];
      if (older !== newer) this.#held.delete(older);
      newest.set(run.stored.id, newer);
    }
    return newest.values();
  }
}
