import type { Cancel, Clock } from '../../core/clock.ts';
import { outsideTrace } from './traced.ts';

/**
 * Runs `work` after `firstMs`, then every `everyMs`, even if the previous run has not finished. `work` must not reject.
 */
export function every(clock: Clock, everyMs: number, work: () => Promise<void>, firstMs = everyMs): Cancel {
  const tick = (): void => {
    cancel = clock.after(everyMs, tick);
    void outsideTrace(work);
  };
  let cancel = clock.after(firstMs, tick);
  return () => cancel();
}
