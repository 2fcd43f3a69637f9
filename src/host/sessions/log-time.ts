/**
 * Sessions expire by log time, a clock derived from the timestamps that clients put on commands. One timestamp advances
 * that clock by at most `sessionTimeoutMs / STEPS_PER_TIMEOUT`, so a single wrong timestamp cannot expire a session.
 */
const STEPS_PER_TIMEOUT = 16;

/** Timestamps are capped at this value, so that no client can make the log time overflow. */
const MAX_TIMESTAMP = 2 ** 51;
const MAX_LOG_TIME = 2 ** 52;

/** The log's estimate of a client's clock, which may be off by any amount and may be reset at any time. */
export interface ClientClock {
  /** The log time of the client's last command. */
  usedAtMs: number;
  /** The clock's offset from the log time; negative if the clock is behind. */
  aheadMs: number;
  /** The highest value that `aheadMs` has ever had. */
  furthestMs: number;
}

/** The clock estimate for a client that has sent no timestamp yet. It is assumed to equal the log time. */
export function unknownClock(usedAtMs: number): ClientClock {
  return { usedAtMs, aheadMs: 0, furthestMs: 0 };
}

/**
 * The log's deterministic clock. It is derived only from the timestamps of commands, so all members agree on it. A
 * single timestamp advances it by at most a fraction of the session timeout, so that one wrong clock cannot expire a
 * session.
 */
export class LogTime {
  /** Milliseconds since the Unix epoch, according to the client clock that initialized the log time. */
  nowMs = 0;
  /** The log time at which an advance was last capped at the maximum step. */
  cappedAtMs = 0;
  /**
   * A clock estimate shared by all clients that find the session table full. Their timestamps keep the log time
   * advancing, so that abandoned sessions can still expire.
   */
  refusedClock = unknownClock(0);

  /**
   * Advances the log time under version 1 of the session rules: moves it forward to `stampMs`. If `isCapped`, moves it
   * by at most `maxStepMs`, and later commands close the remaining gap.
   */
  advanceTo(stampMs: number, timeoutMs: number, isCapped: boolean): void {
    const latest = isCapped ? this.nowMs + maxStepMs(timeoutMs) : stampMs;
    this.nowMs = Math.max(this.nowMs, Math.min(stampMs, latest));
  }

  /** Restarts the log time from a timestamp. Used only when no session is open. */
  reset(stampMs: number): void {
    this.nowMs = Math.min(stampMs, MAX_TIMESTAMP);
    this.cappedAtMs = 0;
    this.refusedClock = unknownClock(this.nowMs);
  }

  /** Creates the clock of a new client from its first timestamp. */
  clockOf(stampMs: number): ClientClock {
    const aheadMs = Math.min(stampMs, MAX_TIMESTAMP) - this.nowMs;
    return { usedAtMs: this.nowMs, aheadMs, furthestMs: aheadMs };
  }

  /**
   * Advances the log time under version 2 of the session rules: by the time that has elapsed on the client's clock, so
   * a constant clock skew has no effect. A long gap counts as only `maxStepMs`, and only once: a client whose previous
   * command predates the last capped advance reports the same gap, which is then ignored.
   */
  observe(clock: ClientClock, stampMs: number, timeoutMs: number): void {
    const maxStep = maxStepMs(timeoutMs);
    const aheadMs = Math.min(stampMs, MAX_TIMESTAMP) - this.nowMs;
    let elapsed = aheadMs - clock.aheadMs;
    const hasJumped = Math.abs(elapsed) > maxStep; // the log was idle, or the clock was reset
    // Measure a forward jump from the clock's highest known offset, so that a clock that was set back and then
    // corrected does not count as elapsed time.
    if (elapsed > maxStep) elapsed = aheadMs - clock.furthestMs;
    const isCapped = elapsed > maxStep && clock.usedAtMs >= this.cappedAtMs;
    if (elapsed > maxStep) elapsed = isCapped ? maxStep : 0;
    elapsed = Math.max(Math.min(elapsed, MAX_LOG_TIME - this.nowMs), 0);
    this.nowMs += elapsed;
    if (isCapped) this.cappedAtMs = this.nowMs;
    if (hasJumped) clock.aheadMs = aheadMs - elapsed;
    clock.furthestMs = Math.max(clock.furthestMs, clock.aheadMs);
    clock.usedAtMs = this.nowMs;
  }
}

/** The most that one command can advance the log time. */
export function maxStepMs(timeoutMs: number): number {
  return Math.ceil(timeoutMs / STEPS_PER_TIMEOUT);
}
