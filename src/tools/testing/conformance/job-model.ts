/**
 * Model-based cases: compares an engine with a model of a queue over random calls. Delays and leases expire either at
 * once or never.
 */
import { seededRandom } from '../../../base/core/random.js';
import type { CancelMode, ChildOutcome, JobLimits, JobState, NewJob } from '../../../services/jobs/engine.js';
import { holds, same, type ConformanceCase } from './case.js';
import { fits, HOUR, idsOf, type Held, type JobBench, type JobTest } from './job-bench.js';

const STEPS = 120;
const KEYS = [null, 'a', 'a', 'A', 'a/b'];
const WINDOW_MS = 1000 * HOUR;
const LIMITS: Readonly<Record<string, JobLimits>> = {
  'no limits': {},
  'limits on concurrency': { concurrency: 3, keyConcurrency: 2 },
  rates: { rate: { limit: 25, windowMs: WINDOW_MS }, keyRate: { limit: 5, windowMs: WINDOW_MS } },
};

/** The model's state of a job. */
interface Expected {
  readonly id: string;
  readonly key: string | null;
  readonly children: readonly Expected[];
  readonly isChild: boolean;
  state: JobState;
  attempts: number;
  isDelayed: boolean;
  /** The job's latest claim, once it has started. */
  held?: Held | undefined;
  isLost?: boolean;
  mark?: CancelMode | undefined;
  endedAs?: ChildOutcome['state'] | undefined;
}

const isOpen = ({ state }: Expected): boolean => state === 'waiting' || state === 'running';

export function modelCases(test: JobTest): ConformanceCase[] {
  return Object.entries(LIMITS).map(([name, limits], seed) =>
    test(`follows the rules over random calls, with ${name}`, (b) => new Model(b, limits, seed).run()),
  );
}

class Model {
  readonly #b: JobBench;
  readonly #limits: JobLimits;
  readonly #random: () => number;
  /** All claimed jobs so far, one entry per attempt. */
  readonly #starts: Held[] = [];
  /** The jobs in enqueue order, which is also their order within a key. */
  #jobs: Expected[] = [];
  #ids = 0;

  constructor(bench: JobBench, limits: JobLimits, seed: number) {
    this.#b = bench;
    this.#limits = limits;
    this.#random = seededRandom(seed);
  }

  async run(): Promise<void> {
    const usual = [() => this.#add(), () => this.#claim(), () => this.#settle(), () => this.#settle()];
    const rare = [
      () => this.#upsert(),
      () => this.#cancel(),
      () => this.#remove(),
      () => this.#retry(),
      () => this.#runNow(),
    ];
    const steps = [...usual, ...usual, ...rare];
    for (let step = 1; step <= STEPS; step++) {
      await this.#pick(steps)!();
      if (step % 30 === 0) await this.#compare();
    }
  }

  #pick<Item>(items: readonly Item[]): Item | undefined {
    return items[Math.floor(this.#random() * items.length)];
  }

  #in(state: JobState): Expected[] {
    return this.#jobs.filter((job) => job.state === state);
  }

  #draft(children: readonly Expected[] = [], isChild = false): Expected {
    const isDelayed = children.length === 0 && this.#random() < 0.1;
    return {
      id: `j${this.#ids++}`,
      key: this.#pick(KEYS) ?? null,
      children,
      isChild,
      state: 'waiting',
      attempts: 0,
      isDelayed,
    };
  }

