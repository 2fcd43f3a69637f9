import type { Cancel, Clock } from '../../../base/core/clock.js';
import { systemClock } from '../../../base/core/system.js';
import { onDeadline } from '../../../base/waiting/index.js';

/** How often those that wait for something are called, in milliseconds. */
export const BEAT_MS = 250;

/** Who is called by a {@link Pulse}. */
export interface Beating {
  /** Called at each beat. Returns whether to go on. */
  beat(): boolean;
}

/**
 * One timer for all connections of a transport on which something is on its way; none while all are idle. Beats are counted and
 * not the time: a process that was busy or paused for long has missed them, and what arrived meanwhile is read before the next.
 */
export class Pulse {
  readonly #clock: Clock;
  readonly #beating = new Set<Beating>();
  #cancel: Cancel | null = null;

  constructor(clock: Clock = systemClock) {
    this.#clock = clock;
  }

  /** Calls it at each beat from now on; harmless when it is called already. */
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
