import type { Clock } from '../../../base/core/clock.js';
import { pause } from '../../../base/waiting/index.js';
import type {
  Claim,
  Claimed,
  JobEngine,
  JobLimits,
  JobState,
  NewJob,
  Settlement,
  StoredJob,
} from '../../../services/jobs/engine.js';
import { holds, same, type ConformanceCase } from './case.js';

/** The storage that all engines of one case share. It may hold other queues. */
export interface JobEnginePlace {
  /** Connects an engine. Each case opens two. */
  open(): JobEngine | Promise<JobEngine>;
  /** Deletes the storage, after its engines are closed. @defaultValue no cleanup */
  remove?(): void | Promise<void>;
}

/** Creates a conformance case from a function that receives a fresh fixture. */
export type JobTest = (name: string, run: (bench: JobBench) => Promise<void>) => ConformanceCase;

/** A claimed job, with the id of its claim. */
export type Held = Claimed['jobs'][number] & { readonly claim: string };

/** A duration that never elapses during a case. */
export const HOUR = 3_600_000;
/** A duration short enough for a case to wait for. */
export const SHORT_MS = 40;

/** Jobs to add, each given as an id or as overrides of the default job. */
export type Drafts = readonly (string | (Partial<NewJob> & { readonly id: string }))[];
type Without<Union, Name extends string> = Union extends unknown ? Omit<Union, Name> : never;

/**
 * Two engines on the same storage, and an unused queue. Helper methods call `engine`, unless they are given another.
 */
export class JobBench {
  #claims = 0;

  constructor(
    readonly engine: JobEngine,
    readonly other: JobEngine,
    readonly queue: string,
    private readonly waiting: { readonly clock: Clock; readonly patienceMs: number },
  ) {}

  /** A fixture with the same engines and another unused queue. */
  beside(suffix: string): JobBench {
    return new JobBench(this.engine, this.other, this.queue + suffix, this.waiting);
  }

  jobs(...drafts: Drafts): NewJob[] {
    const defaults = { key: null, priority: 0, input: '', meta: '', delayMs: 0, runAt: 0, children: null };
    return drafts.map((draft) => ({
      ...defaults,
      queue: this.queue,
      maxJobs: 1_000_000,
      ...(typeof draft === 'string' ? { id: draft } : draft),
    }));
  }

  add(...drafts: Drafts): Promise<readonly boolean[]> {
    return this.engine.add(this.jobs(...drafts));
  }

  /** Calls the engine's `claim` once. */
  async claim(given: Partial<Claim> = {}, engine = this.engine): Promise<{ jobs: Held[]; nextInMs: number | null }> {
    const id = `${this.queue}-${this.#claims++}`;
    const claim = { id, isRepeat: false, maxJobs: 100, ttlMs: HOUR, limits: {}, ...given };
    const { jobs, nextInMs } = await engine.claim(this.queue, claim);
    holds(jobs.length <= claim.maxJobs, `a claim to give at most ${claim.maxJobs} jobs`, jobs.length);
    return { jobs: jobs.map((job) => ({ ...job, claim: claim.id })), nextInMs };
  }

  /** Claims repeatedly until it has `count` jobs. */
  async take(count: number, given: Partial<Claim> = {}): Promise<Held[]> {
    const held: Held[] = [];
    await this.until(`claims to give ${count} jobs`, async () => {
      const { jobs } = await this.claim({ ...given, maxJobs: Math.min(1000, count - held.length) });
      return held.push(...jobs) === count;
    });
    return held;
  }

  /** Claims one job, and asserts its id. */
  async next(id: string, given: Partial<Claim> = {}): Promise<Held> {
    const [job] = await this.take(1, given);
    same('the job that starts next', job!.id, id);
    return job!;
  }

  /** Claims these jobs, and asserts that no others can be claimed. */
  async only(ids: readonly string[], limits: JobLimits = {}): Promise<Held[]> {
    const held = await this.take(ids.length, { limits });
    same('the jobs that start', idsOf(held).sort(), [...ids].sort());
    await this.none(limits);
    return ids.map((id) => held.find((job) => job.id === id)!);
  }

  /** Asserts that no job can be claimed. @param withinMs - the expected upper bound of `nextInMs` */
  async none(limits: JobLimits = {}, withinMs?: number): Promise<void> {
    const { jobs, nextInMs } = await this.claim({ limits }, this.other);
    same('the jobs of a claim when none may start', idsOf(jobs), []);
    if (withinMs === undefined) return;
    holds(nextInMs !== null && nextInMs >= 0 && nextInMs <= withinMs, `nextInMs of at most ${withinMs}`, nextInMs);
  }

  async settle({ id, claim }: Held, what: Without<Settlement, 'id' | 'claim'>): Promise<boolean | undefined> {
    return (await this.other.settle(this.queue, [{ id, claim, ...what }]))[0];
  }

  async finish(held: readonly Held[], type: 'done' | 'dead' = 'done', engine = this.engine): Promise<void> {
    const settlements = held.map(({ id, claim }) => ({ id, claim, type }));
    const answers = await engine.settle(this.queue, settlements);
    same(`the answers to ${type}`, answers, new Array(held.length).fill(true));
  }

  /** Asserts that a stored job has these fields. */
  async has(id: string, expected: Partial<StoredJob>): Promise<StoredJob> {
    const job = await this.other.get(this.queue, id);
    holds(job !== null, `the job ${id} to be there`);
    fits(`the job ${id}`, job, expected);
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
      holds(jobs.length <= limit, `a page of at most ${limit} jobs`, jobs.length);
      holds(pages.push(jobs) < 100, 'a list to end');
      after = next;
    } while (after !== null);
    return pages;
  }

  /** The time of the engine. */
  async now(): Promise<number> {
    return (await this.engine.schedules(this.queue, null)).now;
  }

  /** Waits until the engine's clock has advanced by more than `ms`. */
  async pass(ms = 1): Promise<void> {
    const from = await this.now();
    await this.until("the engine's clock to go on", async () => (await this.now()) > from + ms);
  }

  async until(expected: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
    const { clock, patienceMs } = this.waiting;
    const deadline = clock.now() + patienceMs;
    for (let looks = 1; !(await isSo()); looks++) {
      holds(clock.now() < deadline, expected);
      await pause(clock, Math.min(looks, 50));
    }
  }
}

/** Asserts that the value has these fields. */
export function fits<Value extends object>(what: string, value: Value, expected: Partial<Value>): void {
  same(what, Object.fromEntries(Object.keys(expected).map((name) => [name, value[name as keyof Value]])), expected);
}

export const idsOf = (jobs: readonly { readonly id: string }[]): string[] => jobs.map(({ id }) => id);

/** The ids `0`, `1` and so on. */
export const numbers = (length: number): string[] => Array.from({ length }, (_, at) => String(at));
