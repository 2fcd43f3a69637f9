/** The fixture and helpers that the conformance cases for job engines share. */
import type { Clock } from '../../../core/clock.ts';
import { sleep } from '../../../core/waiting/index.ts';
import type {
  Claim,
  Claimed,
  JobEngine,
  JobLimits,
  JobState,
  NewJob,
  Settlement,
  StoredJob,
} from '../../../services/jobs/engine.ts';
import { assert, assertEqual, type ConformanceCase } from './case.ts';

/** The storage that all engines of one case share. It may hold other queues. */
export interface JobEnginePlace {
  /** Connects an engine. Each case opens two. */
  open(): JobEngine | Promise<JobEngine>;
  /** Deletes the storage, after its engines are closed. @defaultValue no cleanup */
  remove?(): void | Promise<void>;
}

/** Creates a conformance case from a function that receives a fresh fixture. */
export type JobTest = (name: string, run: (fixture: JobFixture) => Promise<void>) => ConformanceCase;

/** A claimed job, with the id of its claim. */
export type ClaimedTestJob = Claimed['jobs'][number] & { readonly claim: string };

/** A duration that never elapses during a case. */
export const HOUR = 3_600_000;
/** A duration short enough for a case to wait for. */
export const SHORT_MS = 40;

/** Jobs to add, each given as an id or as overrides of the default job. */
export type JobDrafts = readonly (string | (Partial<NewJob> & { readonly id: string }))[];
type DistributiveOmit<Union, Name extends string> = Union extends unknown ? Omit<Union, Name> : never;

/**
 * Two engines on the same storage, and an unused queue. Helper methods call `engine`, unless they are given another.
 */
export class JobFixture {
  readonly engine: JobEngine;
  readonly other: JobEngine;
  readonly queue: string;
  private readonly waitLimit: { readonly clock: Clock; readonly timeoutMs: number };
  #claimCount = 0;

  constructor(
    engine: JobEngine,
    other: JobEngine,
    queue: string,
    waitLimit: { readonly clock: Clock; readonly timeoutMs: number },
  ) {
    this.engine = engine;
    this.other = other;
    this.queue = queue;
    this.waitLimit = waitLimit;
  }

  /** A fixture with the same engines and another unused queue. */
  withQueue(suffix: string): JobFixture {
    return new JobFixture(this.engine, this.other, this.queue + suffix, this.waitLimit);
  }

  jobs(...drafts: JobDrafts): NewJob[] {
    const defaults = { key: null, priority: 0, input: '', meta: '', delayMs: 0, runAt: 0, children: null };
    return drafts.map((draft) => ({
      ...defaults,
      queue: this.queue,
      maxJobs: 1_000_000,
      ...(typeof draft === 'string' ? { id: draft } : draft),
    }));
  }

  add(...drafts: JobDrafts): Promise<readonly boolean[]> {
    return this.engine.add(this.jobs(...drafts));
  }

  /** Calls the engine's `claim` once. */
  async claim(
    overrides: Partial<Claim> = {},
    engine = this.engine,
  ): Promise<{ jobs: ClaimedTestJob[]; nextInMs: number | null }> {
    const id = `${this.queue}-${this.#claimCount++}`;
    const claim = { id, isRepeat: false, maxJobs: 100, ttlMs: HOUR, limits: {}, ...overrides };
    const { jobs, nextInMs } = await engine.claim(this.queue, claim);
    assert(jobs.length <= claim.maxJobs, `a claim to return at most ${claim.maxJobs} jobs`, jobs.length);
    return { jobs: jobs.map((job) => ({ ...job, claim: claim.id })), nextInMs };
  }

  /** Claims repeatedly until it has `count` jobs. */
  async take(count: number, overrides: Partial<Claim> = {}): Promise<ClaimedTestJob[]> {
    const claimed: ClaimedTestJob[] = [];
    await this.until(`claims to return ${count} jobs`, async () => {
      const { jobs } = await this.claim({ ...overrides, maxJobs: Math.min(1000, count - claimed.length) });
      return claimed.push(...jobs) === count;
    });
    return claimed;
  }

