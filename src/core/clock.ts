/** Stops a timer. Calling it again, or after the timer fired, is harmless. */
export type Cancel = () => void;

/**
 * A source of time and timers. Code that takes a clock runs unchanged on real time and on the virtual time of a
 * simulation.
 */
export interface Clock {
  /**
   * Monotonic time in milliseconds, from an arbitrary origin; may have a fraction. Never goes backwards. Do not store
   * these values or compare them between processes.
   */
  now(): number;
  /**
   * Calls `callback` once, `ms` milliseconds from now or later, never before this call returned. A pending timer does
   * not keep the process alive.
   */
  after(ms: number, callback: () => void): Cancel;
  /**
   * Calls `callback` once, after all input that has already arrived is handled, so that data from several sockets can
   * be processed together. The callback never runs inside this call, and cannot be cancelled. Optional: without it,
   * callers use a microtask, which runs before the next socket is read.
   */
  soon?(callback: () => void): void;
  /**
   * Milliseconds since the Unix epoch. May jump in either direction, so use it only for ids, hybrid clocks and
   * schedules.
   */
  wall(): number;
}
