import { ClosedError, isQuorateError, QuorateError } from '../../core/errors.ts';
import { Histogram } from '../../core/histogram.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import type { Report, Reporter } from '../../core/report.ts';
import {
  expectWork,
  holdProcess,
  sleepInBackground,
  retryForever,
  soon,
  WakeablePause,
  observeLease,
  observeRetry,
  Lifetime,
} from '../../core/waiting/index.ts';
import { decideRetry } from '../../core/waiting/retry-decision.ts';
import { drain, Runner } from '../../core/waiting/runner.ts';
import { addWork } from '../../core/waiting/work.ts';
import { outsideTrace } from '../../host/requests/traced.ts';
import { BACK_OFF } from '../engine-client/link.ts';
import {
  CANCELLED,
  CANCELLED_UNSTARTED,
  REQUEUED,
  RETURNED,
  successResult,
  type AttemptResult,
} from './attempt-result.ts';
import { MAX_BATCH, type Claim, type Claimed, type JobLimits } from './engine.ts';
import { Leases } from './leases.ts';
import type { JobsLink } from './link.ts';
import { PrefetchBuffer, effectivePrefetch } from './prefetch.ts';
import { runInJobContext } from './removal.ts';
import type { QueueRules } from './rules.ts';
import { leaseLost, JobRun, type NextState, type Job } from './run.ts';
import { ScheduleDispatcher } from './schedules/dispatcher.ts';
import { Sweeper } from './sweeper.ts';
import { traceAttempt } from './traced.ts';
import { decode, serializeFailure, outcomeOf, parseInput } from './values.ts';
import type { FailedJob, WorkerDurations, WorkerOptions, WorkerStatus } from './worker-options.ts';

const BUCKET_BOUNDS_SECONDS = [0.005, 0.025, 0.1, 0.25, 1, 2.5, 10, 30, 60, 300, 900, 3600];

/** From this many jobs in a claim, storing their results takes longer than a separate request and its commit. */
const MIN_PARALLEL_JOBS = 32;

/**
 * Runs the jobs of a queue until it is closed, and keeps the process alive. Made by {@link Queue.work}.
 *
 * A job keeps its key until its aborted handler has ended or `maxStuckMs` have passed, but counts toward
 * `limits.concurrency` only for one more `ttlMs`. If its worker closes first, the job waits for one more `ttlMs`. A job
 * without a key is retried after one second; under `limits.concurrency`, after `ttlMs` more.
 *
 * `cancel` and `remove` abort the signal of a running job: at once, or at the next renewal of its lease if the engine
 * sends no notifications. The job keeps its key until its handler has ended, and `get` shows `isCancelled` meanwhile.
 * `remove` waits up to 15 s for that, and then frees the key with a warning.
 */
export class Worker implements AsyncDisposable {
  readonly #link: JobsLink;
  readonly #rules: QueueRules;
  readonly #handler: (job: Job) => unknown;
  readonly #concurrency: number;
  /** `concurrency` plus `prefetch`. */
  readonly #capacity: number;
  readonly #prefetchBuffer: PrefetchBuffer | undefined;
  readonly #ttlMs: number;
  readonly #drainMs: number;
  readonly #reportEngine: Report;
  readonly #reportJob: Report<[FailedJob]>;
  readonly #reporter: Reporter;
  readonly #runner: Runner;
  readonly #lifetime = new Lifetime('the worker');
  #wakeUp: WakeablePause;
  /** The runs whose handlers ignore an abort. They no longer count toward `concurrency`. */
  readonly #stuckRuns = new Set<JobRun>();
  /** The runs that have been stuck for a whole lease. They no longer count toward `limits.concurrency`. */
  readonly #exemptRuns = new WeakSet<JobRun>();
  /** The newest run of each key. */
  readonly #lastRunByKey = new Map<string | null, JobRun>();
  /** The active runs (attempts at jobs), each until its result is stored. */
  readonly #runs = new Map<JobRun, Promise<void>>();
  readonly #counts = { running: 0, done: 0, retried: 0, dead: 0, lost: 0 };
  readonly #waitSeconds = new Histogram(BUCKET_BOUNDS_SECONDS);
  readonly #runSeconds = new Histogram(BUCKET_BOUNDS_SECONDS);
  readonly #cleanups: (() => void)[];
  /** Whether the queue may have had more ready jobs than the last claim returned. */
  #hasMore = true;
  /** Whether the next claim is sent in parallel with the pending results, instead of in the same request. */
  #claimsInParallel = false;
  #isClaiming = false;
  // `#start` recreates these fields when the worker resumes.
  #leases!: Leases;
  #sweeper!: Sweeper;
  /** Aborts when the worker stops taking jobs. */
  #draining!: AbortController;
  /** Aborts when draining is over, and pending requests are abandoned. */
  #ended!: AbortController;
  #workLoop!: Promise<void>;

