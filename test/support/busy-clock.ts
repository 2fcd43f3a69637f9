import type { Clock } from '../../src/entries/core.js';

/** The clock of a process that was busy: its timers fire before it has read what arrived, which `read` does. */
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
