import { onTestFinished } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { Jobs, type FailedJob, type JobEngine, type JobsOptions } from '../../../src/entries/jobs.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { drive } from './drive.ts';
import { ModelEngine, overlay } from './model-engine.ts';

export const never = (): Promise<never> => new Promise(() => {});
export const unavailable = (outcome: 'failed' | 'unknown' = 'unknown') =>
  new QuorateError('unavailable', 'no route', { outcome });
export const range = (length: number): number[] => Array.from({ length }, (_, at) => at);

/** A model engine on a virtual clock, shared by simulated processes. */
export class World {
  readonly clock = new VirtualClock(0, 1.8e12);
  readonly model = new ModelEngine(this.clock);
  readonly engine: JobEngine = this.model;
  /** The errors that all processes have passed to `onError`. */
  readonly reports: (Partial<FailedJob> & { code?: string; message: string })[] = [];

  /** Opens `Jobs` for a new process. `overrides` replaces engine members, and may be mutated later. */
  open(overrides: Partial<JobEngine> = {}, options: JobsOptions = {}): Jobs {
    const onError = (error: unknown, job?: FailedJob) => {
      const { code, message } = Object(error) as QuorateError;
      this.reports.push({ code, message, ...job });
    };
    const engine = overlay(overlay(this.engine, { close: async () => {} }), overrides);
    const jobs = new Jobs(engine, { clock: this.clock, onError, ...options });
    onTestFinished(() => this.end(jobs.close(), 5000));
    return jobs;
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return sleepInBackground(this.clock, ms, signal);
  }

  /** Advances the clock by `ms`. With 0, only runs work that is already pending. */
  async run(ms = 0, stepMs = Math.max(10, ms / 50)): Promise<void> {
    const until = this.clock.now() + ms;
    for (await this.#nextTurn(); this.clock.now() < until; await this.#nextTurn())
      await this.clock.run(Math.min(stepMs, until - this.clock.now()));
  }

  /** Advances the clock until `work` settles. */
  end<Value>(work: Promise<Value>, stepMs = 100): Promise<Value> {
    return drive(this.clock, work, stepMs);
  }

  #nextTurn(): Promise<void> {
    return new Promise((resolve) => setImmediate(resolve));
  }
}
