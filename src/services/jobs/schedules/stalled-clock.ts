import { exponentialMs } from '../../../base/waiting/index.js';

/** Keeps a polling loop from spinning while the engine's clock is stalled just before a schedule is due. */
export class StalledClockGuard {
  #last: number | undefined;
  #repeats = 0;

  /**
   * Records the engine's time, and returns the minimum wait. The wait doubles while the time stays the same, up to a
   * second.
   */
  minWaitMs(now: number): number {
    this.#repeats = now === this.#last ? this.#repeats + 1 : 0;
    this.#last = now;
    return exponentialMs(1, this.#repeats, 1000);
  }

  reset(): void {
    this.#last = undefined;
  }
}
