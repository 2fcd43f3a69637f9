import type { Cancel, Clock } from '../../../src/entries/core.js';
import type { VirtualClock } from '../../../src/entries/testing.js';

/** A process in a simulated world: it can be paused, cut off from the network, and its clock can be wrong. */
export class SimulatedProcess implements Clock {
  /** Whether nothing that it sends arrives, nor what is sent to it. */
  isCutOff = false;
  readonly #world: VirtualClock;
  /** How fast its clock runs. */
  readonly #speed: number;
  /** What its clock shows beyond the time of the world. */
  #offsetMs = 0;
  /** Since when its clock stands, by the clock of the world. */
  #standsAt: number | null = null;
  /** Starts the timers that wait for a clock that stands. */
  #standing: (() => void)[] = [];
  /** What has happened while it was paused; `null` while it runs. */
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

  /** Lets something happen in this process: now, or when it goes on. */
  receive(event: () => void): void {
    if (this.#missed === null) event();
    else this.#missed.push(event);
  }

  /** Stops everything but its clock. */
  pause(): void {
    this.#missed ??= [];
  }

  /** Goes on with what has happened meanwhile. */
  resume(): void {
    const missed = this.#missed ?? [];
    this.#missed = null;
    for (const event of missed) this.receive(event);
  }

  /** Stops the clock, and nothing else. */
  stopClock(): void {
    this.#standsAt ??= this.#world.now();
  }

  /** Lets the clock go on from where it stood. */
  startClock(): void {
    if (this.#standsAt === null) return;
    this.#offsetMs -= (this.#world.now() - this.#standsAt) * this.#speed;
    this.#standsAt = null;
    for (const wait of this.#standing.splice(0)) wait();
  }

  /** Lets the clock show a later time. */
  jump(ms: number): void {
    this.#offsetMs += ms;
  }
}
