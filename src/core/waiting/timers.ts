import type { Cancel, Clock } from '../clock.ts';
import { inMicrotask } from '../microtask.ts';

/** The longest delay that native timers support. `systemClock` caps longer delays at this value. */
export const LONGEST_TIMER_MS = 0x7fff_ffff;

/** Like `clock.after`, but supports `Infinity` and delays that are too long for one timer. */
export function after(clock: Clock, ms: number, callback: () => void): Cancel {
  if (ms === Infinity) return () => {};
  if (!(ms > LONGEST_TIMER_MS)) return clock.after(ms, callback);
  const until = clock.now() + ms;
  let cancel = clock.after(LONGEST_TIMER_MS, () => (cancel = after(clock, until - clock.now(), callback)));
  return () => cancel();
}

/** Calls `callback` after all input that has arrived was handled; in a microtask if the clock has no `soon`. */
export function soon(clock: Clock, callback: () => void): void {
  if (clock.soon === undefined) inMicrotask(callback);
  else clock.soon(callback);
}

/**
 * Calls `expire` once, `ms` milliseconds from now or later, after all input that had arrived by then was handled. So an
 * answer that came in time counts, even if the process was too busy to read it.
 *
 * @param expire - gets the time at which the timer fired
 */
export function onDeadline(clock: Clock, ms: number, expire: (now: number) => void): Cancel {
  let cancelled = false;
  const cancel = after(clock, ms, () => {
    const now = clock.now();
    const fire = (): void => {
      if (!cancelled) expire(now);
    };
    if (clock.soon === undefined) return fire();
    // Defer the timeout by two turns of the event loop, so that a response that has already arrived wins: one turn to
    // read it, and one for any processing that it defers.
    clock.soon(() => clock.soon!(fire));
  });
  return () => {
    cancelled = true;
    cancel();
  };
}
