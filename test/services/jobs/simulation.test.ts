import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { Jobs, type Job, type JobEngine, type JobState, type QueueOptions } from '../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { budget, seedsFor } from '../../support/budget.ts';
import { overlay } from '../../support/engine-world.ts';
import { drive } from './drive.ts';
import { FaultyLink, freezableClock, type ProcessClock } from './faults.ts';
import { ModelEngine } from './model-engine.ts';
import { never, range } from './world.ts';

const [TTL_MS, SLOT_MS, FAULT_PHASE_MS] = [900, 1000, budget(8000, 15_000)];
/** After a freeze, a worker tries to renew its leases for this long before it aborts its handlers. */
const GRACE_MS = 500;
const EPOCH = 1.8e12;
const RATE = { limit: 5, windowMs: 250 };
const RULES = {
  maxAttempts: 4,
  backoffMs: 50,
  timeoutMs: 2500,
  limits: { concurrency: 4, rate: RATE },
} satisfies QueueOptions;

const slotOf = ({ meta }: { meta: string }) => (JSON.parse(meta) as { slot: number }).slot;

interface Process {
  readonly clock: ProcessClock;
  readonly link: FaultyLink;
  readonly jobs: Jobs;
}

/** One invocation of a handler. */
interface HandlerCall {
  readonly job: Job<number>;
  readonly process: Process;
  readonly at: number;
  /** Whether the handler still owned its job when it returned; unset while it runs. */
  wasOwner?: boolean;
}

/** Simulates two producers and three workers, each in a separate process, under random faults. */
class Simulation {
  readonly clock = new VirtualClock(0, EPOCH);
  readonly server: JobEngine;
  readonly starts: HandlerCall[] = [];
  readonly acknowledged = new Set<string>();
  /** The tokens that callers got as results. */
  readonly results = new Map<string, unknown>();
  /**
   * Every added slot, including duplicates. Deduplication by id would hide a duplicate only while the first job is
   * retained.
   */
  readonly slots: number[] = [];
  readonly violations: string[] = [];
  readonly reported = new Set<unknown>();
  readonly #random: () => number;
  readonly #producers: Process[];
  readonly #workers: Process[];
  readonly #calls: Promise<unknown>[] = [];

  constructor(open: (clock: VirtualClock) => JobEngine, seed: number) {
    const engine = open(this.clock);
    const changeSchedule: JobEngine['changeSchedule'] = async (queue, change) => {
      const isChanged = await engine.changeSchedule(queue, change);
      if (isChanged) this.slots.push(...change.jobs.map(slotOf));
      return isChanged;
    };
    this.server = overlay(engine, { changeSchedule });
    this.#random = seededRandom(seed);
    this.#producers = range(2).map(() => this.#startProcess());
    this.#workers = range(3).map(() => this.#startWorker());
  }

