import type { Cancel, Clock } from '../../core/clock.ts';
import { systemClock } from '../../core/system.ts';
import { onDeadline } from '../../core/waiting/index.ts';

/** The interval between ticks, in milliseconds. */
export const TICK_MS = 250;

/** A subscriber of a {@link Ticker}. */
export interface TickListener {
  /** Called on each tick. Returns whether to stay subscribed. */
  tick(): boolean;
}

/**
 * One timer shared by all of a transport's connections that await a response. It stops while all are idle. Timeouts
 * count ticks instead of elapsed time, so a process that was busy or paused reads pending data before it times out a
 * peer.
 */
export class Ticker {
  readonly #clock: Clock;
  readonly #listeners = new Set<TickListener>();
  #cancel: Cancel | null = null;

  constructor(clock: Clock = systemClock) {
    this.#clock = clock;
  }

  /** Subscribes to ticks. Adding the same listener twice is harmless. */
  add(listener: TickListener): void {
    this.#listeners.add(listener);
    this.#cancel ??= onDeadline(this.#clock, TICK_MS, () => this.#tick());
  }

  stop(): void {
    this.#listeners.clear();
    this.#cancel?.();
  }

  #tick(): void {
    this.#cancel = null;
    for (const listener of this.#listeners) if (!listener.tick()) this.#listeners.delete(listener);
    if (this.#listeners.size > 0) this.#cancel ??= onDeadline(this.#clock, TICK_MS, () => this.#tick());
  }
}
