/**
 * Model-based cases: compares an engine with a model of a queue over random calls. Delays and leases expire either at
 * once or never.
 */
import { seededRandom } from '../../../core/random.ts';
import type { CancelMode, ChildOutcome, JobLimits, JobState, NewJob } from '../../../services/jobs/engine.ts';
import { assert, assertEqual, type ConformanceCase } from './case.ts';
import { assertFields, HOUR, idsOf, type ClaimedTestJob, type JobFixture, type JobTest } from './job-fixture.ts';

const STEPS = 120;
const KEYS = [null, 'a', 'a', 'A', 'a/b'];
const WINDOW_MS = 1000 * HOUR;
const LIMITS: Readonly<Record<string, JobLimits>> = {
  'no limits': {},
  'limits on concurrency': { concurrency: 3, keyConcurrency: 2 },
  rates: { rate: { limit: 25, windowMs: WINDOW_MS }, keyRate: { limit: 5, windowMs: WINDOW_MS } },
};

/** The model's state of a job. */
interface ModelJob {
  readonly id: string;
  readonly key: string | null;
  readonly children: readonly ModelJob[];
  readonly isChild: boolean;
  state: JobState;
  attempts: number;
  isDelayed: boolean;
  /** The job's latest claim, once it has started. */
  claim?: ClaimedTestJob | undefined;
  /** Whether the job's lease has expired. */
  isLeaseExpired?: boolean;
  /** The pending cancellation of a running job. */
  pendingCancel?: CancelMode | undefined;
  /** The outcome that the job's parent sees, once the job has ended. */
  childOutcome?: ChildOutcome['state'] | undefined;
}

const isUnfinished = ({ state }: ModelJob): boolean => state === 'waiting' || state === 'running';

export function modelCases(test: JobTest): ConformanceCase[] {
  return Object.entries(LIMITS).map(([name, limits], seed) =>
    test(`follows the rules over random calls, with ${name}`, (f) => new Model(f, limits, seed).run()),
  );
}

class Model {
  readonly #fixture: JobFixture;
  readonly #limits: JobLimits;
  readonly #random: () => number;
  /** All claimed jobs so far, one entry per attempt. */
  readonly #claimHistory: ClaimedTestJob[] = [];
  /** The jobs in enqueue order, which is also their order within a key. */
  #jobs: ModelJob[] = [];
  #nextId = 0;

  constructor(fixture: JobFixture, limits: JobLimits, seed: number) {
    this.#fixture = fixture;
    this.#limits = limits;
    this.#random = seededRandom(seed);
  }

  async run(): Promise<void> {
    const commonSteps = [() => this.#add(), () => this.#claim(), () => this.#settle(), () => this.#settle()];
    const rareSteps = [
      () => this.#upsert(),
      () => this.#cancel(),
      () => this.#remove(),
      () => this.#retry(),
      () => this.#runNow(),
    ];
    const steps = [...commonSteps, ...commonSteps, ...rareSteps];
    for (let step = 1; step <= STEPS; step++) {
      await this.#pick(steps)!();
      if (step % 30 === 0) await this.#assertMatchesEngine();
    }
  }

  #pick<Item>(items: readonly Item[]): Item | undefined {
    return items[Math.floor(this.#random() * items.length)];
  }

  #jobsWithState(state: JobState): ModelJob[] {
    return this.#jobs.filter((job) => job.state === state);
  }

  #createModelJob(children: readonly ModelJob[] = [], isChild = false): ModelJob {
    const isDelayed = children.length === 0 && this.#random() < 0.1;
    return {
      id: `j${this.#nextId++}`,
      key: this.#pick(KEYS) ?? null,
      children,
      isChild,
      state: 'waiting',
      attempts: 0,
      isDelayed,
    };
  }

