/**
 * The job engine of an embedded cluster. It turns each engine call into a command or query of the replicated job state,
 * and avoids log writes where it can.
 */
import type { Cancel, Clock } from '../../../core/clock.ts';
import { isTemporary } from '../../../core/error-meaning.ts';
import { ClosedError, isQuorateError, QuorateError } from '../../../core/errors.ts';
import { withUnknownOutcome } from '../../../core/outcome.ts';
import { systemRandom } from '../../../core/system.ts';
import { backOffMs, sleepInBackground, soon, Lifetime } from '../../../core/waiting/index.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { outsideTrace } from '../../../host/requests/traced.ts';
import { isSessionFailure, isTooLarge } from '../../../host/sessions/retrying-call.ts';
import type { WithPayloadLimit } from '../../../replication/state/client.ts';
import type { Calls } from '../../../replication/state/define.ts';
import { BACK_OFF } from '../../engine-client/link.ts';
import type { EngineResult, Page } from '../engine-parts.ts';
import type * as Engine from '../engine.ts';
import { fromWireJob, type SweepRule } from './read.ts';
import type { Topic } from './rows.ts';
import type { ClaimResult, JobsState } from './state.ts';

/**
 * How the engine reaches the replicated state: as a member, as a client, or in memory. The state's `news` query returns
 * a change marker for one topic of a queue, such as ready jobs; watching it provides notifications.
 */
export interface JobsAccess extends WithPayloadLimit {
  /** Whether queries are answered locally, without a message, as on a member. */
  readonly readsLocally?: boolean;
  /** Whether commands take effect at once, without a commit. */
  readonly isImmediate?: boolean;
  with(settings: CallOptions): Calls<JobsState>;
  watch(query: 'news', args: readonly [string, Topic], options: CallOptions): AsyncIterable<unknown>;
  close(): Promise<void>;
}

interface LocalWorker {
  readonly queue: string;
  readonly wake: () => void;
  /** Whether the last claim on the worker's queue found no job. */
  isIdle: boolean;
  /** Whether the worker was woken for a job that its watch has not reported yet. */
  wasWokenEarly: boolean;
}

/** The engine whose queues are a replicated state. */
export class EmbeddedEngine implements Engine.JobEngine {
  readonly name = 'the embedded engine';
  readonly caps = {
    wakes: true,
    transactions: false,
    exactMaxJobs: true,
    keyTokens: true,
    roundTrips: true,
    maxDelay: true,
  };
  /** The largest payload that fits in one message, in bytes. */
  readonly roomBytes: number | undefined;
  readonly #maxResponseBytes: number | undefined;
  readonly #access: JobsAccess;
  readonly #clock: Clock;
  readonly #random: () => number;
  readonly #watches = new Set<AbortController>();
  readonly #lifetime = new Lifetime('the engine');
  /**
   * The queues that probably have a job ready, so the claim command is sent directly. For other queues, a read-only
   * query checks first, to avoid a useless log write.
   */
  readonly #likelyReadyQueues = new Set<string>();
  /** The workers that use this engine. */
  readonly #workers = new Set<LocalWorker>();
  /**
   * Sends the delayed `add` command, if any. The command waits briefly for a local worker's claim, so that both share
   * one commit.
   */
  #sendAdd: (() => void) | undefined;

  constructor(access: JobsAccess, clock: Clock, random?: () => number) {
    this.roomBytes = access.roomBytes;
    this.#maxResponseBytes = access.readsLocally ? undefined : access.roomBytes;
    this.#access = access;
    this.#clock = clock;
    this.#random = random ?? systemRandom;
  }