  /** Claims one job, and asserts its id. */
  async claimNext(id: string, overrides: Partial<Claim> = {}): Promise<ClaimedTestJob> {
    const [job] = await this.take(1, overrides);
    assertEqual('the job that starts next', job!.id, id);
    return job!;
  }

  /** Claims these jobs, and asserts that no others can be claimed. */
  async claimOnly(ids: readonly string[], limits: JobLimits = {}): Promise<ClaimedTestJob[]> {
    const claimed = await this.take(ids.length, { limits });
    assertEqual('the jobs that start', idsOf(claimed).sort(), [...ids].sort());
    await this.assertNone(limits);
    return ids.map((id) => claimed.find((job) => job.id === id)!);
  }

  /** Asserts that no job can be claimed. @param withinMs - the expected upper bound of `nextInMs` */
  async assertNone(limits: JobLimits = {}, withinMs?: number): Promise<void> {
    const { jobs, nextInMs } = await this.claim({ limits }, this.other);
    assertEqual('the claimed jobs when no job may start', idsOf(jobs), []);
    if (withinMs === undefined) return;
    assert(nextInMs !== null && nextInMs >= 0 && nextInMs <= withinMs, `nextInMs of at most ${withinMs}`, nextInMs);
  }

  async settle(
    { id, claim }: ClaimedTestJob,
    settlement: DistributiveOmit<Settlement, 'id' | 'claim'>,
  ): Promise<boolean | undefined> {
    return (await this.other.settle(this.queue, [{ id, claim, ...settlement }]))[0];
  }

  async finish(
    claimed: readonly ClaimedTestJob[],
    type: 'done' | 'dead' = 'done',
    engine = this.engine,
  ): Promise<void> {
    const settlements = claimed.map(({ id, claim }) => ({ id, claim, type }));
    const results = await engine.settle(this.queue, settlements);
    assertEqual(`the results of settling as ${type}`, results, new Array(claimed.length).fill(true));
  }

  /** Asserts that a stored job has these fields. */
  async assertJob(id: string, expected: Partial<StoredJob>): Promise<StoredJob> {
    const job = await this.other.get(this.queue, id);
    assert(job !== null, `the job ${id} to exist`);
    assertFields(`the job ${id}`, job, expected);
    return job;
  }

  async pages(state: JobState, limit: number): Promise<(readonly StoredJob[])[]> {
    const pages = [];
    let after: string | null = null;
    do {
      const { jobs, next }: Awaited<ReturnType<JobEngine['list']>> = await this.other.list(this.queue, {
        state,
        after,
        limit,
      });
      assert(jobs.length <= limit, `a page of at most ${limit} jobs`, jobs.length);
      assert(pages.push(jobs) < 100, 'a list to end within 100 pages');
      after = next;
    } while (after !== null);
    return pages;
  }

  /** The current time on the engine's clock. */
  async now(): Promise<number> {
    return (await this.engine.schedules(this.queue, null)).now;
  }

  /** Waits until the engine's clock has advanced by more than `ms`. */
  async pass(ms = 1): Promise<void> {
    const from = await this.now();
    await this.until("the engine's clock to advance", async () => (await this.now()) > from + ms);
  }

  async until(expected: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const { clock, timeoutMs } = this.waitLimit;
    const deadline = clock.now() + timeoutMs;
    for (let polls = 1; !(await condition()); polls++) {
      assert(clock.now() < deadline, expected);
      await sleep(clock, Math.min(polls, 50));
    }
  }
}

/** Asserts that the value has these fields. */
export function assertFields<Value extends object>(label: string, value: Value, expected: Partial<Value>): void {
  assertEqual(
    label,
    Object.fromEntries(Object.keys(expected).map((name) => [name, value[name as keyof Value]])),
    expected,
  );
}

export const idsOf = (jobs: readonly { readonly id: string }[]): string[] => jobs.map(({ id }) => id);

/** The ids `0`, `1` and so on. */
export const numberedIds = (length: number): string[] => Array.from({ length }, (_, index) => String(index));