  #toNewJob({ id, key, children, isDelayed }: ModelJob): NewJob {
    const jobs = children.map((child) => this.#toNewJob(child));
    const childGroup = jobs.length === 0 ? null : { group: this.#fixture.queue + id, jobs };
    return this.#fixture.jobs({
      id,
      key,
      priority: this.#pick([0, 0, 5, -1000])!,
      delayMs: isDelayed ? HOUR : 0,
      children: childGroup,
    })[0]!;
  }

  async #add(): Promise<void> {
    const job = this.#createModelJob(
      Array.from({ length: this.#pick([0, 0, 2])! }, () => this.#createModelJob([], true)),
    );
    assertEqual(`adding ${job.id}`, await this.#fixture.add(this.#toNewJob(job)), [true]);
    this.#jobs.push(...job.children, job);
  }

  async #upsert(): Promise<void> {
    const { engine, queue } = this.#fixture;
    const job = this.#createModelJob();
    if (engine.upsert === undefined || job.key === null) return;
    const last = this.#jobsWithState('waiting')
      .filter(({ key, claim: lastClaim }) => key === job.key && lastClaim === undefined)
      .at(-1);
    // An engine with the capability `roundTrips` never replaces a job that has run before.
    const hasRunBefore = engine.caps.roundTrips === true && this.#claimHistory.some(({ id }) => id === last?.id);
    const target = last?.isChild === false && last.children.length === 0 && !hasRunBefore ? last : job;
    assertEqual(`upserting ${job.id}`, await engine.upsert(queue, [{ ...this.#toNewJob(job), ifWaiting: 'replace' }]), [
      target.id,
    ]);
    target.isDelayed = job.isDelayed;
    if (target === job) this.#jobs.push(job);
  }

  #mayStart(job: ModelJob): boolean {
    const { concurrency = Infinity, keyConcurrency = 1, rate, keyRate } = this.#limits;
    const sharesKey = ({ key }: ModelJob | ClaimedTestJob): boolean => key !== null && key === job.key;
    if (this.#claimHistory.length === rate?.limit || this.#claimHistory.filter(sharesKey).length === keyRate?.limit)
      return false;
    if (job.state !== 'waiting') return job.state === 'running' && job.isLeaseExpired === true;
    if (job.isDelayed || job.children.some(({ childOutcome }) => childOutcome === undefined)) return false;
    if (this.#jobsWithState('running').length >= concurrency) return false;
    if (job.key === null || job.claim !== undefined) return true;
    const unfinished = this.#jobs.filter(isUnfinished).filter(sharesKey);
    const unstarted = unfinished.filter(({ claim: lastClaim }) => lastClaim === undefined);
    return unstarted[0] === job && unfinished.length - unstarted.length < keyConcurrency;
  }

  /** Claims jobs one by one, asserting that the engine starts exactly the jobs that the model allows. */
  async #claim(): Promise<void> {
    const f = this.#fixture;
    while (this.#jobs.some((job) => this.#mayStart(job))) {
      const claimed = (await f.take(1, { limits: this.#limits }))[0]!;
      const job = this.#jobs.find(({ id }) => id === claimed.id);
      assert(job !== undefined && this.#mayStart(job), 'only a job that may start to be claimed', claimed.id);
      assertFields(`the job ${job.id}`, claimed, { wasLost: job.state === 'running', attempts: job.attempts + 1 });
      assertEqual(`the pending cancellation of ${job.id}`, claimed.cancelled, job.pendingCancel);
      const scope = f.engine.caps.keyTokens === true && job.key !== null ? 'key' : 'id';
      const earlier = this.#claimHistory.filter((start) => start[scope] === job[scope]);
      assert(
        earlier.every(({ token }) => token < claimed.token),
        `a token above all earlier ones of its ${scope}`,
        claimed.token,
      );
      const outcomes = job.children.length === 0 ? [] : await f.other.childOutcomes(f.queue, job.id, 0);
      assertEqual(
        `the children of ${job.id}`,
        outcomes.map(({ state }) => state),
        job.children.map(({ childOutcome }) => childOutcome),
      );
      if (job.claim)
        assertEqual('a late result of the former worker', await f.settle(job.claim, { type: 'done' }), false);
      Object.assign(job, { state: 'running', attempts: claimed.attempts, claim: claimed, isLeaseExpired: false });
      this.#claimHistory.push(claimed);
    }
    await f.assertNone(this.#limits);
  }

  /** Settles a random running job. A renewal of 1 ms simulates a handler that blocks past its lease. */
  async #settle(): Promise<void> {
    const job = this.#pick(this.#jobsWithState('running'));
    if (job === undefined) return;
    const type = this.#pick(['done', 'done', 'dead', 'retry', 'renew'] as const)!;
    const settlement = { type, ttlMs: 1, delayMs: this.#pick([0, 0, HOUR])! };
    assertEqual(`settling ${job.id} as ${type}`, await this.#fixture.settle(job.claim!, settlement), true);
    // A pending cancellation overrides the worker's result, except that success wins over a cancellation to `dead`.
    const end = type === 'done' && job.pendingCancel === 'dead' ? type : (job.pendingCancel ?? type);
    if (type === 'renew') job.isLeaseExpired = true;
    else if (end === 'retry') Object.assign(job, { state: 'waiting', isDelayed: settlement.delayMs > 0 });
    else this.#end(job, end as ChildOutcome['state']);
  }

  #end(job: ModelJob, end: ChildOutcome['state']): void {
    if (isUnfinished(job)) job.childOutcome = end;
    job.pendingCancel = undefined;
    if (end === 'removed') this.#jobs = this.#jobs.filter((other) => other !== job);
    else job.state = end;
  }

  async #cancel(): Promise<void> {
    const { engine, queue } = this.#fixture;
    const job = this.#pick(this.#pick([this.#jobs, this.#jobsWithState('running')])!);
    const mode = this.#pick(['dead', 'removed'] as const)!;
    if (engine.cancel === undefined || job === undefined) return;
    const isMarked = job.state === 'running' && (mode === 'dead' || job.key !== null);
    const endsNow = mode === 'removed' || isUnfinished(job);
    assertEqual(`cancelling ${job.id}`, await engine.cancel(queue, [job.id], mode), [isMarked ? 'marked' : endsNow]);
    if (isMarked) job.pendingCancel = job.pendingCancel === 'removed' ? job.pendingCancel : mode;
    else if (endsNow) this.#end(job, mode);
  }

  async #remove(): Promise<void> {
    const job = this.#pick(this.#jobs);
    if (job === undefined) return;
    assertEqual(`removing ${job.id}`, await this.#fixture.engine.remove(this.#fixture.queue, [job.id]), [true]);
    this.#end(job, 'removed');
  }

  /**
   * Retries a random dead job. An engine with the capability `roundTrips` also keeps the delay of a job that never ran,
   * and makes its parent wait for it again.
   */
  async #retry(): Promise<void> {
    const job = this.#pick(this.#jobsWithState('dead'));
    if (job === undefined) return;
    assertEqual(`retrying ${job.id}`, await this.#fixture.engine.retry(this.#fixture.queue, [job.id]), [true]);
    const { roundTrips = false } = this.#fixture.engine.caps;
    job.isDelayed &&= roundTrips && job.attempts === 0;
    Object.assign(job, { state: 'waiting', attempts: 0, claim: undefined });
    this.#moveLast(job);
    if (!roundTrips) return;
    const parentOf = (child: ModelJob) => this.#jobs.find(({ children }) => children.includes(child));
    const mayWait = ({ state, key, claim: lastClaim }: ModelJob) =>
      state === 'waiting' && (key === null || lastClaim === undefined);
    const parent = parentOf(job);
    if (parent !== undefined && (parent.state === 'dead' || mayWait(parent))) {
      job.childOutcome = undefined;
      parent.isDelayed = false;
    }
    for (let ancestor = parent; ancestor !== undefined; ancestor = parentOf(ancestor))
      if (mayWait(ancestor) && ancestor.key === job.key) this.#moveLast(ancestor);
  }

  #moveLast(job: ModelJob): void {
    this.#jobs = [...this.#jobs.filter((other) => other !== job), job];
  }

  async #runNow(): Promise<void> {
    const { engine, queue } = this.#fixture;
    const job = this.#pick(this.#jobsWithState('waiting').filter(({ isDelayed }) => isDelayed));
    if (engine.runNow === undefined || job === undefined) return;
    assertEqual(`running ${job.id} now`, await engine.runNow(queue, [job.id]), [true]);
    job.isDelayed = false;
  }

  async #assertMatchesEngine(): Promise<void> {
    const counts = await this.#fixture.other.counts(this.#fixture.queue);
    for (const state of ['waiting', 'running', 'done', 'dead'] as const) {
      const ids = idsOf(this.#jobsWithState(state)).sort();
      assertEqual(`the ${state} jobs`, idsOf((await this.#fixture.pages(state, 7)).flat()).sort(), ids);
      assertEqual(`the count of ${state} jobs`, counts[state], ids.length);
    }
  }
}
