import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { reasonOf } from '../../../base/core/reason.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import {
  MAX_BATCH,
  type JobEngine,
  type JobFields,
  type JobPage,
  type JobState,
  type NewJob,
  type StoredJob,
} from '../../../services/jobs/engine.js';
import { ifSupported } from '../../../services/jobs/health.js';
import { Link } from '../../../services/jobs/link.js';
import { MAX_MS } from '../../../services/jobs/rules.js';
import { readRecord } from '../../../services/jobs/schedules/record.js';
import { changeOf } from '../../../services/jobs/schedules/stored.js';
import { Remarks, sameEngine, tokensGoBack, type MoveReport } from './report.js';

const DRAIN = 'let a worker of the old engine finish it, and move again';
const STARTED = `has started; ${DRAIN}`;
const RELATED = `has a parent or children; ${DRAIN}`;
const TAKEN = `the new engine has another job with this id; ${DRAIN}`;
const SAME_KEY = 'has the key of a job that stays; move again once that job has finished';
const DEAD = 'is dead; retry it or remove it on the old engine';
const LATE = 'changed during the move; stop all producers, and move again';
const PAUSED = 'was paused, and is paused on the new engine too; start it there with jobs resume';
const DEFINED = 'the new engine has this schedule already, and keeps its own';

/** Makes one call to an engine, with retries. */
type Call = <Result>(request: (engine: JobEngine, options: CallOptions) => Promise<Result>) => Promise<Result>;

function callsTo(engine: JobEngine): Call {
  const link = new Link('jobs move', engine, {});
  return (request) => link.call(undefined, (signal) => request(engine, { signal }));
}

/**
 * Moves schedules and the jobs that never started, and yields a report for each queue. It adds before it removes, so a
 * move that was interrupted can be repeated.
 *
 * @param options - `unsafe` accepts a target that cannot raise its tokens; `signal` stops the move between two pages
 */
export async function* moveJobs(
  from: JobEngine,
  to: JobEngine,
  queues: readonly string[],
  { unsafe, signal }: { readonly unsafe: boolean; readonly signal: AbortSignal },
): AsyncGenerator<MoveReport, void> {
  if (to.raiseTokens === undefined && !unsafe) throw tokensGoBack('the new engine cannot raise them');
  const source = callsTo(from);
  const target = callsTo(to);
  if (queues[0] !== undefined) await requireDistinct(source, target, queues[0]);
  // No token is ahead of its engine's clock in microseconds: only a restore or a move makes tokens jump, and to that clock.
  const { now } = await source((engine, options) => engine.schedules('any', 'any', options));
  await target(async (engine, options) => engine.raiseTokens?.(1000 * now, options));
  for (const queue of queues) yield await new QueueMove(source, target, queue, signal).run();
}

/** Two URLs can name one engine. A move would then take each job for its own copy, and remove it. */
async function requireDistinct(source: Call, target: Call, queue: string): Promise<void> {
  const id = 'quorate-move-probe';
  const probe = { ...newJobOf({ queue, id, key: null, priority: 0, input: '', meta: '' }, 0), delayMs: MAX_MS };
  await target((engine, options) => engine.add([probe], options));
  const seen = await source((engine, options) => engine.get(queue, id, options));
  await target((engine, options) => engine.remove(queue, [id], options));
  if (seen !== null) throw sameEngine();
}

function newJobOf({ queue, id, key, priority, input, meta }: JobFields, runAt: number): NewJob {
  return { queue, id, key, priority, input, meta, runAt, delayMs: 0, maxJobs: 2 ** 31 - 1, children: null };
}

/** The move of one queue. */
class QueueMove {
  readonly #source: Call;
  readonly #target: Call;
  readonly #queue: string;
  readonly #signal: AbortSignal;
  readonly #left = new Remarks();
  readonly #notes = new Remarks();
  readonly #stayingIds = new Set<string>();
  /** The jobs of a key stay together, so that they keep their order. */
  readonly #stayingKeys = new Set<string | null>();
  #mayHaveDuplicates = false;

  constructor(source: Call, target: Call, queue: string, signal: AbortSignal) {
    this.#source = source;
    this.#target = target;
    this.#queue = queue;
    this.#signal = signal;
  }