  /** @internal */
  constructor(link: JobsLink, rules: QueueRules, handler: (job: Job) => unknown, options: WorkerOptions) {
    const keys = 'concurrency prefetch ttlMs drainMs onError log';
    checkOptionKeys('work', options, keys, link.reporter);
    const { concurrency = 1, prefetch = 0, ttlMs = 15_000, drainMs = 8000 } = options;
    const { clock, engine } = link;
    const { name: queue } = rules;
    const reporter = link.reporter.inherit<[job?: FailedJob]>(options);
    this.#link = link;
    this.#rules = rules;
    this.#reporter = reporter;
    this.#handler = handler;
    this.#concurrency = checkNumber('concurrency', concurrency, { min: 1, max: 10_000 });
    this.#capacity = concurrency + effectivePrefetch(rules.limits, prefetch);
    const requestClaim = (rules.limits.keyConcurrency ?? 1) > 1 ? () => this.#wakeUp.wake() : undefined;
    if (this.#capacity > concurrency)
      this.#prefetchBuffer = new PrefetchBuffer(clock, concurrency, requestClaim && { requestClaim });
    this.#ttlMs = checkNumber('ttlMs', ttlMs, { min: 100, max: 86_400_000 });
    this.#drainMs = checkNumber('drainMs', drainMs, { min: 0, max: Infinity, integer: false });
    this.#reportEngine = link.engineFailures(
      `a worker of the queue ${queue} has trouble with ${engine.name}`,
      reporter,
    );
    this.#reportJob = reporter.failures('a job failed', (job) => ({ ...job }));
    const { timeoutMs } = rules;
    this.#runner = new Runner({
      name: `the handler of the queue ${queue}`,
      clock,
      timeoutMs,
      createTimeoutError: (what) => timeoutError(what, timeoutMs),
      report: reporter.failures(`a handler of the queue ${queue} is stuck`),
    });
    observeLease(clock, this.#ttlMs, () => this.#isClaiming || this.#runs.size > 0);
    this.#wakeUp = new WakeablePause(clock);
    this.#cleanups = [
      link.adopt(this),
      link.addWorker({ queue, runs: this.#runs, prefetched: this.#prefetchBuffer }),
      addWork({
        kind: 'handlers',
        owner: engine,
        measured: { part: this, labels: [queue] },
        isBusy: () => this.#counts.running > 0,
        drain: () => this.#suspend(),
        resume: () => {
          if (this.#ended.signal.aborted && !this.#lifetime.isClosed && !link.isClosing)
            outsideTrace(() => this.#start());
        },
      }),
    ];
    outsideTrace(() => this.#start());
  }

  /** Returns the worker's current activity and counters. */
  status(): WorkerStatus {
    const hasClosed = this.#lifetime.isClosed && this.#ended.signal.aborted;
    const state = hasClosed ? 'closed' : this.#draining.signal.aborted ? 'draining' : 'working';
    return { state, ...this.#counts, running: this.#counts.running - (this.#prefetchBuffer?.size ?? 0) };
  }

  /** Returns histograms of waiting and running times, for `workerMetrics` from `quorate/metrics`. */
  durations(): WorkerDurations {
    return { waitSeconds: this.#waitSeconds.status(), runSeconds: this.#runSeconds.status() };
  }

  /**
   * Shuts down gracefully: stops taking jobs, and waits up to `drainMs` for running ones. Jobs that are still running
   * then are aborted and returned to the queue. The aborted attempt does not count toward `maxAttempts`. Closing twice
   * is harmless.
   */
  close(): Promise<void> {
    return this.#lifetime.close(async () => {
      await this.#suspend();
      for (const cleanUp of this.#cleanups) cleanUp();
    });
  }

  /** The same as {@link Worker.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #start(): void {
    const [link, rules] = [this.#link, this.#rules];
    const { name: queue } = rules;
    this.#draining = new AbortController();
    this.#ended = new AbortController();
    const { signal } = this.#draining;
    const releases = [holdProcess(link.clock), link.engine.watch(queue, 'ready', () => this.#wakeUp.wake())];
    const report = this.#reportEngine;
    this.#leases = new Leases({ link, queue, ttlMs: this.#ttlMs, report, signal: this.#ended.signal });
    if (link.engine.watchControl !== undefined)
      releases.push(link.engine.watchControl(queue, 'cancelled', () => void this.#leases.findCancelled()));
    this.#sweeper = new Sweeper(link, rules, this.#reporter, signal);
    new ScheduleDispatcher(link, rules, this.#reporter, signal).start();
    this.#workLoop = this.#work(signal).then(() => releases.forEach((release) => release()));
  }

  /** Takes no more jobs until the next `#start`, and drains those that run. */
  #suspend(): Promise<void> {
    this.#draining.abort(new ClosedError('the worker', { outcome: 'unknown' }));
    this.#prefetchBuffer?.dismiss();
    return this.#workLoop;
  }

  /** Runs jobs until the signal aborts, and then drains them. */
  async #work(draining: AbortSignal): Promise<void> {
    const { clock } = this.#link;
    const claiming = this.#claimLoop().catch((error: unknown) => {
      if (draining.aborted) return;
      this.#reportEngine(error); // the engine was closed
      void this.close();
    });
    await sleepInBackground(clock, Infinity, draining);
    const drained = claiming.then(() => Promise.all(this.#runs.values()));
    await drain(clock, this.#drainMs, drained, () => {
      for (const run of this.#runs.keys()) run.release(draining.reason);
    });
    this.#ended.abort(draining.reason);
    await drained;
  }

  async #claimLoop(): Promise<void> {
    const { clock, pollMs } = this.#link;
    const { signal } = this.#draining;
    for (;;) {
      // Yield, so that one claim serves all handlers that return in this event-loop turn. A claim that is sent together
      // with results (an exchange) already waits for that.
      if (!this.#shouldExchange) await new Promise<void>((resolve) => soon(clock, resolve));
      if (signal.aborted) return;
      this.#isClaiming = true;
      const waitMs = this.#freeSlots() > 0 || this.#prefetchBuffer?.needsClaim ? await this.#claim() : Infinity;
      this.#isClaiming = false;
      if (waitMs > 0) await this.#wakeUp.wait(expectWork(clock, waitMs, pollMs), signal);
    }
  }

  get #shouldExchange(): boolean {
    return this.#leases.canExchange && !this.#claimsInParallel;
  }

  /**
   * How many jobs may be claimed now. Finished runs whose results are still being stored do not count, up to
   * `#capacity` of them.
   */
  #freeSlots(): number {
    const capacity = Math.min(this.#capacity, this.#concurrency + (this.#prefetchBuffer?.limit ?? 0));
    const free = Math.min(capacity - this.#counts.running, 2 * this.#capacity - this.#runs.size);
    // With prefetch, claim about half the capacity at a time, so that fetching one batch overlaps with running the
    // other.
    return Math.min(free + this.#stuckRuns.size, Math.max(this.#concurrency, Math.ceil(capacity / 2)), MAX_BATCH);
  }

  /**
   * The limits to send with a claim. The engine counts every leased job towards `concurrency`, so that limit is raised
   * by the number of long-stuck runs that should no longer count.
   */
  #limits(): JobLimits {
    const { limits } = this.#rules;
    if (limits.concurrency === undefined) return limits;
    const exempt = [...this.#stuckRuns].filter((run) => this.#exemptRuns.has(run) && !run.released.aborted);
    return { ...limits, concurrency: limits.concurrency + exempt.length };
  }

  /**
   * Lets other keys use the slot of a stuck run: in this worker at once, and under the queue's limit after one lease.
   */
  async #markStuck(run: JobRun): Promise<void> {
    this.#stuckRuns.add(run);
    this.#prefetchBuffer?.leave(run);
    this.#wakeUp.wake();
    if (run.stored.key === null) return; // a run without a key is abandoned after one lease anyway
    await sleepInBackground(this.#link.clock, this.#ttlMs, this.#draining.signal);
    this.#exemptRuns.add(run);
    this.#wakeUp.wake();
  }

  /** Claims and starts jobs, and returns how long to wait before the next claim. */
  async #claim(): Promise<number> {
    const link = this.#link;
    const { clock, random, engine } = link;
    const { name, maxAttempts, keep, keepsDone, keepsDead } = this.#rules;
    const retention = { ...(keepsDone && { keepDone: keep.done }), ...(keepsDead && { keepsDead }) };
    const id = link.newId();
    const ttlMs = this.#ttlMs;
    let maxJobs = 0;
    let sentAt: number | undefined;
    let isRepeat = false;
    const createClaim = (): Claim => {
      isRepeat = sentAt !== undefined;
      sentAt = clock.now();
      if (!isRepeat) {
        maxJobs = Math.max(this.#prefetchBuffer?.minClaimSize ?? 1, this.#freeSlots());
        this.#wakeUp = new WakeablePause(clock); // this claim covers all earlier wake-ups
      }
      return { id, isRepeat, maxJobs, ttlMs, limits: this.#limits(), ...retention };
    };
    const sendClaim = async (): Promise<Claimed> => {
      await this.#leases.renewExpired();
      return link.attempt(this.#ended.signal, (signal) => engine.claim(name, createClaim(), { signal }));
    };
    const retryOptions = { ...BACK_OFF, clock, random, signal: this.#draining.signal };
    const exchanged = this.#shouldExchange ? await this.#leases.exchange(createClaim) : null;
    const { jobs, nextInMs } = exchanged ?? (await retryForever(retryOptions, sendClaim, this.#reportEngine));
    this.#prefetchBuffer?.onClaimed({ jobs, nextInMs }, clock.now() - sentAt!);
    for (const job of jobs) {
      const run = new JobRun(job, id, sentAt! + ttlMs);
      // The response to a retried claim does not say whether the previous attempt lost its lease.
      this.#runs.set(run, this.#run(run, job.wasLost || (isRepeat && job.attempts > maxAttempts)));
    }
    this.#hasMore = jobs.length === maxJobs || nextInMs === 0;
    // The result of a job with a key or a parent may unblock another job, which the next claim must see.
    this.#claimsInParallel =
      jobs.length >= Math.max(maxJobs, MIN_PARALLEL_JOBS) &&
      engine.claimsInParallel?.(this.#rules.limits) === true &&
      jobs.every(({ key, isChild }) => key === null && isChild !== true);
    return jobs.length === maxJobs ? 0 : Math.max(nextInMs ?? Infinity, jobs.length === 0 ? 1 : 0);
  }

  /** Runs a claimed job, and stores the result. `wasLost` says that the lease of the job's previous attempt expired. */
  async #run(run: JobRun, wasLost: boolean): Promise<void> {
    const { key } = run.stored;
    const previous = this.#lastRunByKey.get(key);
    if (key !== null) this.#lastRunByKey.set(key, run);
    this.#leases.hold(run);
    this.#counts.running++;
    // If the previous run of this key was aborted and lost its lease, its handler may still be cleaning up. Wait for
    // it, so that the two do not overlap.
    if (previous?.reason !== undefined && previous.released.aborted) await this.#runs.get(previous);
    const result = await this.#attempt(run, wasLost);
    run.nextState = this.#resolveNextState(run, result.nextState);
    this.#counts.running--;
    this.#stuckRuns.delete(run);
    this.#prefetchBuffer?.leave(run);
    if (this.#lastRunByKey.get(key) === run) this.#lastRunByKey.delete(key);
    if (this.#hasMore || this.#link.engine.exchange !== undefined) this.#wakeUp.wake();
    await this.#leases.write(run);
    this.#recordOutcome(run, result);
    this.#runs.delete(run);
    this.#sweeper.onJobFinished();
    if (this.#hasMore || !run.wasExchanged) this.#wakeUp.wake();
  }

  /**
   * Delays the retry of a keyed job by at least one lease if its abandoned handler may still be running. The key then
   * stays blocked as long as it would after a process crash.
   */
  #resolveNextState(run: JobRun, nextState: NextState): NextState {
    if (!run.isAbandoned || !run.released.aborted || run.stored.key === null || nextState.type !== 'retry')
      return nextState;
    return { ...nextState, delayMs: Math.max(nextState.delayMs, this.#ttlMs) };
  }

  /** Counts and reports how a run has ended. */
  #recordOutcome(run: JobRun, { nextState, error }: AttemptResult): void {
    const { queue, id, attempts } = run.stored;
    // A prefetched job that was removed or taken over has not failed.
    if (nextState === RETURNED.nextState && run.cancelled !== 'dead') return;
    const isOwner = run.isStored && run.cancelled !== 'removed';
    const sentType = run.cancelled === 'dead' && nextState.type === 'retry' ? 'dead' : nextState.type;
    const type = run.completion === 'committed' ? 'done' : sentType;
    if (!isOwner) this.#counts.lost++;
    else if (type !== 'retry') this.#counts[type]++;
    else if (nextState.isUncounted !== true) this.#counts.retried++;
    if (isOwner && error === undefined) return;
    const isDead = isOwner && type === 'dead';
    const attempt = attempts - Number(isDead && nextState.isUncounted === true);
    this.#reportJob(error === undefined ? run.reason : error.thrown, { queue, id, attempt, isDead });
  }

  /** Runs the handler, unless the job must not start. Never rejects. */
  #attempt(run: JobRun, wasLost: boolean): AttemptResult | Promise<AttemptResult> {
    const { queue, id, attempts, cancelled } = run.stored;
    if (cancelled !== undefined) return CANCELLED_UNSTARTED;
    const { maxAttempts, maxCrashes } = this.#rules;
    const previous = outcomeOf(run.stored);
    const crashes = (previous.crashes ?? 0) + Number(wasLost);
    if (wasLost) {
      const thrown = leaseLost(id, 'its worker died, froze or could not reach the engine');
      if (attempts > maxAttempts || crashes >= maxCrashes)
        return { nextState: { type: 'dead', outcome: serializeFailure(thrown), isUncounted: true }, error: { thrown } };
      this.#reportJob(thrown, { queue, id, attempt: attempts - 1, isDead: false });
    }
    const countsCrash = wasLost && maxCrashes < Infinity;
    if (countsCrash) run.queueOutcome({ ...previous, crashes });
    if (crashes + 1 >= maxCrashes) return this.#runIsolated(run, crashes);
    if (this.#mayBePoisonJob(run, wasLost)) return this.#runIsolated(run);
    const start = (): AttemptResult | Promise<AttemptResult> => this.#runner.schedule(() => this.#runWhenSlotFree(run));
    // Store the crash count before starting the handler, which may crash the process again.
    return countsCrash ? this.#leases.write(run).then(start) : start();
  }

  /**
   * Whether this is the last attempt of a job that may have crashed its process. A single crash is not enough evidence.
   */
  #mayBePoisonJob({ stored: { attempts, outcome } }: JobRun, wasLost: boolean): boolean {
    if (attempts < Math.max(3, this.#rules.maxAttempts)) return false;
    return wasLost || outcomeOf({ outcome }).error?.code === 'lease-lost';
  }

  /**
   * Runs the last attempt of a job that may have crashed its process (a poison job), allowing only one such job at a
   * time. All jobs of a crashed process are retried together, so one poison job would otherwise exhaust the attempts of
   * the others.
   */
  async #runIsolated(run: JobRun, crashes?: number): Promise<AttemptResult> {
    const link = this.#link;
    if (link.runsSuspect) {
      const outcome = serializeFailure(
        leaseLost(run.stored.id, 'its last attempt is postponed, so that a crash of another job cannot end it'),
      );
      run.queueOutcome({ ...outcomeOf({ outcome }), crashes });
      const delayMs = Math.ceil(link.random() * this.#ttlMs);
      return { nextState: { type: 'retry', delayMs, isUncounted: true } };
    }
    link.runsSuspect = true;
    // Flush the pending writes before the handler can crash the process. They include the postponements of the other
    // suspect jobs.
    await this.#leases.write(run);
    return this.#runWhenSlotFree(run).finally(() => (link.runsSuspect = false));
  }

  #runWhenSlotFree(run: JobRun): Promise<AttemptResult> {
    if (this.#prefetchBuffer === undefined || this.#draining.signal.aborted) return this.#runHandler(run);
    return this.#prefetchBuffer.enter(run).then((hasSlot) => {
      if (hasSlot) return this.#runner.schedule(() => this.#runHandler(run));
      return run.cancelled === 'dead' ? CANCELLED_UNSTARTED : RETURNED;
    });
  }

  async #runHandler(run: JobRun): Promise<AttemptResult> {
    const { id } = run.stored;
    if (this.#draining.signal.aborted) return REQUEUED;
    const { clock } = this.#link;
    const startedAt = clock.now();
    if (startedAt >= run.validUntil)
      return { ...REQUEUED, error: { thrown: leaseLost(id, 'it ran out before the job could start; raise ttlMs') } };
    run.hasStarted = true;
    this.#waitSeconds.add(Math.max(0, clock.wall() - run.stored.runAt!) / 1000);
    try {
      const result = await traceAttempt(run, () => this.#handle(run));
      return successResult(result);
    } catch (thrown) {
      if (run.cancelled === 'dead') return CANCELLED;
      return isQuorateError(run.reason, 'closed') ? REQUEUED : this.#resultOfFailure(run, thrown);
    } finally {
      this.#runSeconds.add((clock.now() - startedAt) / 1000);
    }
  }

  #handle(run: JobRun): Promise<unknown> {
    const { id, key, input: text } = run.stored;
    const { input: schema, limits, maxStuckMs } = this.#rules;
    const call = (input: unknown): unknown => {
      run.throwIfAborted();
      const job = run.createJob(input, this.#link, (run) => this.#leases.write(run));
      return runInJobContext(run.stored, () => this.#handler(job));
    };
    const start = (): unknown =>
      schema === undefined
        ? call(decode(text))
        : parseInput(schema, text).then((input) => this.#runner.schedule(() => call(input)));
    const onStuck = (): void => void this.#markStuck(run);
    // How long to keep waiting for a handler that ignores its abort. A job without a key only occupies a slot of the
    // queue's `concurrency`, and holding that for long could stall the whole queue.
    const stuckWaitMs = key !== null ? maxStuckMs : limits.concurrency === undefined ? 0 : this.#ttlMs;
    return this.#runner.run({ what: `the job ${id}`, stuckWaitMs, onStuck }, start, run);
  }

  #resultOfFailure({ stored }: JobRun, thrown: unknown): AttemptResult {
    const { isDead, backoffMs, postponeMs } = decideRetry(thrown, stored.attempts, this.#rules, this.#link.random);
    if (!isDead || postponeMs !== undefined)
      observeRetry(this.#link.clock, stored.queue, postponeMs ?? backoffMs, thrown);
    if (postponeMs !== undefined) {
      // The health check measures starvation from `putOffUntil`, the end of the job's first postponement, so that
      // earlier time in a backlog does not count. Only the engine knows that time. So the first postponement stores
      // `null`, and the second copies the time from `runAt`.
      const { error, putOffUntil: previousDeadline } = outcomeOf(stored);
      const putOffUntil = previousDeadline === undefined ? null : (previousDeadline ?? stored.runAt);
      const outcome = JSON.stringify({ error, putOffUntil });
      return { nextState: { type: 'retry', delayMs: postponeMs, outcome, isUncounted: true } };
    }
    const outcome = serializeFailure(thrown);
    return {
      nextState: isDead ? { type: 'dead', outcome } : { type: 'retry', outcome, delayMs: backoffMs },
      error: { thrown },
    };
  }
}

function timeoutError(what: string, timeoutMs: number): QuorateError {
  const message = `${what} took longer than ${timeoutMs} ms; raise timeoutMs of its queue, or split the job`;
  return new QuorateError('timeout', message, { outcome: 'unknown' });
}
