/**
 * Implements `quorate jobs move`, which moves queues from one engine to another. The messages below tell the operator
 * why a job was left behind, or what else needs attention.
 */
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import { systemRandomId } from '../../../core/system.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import {
  MAX_BATCH,
  type JobEngine,
  type JobFields,
  type JobPage,
  type NewJob,
  type Settlement,
  type StoredJob,
} from '../../../services/jobs/engine.ts';
import { JobsLink } from '../../../services/jobs/link.ts';
import { MAX_MS } from '../../../services/jobs/rules.ts';
import { readRecord } from '../../../services/jobs/schedules/record.ts';
import { createScheduleChange } from '../../../services/jobs/schedules/stored.ts';
import { movedToken } from '../../../services/jobs/sql/tokens.ts';
import { ItemsByReason, sameEngineError, tokenRollbackError, type MoveReport } from './report.ts';

const DRAIN_ADVICE = 'let a worker of the old engine finish it, and move again';
const RUNNING = 'is running; stop its worker, and move again. After a crash, wait until its lease has expired';
const MAYBE_RUNNING = `is running or has lost its worker; ${DRAIN_ADVICE}`;
const HAS_CHECKPOINT = `has a checkpoint, which the new engine cannot import; ${DRAIN_ADVICE}`;
const HAS_PARENT_OR_CHILDREN = `has a parent or children; ${DRAIN_ADVICE}`;
const ID_TAKEN = `the new engine has another job with this id; ${DRAIN_ADVICE}`;
const KEY_IN_USE = 'has lost its worker, and its key has jobs on the new engine; move again once those have finished';
const KEY_LEFT_BEHIND = 'has the key of a job that stays; move again once that job has finished';
const DEAD = 'is dead; retry it or remove it on the old engine';
const CHANGED_DURING_MOVE = 'changed during the move; stop all producers, and move again';
const PAUSED = 'was paused, and is paused on the new engine too; start it there with jobs resume';
const SCHEDULE_EXISTS = 'the new engine has this schedule already, and keeps its own';

/** Jobs are moved in this order of states, which preserves the order within each key. */
const STATES = ['running', 'waiting', 'dead'] as const;

/** Makes one call to an engine, with retries. */
type EngineCaller = <Result>(request: (engine: JobEngine, options: CallOptions) => Promise<Result>) => Promise<Result>;

function createCaller(engine: JobEngine): EngineCaller {
  const link = new JobsLink('jobs move', engine, {});
  return (request) => link.call(undefined, (signal) => request(engine, { signal }));
}

/**
 * Moves schedules and the unfinished or dead jobs that no worker holds, and yields a report for each queue. Each job is
 * added to the target before it is removed from the source, so a move that was interrupted can be repeated.
 *
 * @param options - `unsafe` accepts a target that cannot raise its fencing tokens above those of the source; `signal`
 *   stops the move between two pages
 */
export async function* moveJobs(
  from: JobEngine,
  to: JobEngine,
  queues: readonly string[],
  { unsafe, signal }: { readonly unsafe: boolean; readonly signal: AbortSignal },
): AsyncGenerator<MoveReport, void> {
  if (to.raiseTokens === undefined && !unsafe) throw tokenRollbackError('the new engine cannot raise them');
  const source = createCaller(from);
  const target = createCaller(to);
  if (queues[0] !== undefined) await requireDistinct(source, target, queues[0]);
  // The target must issue higher fencing tokens than the source did, so raise them to the source's current time in
  // microseconds. No token of the source exceeds that time: tokens jump only on a restore or a move, and only to the
  // time of the jump.
  const { now } = await source((engine, options) => engine.schedules('any', 'any', options));
  await target(async (engine, options) => engine.raiseTokens?.(1000 * now, options));
  for (const queue of queues)
    yield await new QueueMove(source, target, to.caps.takesHistory === true, queue, signal).run();
}

/**
 * Checks with a probe job that source and target are different engines. If two URLs pointed to the same engine, a move
 * would mistake each job for its own copy, and delete it.
 */
async function requireDistinct(source: EngineCaller, target: EngineCaller, queue: string): Promise<void> {
  const id = 'quorate-move-probe';
  const probe = { ...toNewJob({ queue, id, key: null, priority: 0, input: '', meta: '' }, 0), delayMs: MAX_MS };
  await target((engine, options) => engine.add([probe], options));
  const seen = await source((engine, options) => engine.get(queue, id, options));
  await target((engine, options) => engine.remove(queue, [id], options));
  if (seen !== null) throw sameEngineError();
}

function toNewJob({ queue, id, key, priority, input, meta }: JobFields, runAt: number): NewJob {
  return { queue, id, key, priority, input, meta, runAt, delayMs: 0, maxJobs: 2 ** 31 - 1, children: null };
}

