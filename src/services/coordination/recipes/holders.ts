import type { Clock } from '../../../base/core/clock.js';
import { ClosedError } from '../../../base/core/errors.js';
import { createAsyncStorage } from '../../../base/core/system.js';
import { deferred, waitAtMost, type Deferred } from '../../../base/waiting/limit.js';
import { CLOSE_MS } from '../../../base/waiting/work.js';
import type { Place, Supervisor } from './grant.js';

/**
 * The locks that the current async context holds. Context tracking slows all promises, so it is enabled only while a
 * lock is held.
 */
const caller = /* @__PURE__ */ createAsyncStorage<readonly Place[]>();
let actions = 0;

/**
 * Tracks the callbacks that run under the locks and permits of an app's store, so that they finish before the app
 * closes its sessions.
 */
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

  /** Excludes the calling callback from the drain. It may be awaiting the app's close, which would deadlock. */
  exemptCaller(): void {
    for (const place of this.#ofCaller()) this.#running.get(place)!.resolve();
  }

  /**
   * Waits for the running callbacks. First aborts the signals that are in use, since those callbacks may never end
   * otherwise.
   */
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
