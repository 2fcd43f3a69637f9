import { EventQueue } from '../../../base/collections/event-queue.js';
import type { Cancel, Clock } from '../../../base/core/clock.js';
import type { SimulatedClock } from '../../../base/waiting/simulated.js';
import { checkDelay } from '../simulation/settings.js';

interface Timer {
  callback: (() => void) | null;
}

/** The longest period of upkeep (session keep-alives, clock comparisons), in milliseconds. */
const UPKEEP_MS = 60_000;

/** After how many election timeouts without activity a cluster is idle: an election and its aftermath take less. */
const IDLE_AFTER = 5;

/** A leap is at most this share of the idle time before it, so upkeep is never much later than that. */
const LEAP_SHARE = 1 / 16;

/** The upkeep of an app stands still in a leap, so short leaps would hardly bring it forward. */
export const APP_LEAP_SHARE = 1;

/**
 * The virtual time of a test cluster. Unlike `VirtualClock` it can leap over idle time: a month has 26 million heartbeats.
 *
 * - Protocol timers (nodes, network, disks) stand still in a leap, as if all machines were suspended.
 * - Upkeep timers (short ones that members and clients arm while the cluster is idle) fire late, at the end of the leap.
 * - The short timers of an app stand still too, so that no lease runs out. A leap ends well before its work is due.
 * - All other timers are exact: a leap ends before them.
 */
export class Timeline {
  #now = 0;
  /** The sum of all leaps. */
  #leaptMs = 0;
  #activeAt = 0;
  #landedAt = 0;
  /** There is no leap before this time. */
  #busyUntil = 0;
  readonly #wallMs: number;
  readonly #electionTimeoutMs: number;
  readonly #leapShare: number;
  readonly #exact = new EventQueue<Timer>();
  readonly #upkeep = new EventQueue<Timer>();
  /** By the time without leaps. */
  readonly #protocol = new EventQueue<Timer>();

  /** For the test. */
  readonly clock: Clock = {
    now: () => this.#now,
    wall: () => this.#wallMs + Math.floor(this.#now),
    after: (ms, callback) => arm(this.#exact, this.#now, ms, callback),
  };

  /** For members and clients, above their node. */
  readonly stateClock: Clock = {
    ...this.clock,
    after: (ms, callback) => {
      if (ms <= UPKEEP_MS) return arm(this.#isIdle ? this.#upkeep : this.#exact, this.#now, ms, callback);
      return this.clock.after(ms, () => {
        this.noteActivity();
        callback();
      });
    },
  };

  /** For nodes, the network and the disks. */
  readonly protocolClock: Clock = {
    ...this.clock,
    now: () => this.#now - this.#leaptMs,
    after: (ms, callback) => arm(this.#protocol, this.#now - this.#leaptMs, ms, callback),
  };

  /** For the code of a simulated app. No leap follows a timer at once, so that the calls which it makes arrive on time. */
  readonly programClock: Clock = {
    ...this.clock,
    after: (ms, callback) =>
      this.clock.after(ms, () => {
        this.#stayBusy(this.#electionTimeoutMs);
        callback();
      }),
  };

  /** For all parts of an app. */
  readonly appClock: SimulatedClock = {
    ...this.protocolClock,
    after: (ms, callback) => {
      if (ms <= UPKEEP_MS) return this.protocolClock.after(ms, callback);
      const cancels = [this.#runUpTo(ms, UPKEEP_MS), this.programClock.after(ms, callback)]; // a renewal may still cancel it
      return () => cancels.forEach((cancel) => cancel());
    },
    expectWork: (dueInMs, pollMs) => {
      if (dueInMs < Infinity) this.#runUpTo(dueInMs + pollMs, 2 * pollMs);
    },
  };

  constructor(wallMs: number, electionTimeoutMs: number, leapShare = LEAP_SHARE) {
    this.#leapShare = leapShare;
    this.#wallMs = wallMs;
    this.#electionTimeoutMs = electionTimeoutMs;
  }

  /** Something other than upkeep has happened: the next seconds run in full. */
  noteActivity(): void {
    this.#activeAt = this.#now;
  }

  /** An app has worked: the next minute runs in full, so that the short timers of that work are exact. */
  noteWork(): void {
    this.noteActivity();
    this.#stayBusy(UPKEEP_MS);
  }

  #stayBusy(ms: number): void {
    this.#busyUntil = Math.max(this.#busyUntil, this.#now + ms);
  }

  /** Runs the last `lastMs` of the next `ms` in full. */
  #runUpTo(ms: number, lastMs: number): Cancel {
    return this.clock.after(Math.max(ms - lastMs, 0), () => this.#stayBusy(Math.min(ms, lastMs)));
  }

  /** Fires the next timer that is due by `limit`. If there is none, moves to `limit` and returns `false`. */
  step(limit: number, mayLeap: boolean): boolean {
    if (mayLeap) this.#leap(limit);
    const protocolAt = nextAt(this.#protocol) + this.#leaptMs;
    const at = Math.min(protocolAt, nextAt(this.#exact), nextAt(this.#upkeep));
    if (at === Infinity && limit === Infinity) return false;
    this.#now = Math.max(this.#now, Math.min(at, limit));
    if (at > limit) return false;
    const queue = at === protocolAt ? this.#protocol : at === this.#exact.nextAt ? this.#exact : this.#upkeep;
    queue.take()!.callback!();
    return true;
  }

  get #isIdle(): boolean {
    return this.#now - this.#activeAt >= IDLE_AFTER * this.#electionTimeoutMs;
  }

  /** Leaves an election timeout after each leap, in which late upkeep can finish. */
  #leap(limit: number): void {
    const gapMs = this.#electionTimeoutMs;
    if (!this.#isIdle || this.#now <= this.#busyUntil || this.#now - this.#landedAt < gapMs) return;
    const longestMs = Math.max(UPKEEP_MS, (this.#now - this.#activeAt) * this.#leapShare);
    const end = Math.min(this.#now + longestMs, nextAt(this.#exact) - gapMs, limit - gapMs);
    const ms = Math.floor(end - this.#now); // whole, so that the protocol's time has no new rounding errors
    if (ms < gapMs) return;
    this.#leaptMs += ms;
    this.#landedAt = this.#now += ms;
  }
}

function arm(queue: EventQueue<Timer>, now: number, ms: number, callback: () => void): Cancel {
  const timer: Timer = { callback };
  // A delay too small to change a large time would let a timer that checks its deadline arm itself for ever.
  const delayMs = checkDelay('ms', ms) > 0 ? Math.max(ms, 0.001) : 0;
  queue.add(now + delayMs, timer);
  return () => void (timer.callback = null);
}

/** When the first timer that was not cancelled is due. */
function nextAt(queue: EventQueue<Timer>): number {
  while (queue.next?.callback === null) queue.take();
  return queue.nextAt;
}
