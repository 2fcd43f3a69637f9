import { EventQueue, type Cancel, type Clock } from '../../../src/entries/core.js';

/** An event loop that something blocks: time passes, then timers that are late fire, then what has arrived is read. */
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

  /** One turn, in which it is blocked for so long; `arrival` is what has come meanwhile. */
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
