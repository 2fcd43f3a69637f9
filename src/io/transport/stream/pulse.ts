import type { Cancel, Clock } from '../../../base/core/clock.js';
import { systemClock } from '../../../base/core/system.js';
import { onDeadline } from '../../../base/waiting/index.js';

/** The interval between ticks, in milliseconds. */
export const BEAT_MS = 250;

/** A subscriber of a {@link Ticker}. */
export interface Beating {
  /** Called on each tick. Returns whether to stay subscribed. */
  beat(): boolean;
}

/**
 * One timer shared by all of a transport's connections that await a response. It stops while all are idle. Timeouts
 * count ticks instead of elapsed time, so a process that was busy or paused reads pending data before it times out a
 * peer.
 */
export class Pulse {
  readonly #clock: Clock;
  readonly #beating = new Set<Beating>();
  #cancel: Cancel | null = null;

  constructor(clock: Clock = systemClock) {
    this.#clock = clock;
  }

  /** Subscribes to ticks. Adding the same listener twice is harmless. */
  add(one: Beating): void {
    this.#beating.add(one);
    this.#cancel ??= onDeadline(this.#clock, BEAT_MS, () => this.#beat());
  }

  stop(): void {
    this.#beating.clear();
    this.#cancel?.();
  }

  #beat(): void {
    this.#cancel = null;
    for (const one of this.#beating) if (!one.beat()) this.#beating.delete(one);
    if (this.#beating.size > 0) this.#cancel ??= onDeadline(this.#clock, BEAT_MS, () => this.#beat());
  }
}
