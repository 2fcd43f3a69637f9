import type { Cancel, Clock } from '../../base/core/clock.js';

/** Begins work after `firstMs`, and then each `everyMs`, whether the last has ended or not. The work must not reject. */
export function every(clock: Clock, everyMs: number, work: () => Promise<void>, firstMs = everyMs): Cancel {
  const due = (): void => {
    cancel = clock.after(everyMs, due);
    void work();
  };
  let cancel = clock.after(firstMs, due);
  return () => cancel();
}