  #newJob({ id, key, children, isDelayed }: Expected): NewJob {
    const jobs = children.map((child) => this.#newJob(child));
    const family = jobs.length === 0 ? null : { group: this.#b.queue + id, jobs };
    return this.#b.jobs({
      id,
      key,
      priority: this.#pick([0, 0, 5, -1000])!,
      delayMs: isDelayed ? HOUR : 0,
      children: family,
    })[0]!;
  }

  async #add(): Promise<void> {
    const job = this.#draft(Array.from({ length: this.#pick([0, 0, 2])! }, () => this.#draft([], true)));
    same(`adding ${job.id}`, await this.#b.add(this.#newJob(job)), [true]);
    this.#jobs.push(...job.children, job);
  }

  async #upsert(): Promise<void> {
    const { engine, queue } = this.#b;
    const job = this.#draft();
    if (engine.upsert === undefined || job.key === null) return;
    const last = this.#in('waiting')
      .filter(({ key, held }) => key === job.key && held === undefined)
      .at(-1);
    const isDistinct = engine.caps.roundTrips === true && this.#starts.some(({ id }) => id === last?.id);
    const target = last?.isChild === false && last.children.length === 0 && !isDistinct ? last : job;
    same(`upserting ${job.id}`, await engine.upsert(queue, [{ ...this.#newJob(job), ifWaiting: 'replace' }]), [
      target.id,
    ]);
    target.isDelayed = job.isDelayed;
    if (target === job) this.#jobs.push(job);
  }

  #mayStart(job: Expected): boolean {
    const { concurrency = Infinity, keyConcurrency = 1, rate, keyRate } = this.#limits;
    const sharesKey = ({ key }: Expected | Held): boolean => key !== null && key === job.key;
    if (this.#starts.length === rate?.limit || this.#starts.filter(sharesKey).length === keyRate?.limit) return false;
    if (job.state !== 'waiting') return job.state === 'running' && job.isLost === true;
    if (job.isDelayed || job.children.some(({ endedAs }) => endedAs === undefined)) return false;
    if (this.#in('running').length >= concurrency) return false;
    if (job.key === null || job.held !== undefined) return true;
    const open = this.#jobs.filter(isOpen).filter(sharesKey);
    const unstarted = open.filter(({ held }) => held === undefined);
    return unstarted[0] === job && open.length - unstarted.length < keyConcurrency;
  }

  /** Claims jobs one by one, asserting that the engine starts exactly the jobs that the model allows. */
  async #claim(): Promise<void> {
    const b = this.#b;
    while (this.#jobs.some((job) => this.#mayStart(job))) {
      const held = (await b.take(1, { limits: this.#limits }))[0]!;
      const job = this.#jobs.find(({ id }) => id === held.id);
      holds(job !== undefined && this.#mayStart(job), 'only a job that may start to be claimed', held.id);
      fits(`the job ${job.id}`, held, { wasLost: job.state === 'running', attempts: job.attempts + 1 });
      same(`the mark of ${job.id}`, held.cancelled, job.mark);
      const scope = b.engine.caps.keyTokens === true && job.key !== null ? 'key' : 'id';
      const earlier = this.#starts.filter((start) => start[scope] === job[scope]);
      holds(
        earlier.every(({ token }) => token < held.token),
        `a token above all earlier ones of its ${scope}`,
        held.token,
      );
      const outcomes = job.children.length === 0 ? [] : await b.other.childOutcomes(b.queue, job.id, 0);
      same(
        `the children of ${job.id}`,
        outcomes.map(({ state }) => state),
        job.children.map(({ endedAs }) => endedAs),
      );
      if (job.held) same('a late result of the former worker', await b.settle(job.held, { type: 'done' }), false);
      Object.assign(job, { state: 'running', attempts: held.attempts, held, isLost: false });
      this.#starts.push(held);
    }
    await b.none(this.#limits);
  }

  /** Settles a random running job. A renewal of 1 ms simulates a handler that blocks past its lease. */
  async #settle(): Promise<void> {
    const job = this.#pick(this.#in('running'));
    if (job === undefined) return;
    const type = this.#pick(['done', 'done', 'dead', 'retry', 'renew'] as const)!;
    const settlement = { type, ttlMs: 1, delayMs: this.#pick([0, 0, HOUR])! };
    same(`${type} of ${job.id}`, await this.#b.settle(job.held!, settlement), true);
    const end = type === 'done' && job.mark === 'dead' ? type : (job.mark ?? type);
    if (type === 'renew') job.isLost = true;
    else if (end === 'retry') Object.assign(job, { state: 'waiting', isDelayed: settlement.delayMs > 0 });
    else this.#end(job, end as ChildOutcome['state']);
  }

  #end(job: Expected, end: ChildOutcome['state']): void {
    if (isOpen(job)) job.endedAs = end;
    job.mark = undefined;
    if (end === 'removed') this.#jobs = this.#jobs.filter((other) => other !== job);
    else job.state = end;
  }

  async #cancel(): Promise<void> {
    const { engine, queue } = this.#b;
    const job = this.#pick(this.#pick([this.#jobs, this.#in('running')])!);
    const mode = this.#pick(['dead', 'removed'] as const)!;
    if (engine.cancel === undefined || job === undefined) return;
    const isMarked = job.state === 'running' && (mode === 'dead' || job.key !== null);
    const ends = mode === 'removed' || isOpen(job);
    same(`cancelling ${job.id}`, await engine.cancel(queue, [job.id], mode), [isMarked ? 'marked' : ends]);
    if (isMarked) job.mark = job.mark === 'removed' ? job.mark : mode;
    else if (ends) this.#end(job, mode);
  }

  async #remove(): Promise<void> {
    const job = this.#pick(this.#jobs);
    if (job === undefined) return;
    same(`removing ${job.id}`, await this.#b.engine.remove(this.#b.queue, [job.id]), [true]);
    this.#end(job, 'removed');
  }

  async #retry(): Promise<void> {
    const job = this.#pick(this.#in('dead'));
    if (job === undefined) return;
    same(`retrying ${job.id}`, await this.#b.engine.retry(this.#b.queue, [job.id]), [true]);
    const { roundTrips = false } = this.#b.engine.caps;
    job.isDelayed &&= roundTrips && job.attempts === 0;
    Object.assign(job, { state: 'waiting', attempts: 0, held: undefined });
    this.#moveLast(job);
    if (!roundTrips) return;
    const parentOf = (child: Expected) => this.#jobs.find(({ children }) => children.includes(child));
    const mayWait = ({ state, key, held }: Expected) => state === 'waiting' && (key === null || held === undefined);
    const parent = parentOf(job);
    if (parent !== undefined && (parent.state === 'dead' || mayWait(parent))) {
      job.endedAs = undefined;
      parent.isDelayed = false;
    }
    for (let above = parent; above !== undefined; above = parentOf(above))
      if (mayWait(above) && above.key === job.key) this.#moveLast(above);
  }

  #moveLast(job: Expected): void {
    this.#jobs = [...this.#jobs.filter((other) => other !== job), job];
  }

  async #runNow(): Promise<void> {
    const { engine, queue } = this.#b;
    const job = this.#pick(this.#in('waiting').filter(({ isDelayed }) => isDelayed));
    if (engine.runNow === undefined || job === undefined) return;
    same(`running ${job.id} now`, await engine.runNow(queue, [job.id]), [true]);
    job.isDelayed = false;
  }

  async #compare(): Promise<void> {
    const counts = await this.#b.other.counts(this.#b.queue);
    for (const state of ['waiting', 'running', 'done', 'dead'] as const) {
      const ids = idsOf(this.#in(state)).sort();
      same(`the ${state} jobs`, idsOf((await this.#b.pages(state, 7)).flat()).sort(), ids);
      same(`the count of ${state} jobs`, counts[state], ids.length);
    }
  }
}
