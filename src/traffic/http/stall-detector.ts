import type { Clock } from '../../base/core/clock.js';
import { observeLease, type Lease } from '../balancer/balancer.js';
import type { Member } from '../balancer/members.js';

/** A shorter silence may be a pause for garbage collection. */
const MIN_STALL_MS = 1000;
/** A server has stalled when it is silent for this many times the duration of its last successful request. */
const STALL_FACTOR = 3;

/** Tells a hung server from a busy one, which still completes requests. It needs one success to judge a server. */
export class StallDetector {
  readonly #clock: Clock;
  readonly #silences = new WeakMap<Member, { since: number; readonly limitMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a server with requests in flight has stopped completing them. */
  hasStalled(member: Member): boolean {
    const silence = this.#silences.get(member);
    return silence !== undefined && this.#clock.now() - silence.since > silence.limitMs;
  }

  /** Times a request that the server has just been given. */
  watch(member: Member, lease: Lease): Lease {
    const startedAt = this.#clock.now();
    const silence = this.#silences.get(member);
    if (silence !== undefined && member.inFlight === 1) silence.since = startedAt; // idle time does not count
    return observeLease(lease, (result) => {
      if (result?.failed === true || result?.aborted === true) return;
      const now = this.#clock.now();
      this.#silences.set(member, { since: now, limitMs: Math.max(MIN_STALL_MS, STALL_FACTOR * (now - startedAt)) });
    });
  }
}
