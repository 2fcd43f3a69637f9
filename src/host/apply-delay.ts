import type { Cancel, Clock } from '../core/index.js';

/**
 * Lets every other batch of a busy log wait before it is applied. What is committed meanwhile comes as one batch, which takes less processor
 * time than many small ones. To the protocol this is a slow state machine.
 *
 * Nothing waits on a clock without `soon`: its time stands still while programs wait for a follower.
 */
export class ApplyDelay {
  readonly #clock: Clock;
  /** When the last batch came; long ago if that one waited. */
  #lastAt = -Infinity;
  #end: Cancel | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Is told of each batch, and how long it may wait. Returns a promise if it has to. */
  wait(delayMs: number): void | Promise<void> {
    const clock = this.#clock;
    if (!(delayMs > 0) || clock.soon === undefined) return;
    const now = clock.now();
    const isBusy = now - this.#lastAt < delayMs;
    this.#lastAt = isBusy ? -Infinity : now;
    if (!isBusy) return;
    return new Promise((resolve) => {
      const cancel = clock.after(delayMs, () => this.end());
      this.#end = () => (cancel(), resolve());
    });
  }

  /** Lets the batch go that waits, if one does. */
  end(): void {
    this.#end?.();
    this.#end = null;
  }
}
