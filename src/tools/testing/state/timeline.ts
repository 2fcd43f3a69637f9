/**
 * The virtual clocks and timer queues of a test cluster. Idle time is skipped in large steps, so that a test can cover
 * weeks quickly.
 */
import type { Cancel, Clock } from '../../../core/clock.ts';
import { EventQueue } from '../../../core/collections/event-queue.ts';
import type { SimulatedClock } from '../../../core/waiting/simulated.ts';
import { checkDelay } from '../simulation/settings.ts';

interface Timer {
  callback: (() => void) | null;
}

/** The longest interval of maintenance timers (session keep-alives, clock comparisons), in milliseconds. */
const MAINTENANCE_MS = 60_000;

/**
 * A cluster counts as idle after this many election timeouts without activity. That is long enough for an election to
 * finish and for the cluster to settle under its new leader.
 */
const IDLE_AFTER_TIMEOUTS = 5;

/**
 * Limits one skip of idle time to this fraction of the time that the cluster has been idle, though `MAINTENANCE_MS` is
 * always allowed. Maintenance timers that come due during a skip fire at its end, so this bounds their delay.
 */
const MAX_SKIP_FRACTION = 1 / 16;

/**
 * The value of `MAX_SKIP_FRACTION` for test apps. An app's maintenance timers are paused during a skip instead of
 * firing late, so shorter skips would gain almost no accuracy.
 */
export const APP_MAX_SKIP_FRACTION = 1;

/**
 * The virtual time of a test cluster. Unlike `VirtualClock`, it can skip idle time in one jump. Without that, advancing
 * by a month would simulate 26 million heartbeats. The effect of a skip depends on the kind of timer:
 *
 * - Protocol timers (nodes, network, disks) are paused during a skip, as if all machines were suspended.
 * - Maintenance timers (short timers that members and clients set while the cluster is idle) fire late, when the skip
 *   ends.
 * - An app's short timers are paused too, so that no lease expires. A skip ends well before the app's next work is due.
 * - All other timers are exact: a skip ends before they are due.
 */
export class Timeline {
  /** While true, `protocolClock` stands still and its timers do not fire, but the test's clock keeps advancing. */
  isProtocolPaused = false;
  /** Called after each skip of idle time, with its length. */
  onSkip: ((ms: number) => void) | undefined;
  #now = 0;
  /** The total idle time that has been skipped. */
  #skippedMs = 0;
  #activeAt = 0;
  #lastSkipEnd = 0;
  /** No idle time may be skipped before this time. */
  #busyUntil = 0;
  readonly #wallMs: number;
  readonly #electionTimeoutMs: number;
  readonly #maxSkipFraction: number;
  readonly #exactTimers = new EventQueue<Timer>();
  readonly #maintenanceTimers = new EventQueue<Timer>();
  /** The protocol timers. Their deadlines exclude the skipped idle time. */
  readonly #protocolTimers = new EventQueue<Timer>();

