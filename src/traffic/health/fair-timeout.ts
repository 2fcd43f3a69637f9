import type { Cancel, Clock } from '../../base/core/clock.js';
import { onDeadline } from '../../base/waiting/index.js';

/**
 * Calls `expire` when another process has had so much time to answer. Like `onDeadline`, for what takes several turns of the
 * event loop, such as to connect, to ask and to be answered: a turn that other work blocks counts as a quarter of the time at
 * most, however long it takes.
 */
export function onFairTimeout(clock: Clock, ms: number, expire: () => void): Cancel {
  let left = ms;
  const wait = (): Cancel => {
    const began = clock.now();
    return onDeadline(clock, Math.min(left, ms / 8), (now) => {
      left -= Math.min(now - began, ms / 4);
      if (now + left > now)
        cancel = wait(); // a rest that the clock cannot tell from nothing would never pass
      else expire();
    });
  };
  let cancel = wait();
  return () => cancel();
}