  /** Pauses the old queue meanwhile, so that no worker starts a job that has been copied. */
  async run(): Promise<MoveReport> {
    const queue = this.#queue;
    const { isPaused } = await this.#source((engine, options) => engine.counts(queue, options));
    if (isPaused) this.#notes.add(PAUSED, queue);
    await (isPaused ? this.#target : this.#source)((engine, options) => engine.setPaused(queue, true, options));
    try {
      const schedules = await this.#moveSchedules();
      const moved = await this.#moveWaiting(await this.#findMovable());
      await this.#noteRest();
      const summary = `${queue}: moved ${moved} jobs and ${schedules} schedules`;
      return { counts: { queue, moved, schedules }, summary, left: this.#left, notes: this.#notes };
    } finally {
      if (!this.#mayHaveDuplicates) await this.#source((engine, options) => engine.setPaused(queue, isPaused, options));
    }
  }

  #throwIfStopped(): void {
    if (this.#signal.aborted) throw new QuorateError('cancelled', 'the move was stopped; run it again to finish it');
  }

  async *#pages(state: JobState): AsyncGenerator<readonly StoredJob[], void> {
    let after: string | null = null;
    do {
      this.#throwIfStopped();
      const page: JobPage<StoredJob> = await this.#source((engine, options) =>
        engine.list(this.#queue, { state, after, limit: MAX_BATCH }, options),
      );
      if (page.jobs.length > 0) yield page.jobs;
      after = page.next;
    } while (after !== null);
  }

  /** Notes the jobs that must stay, and returns the ids of the others. */
  async #findMovable(): Promise<ReadonlySet<string>> {
    const movable = new Set<string>();
    for await (const jobs of this.#pages('running')) for (const job of jobs) this.#keep(job, STARTED);
    for await (const jobs of this.#pages('waiting')) {
      const ids = jobs.map(({ id }) => id);
      const statesThere = await this.#target((engine, options) => engine.states(this.#queue, ids, options));
      for (const [at, job] of jobs.entries()) {
        if (job.token > 0) this.#keep(job, STARTED);
        else if (job.children > 0 || job.isChild) this.#keep(job, RELATED);
        else if (statesThere[at] !== null && (await this.#isIdTaken(job))) this.#keep(job, TAKEN);
        else movable.add(job.id);
      }
    }
    return movable;
  }

  #keep({ id, key }: StoredJob, reason: string): void {
    this.#left.add(reason, id);
    this.#stayingIds.add(id);
    if (key !== null) this.#stayingKeys.add(key);
  }

  /** An equal job is the copy that an earlier move made. */
  async #isIdTaken({ queue, id, key, input }: StoredJob): Promise<boolean> {
    const there = await this.#target((engine, options) => engine.get(queue, id, options));
    return there !== null && (there.input !== input || there.key !== key);
  }

  async #moveWaiting(movable: ReadonlySet<string>): Promise<number> {
    let moved = 0;
    for await (const page of this.#pages('waiting')) {
      const jobs = page.filter(({ id, key }) => movable.has(id) && !this.#stayingKeys.has(key));
      if (jobs.length === 0) continue;
      await this.#transfer(jobs);
      moved += jobs.length;
    }
    return moved;
  }

  async #transfer(jobs: readonly StoredJob[]): Promise<void> {
    const copies = jobs.map((job) => newJobOf(job, job.runAt!));
    const ids = jobs.map(({ id }) => id);
    try {
      await this.#target((engine, options) => engine.add(copies, options));
      await this.#source((engine, options) => engine.remove(this.#queue, ids, options));
    } catch (cause) {
      this.#mayHaveDuplicates = true;
      const message = `${reasonOf(cause)}. The queue ${this.#queue} stays paused, because some jobs may be on both engines; move again before you resume it`;
      throw new QuorateError(isQuorateError(cause) ? cause.code : 'unavailable', message, {
        cause,
        outcome: 'unknown',
      });
    }
  }

  async #noteRest(): Promise<void> {
    for await (const jobs of this.#pages('waiting'))
      for (const { id, key } of jobs)
        if (!this.#stayingIds.has(id)) this.#left.add(this.#stayingKeys.has(key) ? SAME_KEY : LATE, id);
    for await (const jobs of this.#pages('dead')) for (const { id } of jobs) this.#left.add(DEAD, id);
  }

  /** Takes the first page until it is empty, so a schedule that advances meanwhile comes again. */
  async #moveSchedules(): Promise<number> {
    const queue = this.#queue;
    const copies = new Map<string, string>();
    for (;;) {
      const { schedules } = await this.#source(
        async (engine, options) =>
          (await ifSupported(engine.listSchedules?.(queue, { after: null, limit: MAX_BATCH }, options))) ??
          engine.schedules(queue, null, options),
      );
      if (schedules.length === 0) return copies.size;
      for (const { name, text } of schedules) {
        this.#throwIfStopped();
        const record = readRecord(name, text);
        if (record instanceof Error) throw record;
        const copy = { ...changeOf(name, copies.get(name) ?? null, record), text };
        if (await this.#target((engine, options) => engine.changeSchedule(queue, copy, options)))
          copies.set(name, text);
        else this.#notes.add(DEFINED, name);
        await this.#source((engine, options) => engine.changeSchedule(queue, changeOf(name, text, null), options));
      }
    }
  }
}
