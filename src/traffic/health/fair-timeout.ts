import type { Cancel, Clock } from '../../base/core/clock.js';
import { onDeadline } from '../../base/waiting/index.js';

/**
 * Like `onDeadline`, for an exchange that takes several turns of the event loop. A blocked turn counts as at most a
 * quarter of `ms`, so the other process is not blamed for our own pause.
 */
export function onFairTimeout(clock: Clock, ms: number, expire: () => void): Cancel {
  let left = ms;
  const wait = (): Cancel => {
    const began = clock.now();
    return onDeadline(clock, Math.min(left, ms / 8), (now) => {
      left -= Math.min(now - began, ms / 4);
      if (now + left > now) cancel = wait(); // only if the remainder is above the clock's precision
      else expire();
    });
  };
  let cancel = wait();
  return () => cancel();
}
