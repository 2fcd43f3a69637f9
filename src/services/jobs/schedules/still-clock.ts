import { doubled } from '../../../base/waiting/index.js';

/** Keeps a loop from spinning while the engine's clock stands still just before a slot. */
export class StillClockGuard {
  #last: number | undefined;
  #repeats = 0;

  /** Notes the engine's time, and returns the shortest wait. That doubles while the time repeats, up to a second. */
  minWaitMs(now: number): number {
    this.#repeats = now === this.#last ? this.#repeats + 1 : 0;
    this.#last = now;
    return doubled(1, this.#repeats, 1000);
  }

  reset(): void {
    this.#last = undefined;
  }
}
