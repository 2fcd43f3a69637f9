import type { Clock } from '../../../src/entries/core.js';
import { VirtualClock } from '../../../src/entries/testing.js';

/** Simulates a busy event loop: timers fire first, and `soon` callbacks wait until the test runs them. */
export class Platform extends VirtualClock implements Clock {
  readonly #soon: (() => void)[] = [];

  override soon(callback: () => void): void {
    this.#soon.push(callback);
  }

  /** Runs the callbacks queued so far. */
  turn(): void {
    for (const callback of this.#soon.splice(0)) callback();
  }

  /** Runs callbacks until the queue is empty, including callbacks that are queued meanwhile. */
  rest(): void {
    while (this.#soon.length > 0) this.turn();
  }
}
