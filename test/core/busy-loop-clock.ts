import type { Clock } from '../../src/entries/core.ts';
import { VirtualClock } from '../../src/entries/testing.ts';

/** Simulates a busy event loop: timers fire first, and `soon` callbacks wait until the test runs them. */
export class BusyLoopClock extends VirtualClock implements Clock {
  readonly #soon: (() => void)[] = [];

  override soon(callback: () => void): void {
    this.#soon.push(callback);
  }

  /** Runs the callbacks queued so far. */
  runQueued(): void {
    for (const callback of this.#soon.splice(0)) callback();
  }

  /** Runs callbacks until the queue is empty, including callbacks that are queued meanwhile. */
  drain(): void {
    while (this.#soon.length > 0) this.runQueued();
  }
}
