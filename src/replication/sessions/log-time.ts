/** One timestamp may advance the log time by at most the session timeout divided by this. */
const PARTS = 16;

/** Timestamps are capped at this value, so that no client can make the log time overflow. */
const LATEST_STAMP = 2 ** 51;
const LATEST_TIME = 2 ** 52;

/** What is known of the clock of a client, which may be wrong by any amount, and be set at any time. */
export interface ClientClock {
  /** The log time at which it was last heard of. */
  usedAtMs: number;
  /** How far it is ahead of the log time; below 0 when it is behind. */
  aheadMs: number;
  /** The furthest that it was ever ahead. */
  furthestMs: number;
}

/** A clock without a timestamp so far. It is assumed to be right. */
export function unknownClock(usedAtMs: number): ClientClock {
  return { usedAtMs, aheadMs: 0, furthestMs: 0 };
}

/**
 * The time as the log knows it, which all members must have in common: it follows from the stamps of commands alone. No single
 * stamp moves it by more than a part of the timeout, so that one wrong clock ends no session.
 */
export class LogTime {
  /** Milliseconds since the Unix epoch, by the clock that began to count. */
  nowMs = 0;
  /** The log time when more had passed than counts. */
  cutAtMs = 0;
  /** One shared clock for all clients that are refused because the table is full. */
  refused = unknownClock(0);

  /** By the first rules it is the greatest stamp; what does not count of one counts with the next stamps. */
  reach(stampMs: number, timeoutMs: number, isNeeded: boolean): void {
    const latest = isNeeded ? this.nowMs + longestStep(timeoutMs) : stampMs;
    this.nowMs = Math.max(this.nowMs, Math.min(stampMs, latest));
  }

  /** Begins anew, by any clock: for when no session is open. */
  begin(stampMs: number): void {
    this.nowMs = Math.min(stampMs, LATEST_STAMP);
    this.cutAtMs = 0;
    this.refused = unknownClock(this.nowMs);
  }

  /** The clock of a client that is heard of for the first time, just now. */
  clockOf(stampMs: number): ClientClock {
    const aheadMs = Math.min(stampMs, LATEST_STAMP) - this.nowMs;
    return { usedAtMs: this.nowMs, aheadMs, furthestMs: aheadMs };
  }

  /**
   * By the second rules a clock tells how much time has passed, whatever it says. What does not count is forgotten for all
   * clocks: each must be heard again before it can tell of as much.
   */
  hear(clock: ClientClock, stampMs: number, timeoutMs: number): void {
    const longest = longestStep(timeoutMs);
    const aheadMs = Math.min(stampMs, LATEST_STAMP) - this.nowMs;
    let passed = aheadMs - clock.aheadMs;
    const isOff = Math.abs(passed) > longest; // the log was quiet, or somebody set the clock
    if (passed > longest) passed = aheadMs - clock.furthestMs; // or set it back, and forward again
    const isCut = passed > longest && clock.usedAtMs >= this.cutAtMs;
    if (passed > longest) passed = isCut ? longest : 0;
    passed = Math.max(Math.min(passed, LATEST_TIME - this.nowMs), 0);
    this.nowMs += passed;
    if (isCut) this.cutAtMs = this.nowMs;
    if (isOff) clock.aheadMs = aheadMs - passed;
    clock.furthestMs = Math.max(clock.furthestMs, clock.aheadMs);
    clock.usedAtMs = this.nowMs;
  }
}

function longestStep(timeoutMs: number): number {
  return Math.ceil(timeoutMs / PARTS);
}
