import { QuorateError } from '../../../src/entries/core.ts';
import { Jobs, type FailedJob, type JobEngine, type JobsOptions } from '../../../src/entries/jobs.ts';
import { EngineWorld } from '../../support/engine-world.ts';
import { nextTurn } from '../../support/next-turn.ts';
import { ModelEngine } from './model-engine.ts';

export const never = (): Promise<never> => new Promise(() => {});
export const unavailable = (outcome: 'failed' | 'unknown' = 'unknown') =>
  new QuorateError('unavailable', 'no route', { outcome });
export const range = (length: number): number[] => Array.from({ length }, (_, at) => at);

/** A model engine on a virtual clock, shared by simulated processes. */
export class World extends EngineWorld<JobEngine, FailedJob> {
  readonly model = new ModelEngine(this.clock);
  readonly engine: JobEngine = this.model;
  protected readonly stepMs = 100;

  /** Opens `Jobs` for a new process. `overrides` replaces engine members, and may be mutated later. */
  open(overrides: Partial<JobEngine> = {}, options: JobsOptions = {}): Jobs {
    return this.openProcess(overrides, (engine, common) => new Jobs(engine, { ...common, ...options }));
  }

  /** Advances the clock by `ms`. With 0, only runs work that is already pending. */
  async run(ms = 0, stepMs = Math.max(10, ms / 50)): Promise<void> {
    const until = this.clock.now() + ms;
    for (await nextTurn(); this.clock.now() < until; await nextTurn())
      await this.clock.run(Math.min(stepMs, until - this.clock.now()));
  }
}
