/** The remaining quota of a key. */
export interface RateLimitState {
  /** The maximum number of calls that may pass at once (the burst size). */
  readonly limit: number;
  /** How many calls may pass now. */
  readonly remaining: number;
  /** Milliseconds until `limit` calls may pass again. */
  readonly resetMs: number;
  /** Milliseconds until the next call may pass; 0 when it may pass now. */
  readonly retryAfterMs: number;
}

/** What `consume` of each rate limiter returns: whether the call is allowed, and the remaining quota. */
export interface RateLimitResult extends RateLimitState {
  readonly allowed: boolean;
  /** Milliseconds until the refused calls may pass; 0 when they were allowed. */
  readonly retryAfterMs: number;
  /**
   * The headers for the HTTP response: `RateLimit` and `RateLimit-Policy` of the IETF draft, the older
   * `RateLimit-Limit`, `RateLimit-Remaining` and `RateLimit-Reset`, and after a refusal `Retry-After`. Times are whole
   * seconds, rounded up.
   *
   * `RateLimit-Policy: "default";q=100;w=60` means 100 calls in 60 s; with `burst: 20` it is `q=20;w=12`.
   * `RateLimit: "default";r=50;t=30` means that 50 calls remain, and the bucket is full again in 30 s. After a refusal,
   * `t` and `RateLimit-Reset` equal `Retry-After`.
   */
  readonly headers: Record<string, string>;
}

/** Rounds up to seconds. The epsilon keeps floating-point error from adding a second. */
const seconds = (ms: number): number => Math.max(0, Math.ceil(ms / 1000 - 1e-7));

/**
 * Builds the result of `consume`, with its HTTP headers, from a decision and the state of the key.
 *
 * @param paceMs - the time in which a key regains one call
 */
export function resultOf(allowed: boolean, state: RateLimitState, paceMs: number): RateLimitResult {
  const { limit, remaining, resetMs } = state;
  const retryAfterMs = allowed ? 0 : state.retryAfterMs;
  // For a rejected request, the IETF RateLimit draft asks that the reset time match `Retry-After`.
  const reset = allowed ? seconds(resetMs) : Math.max(1, seconds(retryAfterMs));
  const headers: Record<string, string> = {
    RateLimit: `"default";r=${remaining};t=${reset}`,
    'RateLimit-Policy': `"default";q=${limit};w=${seconds(limit * paceMs)}`,
    'RateLimit-Limit': String(limit),
    'RateLimit-Remaining': String(remaining),
    'RateLimit-Reset': String(reset),
  };
  if (!allowed) headers['Retry-After'] = String(reset);
  return { allowed, limit, remaining, resetMs, retryAfterMs, headers };
}
