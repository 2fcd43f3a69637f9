import { soon } from '../../../src/core/waiting/index.ts';
import type { Cancel, Clock } from '../../../src/entries/core.ts';

/** A clock that counts its armed timers. */
export class CountingClock implements Clock {
  readonly #clock: Clock;
  /** Timers that have neither fired nor been cancelled. */
  armed = 0;
  /** Timers that were ever armed. */
  total = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    return this.#clock.now();
  }

  wall(): number {
    return this.#clock.wall();
  }

  soon(callback: () => void): void {
    soon(this.#clock, callback);
  }

  after(ms: number, callback: () => void): Cancel {
    let live = true;
    const end = (): void => {
      if (live) this.armed--;
      live = false;
    };
    this.armed++;
    this.total++;
    const cancel = this.#clock.after(ms, () => {
      end();
      callback();
    });
    return () => {
      end();
      cancel();
    };
  }
}
