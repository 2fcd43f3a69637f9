import type { Clock } from '../../base/core/clock.js';
import { observeLease, type Lease } from '../balancer/balancer.js';
import type { Member } from '../balancer/members.js';

/**
 * The minimum time without a successful request that counts as a stall. A shorter gap may be a garbage collection
 * pause.
 */
const MIN_STALL_MS = 1000;
/** A server has stalled if no request succeeds for this many times the duration of its last successful request. */
const STALL_FACTOR = 3;

/**
 * Distinguishes a hung server from a busy server that still completes requests. A server cannot count as stalled until
 * its first successful request, whose duration sets the threshold.
 */
export class StallDetector {
  readonly #clock: Clock;
  /** For each server: when it last succeeded or became busy, and how long after that it counts as stalled. */
  readonly #progress = new WeakMap<Member, { since: number; readonly limitMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a server with requests in flight has stopped completing them. */
  hasStalled(member: Member): boolean {
    const progress = this.#progress.get(member);
    return progress !== undefined && this.#clock.now() - progress.since > progress.limitMs;
  }

  /** Wraps the lease of a new request, to record its duration if it succeeds. */
  watch(member: Member, lease: Lease): Lease {
    const startedAt = this.#clock.now();
    const progress = this.#progress.get(member);
    if (progress !== undefined && member.inFlight === 1) progress.since = startedAt; // idle time does not count
    return observeLease(lease, (result) => {
      if (result?.failed === true || result?.aborted === true) return;
      const now = this.#clock.now();
      this.#progress.set(member, { since: now, limitMs: Math.max(MIN_STALL_MS, STALL_FACTOR * (now - startedAt)) });
    });
  }
}
