import { reasonOf } from '../../base/core/reason.js';
import type { Report } from '../../base/core/report.js';
import { Batch, Deadlines, doubled, pauseInBackground, retryForever } from '../../base/waiting/index.js';
import type { Settlement } from './engine.js';
import { ATTEMPT_MS, BACK_OFF } from '../engine-client/link.js';
import type { Link } from './link.js';
import { leaseLost, type Run } from './run.js';
import { maxBatchOf } from './values.js';

/** The least time that the engine gets for a write, however short the lease. */
const MIN_ATTEMPT_MS = 1000;

interface Settings {
  readonly link: Link;
  readonly queue: string;
  readonly ttlMs: number;
  readonly report: Report;
  /** Aborts when the worker gives up what is not written yet. */
  readonly signal: AbortSignal;
}

const TAKEN = 'the job was started again, or removed';

/** A write, which learns whether its run still had the job. */
interface Write {
  readonly run: Run;
  holds: boolean;
}

/** Keeps the leases of one worker, and writes what its runs have to say, many in one request. */
export class Leases {
  readonly #settings: Settings;
  /** The runs that may still have their job, by its id. */
  readonly #held = new Map<string, Run>();
  readonly #batch: Batch<Write>;
  readonly #deadlines: Deadlines<Run>;
  /** Why the engine last failed, unless it has answered since. */
  #trouble: unknown;
  /** When the next turn of the renewals is due, and how late the last one was. */
  #turn = { dueAt: Infinity, lateMs: 0 };
  #isRenewing = false;

  constructor(settings: Settings) {
    const { clock } = settings.link;
    const maxBatch = maxBatchOf(settings.link.engine);
    this.#settings = settings;
    this.#batch = new Batch(maxBatch, (writes) => this.#send(writes), { clock, weightOf: ({ run }) => run.weight });
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#held.size,
      isOpen: (run, deadline) => this.#has(run) && run.validUntil === deadline,
      expire: (run) => run.abort(leaseLost(run.stored.id, this.#whyLate())),
    });
    void this.#renew();
  }

  /** Renews the lease of a run until its end is written. */
  hold(run: Run): void {
    const { id } = run.stored;
    this.#held.get(id)?.abort(leaseLost(id, TAKEN));
    this.#held.set(id, run);
    this.#deadlines.add(run, run.validUntil);
  }

  /** Says whether the run still had its job. Never rejects. */
  async write(run: Run): Promise<boolean> {
    const write = { run, holds: false };
    await this.#batch.add(write);
    return write.holds;
  }

  #has(run: Run): boolean {
    return this.#held.get(run.stored.id) === run;
  }

  async #renew(): Promise<void> {
    const { link, ttlMs, signal } = this.#settings;
    const { clock } = link;
    while (!signal.aborted) {
      this.#turn = { dueAt: clock.now() + ttlMs / 6, lateMs: clock.now() - this.#turn.dueAt };
      await pauseInBackground(clock, ttlMs / 6, signal);
      if (this.#isRenewing) continue;
      const due = [...this.#held.values()].filter(({ validUntil }) => validUntil - clock.now() <= (ttlMs * 2) / 3);
      this.#isRenewing = true;
      void Promise.all(due.map((run) => this.write(run))).then(() => (this.#isRenewing = false));
    }
    this.#deadlines.close();
  }

  #whyLate(): string {
    const { link, ttlMs } = this.#settings;
    const blockedMs = Math.max(this.#turn.lateMs, link.clock.now() - this.#turn.dueAt);
    if (blockedMs >= ttlMs / 3) {
      const remedy = 'move long computations to a worker thread, or raise ttlMs';
      return `the event loop was blocked or the process frozen for ${Math.round(blockedMs)} ms; ${remedy}`;
    }
    if (this.#trouble === undefined) return `the engine did not renew it within ${ttlMs} ms`;
    return `it was not renewed within ${ttlMs} ms: ${reasonOf(this.#trouble)}`;
  }

  async #send(writes: readonly Write[]): Promise<void> {
    const { link, ttlMs } = this.#settings;
    const runs = [...new Set(writes.map(({ run }) => run))].filter((run) => this.#has(run));
    if (runs.length === 0) return;
    const settlements = runs.map((run) => run.takeSettlement(ttlMs));
    const { answers, sentAt, whyNot } = await this.#settle(settlements);
    const holding = new Set(runs.filter((_, at) => answers[at] === true));
    for (const write of writes) write.holds = holding.has(write.run);
    for (const [at, run] of runs.entries()) {
      const { id, type } = settlements[at]!;
      if (!holding.has(run)) run.abort(leaseLost(id, link.clock.now() < run.validUntil ? whyNot : this.#whyLate()));
      else if (type !== 'renew') run.isStored = true;
      else this.#deadlines.add(run, (run.validUntil = sentAt + ttlMs));
      if (this.#has(run) && (run.isStored || !holding.has(run))) this.#held.delete(id);
    }
    this.#trouble = undefined;
  }

  /** Repeats a request until it is answered, or the worker gives up. One that hangs is repeated while the leases still hold. */
  async #settle(
    settlements: readonly Settlement[],
  ): Promise<{ readonly answers: readonly boolean[]; readonly sentAt: number; readonly whyNot: string }> {
    const { link, queue, ttlMs, report, signal } = this.#settings;
    const { clock, random, engine } = link;
    let failures = 0;
    const ask = async () => {
      const sentAt = clock.now();
      const timeoutMs = doubled(Math.max(MIN_ATTEMPT_MS, ttlMs / 4), failures++, ATTEMPT_MS);
      const answers = await link.attempt(signal, (signal) => engine.settle(queue, settlements, { signal }), timeoutMs);
      return { answers, sentAt, whyNot: TAKEN };
    };
    const retrying = { ...BACK_OFF, maxBackoffMs: Math.min(BACK_OFF.maxBackoffMs, ttlMs / 6), clock, random, signal };
    return retryForever(retrying, ask, (error) => report((this.#trouble = error))).catch((error: unknown) => ({
      answers: [],
      sentAt: 0,
      whyNot: reasonOf(error),
    }));
  }
}
