import { EventQueue } from '../../../base/collections/event-queue.js';
import type { Cancel, Clock } from '../../../base/core/clock.js';
import type { SimulatedClock } from '../../../base/waiting/simulated.js';
import { checkDelay } from '../simulation/settings.js';

interface Timer {
  callback: (() => void) | null;
}

/** The longest interval of maintenance timers (session keep-alives, clock comparisons), in milliseconds. */
const MAINTENANCE_MS = 60_000;

/**
 * A cluster is idle after this many election timeouts without activity. An election and its follow-up work take less.
 */
const IDLE_AFTER = 5;

/**
 * A leap (a jump of the clock over idle time) is at most this fraction of the preceding idle time, which bounds how
 * late maintenance timers fire.
 */
const LEAP_SHARE = 1 / 16;

/**
 * Apps use longer leaps. Their maintenance timers are paused during a leap, so short leaps would barely advance them.
 */
export const APP_LEAP_SHARE = 1;

/**
 * The virtual time of a test cluster. Unlike `VirtualClock`, it can leap over idle time, since a month has 26 million
 * heartbeats.
 *
 * - Protocol timers (nodes, network, disks) are paused during a leap, as if all machines were suspended.
 * - Maintenance timers (short timers that members and clients set while the cluster is idle) fire late, when the leap
 *   ends.
 * - An app's short timers are paused too, so that no lease expires. A leap ends well before the app's next work is due.
 * - All other timers are exact: a leap ends before they are due.
 */
export class Timeline {
  #now = 0;
  /** The sum of all leaps. */
  #leaptMs = 0;
  #activeAt = 0;
  #lastLeapEnd = 0;
  /** There is no leap before this time. */
  #busyUntil = 0;
  readonly #wallMs: number;
  readonly #electionTimeoutMs: number;
  readonly #leapShare: number;
  readonly #exact = new EventQueue<Timer>();
  readonly #maintenance = new EventQueue<Timer>();
  /** The protocol timers. Their deadlines exclude the time skipped by leaps. */
  readonly #protocol = new EventQueue<Timer>();

  /** The test's clock, whose timers are exact. */
  readonly clock: Clock = {
    now: () => this.#now,
    wall: () => this.#wallMs + Math.floor(this.#now),
    after: (ms, callback) => arm(this.#exact, this.#now, ms, callback),
  };

  /** The clock for clients, and for the layers of a member above its consensus node. */
  readonly stateClock: Clock = {
    ...this.clock,
    after: (ms, callback) => {
      if (ms <= MAINTENANCE_MS) return arm(this.#isIdle ? this.#maintenance : this.#exact, this.#now, ms, callback);
      return this.clock.after(ms, () => {
        this.recordActivity();
        callback();
      });
    },
  };

  /** The clock for consensus nodes, the network and the disks. */
  readonly protocolClock: Clock = {
    ...this.clock,
    now: () => this.#now - this.#leaptMs,
    after: (ms, callback) => arm(this.#protocol, this.#now - this.#leaptMs, ms, callback),
  };

  /**
   * The clock for user code in a simulated app. Leaps are held off after each timer, so that the timer's calls arrive
   * on time.
   */
  readonly programClock: Clock = {
    ...this.clock,
    after: (ms, callback) =>
      this.clock.after(ms, () => {
        this.#stayBusy(this.#electionTimeoutMs);
        callback();
      }),
  };

  /** The clock for an app's components. */
  readonly appClock: SimulatedClock = {
    ...this.protocolClock,
    after: (ms, callback) => {
      if (ms <= MAINTENANCE_MS) return this.protocolClock.after(ms, callback);
      // A renewal may still cancel the timer.
      const cancels = [this.#preventLeapsBefore(ms, MAINTENANCE_MS), this.programClock.after(ms, callback)];
      return () => cancels.forEach((cancel) => cancel());
    },
    expectWork: (dueInMs, pollMs) => {
      if (dueInMs < Infinity) this.#preventLeapsBefore(dueInMs + pollMs, 2 * pollMs);
    },
  };

  constructor(wallMs: number, electionTimeoutMs: number, leapShare = LEAP_SHARE) {
    this.#leapShare = leapShare;
    this.#wallMs = wallMs;
    this.#electionTimeoutMs = electionTimeoutMs;
  }

  /** Records activity other than maintenance, which prevents leaps for the next few seconds. */
  recordActivity(): void {
    this.#activeAt = this.#now;
  }

  /** Records work by an app. This prevents leaps for a minute, so that the work's short timers are exact. */
  recordWork(): void {
    this.recordActivity();
    this.#stayBusy(MAINTENANCE_MS);
  }

  #stayBusy(ms: number): void {
    this.#busyUntil = Math.max(this.#busyUntil, this.#now + ms);
  }

  /** Prevents leaps during the last `lastMs` of the next `ms`. */
  #preventLeapsBefore(ms: number, lastMs: number): Cancel {
    return this.clock.after(Math.max(ms - lastMs, 0), () => this.#stayBusy(Math.min(ms, lastMs)));
  }

  /** Fires the next timer that is due by `limit`. If there is none, moves to `limit` and returns `false`. */
  step(limit: number, mayLeap: boolean): boolean {
    if (mayLeap) this.#leap(limit);
    const protocolAt = nextAt(this.#protocol) + this.#leaptMs;
    const at = Math.min(protocolAt, nextAt(this.#exact), nextAt(this.#maintenance));
    if (at === Infinity && limit === Infinity) return false;
    this.#now = Math.max(this.#now, Math.min(at, limit));
    if (at > limit) return false;
    const queue = at === protocolAt ? this.#protocol : at === this.#exact.nextAt ? this.#exact : this.#maintenance;
    queue.take()!.callback!();
    return true;
  }

  get #isIdle(): boolean {
    return this.#now - this.#activeAt >= IDLE_AFTER * this.#electionTimeoutMs;
  }

  /** Skips idle time if possible. Leaves one election timeout between leaps, so that late maintenance can finish. */
  #leap(limit: number): void {
    const gapMs = this.#electionTimeoutMs;
    if (!this.#isIdle || this.#now <= this.#busyUntil || this.#now - this.#lastLeapEnd < gapMs) return;
    const longestMs = Math.max(MAINTENANCE_MS, (this.#now - this.#activeAt) * this.#leapShare);
    const end = Math.min(this.#now + longestMs, nextAt(this.#exact) - gapMs, limit - gapMs);
    const ms = Math.floor(end - this.#now); // an integer, to add no rounding errors to the protocol's time
    if (ms < gapMs) return;
    this.#leaptMs += ms;
    this.#lastLeapEnd = this.#now += ms;
  }
}

function arm(queue: EventQueue<Timer>, now: number, ms: number, callback: () => void): Cancel {
  const timer: Timer = { callback };
  // Enforce a minimum delay. A tiny delay would not change a large time, so a timer that checks its deadline would
  // rearm forever.
  const delayMs = checkDelay('ms', ms) > 0 ? Math.max(ms, 0.001) : 0;
  queue.add(now + delayMs, timer);
  return () => void (timer.callback = null);
}

/** When the first timer that was not cancelled is due. */
function nextAt(queue: EventQueue<Timer>): number {
  while (queue.next?.callback === null) queue.take();
  return queue.nextAt;
}
