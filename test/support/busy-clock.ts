import type { Clock } from '../../src/entries/core.ts';

/**
 * Simulates a busy process, whose timers fire before it has read pending input. `soon` calls `read` to deliver that
 * input.
 */
export function busyClock(clock: Clock, read: () => void): Clock {
  return {
    now: () => clock.now(),
    wall: () => clock.wall(),
    after: (ms, callback) => clock.after(ms, callback),
    soon(callback) {
      read();
      setImmediate(callback);
    },
  };
}
