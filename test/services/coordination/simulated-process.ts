import type { Cancel, Clock } from '../../../src/entries/core.js';
import type { VirtualClock } from '../../../src/entries/testing.js';

/** A process in a simulated world: it can be paused, cut off from the network, and its clock can be wrong. */
export class SimulatedProcess implements Clock {
  /** Whether all messages to and from the process are dropped. */
  isCutOff = false;
  readonly #world: VirtualClock;
  /** The clock rate, relative to world time. */
  readonly #speed: number;
  /** The clock's offset from world time. */
  #offsetMs = 0;
  /** The world time at which the clock was stopped; `null` while it runs. */
  #standsAt: number | null = null;
  /** Callbacks that reschedule timers when the clock restarts. */
  #standing: (() => void)[] = [];
  /** Events deferred while the process is paused; `null` while it runs. */
  #missed: (() => void)[] | null = null;

  constructor(world: VirtualClock, speed = 1) {
    this.#world = world;
    this.#speed = speed;
  }

  now(): number {
    return (this.#standsAt ?? this.#world.now()) * this.#speed + this.#offsetMs;
  }

  wall(): number {
    return this.#world.wall();
  }

  after(ms: number, callback: () => void): Cancel {
    const due = this.now() + ms;
    let cancel: Cancel = () => {};
    let isOver = false;
    const wait = (): void => {
      if (this.#standsAt !== null) return void this.#standing.push(wait);
      cancel = this.#world.after(Math.max(due - this.now(), 0) / this.#speed, () => this.receive(look));
    };
    const look = (): void => {
      if (isOver) return;
      if (this.now() < due - 1e-6) return wait();
      isOver = true;
      callback();
    };
    wait();
    return () => {
      isOver = true;
      cancel();
    };
  }

  /** Runs `event` now, or on `resume` if the process is paused. */
  receive(event: () => void): void {
    if (this.#missed === null) event();
    else this.#missed.push(event);
  }

  /** Defers all timers and events. The clock keeps running. */
  pause(): void {
    this.#missed ??= [];
  }

  /** Resumes the process and runs the deferred events. */
  resume(): void {
    const missed = this.#missed ?? [];
    this.#missed = null;
    for (const event of missed) this.receive(event);
  }

  /** Stops the clock without pausing the process. */
  stopClock(): void {
    this.#standsAt ??= this.#world.now();
  }

  /** Restarts the clock from the time at which it stopped. */
  startClock(): void {
    if (this.#standsAt === null) return;
    this.#offsetMs -= (this.#world.now() - this.#standsAt) * this.#speed;
    this.#standsAt = null;
    for (const wait of this.#standing.splice(0)) wait();
  }

  /** Moves the clock forward by `ms`. */
  jump(ms: number): void {
    this.#offsetMs += ms;
  }
}
