import type { Clock } from '../../../base/core/clock.js';
import { ClosedError } from '../../../base/core/errors.js';
import { createAsyncStorage } from '../../../base/core/system.js';
import { deferred, waitAtMost, type Deferred } from '../../../base/waiting/limit.js';
import { CLOSE_MS } from '../../../base/waiting/work.js';
import type { Place, Supervisor } from './grant.js';

/** The locks under which the current call is made. Async context slows all promises, so it is on only while one is held. */
const caller = /* @__PURE__ */ createAsyncStorage<readonly Place[]>();
let actions = 0;

/** The functions that run under the locks and permits of an app's store. They end before the app gives up its sessions. */
export class Holders implements Supervisor {
  readonly #running = new Map<Place, Deferred>();
  #isDraining = false;

  /** @throws ClosedError during the drain, except for a nested lock */
  async run<Result>(place: Place, action: () => Result | Promise<Result>): Promise<Result> {
    const outer = this.#ofCaller();
    if (this.#isDraining && outer.length === 0) throw new ClosedError('the app');
    const ended = deferred();
    this.#running.set(place, ended);
    actions++;
    try {
      return await (caller === undefined ? action() : caller.run([...outer, place], action));
    } finally {
      if (--actions === 0) caller?.disable();
      this.#running.delete(place);
      ended.resolve();
    }
  }

  /** A function that closes the app may wait for that, so the drain must not wait for it. */
  exemptCaller(): void {
    for (const place of this.#ofCaller()) this.#running.get(place)!.resolve();
  }

  /** Waits for the functions. Those that watch their signal are told to stop first, since they may never end otherwise. */
  async drain(clock: Clock, deadline: number): Promise<void> {
    this.#isDraining = true;
    if (this.#running.size === 0) return;
    const ended = Promise.all(Array.from(this.#running.values(), ({ promise }) => promise));
    for (const timeoutMs of [Math.max(deadline - clock.now(), 0), CLOSE_MS]) {
      for (const place of this.#running.keys()) place.interrupt(new ClosedError('the app'));
      await waitAtMost({ clock, timeoutMs }, ended);
    }
  }

  #ofCaller(): readonly Place[] {
    return caller?.getStore()?.filter((place) => this.#running.has(place)) ?? [];
  }
}