  async run(): Promise<void> {
    for (let n = 0; this.clock.now() < FAULT_PHASE_MS; n++) {
      this.#add(n);
      if (this.#random() < 0.12) this.#injectFault();
      await this.clock.run(this.#random() < 0.5 ? 0 : this.#randomInt(400));
    }
    const all = [...this.#producers, ...this.#workers];
    for (const { link } of all) link.chance = 0;
    await drive(this.clock, Promise.all(this.#calls), 500);
    await this.clock.run(12_000); // lets hung requests time out
    const isBusy = async () => (({ waiting, running }) => waiting + running > 0)(await this.server.counts('q'));
    while ((await isBusy()) && this.clock.now() < 120_000) await this.clock.run(1000);
    await drive(this.clock, Promise.all(all.map(({ jobs }) => jobs.close())), 500);
  }

  async stored(queue: string, ...states: JobState[]) {
    const pages = states.map((state) => this.server.list(queue, { state, after: null, limit: 1000 }));
    return (await Promise.all(pages)).flatMap(({ jobs }) => jobs);
  }

  #randomInt(limit: number): number {
    return Math.floor(this.#random() * limit);
  }

  #startProcess(): Process {
    const [clock, random] = [freezableClock(this.clock), this.#random];
    const link = new FaultyLink(this.server, this.clock, clock, random);
    const onError = (error: unknown) => this.reported.add((error as { code?: string }).code);
    return { clock, link, jobs: new Jobs(link.engine, { clock, random, onError, pollMs: 1000, timeoutMs: 12_000 }) };
  }

  #startWorker(): Process {
    const process = this.#startProcess();
    const options = { concurrency: 2, ttlMs: TTL_MS, drainMs: 200 };
    process.jobs.queue<number>('q', RULES).work((job) => this.#handle(job, process), options);
    const ticks = process.jobs.queue('ticks');
    const definition = { everyMs: SLOT_MS, missed: 'all', overlap: 'allow' } as const;
    ticks.schedule('tick', definition).catch(() => {}); // the other workers keep the schedule running
    return process;
  }

  /** Each key belongs to one producer, which does not await its calls. */
  #add(n: number): void {
    const lane = this.#randomInt(8);
    const queue = this.#producers[lane % 2]!.jobs.queue('q', RULES);
    const children = this.#random() < 0.05 ? [queue.child(n), queue.child(n)] : [];
    const delayMs = children.length === 0 && this.#random() < 0.1 ? 300 : 0;
    const added = queue.add(n, {
      key: lane < 6 ? `k${lane}` : undefined,
      priority: this.#randomInt(3),
      delayMs,
      children,
    });
    const call = added.then(async ({ id }) => {
      this.acknowledged.add(id);
      if (n % 10 === 0) this.results.set(id, await queue.result(id, { timeoutMs: 120_000 }));
    });
    this.#calls.push(
      call.catch(
        (error: { code: string }) => /^(timeout|job-failed)$/.test(error.code) || this.violations.push(error.code),
      ),
    );
  }

  #injectFault(): void {
    const [at, kind] = [this.#randomInt(3), this.#randomInt(5)];
    const worker = this.#workers[at]!;
    const cut = ({ link }: Process) => (link.cutUntil = this.clock.now() + this.#randomInt(2000));
    if (kind === 0) worker.clock.freeze(this.#randomInt(2500));
    else if (kind === 1) cut(worker);
    else if (kind === 2) [...this.#producers, ...this.#workers].forEach(cut);
    else {
      if (kind === 3) worker.clock.freeze(Infinity);
      else void worker.jobs.close();
      this.#workers[at] = this.#startWorker();
    }
  }

  async #handle(job: Job<number>, process: Process): Promise<number> {
    const owners = this.starts.filter(
      ({ job, process, wasOwner }) =>
        wasOwner === undefined && !job.signal.aborted && !process.clock.isFrozen(GRACE_MS),
    );
    if (owners.length >= RULES.limits.concurrency) this.violations.push(`${job.id} starts beyond the limit`);
    if (owners.some((other) => other.job.id === job.id || (job.key !== null && other.job.key === job.key)))
      this.violations.push(`${job.id} starts beside another job of its key`);
    const start: HandlerCall = { job, process, at: this.clock.now() };
    this.starts.push(start);
    const roll = this.#random();
    try {
      job.progress(job.token);
      if (roll < 0.06) await (job.key === null ? never() : sleepInBackground(process.clock, 5000));
      await job.children();
      await sleepInBackground(process.clock, this.#randomInt(roll < 0.1 ? 2000 : 100));
      if (roll > 0.8) await job.checkpoint(job.token);
      if (roll > 0.85) throw new Error('bad luck');
      return job.token;
    } finally {
      start.wasOwner = !job.signal.aborted;
    }
  }
}

async function check(simulation: Simulation): Promise<void> {
  const { starts, acknowledged } = simulation;
  expect(simulation.violations).toEqual([]);
  expect(await simulation.stored('q', 'waiting', 'running'), 'stranded jobs').toEqual([]);
  const finished = new Map((await simulation.stored('q', 'done', 'dead')).map((job) => [job.id, job]));
  expect(
    [...acknowledged].filter((id) => !finished.has(id)),
    'lost jobs',
  ).toEqual([]);
  for (const { id, state, outcome } of finished.values()) {
    const jobStarts = starts.filter(({ job }) => job.id === id);
    const tokens = jobStarts.map(({ job }) => job.token);
    expect(tokens, `the tokens of ${id}`).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    expect(jobStarts.filter(({ job }) => job.attempt > RULES.maxAttempts)).toEqual([]);
    const { result, error } = JSON.parse(outcome!) as { result?: number; error?: object };
    if (state === 'dead') expect(error).toBeDefined();
    else expect([result, jobStarts.at(-1)!.wasOwner], `the result of ${id}`).toEqual([tokens.at(-1), true]);
    if (simulation.results.has(id)) expect(simulation.results.get(id)).toBe(result);
  }
  for (const key of range(6).map((lane) => `k${lane}`)) {
    const order = starts.filter(({ job }) => job.key === key && acknowledged.has(job.id)).map(({ job }) => job.input);
    expect(order, `the order of ${key}`).toEqual([...order].sort((a, b) => a - b));
  }
  // A handler starts within the lease of its claim.
  const allowed = (ms: number) => RATE.limit * (1 + (ms + TTL_MS) / RATE.windowMs);
  expect(starts.every((first, from) => starts.slice(from).every(({ at }, more) => more < allowed(at - first.at)))).toBe(
    true,
  );
  const ticks = await simulation.stored('ticks', 'waiting');
  const slots = ticks.map(slotOf).sort((a, b) => a - b);
  expect(slots, 'the slots').toEqual(slots.map((_, at) => slots[0]! + at * SLOT_MS));
  expect(simulation.slots).toEqual(slots);
  expect(slots.at(-1)).toBeGreaterThanOrEqual(EPOCH + FAULT_PHASE_MS);
  expect(
    ticks.filter((job) => job.runAt! < slotOf(job)),
    'early runs',
  ).toEqual([]);
}

const ENGINES = [
  ['the embedded engine', (clock: VirtualClock) => memoryJobs({ clock }).engine],
  ['the model', (clock: VirtualClock) => new ModelEngine(clock)],
] as const;

describe.each(ENGINES.slice(0, budget(1, 2)))('under all faults, on %s', (_, open) => {
  const reported = new Set<unknown>();

  it.each(seedsFor(1, 60))(
    "no job is lost, keys keep their order, and no stale worker's result is kept (seed %i)",
    async (seed) => {
      const simulation = new Simulation(open, seed);
      await simulation.run();
      await check(simulation);
      expect(simulation.acknowledged.size).toBeGreaterThan(FAULT_PHASE_MS / 300);
      for (const code of simulation.reported) reported.add(code);
      await simulation.server.close();
    },
  );

  it('the injected faults caused lost leases, timeouts and outages', () =>
    expect([...reported]).toEqual(expect.arrayContaining(['lease-lost', 'timeout', 'unavailable'])));
});
