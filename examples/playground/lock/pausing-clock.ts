import type { Cancel, Clock } from 'quorate/core';

/** Simulates a process pause: time keeps passing, but timers that come due fire only on `resume`. */
export class PausingClock implements Clock {
  readonly #clock: Clock;
  /** The timers that came due during the pause; `null` when not paused. */
  #missed: (() => void)[] | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isPaused(): boolean {
    return this.#missed !== null;
  }

  now(): number {
    return this.#clock.now();
  }

  wall(): number {
    return this.#clock.wall();
  }

  after(ms: number, callback: () => void): Cancel {
    let isCancelled = false;
    const fire = (): void => {
      if (isCancelled) return;
      if (this.#missed === null) callback();
      else this.#missed.push(fire);
    };
    const cancel = this.#clock.after(ms, fire);
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  pause(): void {
    this.#missed ??= [];
  }

  resume(): void {
    const missed = this.#missed ?? [];
    this.#missed = null;
    for (const fire of missed) fire();
  }
}