/** Moves one queue from the source engine to the target, and records the jobs that must stay behind. */
class QueueMove {
  readonly #source: EngineCaller;
  readonly #target: EngineCaller;
  /** Whether the target can import a job's progress so far, such as its attempts and checkpoint. */
  readonly #canImportHistory: boolean;
  readonly #queue: string;
  readonly #signal: AbortSignal;
  readonly #leftBehind = new ItemsByReason();
  readonly #warnings = new ItemsByReason();
  readonly #skippedIds = new Set<string>();
  /** The keys of jobs that cannot move. All other jobs with these keys stay too, to preserve per-key order. */
  readonly #skippedKeys = new Set<string | null>();
  #mayHaveDuplicates = false;

  constructor(
    source: EngineCaller,
    target: EngineCaller,
    canImportHistory: boolean,
    queue: string,
    signal: AbortSignal,
  ) {
    this.#source = source;
    this.#target = target;
    this.#canImportHistory = canImportHistory;
    this.#queue = queue;
    this.#signal = signal;
  }

  /** Moves the queue. The old queue is paused meanwhile, so that no worker starts a job that has been copied. */
  async run(): Promise<MoveReport> {
    const queue = this.#queue;
    const { isPaused } = await this.#source((engine, options) => engine.counts(queue, options));
    if (isPaused) this.#warnings.add(PAUSED, queue);
    const expired = isPaused || !this.#canImportHistory ? null : await this.#claimExpired();
    await (isPaused ? this.#target : this.#source)((engine, options) => engine.setPaused(queue, true, options));
    try {
      for (const batch of expired ?? []) await this.#source((engine, options) => engine.settle(queue, batch, options));
      const schedules = await this.#moveSchedules();
      const movable = await this.#findMovable(expired && new Set(expired.flat().map(({ id }) => id)));
      const moved = await this.#moveAll(movable);
      await this.#recordLeftovers();
      const summary = `${queue}: moved ${moved} jobs and ${schedules} schedules`;
      return { counts: { queue, moved, schedules }, summary, left: this.#leftBehind, warnings: this.#warnings };
    } finally {
      if (!this.#mayHaveDuplicates) await this.#source((engine, options) => engine.setPaused(queue, isPaused, options));
    }
  }

  #throwIfStopped(): void {
    if (this.#signal.aborted) throw new QuorateError('cancelled', 'the move was stopped; run it again to finish it');
  }

  /**
   * Claims the jobs with expired leases, which is the only way to find them. Returns batches for `engine.settle` that
   * undo the claims without counting an attempt.
   */
  async #claimExpired(): Promise<Settlement[][]> {
    const batches: Settlement[][] = [];
    for (;;) {
      const stalls = await this.#source(async (engine, options) => engine.stalls?.(this.#queue, options));
      if (!stalls || (stalls.firstLeaseEndsAt ?? Infinity) > stalls.now) return batches;
      // A job with an expired lease still counts as running, so `concurrency: 1` keeps this claim from taking waiting
      // jobs.
      const claim = {
        id: systemRandomId(),
        isRepeat: false,
        maxJobs: MAX_BATCH,
        ttlMs: 60_000,
        limits: { concurrency: 1 },
      };
      const { jobs } = await this.#source((engine, options) => engine.claim(this.#queue, claim, options));
      if (jobs.length === 0) return batches;
      const undo = { claim: claim.id, isUncounted: true, ttlMs: 1, delayMs: 0 };
      batches.push(jobs.map(({ id, wasLost }) => ({ ...undo, id, type: wasLost ? 'renew' : 'retry' })));
    }
  }

  async *#readPages(): AsyncGenerator<readonly StoredJob[], void> {
    for (const state of STATES) {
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
  }

  /**
   * Records the jobs that must stay, and returns the ids of the rest.
   *
   * @param expired - the jobs with expired leases, or `null` if unknown
   */
  async #findMovable(expired: ReadonlySet<string> | null): Promise<ReadonlySet<string>> {
    const movable = new Set<string>();
    for await (const jobs of this.#readPages()) {
      const ids = jobs.map(({ id }) => id);
      const targetStates = await this.#target((engine, options) => engine.states(this.#queue, ids, options));
      for (const [index, job] of jobs.entries()) {
        const reason = await this.#reasonToSkip(job, targetStates[index] !== null, expired);
        if (reason === null) movable.add(job.id);
        else this.#leaveBehind(job, reason);
      }
    }
    return movable;
  }

  async #reasonToSkip(
    job: StoredJob,
    existsOnTarget: boolean,
    expired: ReadonlySet<string> | null,
  ): Promise<string | null> {
    const { id, key, state } = job;
    const isRelated = job.children > 0 || job.isChild === true;
    if (state === 'running' && !expired?.has(id) && !(existsOnTarget && (await this.#isUnclaimedSinceCopy(job))))
      return expired === null ? MAYBE_RUNNING : RUNNING;
    if (state === 'dead' && (isRelated || !this.#canImportHistory)) return DEAD;
    if (isRelated) return HAS_PARENT_OR_CHILDREN;
    if (job.checkpoint !== null && !this.#canImportHistory) return HAS_CHECKPOINT;
    if (existsOnTarget) return (await this.#isIdTaken(job)) ? ID_TAKEN : null;
    return state === 'running' && key !== null && !(await this.#isKeyFree(key)) ? KEY_IN_USE : null;
  }

  #leaveBehind({ id, key, state }: StoredJob, reason: string): void {
    this.#leftBehind.add(reason, id);
    this.#skippedIds.add(id);
    if (key !== null && state !== 'dead') this.#skippedKeys.add(key);
  }

  /** Whether the target has a different job with this id. An identical job is a copy from an earlier move. */
  async #isIdTaken({ queue, id, key, input }: StoredJob): Promise<boolean> {
    const existing = await this.#target((engine, options) => engine.get(queue, id, options));
    return existing !== null && (existing.input !== input || existing.key !== key);
  }

  /**
   * Whether an earlier move copied this running job, and no worker of either engine has claimed it since. That move
   * took over the job's expired lease, so no worker holds the job.
   */
  async #isUnclaimedSinceCopy({ queue, id, attempts, token }: StoredJob): Promise<boolean> {
    const copy = await this.#target((engine, options) => engine.get(queue, id, options));
    if (copy?.attempts !== attempts || ![token, movedToken(token)].includes(copy.token)) return false;
    // The counters would also be equal if a worker had claimed the job once on each engine. So try to renew the move's
    // own claim, which succeeds only if no worker has claimed the copy.
    const renewal = { id, claim: 'moved', type: 'renew', ttlMs: 1 } as const;
    const [isAccepted] = await this.#target((engine, options) => engine.settle(queue, [renewal], options));
    return isAccepted === true;
  }

  async #moveAll(movable: ReadonlySet<string>): Promise<number> {
    let moved = 0;
    for await (const page of this.#readPages()) {
      const jobs = page.filter(({ id, key }) => movable.has(id) && !this.#skippedKeys.has(key));
      if (jobs.length === 0) continue;
      await this.#transfer(jobs);
      moved += jobs.length;
    }
    return moved;
  }

  /**
   * Builds the jobs to add to the new engine. A job that has already started still blocks the other jobs with its key,
   * unless the new engine has jobs with that key ahead of it.
   */
  async #createCopies(jobs: readonly StoredJob[]): Promise<NewJob[]> {
    if (!this.#canImportHistory) return jobs.map((job) => toNewJob(job, job.runAt!));
    const copies: NewJob[] = [];
    const keys = new Set<string | null>();
    for (const job of jobs) {
      const { key, state, token } = job;
      const mayHoldKey = state === 'waiting' && token > 0 && !keys.has(key);
      const holdsKey = key !== null && (state === 'running' || (mayHoldKey && (await this.#isKeyFree(key))));
      keys.add(key);
      copies.push({ ...toNewJob(job, job.runAt!), history: { ...job, holdsKey } });
    }
    return copies;
  }

  async #isKeyFree(key: string): Promise<boolean> {
    const page = { key, after: null, limit: 1 };
    const { jobs, started } = await this.#target((engine, options) => engine.listKey!(this.#queue, page, options));
    return jobs.length + started === 0;
  }

  async #transfer(jobs: readonly StoredJob[]): Promise<void> {
    const copies = await this.#createCopies(jobs);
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

  async #recordLeftovers(): Promise<void> {
    for await (const jobs of this.#readPages())
      for (const { id, key } of jobs)
        if (!this.#skippedIds.has(id))
          this.#leftBehind.add(this.#skippedKeys.has(key) ? KEY_LEFT_BEHIND : CHANGED_DURING_MOVE, id);
  }

  /**
   * Moves the queue's schedules, and returns their count. Re-reads the first page until it is empty, so that a schedule
   * that advances meanwhile is moved again.
   */
  async #moveSchedules(): Promise<number> {
    const queue = this.#queue;
    const copies = new Map<string, string>();
    for (;;) {
      const { schedules } = await this.#source(
        async (engine, options) =>
          (await engine.listSchedules?.(queue, { after: null, limit: MAX_BATCH }, options)) ??
          engine.schedules(queue, null, options),
      );
      if (schedules.length === 0) return copies.size;
      for (const { name, text } of schedules) {
        this.#throwIfStopped();
        const record = readRecord(name, text);
        if (record instanceof Error) throw record;
        const copy = { ...createScheduleChange(name, copies.get(name) ?? null, record), text };
        if (await this.#target((engine, options) => engine.changeSchedule(queue, copy, options)))
          copies.set(name, text);
        else this.#warnings.add(SCHEDULE_EXISTS, name);
        await this.#source((engine, options) =>
          engine.changeSchedule(queue, createScheduleChange(name, text, null), options),
        );
      }
    }
  }
}
