import { exponentialMs } from '../../../core/waiting/index.ts';

/** Keeps a polling loop from spinning while the engine's clock is stalled just before a schedule is due. */
export class StalledClockGuard {
  #lastTime: number | undefined;
  #repeats = 0;

  /**
   * Records the engine's time, and returns the minimum wait. The wait doubles while the time stays the same, up to a
   * second.
   */
  minWaitMs(now: number): number {
    this.#repeats = now === this.#lastTime ? this.#repeats + 1 : 0;
    this.#lastTime = now;
    return exponentialMs(1, this.#repeats, 1000);
  }

  reset(): void {
    this.#lastTime = undefined;
  }
}
