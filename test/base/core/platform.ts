import type { Clock } from '../../../src/entries/core.js';
import { VirtualClock } from '../../../src/entries/testing.js';

/** A platform that is busy: timers fire first, and what is to be done soon waits for its turn. */
export class Platform extends VirtualClock implements Clock {
  readonly #soon: (() => void)[] = [];

  override soon(callback: () => void): void {
    this.#soon.push(callback);
  }

  /** What was asked for by now. */
  turn(): void {
    for (const callback of this.#soon.splice(0)) callback();
  }

  /** All that was asked for, and what that asks for. */
  rest(): void {
    while (this.#soon.length > 0) this.turn();
  }
}