  /** The test's clock, whose timers are exact. */
  readonly clock: Clock = {
    now: () => this.#now,
    wall: () => this.#wallMs + Math.floor(this.#now),
    after: (ms, callback) => arm(this.#exactTimers, this.#now, ms, callback),
  };

  /** The clock for clients, and for the layers of a member above its consensus node. */
  readonly stateClock: Clock = {
    ...this.clock,
    after: (ms, callback) => {
      if (ms <= MAINTENANCE_MS)
        return arm(this.#isIdle ? this.#maintenanceTimers : this.#exactTimers, this.#now, ms, callback);
      return this.clock.after(ms, () => {
        this.recordActivity();
        callback();
      });
    },
  };

  /** The clock for consensus nodes, the network and the disks. */
  readonly protocolClock: Clock = {
    ...this.clock,
    now: () => this.#now - this.#skippedMs,
    after: (ms, callback) => arm(this.#protocolTimers, this.#now - this.#skippedMs, ms, callback),
  };

  /**
   * The clock for user code in a simulated app. After one of its timers fires, no time is skipped for one election
   * timeout, so that requests made by the callback are not delayed.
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
      // Stop skipping time shortly before a long timer is due. That gives the paused short timers a chance to run
      // first, such as a lease renewal that cancels this timer.
      const cancels = [this.preventSkipsBefore(ms, MAINTENANCE_MS), this.programClock.after(ms, callback)];
      return () => cancels.forEach((cancel) => cancel());
    },
    expectWork: (dueInMs, pollMs) => {
      if (dueInMs < Infinity) this.preventSkipsBefore(dueInMs + pollMs, 2 * pollMs);
    },
  };

  constructor(wallMs: number, electionTimeoutMs: number, maxSkipFraction = MAX_SKIP_FRACTION) {
    this.#maxSkipFraction = maxSkipFraction;
    this.#wallMs = wallMs;
    this.#electionTimeoutMs = electionTimeoutMs;
  }

  /** Records activity other than maintenance, which prevents skips for the next few seconds. */
  recordActivity(): void {
    this.#activeAt = this.#now;
  }

  /** Records work by an app. This prevents skips for a minute, so that the work's short timers are exact. */
  recordWork(): void {
    this.recordActivity();
    this.#stayBusy(MAINTENANCE_MS);
  }

  #stayBusy(ms: number): void {
    this.#busyUntil = Math.max(this.#busyUntil, this.#now + ms);
  }

  /** Prevents skipping time during the last `lastMs` before a deadline that is `ms` from now. */
  preventSkipsBefore(ms: number, lastMs: number): Cancel {
    return this.clock.after(Math.max(ms - lastMs, 0), () => this.#stayBusy(Math.min(ms, lastMs)));
  }

  /** Fires the next timer that is due by `limit`. If there is none, moves to `limit` and returns `false`. */
  step(limit: number, maySkipIdleTime: boolean): boolean {
    if (maySkipIdleTime) this.#skipIdleTime(limit);
    const protocolAt = this.isProtocolPaused ? Infinity : nextAt(this.#protocolTimers) + this.#skippedMs;
    const at = Math.min(protocolAt, nextAt(this.#exactTimers), nextAt(this.#maintenanceTimers));
    if (at === Infinity && limit === Infinity) return false;
    const now = Math.max(this.#now, Math.min(at, limit));
    if (this.isProtocolPaused) this.#skippedMs += now - this.#now;
    this.#now = now;
    if (at > limit) return false;
    const queue =
      at === protocolAt
        ? this.#protocolTimers
        : at === this.#exactTimers.nextAt
          ? this.#exactTimers
          : this.#maintenanceTimers;
    queue.take()!.callback!();
    return true;
  }

  get #isIdle(): boolean {
    return this.#now - this.#activeAt >= IDLE_AFTER_TIMEOUTS * this.#electionTimeoutMs;
  }

  /**
   * Skips idle time if possible. Leaves one election timeout between two skips, so that the maintenance work that the
   * first one delayed can finish.
   */
  #skipIdleTime(limit: number): void {
    const gapMs = this.#electionTimeoutMs;
    if (!this.#isIdle || this.#now <= this.#busyUntil || this.#now - this.#lastSkipEnd < gapMs) return;
    const longestMs = Math.max(MAINTENANCE_MS, (this.#now - this.#activeAt) * this.#maxSkipFraction);
    const end = Math.min(this.#now + longestMs, nextAt(this.#exactTimers) - gapMs, limit - gapMs);
    const ms = Math.floor(end - this.#now); // an integer, to add no rounding errors to the protocol's time
    if (ms < gapMs) return;
    this.#skippedMs += ms;
    this.#lastSkipEnd = this.#now += ms;
    this.onSkip?.(ms);
  }
}

function arm(queue: EventQueue<Timer>, now: number, ms: number, callback: () => void): Cancel {
  const timer: Timer = { callback };
  // Enforce a minimum delay. Added to a large `now`, a tiny delay is lost to floating-point rounding, so a callback
  // that rearms its timer until a deadline has passed would loop forever.
  const delayMs = checkDelay('ms', ms) > 0 ? Math.max(ms, 0.001) : 0;
  queue.add(now + delayMs, timer);
  return () => void (timer.callback = null);
}

/** When the first timer that was not cancelled is due. */
function nextAt(queue: EventQueue<Timer>): number {
  while (queue.next?.callback === null) queue.take();
  return queue.nextAt;
}
