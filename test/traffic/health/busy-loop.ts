import { EventQueue } from '../../../src/core/collections/event-queue.ts';
import { type Cancel, type Clock } from '../../../src/entries/core.ts';

/** Simulates a blocked event loop: time passes, overdue timers fire, and only then is pending I/O handled. */
export class BusyLoop implements Clock {
  #now = 0;
  readonly #timers = new EventQueue<{ callback: () => void }>();
  #soon: (() => void)[] = [];

  now(): number {
    return this.#now;
  }

  wall(): number {
    return this.#now;
  }

  after(ms: number, callback: () => void): Cancel {
    const timer = { callback };
    this.#timers.add(this.#now + ms, timer);
    return () => void (timer.callback = () => {});
  }

  soon(callback: () => void): void {
    this.#soon.push(callback);
  }

  /** Runs one turn after blocking for `blockedMs`. `arrival` delivers the I/O that arrived in the meantime. */
  async turn(blockedMs: number, arrival: () => void = () => {}): Promise<void> {
    this.#now += blockedMs;
    while (this.#timers.nextAt <= this.#now) this.#timers.take()!.callback();
    arrival();
    await new Promise(setImmediate); // promises settle
    const callbacks = this.#soon;
    this.#soon = [];
    for (const callback of callbacks) callback();
  }
}