  add(jobs: readonly Engine.NewJob[], options?: CallOptions): EngineResult<'add'> {
    const add = (): EngineResult<'add'> => this.#call(options, (state) => state.add(jobs));
    if (!this.#wakeIdleWorker(jobs)) return add();
    // Delay the add until the woken worker sends its claim, so that both are replicated in one commit. Any other engine
    // call flushes the add first, to preserve call order.
    this.#flushAdd();
    return new Promise((resolve) => {
      this.#sendAdd = () => resolve(add());
      soon(this.#clock, () => soon(this.#clock, this.#flushAdd));
    });
  }

  /** Wakes an idle worker for jobs that are about to be added. Returns whether there was one. */
  #wakeIdleWorker(jobs: readonly Engine.NewJob[]): boolean {
    for (const worker of this.#workers) {
      const { queue, isIdle } = worker;
      if (!isIdle || !jobs.some((job) => job.queue === queue && job.delayMs + job.runAt === 0)) continue;
      worker.isIdle = false;
      worker.wasWokenEarly = true;
      this.#likelyReadyQueues.add(queue);
      worker.wake();
      return true;
    }
    return false;
  }

  readonly #flushAdd = (): void => {
    const send = this.#sendAdd;
    this.#sendAdd = undefined;
    send?.();
  };

  #setIdle(queue: string, isIdle: boolean): void {
    for (const worker of this.#workers) if (worker.queue === queue) worker.isIdle = isIdle;
  }

