import type { Action, TimedAction } from './actions.ts';
import { Cluster } from './cluster.ts';

/** A power of two, so that time steps add without rounding error and a run replays exactly. */
export const STEP_MS = 1 / 8;

/** The inputs that fully determine a run. */
export interface Recording {
  readonly seed: number;
  /** The number of initial members. */
  readonly size: number;
  readonly actions: readonly TimedAction[];
}

/** A longer run would take too long to replay when the user rewinds. */
export const MAX_RUN_MS = 60_000;

/** How long before the first action a recorded run begins. */
const LEAD_MS = 40;

/** A rewindable simulation. Rewinding replays the run deterministically from the start. */
export class Run implements Recording {
  readonly seed: number;
  readonly size: number;
  cluster: Cluster;
  /** The furthest time reached so far. */
  end = 0;
  #actions: TimedAction[];
  /** The number of actions already applied. */
  #done = 0;

  constructor({ seed, size, actions }: Recording) {
    this.seed = seed;
    this.size = size;
    this.#actions = [...actions];
    this.cluster = new Cluster(seed, size);
  }

  /** Loads a recording, positioned shortly before its first action. */
  static upTo(recording: Recording & { readonly end: number }): Run {
    const run = new Run(recording);
    run.goTo((recording.actions[0]?.at ?? 0) - LEAD_MS);
    run.end = recording.end;
    return run;
  }

  get actions(): readonly TimedAction[] {
    return this.#actions;
  }

  get now(): number {
    return this.cluster.now;
  }

  /** Seeks forward or backward to a time. */
  goTo(ms: number): void {
    const to = Math.min(MAX_RUN_MS, Math.max(0, Math.floor(ms / STEP_MS) * STEP_MS));
    if (to < this.now) {
      this.cluster = new Cluster(this.seed, this.size);
      this.#done = 0;
    }
    for (; (this.#actions[this.#done]?.at ?? Infinity) <= to; this.#done++) {
      const { at, action } = this.#actions[this.#done]!;
      this.cluster.simulation.run(at - this.now);
      this.cluster.act(action);
    }
    this.cluster.simulation.run(to - this.now);
    this.end = Math.max(this.end, to);
  }

  /** Applies an action now, and discards any recorded actions that follow it. */
  act(action: Action): void {
    this.#actions.splice(this.#done, Infinity, { at: this.now, action });
    this.#done++;
    this.end = this.now;
    this.cluster.act(action);
  }
}
