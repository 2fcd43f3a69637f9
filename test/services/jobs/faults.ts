import { QuorateError, type Clock } from '../../../src/entries/core.ts';
import type { JobEngine } from '../../../src/entries/jobs.ts';
import type { VirtualClock } from '../../../src/entries/testing.ts';
import { overlay } from '../../support/engine-world.ts';

/** The clock of one process, whose timers wait while it is frozen. */
export interface ProcessClock extends Clock {
  /** Delays all timers for `ms`. `Infinity` simulates a crash. */
  readonly freeze: (ms: number) => void;
  /** Whether the process is frozen, or was frozen within the last `withinMs`. */
  readonly isFrozen: (withinMs?: number) => boolean;
}

export function freezableClock(clock: VirtualClock): ProcessClock {
  let thawsAt = -Infinity;
  return {
    now: () => clock.now(),
    wall: () => clock.wall(),
    soon: (callback) => clock.soon(callback),
    freeze: (ms) => void (thawsAt = Math.max(thawsAt, clock.now() + ms)),
    isFrozen: (withinMs = 0) => clock.now() <= thawsAt + withinMs,
    after(ms, callback) {
      const fire = () =>
        clock.now() < thawsAt ? void (cancel = clock.after(thawsAt - clock.now(), fire)) : callback();
      let cancel = clock.after(ms, fire);
      return () => cancel();
    },
  };
}

const CALLS = [
  'add',
  'claim',
  'settle',
  'exchange',
  'get',
  'states',
  'childOutcomes',
  'sweep',
  'schedules',
  'changeSchedule',
] as const;

/** The connection from one process to an engine. It drops, delays and duplicates messages, and drops wake-ups. */
export class FaultyLink {
  readonly engine: JobEngine;
  /** The chance of each fault. */
  chance = 0.02;
  cutUntil = 0;
  readonly #world: VirtualClock;
  readonly #process: Clock;
  readonly #random: () => number;

  constructor(server: JobEngine, world: VirtualClock, process: Clock, random: () => number) {
    [this.#world, this.#process, this.#random] = [world, process, random];
    const calls = CALLS.filter((name) => server[name] !== undefined).map((name) => {
      const call = server[name]!.bind(server) as (...args: unknown[]) => Promise<unknown>;
      // Drop the last argument, which holds the signal: a request cannot be recalled once it is sent.
      return [name, (...args: unknown[]) => this.#send(() => call(...args.slice(0, -1)))] as const;
    });
    this.engine = overlay(server, {
      ...Object.fromEntries(calls),
      watch: (queue, topic, wake) =>
        server.watch(queue, topic, () => void (this.#rollFault() || process.after(1, wake))),
      close: async () => {},
    });
  }

  #rollFault(): boolean {
    return this.#random() < this.chance;
  }

  #delayMs(): number {
    return 1 + Math.floor(this.#random() * (this.#rollFault() ? 1500 : 5));
  }

  #send(request: () => Promise<unknown>): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const answer = (deliver: () => void) => void this.#process.after(this.#delayMs(), deliver);
      const fail = (outcome: 'failed' | 'unknown') =>
        answer(() => reject(new QuorateError('unavailable', 'the link broke', { outcome })));
      const lose = () => void (this.#random() < 0.1 || fail('unknown'));
      if (this.#world.now() < this.cutUntil) return fail('failed');
      if (this.#rollFault()) this.#world.after(1 + this.#random() * 2000, () => void request().catch(() => {}));
      if (this.#rollFault()) return lose();
      this.#world.after(this.#delayMs(), () => {
        request().then(
          (value) => (this.#rollFault() ? lose() : answer(() => resolve(value))),
          (error: unknown) => answer(() => reject(error)),
        );
      });
    });
  }
}
