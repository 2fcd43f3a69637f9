import type { Cancel, Clock } from '../clock.ts';
import { EventQueue } from '../collections/event-queue.ts';
import { mayLoseTimers } from '../system.ts';
import { onDeadline } from './timers.ts';

/** {@link Deadlines} removes finished calls from its queue once they outnumber the open calls by more than this. */
const COMPACTION_SLACK = 64;

/** Options of {@link Deadlines}. */
export interface DeadlinesOptions<Call> {
  readonly clock: Clock;
  /** How many calls are open. */
  readonly count: () => number;
  /** Whether a call that was added with this deadline is still open. */
  readonly isOpen: (call: Call, deadline: number) => boolean;
  /** Called for each call that times out. */
  readonly expire: (call: Call) => void;
}

/**
 * Times out many calls with a single timer, at an amortized cost of O(log n) per call. On platforms that may discard a
 * timer before it fires (see `mayLoseTimers`), each call gets its own timer instead.
 */
export class Deadlines<Call> {
  readonly #options: DeadlinesOptions<Call>;
  /** The calls by deadline. Finished calls are removed lazily, once they outnumber the open calls. */
  readonly #calls = new EventQueue<Call>();
  /** The timers of individual calls, used only where the shared timer could be lost. */
  readonly #perCallTimers = new Map<Call, [deadline: number, cancel: Cancel]>();
  #timerAt = Infinity;
  #cancelTimer: Cancel = () => {};

  constructor(options: DeadlinesOptions<Call>) {
    this.#options = options;
  }

  /** Adds an open call. */
  add(call: Call, deadline: number): void {
    if (mayLoseTimers()) return this.#startPerCallTimer(call, deadline);
    const { count, isOpen } = this.#options;
    // Drop finished calls from the front of the queue, so that they can be garbage-collected while they are still
    // young, which is cheap.
    while (this.#calls.size > 0 && !isOpen(this.#calls.next!, this.#calls.nextAt)) this.#calls.take();
    if (this.#calls.size > 2 * count() + COMPACTION_SLACK) this.#calls.retain(isOpen);
    this.#calls.add(deadline, call);
    if (deadline < this.#timerAt) this.#startSharedTimer(deadline);
  }

  /**
   * Cancels a finished call's individual timer, if it has one. Calling this is optional, since finished calls never
   * expire.
   */
  delete(call: Call): void {
    this.#perCallTimers.get(call)?.[1]();
    this.#perCallTimers.delete(call);
  }

  /** Stops the timers. */
  close(): void {
    for (const call of this.#perCallTimers.keys()) this.delete(call);
    this.#cancelTimer();
    this.#timerAt = Infinity;
  }

  #startPerCallTimer(call: Call, deadline: number): void {
    const { clock, count, isOpen, expire } = this.#options;
    this.delete(call);
    if (this.#perCallTimers.size > 2 * count() + COMPACTION_SLACK)
      for (const [other, [at]] of this.#perCallTimers) if (!isOpen(other, at)) this.delete(other);
    const cancel = onDeadline(clock, deadline - clock.now(), () => {
      this.delete(call);
      if (isOpen(call, deadline)) expire(call);
    });
    this.#perCallTimers.set(call, [deadline, cancel]);
  }

  #startSharedTimer(at: number): void {
    const { clock } = this.#options;
    this.#cancelTimer();
    // A test may have installed fake timers since `add`. This timer could then be lost, so record it as not set.
    this.#timerAt = mayLoseTimers() ? Infinity : at;
    this.#cancelTimer = onDeadline(clock, at - clock.now(), (now) => this.#expireUntil(now));
  }

  #expireUntil(now: number): void {
    const { isOpen, expire } = this.#options;
    const calls = this.#calls;
    this.#timerAt = Infinity;
    for (let at = calls.nextAt; calls.size > 0; at = calls.nextAt) {
      const open = isOpen(calls.next!, at);
      if (open && at > now) return this.#startSharedTimer(at);
      const call = calls.take()!;
      if (open) expire(call);
    }
  }
}
