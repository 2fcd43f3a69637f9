import type { Clock } from '../clock.ts';
import { inMicrotask } from '../microtask.ts';
import { mayLoseTimers } from '../system.ts';
import { soon } from './timers.ts';

/**
 * The clock is read again in a microtask after this many uses. A loop that awaits only cache hits never yields to the
 * event loop, so it would otherwise see the same time forever.
 */
const MAX_USES = 64;

/**
 * Reads the clock once per event loop turn, so that a value cannot expire between two synchronous calls. It also halves
 * the cost of a hit. The clock's `soon` method signals the end of the turn.
 */
export class CachedTime {
  readonly #clock: Clock;
  #now = 0;
  #isCached = false;
  #uses = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    // With fake timers or on Cloudflare Workers, the callback that clears the cached time might never run. Caching is
    // unnecessary there, since those clocks do not advance by themselves within a turn.
    if (mayLoseTimers()) return (this.#now = this.#clock.now());
    if (!this.#isCached) return this.#read();
    if (++this.#uses === MAX_USES) inMicrotask(() => this.#read());
    return this.#now;
  }

  #read(): number {
    this.#now = this.#clock.now();
    this.#uses = 0;
    if (this.#isCached) return this.#now;
    // A manual test clock cannot signal the end of a turn, so its time is never cached.
    this.#isCached = 'soon' in this.#clock;
    if (this.#isCached) soon(this.#clock, () => (this.#isCached = false));
    return this.#now;
  }
}
