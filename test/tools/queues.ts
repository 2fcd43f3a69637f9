import { onTestFinished } from 'vitest';
import { Jobs, type Queue } from '../../src/entries/jobs.js';
import { VirtualClock } from '../../src/entries/testing.js';
import { ModelEngine } from '../services/jobs/model-engine.js';

/** Lets long chains of promises come to rest, before the time passes and after. */
export class PatientClock extends VirtualClock {
  override async run(ms: number): Promise<void> {
    await new Promise(setImmediate);
    await super.run(ms);
    await new Promise(setImmediate);
  }
}

/** Queues in virtual time, on an engine whose counts can be held up. */
export class Queues {
  readonly clock = new PatientClock(0, 1_800_000_000_000);
  readonly engine = new ModelEngine(this.clock);
  readonly jobs = new Jobs(this.engine, { clock: this.clock, onError: () => {} });
  /** Awaited before `queues` and `get` of the engine answer. */
  before = async (): Promise<unknown> => undefined;
  /** How often the engine was asked for its queues. */
  reads = 0;

  constructor() {
    const [queues, get] = [this.engine.queues.bind(this.engine), this.engine.get.bind(this.engine)];
    this.engine.queues = async () => (this.reads++, await this.before(), queues());
    this.engine.get = async (queue, id) => (await this.before(), get(queue, id));
    onTestFinished(() => this.within(20_000, this.jobs.close()));
  }

  /** Lets so much time pass, and gives the result. */
  async within<Result>(ms: number, promise: Promise<Result>): Promise<Result> {
    promise.catch(() => {});
    await this.clock.run(ms);
    return promise;
  }

  /** Lets jobs with these inputs die, in this order. Their ids are `0`, `1` and so on. */
  async kill(name: string, inputs: readonly unknown[], error = new Error('no such address')): Promise<Queue> {
    const queue = this.jobs.queue(name, { maxAttempts: 1 });
    await this.within(1, queue.addMany(inputs.map((input, at) => ({ input, id: String(at) }))));
    const worker = queue.work(() => Promise.reject(error), { concurrency: inputs.length });
    await this.clock.run(10);
    await this.within(10, worker.close());
    return queue;
  }
}
