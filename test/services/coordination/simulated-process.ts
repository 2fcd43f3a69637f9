import type { Cancel, Clock } from '../../../src/entries/core.ts';
import type { VirtualClock } from '../../../src/entries/testing.ts';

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
  #stoppedAt: number | null = null;
  /** Callbacks that reschedule timers when the clock restarts. */
  #stalledTimers: (() => void)[] = [];
  /** Events deferred while the process is paused; `null` while it runs. */
  #deferredEvents: (() => void)[] | null = null;

  constructor(world: VirtualClock, speed = 1) {
    this.#world = world;
    this.#speed = speed;
  }

  now(): number {
    return (this.#stoppedAt ?? this.#world.now()) * this.#speed + this.#offsetMs;
  }

  wall(): number {
    return this.#world.wall();
  }

  after(ms: number, callback: () => void): Cancel {
    const due = this.now() + ms;
    let cancel: Cancel = () => {};
    let isDone = false;
    const schedule = (): void => {
      if (this.#stoppedAt !== null) return void this.#stalledTimers.push(schedule);
      cancel = this.#world.after(Math.max(due - this.now(), 0) / this.#speed, () => this.receive(fireIfDue));
    };
    const fireIfDue = (): void => {
      if (isDone) return;
      if (this.now() < due - 1e-6) return schedule();
      isDone = true;
      callback();
    };
    schedule();
    return () => {
      isDone = true;
      cancel();
    };
  }

  /** Runs `event` now, or on `resume` if the process is paused. */
  receive(event: () => void): void {
    if (this.#deferredEvents === null) event();
    else this.#deferredEvents.push(event);
  }

  /** Defers all timers and events. The clock keeps running. */
  pause(): void {
    this.#deferredEvents ??= [];
  }

  /** Resumes the process and runs the deferred events. */
  resume(): void {
    const events = this.#deferredEvents ?? [];
    this.#deferredEvents = null;
    for (const event of events) this.receive(event);
  }

  /** Stops the clock without pausing the process. */
  stopClock(): void {
    this.#stoppedAt ??= this.#world.now();
  }

  /** Restarts the clock from the time at which it stopped. */
  startClock(): void {
    if (this.#stoppedAt === null) return;
    this.#offsetMs -= (this.#world.now() - this.#stoppedAt) * this.#speed;
    this.#stoppedAt = null;
    for (const schedule of this.#stalledTimers.splice(0)) schedule();
  }

  /** Moves the clock forward by `ms`. */
  jump(ms: number): void {
    this.#offsetMs += ms;
  }
}
