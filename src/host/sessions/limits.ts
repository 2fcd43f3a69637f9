import { checkNumber, type NumberRange } from '../../core/options.ts';

/**
 * The resource limits of sessions, for all clients together. They are part of the replicated state: a new log starts
 * with the defaults, and the command from `sessionLimits` changes them on all members at the same index.
 */
export interface SessionLimits {
  /**
   * How long a session may be idle before it is forgotten, in milliseconds of log time; 1000 to 2^40.
   *
   * @defaultValue 3,600,000: one hour, as in LogCabin. A shorter timeout only saves memory, and a session must last
   * longer than its client retries a command
   */
  readonly sessionTimeoutMs: number;
  /**
   * How many sessions may be open; one more is refused (`too-many-sessions`). 1 to 2^20.
   *
   * @defaultValue 1024: with the other default limits, stored results take at most a gigabyte, and usually less than
   * one megabyte
   */
  readonly maxSessions: number;
  /**
   * How many commands a client may send, counted from its oldest unanswered command; 1 to 2^16. Also how many results a
   * session remembers.
   *
   * @defaultValue 64: if a command takes 2 ms, one session can send 32,000 commands per second
   */
  readonly maxOutstanding: number;
  /**
   * The maximum size of an encoded result, in bytes; 1 to 2^24. A larger result is not stored, and its command is
   * always answered with `result-not-kept`.
   *
   * @defaultValue 16 KiB: commands rarely return more. Fetch large values with a read instead of a command
   */
  readonly maxResultBytes: number;
}

const ranges: Readonly<Record<keyof SessionLimits, Required<Omit<NumberRange, 'integer'>>>> = {
  sessionTimeoutMs: { min: 1000, max: 2 ** 40 },
  maxSessions: { min: 1, max: 2 ** 20 },
  maxOutstanding: { min: 1, max: 2 ** 16 },
  maxResultBytes: { min: 1, max: 2 ** 24 },
};

/** The limits of a new log. They must never change, because existing logs are replayed with them. */
export const DEFAULT_LIMITS: SessionLimits = {
  sessionTimeoutMs: 3_600_000,
  maxSessions: 1024,
  maxOutstanding: 64,
  maxResultBytes: 16_384,
};

/** The largest number of sessions accepted from untrusted bytes. */
export const MAX_SESSIONS = ranges.maxSessions.max;
/** The largest number of cached results per session accepted from untrusted bytes. */
export const MAX_RESULTS = ranges.maxOutstanding.max;
/** The largest result size accepted from untrusted bytes. */
export const MAX_RESULT_BYTES = ranges.maxResultBytes.max;

/** Validates the limits and fills in the defaults. @throws InvalidOptionError */
export function resolveLimits(limits: Partial<SessionLimits>): SessionLimits {
  const resolve = (name: keyof SessionLimits): number =>
    checkNumber(name, limits[name] ?? DEFAULT_LIMITS[name], ranges[name]);
  return {
    sessionTimeoutMs: resolve('sessionTimeoutMs'),
    maxSessions: resolve('maxSessions'),
    maxOutstanding: resolve('maxOutstanding'),
    maxResultBytes: resolve('maxResultBytes'),
  };
}

/** The limits in their stored order, which must never change. */
export function limitsToArray(limits: SessionLimits): number[] {
  return [limits.sessionTimeoutMs, limits.maxSessions, limits.maxOutstanding, limits.maxResultBytes];
}

/** The inverse of {@link limitsToArray}. Returns `null` if a limit is out of range. */
export function limitsFromArray(counts: readonly number[]): SessionLimits | null {
  const [sessionTimeoutMs, maxSessions, maxOutstanding, maxResultBytes] = counts as [number, number, number, number];
  const limits: SessionLimits = { sessionTimeoutMs, maxSessions, maxOutstanding, maxResultBytes };
  return isLimits(limits) ? limits : null;
}

/** Whether an untrusted value is a full set of limits, all in range. */
export function isLimits(value: unknown): value is SessionLimits {
  if (typeof value !== 'object' || value === null) return false;
  return Object.entries(ranges).every(([name, { min, max }]) => {
    const limit = (value as Record<string, unknown>)[name];
    return Number.isSafeInteger(limit) && (limit as number) >= min && (limit as number) <= max;
  });
}