  upsert(_queue: string, jobs: readonly Engine.UpsertedJob[], options?: CallOptions): EngineResult<'upsert'> {
    return this.#call(options, async (state) => {
      const result = await state.upsert(jobs);
      const ids = result.ids ?? (await fetchAll(result.numbers, state.ids));
      return jobs.map(({ id }, at) => ids[at] ?? id);
    });
  }

  claim(queue: string, claim: Engine.Claim, options?: CallOptions): Promise<Engine.Claimed> {
    const followsAdd = this.#sendAdd !== undefined;
    return this.#call(options, async (state) => {
      if (!this.#likelyReadyQueues.delete(queue) && !claim.isRepeat) {
        const nextInMs = await state.nextInMs(queue, claim.limits, withKeepsDead(claim));
        this.#setIdle(queue, nextInMs !== 0);
        if (nextInMs !== 0) return { jobs: [], nextInMs };
      }
      const result = await state.claim(queue, withKeepsDead(claim));
      // Yield, so that `add` resolves with the job's id before the job's handler starts.
      if (followsAdd) await new Promise<void>((resolve) => soon(this.#clock, resolve));
      return this.#decodeClaim(state, queue, claim, result);
    });
  }

  async #decodeClaim(
    state: Calls<JobsState>,
    queue: string,
    { id }: Engine.Claim,
    result: ClaimResult,
  ): EngineResult<'claim'> {
    if (result.nextInMs === 0) this.#likelyReadyQueues.add(queue);
    const wire =
      'jobs' in result ? result.jobs : await fetchAll(result.numbers, (numbers) => state.claimed(id, numbers));
    const jobs = wire.map(fromWireJob).map(([job, wasLost]) => Object.assign(job, { wasLost }));
    this.#setIdle(queue, jobs.length === 0);
    return { jobs, nextInMs: result.nextInMs };
  }

  async exchange(
    queue: string,
    settlements: readonly Engine.Settlement[],
    claim: Engine.Claim | null,
    options?: CallOptions,
  ): EngineResult<'exchange'> {
    if (settlements.length === 0 && claim !== null)
      return { answers: [], claimed: await this.claim(queue, claim, options) };
    return this.#call(options, async (state) => {
      if (claim !== null) this.#likelyReadyQueues.delete(queue);
      const { answers, claimed } = await state.exchange(queue, settlements, claim && withKeepsDead(claim));
      return { answers, claimed: claimed && (await this.#decodeClaim(state, queue, claim!, claimed)) };
    });
  }

  settle(queue: string, settlements: readonly Engine.Settlement[], options?: CallOptions): EngineResult<'settle'> {
    return this.#call(options, (state) => state.settle(queue, settlements));
  }

  async get(queue: string, id: string, options?: CallOptions): EngineResult<'get'> {
    const wire = await this.#call(options, (state) => state.get(queue, id));
    return wire && fromWireJob(wire)[0];
  }

  states(queue: string, ids: readonly string[], options?: CallOptions): EngineResult<'states'> {
    return this.#call(options, (state) => state.states(queue, ids));
  }

  async list(queue: string, page: Page<'list'>, options?: CallOptions): EngineResult<'list'> {
    for (let { after } = page; ;) {
      const { jobs, next } = await this.#call(options, (state) =>
        state.page(queue, page.state, after, page.limit, this.#maxResponseBytes),
      );
      if (jobs.length > 0 || next === null) return { jobs: jobs.map((wire) => fromWireJob(wire)[0]), next };
      after = next;
    }
  }

  async browse(queue: string, { state, after, limit }: Page<'browse'>, options?: CallOptions): EngineResult<'browse'> {
    if (state !== 'delayed') return this.list(queue, { state, after, limit }, options);
    const page = await this.#call(options, (calls) => calls.pageOfDelayed(queue, after, limit, this.#maxResponseBytes));
    return { ...page, jobs: page.jobs.map((wire) => fromWireJob(wire)[0]) };
  }

  async listKey(queue: string, { key, after, limit }: Page<'listKey'>, options?: CallOptions): EngineResult<'listKey'> {
    const page = await this.#call(options, (state) =>
      state.pageOfKey(queue, key, after, limit, this.#maxResponseBytes),
    );
    return { ...page, jobs: page.jobs.map((wire) => fromWireJob(wire)[0]) };
  }

  childOutcomes(queue: string, id: string, from: number, options?: CallOptions): EngineResult<'childOutcomes'> {
    return this.#call(options, (state) => state.childOutcomes(queue, id, from, this.#maxResponseBytes));
  }

  counts(queue: string, options?: CallOptions): EngineResult<'counts'> {
    return this.#call(options, (state) => state.counts(queue));
  }

  stalls(queue: string, options?: CallOptions): EngineResult<'stalls'> {
    return this.#call(options, (state) => state.stalls(queue));
  }

  queues(options?: CallOptions): EngineResult<'queues'> {
    return this.#call(options, (state) => state.queues());
  }

  setPaused(queue: string, isPaused: boolean, options?: CallOptions): EngineResult<'setPaused'> {
    return this.#call(options, (state) => state.setPaused(queue, isPaused));
  }

  retry(queue: string, ids: readonly string[], options?: CallOptions): EngineResult<'retry'> {
    return this.#call(options, (state) => state.retry(queue, ids));
  }

  runNow(queue: string, ids: readonly string[], options?: CallOptions): EngineResult<'runNow'> {
    return this.#call(options, (state) => state.runNow(queue, ids));
  }

  cancel(
    queue: string,
    ids: readonly string[],
    mode: Engine.CancelMode,
    options?: CallOptions,
  ): EngineResult<'cancel'> {
    return this.#call(options, (state) => state.cancel(queue, ids, mode));
  }

  remove(queue: string, ids: readonly string[], options?: CallOptions): EngineResult<'remove'> {
    return this.#call(options, (state) => state.remove(queue, ids));
  }

  sweep(queue: string, rule: SweepRule, options?: Parameters<Engine.JobEngine['sweep']>[2]): EngineResult<'sweep'> {
    return this.#call(options, async (state) => {
      if (!(await state.hasOutdated(queue, rule))) return 0;
      const swept = await state.sweep(queue, rule, true);
      options?.onCancelled?.(swept.cancelled);
      return swept.removed;
    });
  }

  schedules(queue: string, name: string | null, options?: CallOptions): EngineResult<'schedules'> {
    return this.#call(options, (state) => state.schedules(queue, name));
  }

  listSchedules(
    queue: string,
    { after, limit }: Page<'listSchedules'>,
    options?: CallOptions,
  ): EngineResult<'listSchedules'> {
    return this.#call(options, (state) => state.listSchedules(queue, after, limit, this.#maxResponseBytes));
  }

  dueSchedules(queue: string, limit: number, options?: CallOptions): EngineResult<'dueSchedules'> {
    return this.#call(options, (state) => state.dueSchedules(queue, limit, this.#maxResponseBytes));
  }

  changeSchedule(queue: string, change: Engine.ScheduleChange, options?: CallOptions): EngineResult<'changeSchedule'> {
    return this.#call(options, (state) => state.changeSchedule(queue, change));
  }

  watchControl(queue: string, topic: 'cancelled' | 'schedules', wake: () => void): Cancel {
    return this.watch(queue, topic === 'schedules' ? 'due' : topic, wake);
  }

  watch(queue: string, topic: Topic, wake: () => void): Cancel {
    const watch = new AbortController();
    if (this.#lifetime.isClosed) return () => {};
    this.#watches.add(watch);
    const worker = { queue, wake, isIdle: false, wasWokenEarly: false };
    if (topic === 'ready' && !this.#access.isImmediate) this.#workers.add(worker);
    void outsideTrace(() => this.#runWatch(worker, topic, watch.signal));
    return () => void (this.#workers.delete(worker), this.#watches.delete(watch), watch.abort());
  }

  async #runWatch(worker: LocalWorker, topic: Topic, signal: AbortSignal): Promise<void> {
    const { queue, wake } = worker;
    let failures = 0;
    while (!signal.aborted) {
      try {
        let isChange = false;
        for await (const _ of this.#access.watch('news', [queue, topic], { signal })) {
          if (isChange && topic === 'ready' && !worker.wasWokenEarly) this.#likelyReadyQueues.add(queue);
          worker.wasWokenEarly = false;
          isChange = true;
          failures = 0;
          if (!signal.aborted) wake();
        }
      } catch {
        // Safe to ignore: watchers also poll the engine, and their polls report the error.
      }
      await sleepInBackground(this.#clock, backOffMs(BACK_OFF, ++failures, this.#random), signal);
    }
  }

  close(): Promise<void> {
    this.#flushAdd();
    this.#workers.clear();
    for (const watch of this.#watches) watch.abort();
    return this.#lifetime.close(() => this.#access.close());
  }

  async #call<Result>(options: CallOptions = {}, call: (state: Calls<JobsState>) => Promise<Result>): Promise<Result> {
    const { signal } = options;
    this.#flushAdd();
    if (this.#lifetime.isClosed) throw new ClosedError(this.name);
    try {
      return await call(this.#access.with({ signal }));
    } catch (error) {
      if (!isQuorateError(error) || error === signal?.reason || error.code === 'timeout') throw error;
      const isTransient = isSessionFailure(error) || isTemporary(error);
      throw isTransient
        ? new QuorateError('unavailable', error.message, { cause: error, outcome: error.outcome })
        : error;
    }
  }
}

/**
 * Fetches items that were too large for a command's result. Bisects the keys if the query's response is too large as
 * well.
 */
async function fetchAll<Key, Item>(
  keys: readonly Key[],
  query: (keys: readonly Key[]) => Promise<readonly Item[]>,
): Promise<readonly Item[]> {
  try {
    return await query(keys);
  } catch (error) {
    if (keys.length < 2 || !isQuorateError(error) || !isTooLarge(error)) throwAsUnknown(error);
    const halves = [keys.slice(0, keys.length >> 1), keys.slice(keys.length >> 1)];
    return (await Promise.all(halves.map((half) => fetchAll(half, query)))).flat();
  }
}

/** Rethrows the error of a follow-up query with an unknown outcome, because the command before it was applied. */
function throwAsUnknown(error: unknown): never {
  throw withUnknownOutcome(error);
}

/** Cancelled jobs are evicted only after an explicit `keepsDead: false`. Stored format: queues of 0.3 lack the field. */
function withKeepsDead(claim: Engine.Claim): Engine.Claim {
  return { keepsDead: false, ...claim };
}
