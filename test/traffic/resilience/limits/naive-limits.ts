/**
 * A reference rate limiter that follows the definition directly: slow, exact, and with full history. Times are whole
 * milliseconds, and quantities are scaled to avoid fractions.
 */
export interface NaiveLimit {
  allow(calls: number, now: number): boolean;
}

export interface Rule {
  readonly limit: number;
  readonly windowMs: number;
  readonly burst: number;
}

/** A bucket that gets a token each `windowMs / limit`, and holds `burst`. */
export function naiveBucket({ limit, windowMs, burst }: Rule): NaiveLimit {
  let tokens = burst * windowMs; // one token is `windowMs` units, and each millisecond adds `limit` units
  let last = 0;
  return {
    allow(calls, now) {
      tokens = Math.min(burst * windowMs, tokens + (now - last) * limit);
      last = now;
      if (tokens < calls * windowMs) return false;
      tokens -= calls * windowMs;
      return true;
    },
  };
}

export function naiveCounter({ limit, windowMs }: Rule): NaiveLimit {
  const times: number[] = [];
  return {
    allow(calls, now) {
      const window = Math.floor(now / windowMs);
      const countOf = (one: number): number => times.filter((time) => Math.floor(time / windowMs) === one).length;
      const left = windowMs * (window + 1) - now;
      if (countOf(window - 1) * left + (countOf(window) + calls) * windowMs > limit * windowMs) return false;
      for (let i = 0; i < calls; i++) times.push(now);
      return true;
    },
  };
}

export function naiveLog({ limit, windowMs }: Rule): NaiveLimit {
  const times: number[] = [];
  return {
    allow(calls, now) {
      if (times.filter((time) => time > now - windowMs).length + calls > limit) return false;
      for (let i = 0; i < calls; i++) times.push(now);
      return true;
    },
  };
}

/** Returns the release time of each arrival, `paceMs` apart, or `null` if it would wait longer than `maxWaitMs`. */
export function naiveQueue(arrivals: readonly number[], paceMs: number, maxWaitMs: number): (number | null)[] {
  let free = 0;
  return arrivals.map((arrival) => {
    const at = Math.max(arrival, free);
    if (at - arrival > maxWaitMs) return null;
    free = at + paceMs;
    return at;
  });
}
