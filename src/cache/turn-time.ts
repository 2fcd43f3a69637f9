import type { Clock } from '../core/index.js';
import { soon } from '../waiting/index.js';

/**
 * The time, read once in each turn of the event loop, where the clock says when that is over: to ask the platform takes as long as all the
 * rest of a hit.
 */
export class TurnTime {
  readonly #clock: Clock;
  #now = 0;
  #isKnown = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    return this.#isKnown ? this.#now : this.#read();
  }

  #read(): number {
    this.#now = this.#clock.now();
    // A clock that a test moves by hand cannot say when its turn ends.
    this.#isKnown = 'soon' in this.#clock;
    if (this.#isKnown) soon(this.#clock, () => (this.#isKnown = false));
    return this.#now;
  }
}
