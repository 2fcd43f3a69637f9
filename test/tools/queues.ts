import { onTestFinished } from 'vitest';
import { sleep } from '../../src/core/waiting/index.ts';
import { Jobs, type Queue } from '../../src/entries/jobs.ts';
import { memoryJobs } from '../../src/entries/jobs/embedded.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { drive } from '../services/jobs/drive.ts';
import { ModelEngine } from '../services/jobs/model-engine.ts';

/** A virtual clock that lets pending promise chains settle before and after it advances. */
export class FlushingClock extends VirtualClock {
  override async run(ms: number): Promise<void> {
    await new Promise(setImmediate);
    await super.run(ms);
    await new Promise(setImmediate);
  }
}

/** Job queues in virtual time, on an engine whose reads can be delayed or made to fail. */
export class QueuesFixture {
  readonly clock = new FlushingClock(0, 1_800_000_000_000);
  readonly engine = new ModelEngine(this.clock);
  readonly jobs = new Jobs(this.engine, { clock: this.clock, onError: () => {} });
  /** A hook that is awaited before each call of `engine.queues` and `engine.get`. */
  before = async (): Promise<unknown> => undefined;
  /** The number of `engine.queues` calls. */
  reads = 0;

  constructor() {
    const [queues, get] = [this.engine.queues.bind(this.engine), this.engine.get.bind(this.engine)];
    this.engine.queues = async () => (this.reads++, await this.before(), queues());
    this.engine.get = async (queue, id) => (await this.before(), get(queue, id));
    onTestFinished(() => this.within(20_000, this.jobs.close()));
  }

  /** Advances the clock by `ms` and returns the result of `promise`. */
  async within<Result>(ms: number, promise: Promise<Result>): Promise<Result> {
    promise.catch(() => {});
    await this.clock.run(ms);
    return promise;
  }

  /** Creates a dead job for each input, in order, with the ids `0`, `1` and so on. */
  async addDeadJobs(name: string, inputs: readonly unknown[], error = new Error('no such address')): Promise<Queue> {
    const queue = this.jobs.queue(name, { maxAttempts: 1 });
    await this.within(1, queue.addMany(inputs.map((input, at) => ({ input, id: String(at) }))));
    const worker = queue.work(() => Promise.reject(error), { concurrency: inputs.length });
    await this.clock.run(10);
    await this.within(10, worker.close());
    return queue;
  }
}

/**
 * Creates queues that have been stalled for 90 s. `mail` has no worker, and no process runs the schedules of `reports`.
 * In `hooks`, the job `failing` blocks its key, `slow` is running, and `quick` is done.
 */
export async function stalledQueues() {
  const clock = new FlushingClock(0, 1_800_000_000_000);
  const jobs = memoryJobs({ clock, onError() {}, log() {} });
  onTestFinished(() => drive(clock, jobs.close(), 5000));
  await jobs.queue('mail').addMany([...'abc'].map((id) => ({ id, input: 'private' })));
  for (const [name, everyMs] of Object.entries({ a: 20_000, b: 10_000, c: 3_600_000 }))
    await (await jobs.queue('reports').schedule(name, { everyMs })).close();
  const hooks = jobs.queue('hooks', { backoffMs: 600_000 });
  await hooks.addMany(['failing', 'second', 'third'].map((id) => ({ id, input: 1, key: 'ann' })));
  await hooks.addMany(['slow', 'quick'].map((id) => ({ id, input: 1 })));
  hooks.work(
    async (job) => {
      if (job.id === 'failing') throw new Error('status 500');
      job.progress({ page: 7 });
      if (job.id === 'slow') await sleep(clock, 3_000_000, job.signal);
    },
    { concurrency: 3, ttlMs: 600_000 },
  );
  for (let step = 0; step < 9; step++) await clock.run(10_000);
  return { clock, jobs, hooks };
}
