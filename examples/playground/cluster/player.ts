import type { Action } from './actions.ts';
import type { Run } from './run.ts';

/** The initial speed, in simulated milliseconds per real second. */
export const DEFAULT_SPEED = 40;

/** With reduced motion, simulated time advances in steps of at least this size. */
const REDUCED_MOTION_STEP_MS = 10;

/** Plays a run at a speed that the user selects. */
export class Player {
  run: Run;
  playing = true;
  speed = DEFAULT_SPEED;
  /** The playback time, which may lie between two simulation steps. */
  #time: number;

  constructor(run: Run) {
    this.run = run;
    this.#time = run.now;
  }

  /** Switches to another run, and plays it from its current time. */
  show(run: Run): void {
    this.run = run;
    this.play(true);
  }

  play(playing: boolean): void {
    this.playing = playing;
    this.#time = this.run.now;
  }

  /** Seeks to a time and pauses. */
  goTo(ms: number): void {
    this.run.goTo(ms);
    this.play(false);
  }

  act(action: Action | null): void {
    if (action !== null) this.run.act(action);
  }

  /** Advances playback by `ms` of real time, in discrete steps if motion is reduced. */
  pass(ms: number, reducedMotion: boolean): void {
    if (!this.playing) return;
    this.#time += (ms / 1000) * this.speed;
    const step = reducedMotion ? Math.max(REDUCED_MOTION_STEP_MS, this.speed / 2) : 0;
    if (this.#time - this.run.now >= step) this.run.goTo(this.#time);
  }
}
