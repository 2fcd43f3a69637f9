import type { Cancel, Clock } from '../../core/clock.ts';
import { onDeadline } from '../../core/waiting/index.ts';

/**
 * Calls `expire` after `ms`, not counting most of the time for which this process was blocked. The wait is split into
 * short timers, and a late timer counts as at most a quarter of `ms`. So the remote process is not blamed for a local
 * pause.
 */
export function onFairTimeout(clock: Clock, ms: number, expire: () => void): Cancel {
  let remainingMs = ms;
  const wait = (): Cancel => {
    const startedAt = clock.now();
    return onDeadline(clock, Math.min(remainingMs, ms / 8), (now) => {
      remainingMs -= Math.min(now - startedAt, ms / 4);
      if (now + remainingMs > now) cancel = wait(); // false once the remainder is too small to advance `now`
      else expire();
    });
  };
  let cancel = wait();
  return () => cancel();
}
