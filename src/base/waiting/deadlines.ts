import { EventQueue } from '../collections/event-queue.js';
import type { Cancel, Clock } from '../core/clock.js';
import { onDeadline } from './timers.js';

/** How many that are over may be held besides as many as are open. */
const MANY = 64;

/** What {@link Deadlines} are made with. */
export interface DeadlinesOptions<Call> {
  readonly clock: Clock;
  /** How many calls are open. */
  readonly count: () => number;
  /** Whether a call that was added with this deadline is still open. */
  readonly isOpen: (call: Call, deadline: number) => boolean;
  /** Ends a call whose time is up. */
  readonly expire: (call: Call) => void;
}

/** Ends calls whose time is up, by one timer for all of them. O(log n) for each call, whatever becomes of the others. */
export class Deadlines<Call> {
  readonly #options: DeadlinesOptions<Call>;
  /** The calls that were added, also those that have ended meanwhile: they are dropped when they are more than the others. */
  readonly #calls = new EventQueue<Call>();
  #timerAt = Infinity;
  #cancelTimer: Cancel = () => {};

  constructor(options: DeadlinesOptions<Call>) {
    this.#options = options;
  }

  /** Adds an open call. */
  add(call: Call, deadline: number): void {
    const { count, isOpen } = this.#options;
    // What is held for long is copied by the garbage collector, with all that it leads to.
    while (this.#calls.size > 0 && !isOpen(this.#calls.next!, this.#calls.nextAt)) this.#calls.take();
    if (this.#calls.size > 2 * count() + MANY) this.#calls.retain(isOpen);
    this.#calls.add(deadline, call);
    if (deadline < this.#timerAt) this.#arm(deadline);
  }

  /** Stops the timer. */
  close(): void {
    this.#cancelTimer();
    this.#timerAt = Infinity;
  }

  #arm(at: number): void {
    const { clock } = this.#options;
    this.#cancelTimer();
    this.#timerAt = at;
    this.#cancelTimer = onDeadline(clock, at - clock.now(), (now) => this.#expireUntil(now));
  }

  #expireUntil(now: number): void {
    const { isOpen, expire } = this.#options;
    const calls = this.#calls;
    this.#timerAt = Infinity;
    for (let at = calls.nextAt; calls.size > 0; at = calls.nextAt) {
      const open = isOpen(calls.next!, at);
      if (open && at > now) return this.#arm(at);
      const call = calls.take()!;
      if (open) expire(call);
    }
  }
}
