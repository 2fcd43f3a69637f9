import type { Cancel } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

/** A virtual clock that tracks its pending timers. */
export class CountingClock extends VirtualClock {
  readonly pending = new Set<Cancel>();

  override after(ms: number, callback: () => void): Cancel {
    const stop = super.after(ms, () => {
      this.pending.delete(cancel);
      callback();
    });
    const cancel = (): void => {
      this.pending.delete(cancel);
      stop();
    };
    this.pending.add(cancel);
    return cancel;
  }
}
