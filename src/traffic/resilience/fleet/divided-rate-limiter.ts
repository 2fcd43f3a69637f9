import type { CallOptions, Policy, Task } from '../../../core/calls/policy.ts';
import type { Clock } from '../../../core/clock.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { type Report, type ReportOptions, Reporter } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import type { LimitAlgorithm, RateRule } from '../limits/algorithm.ts';
import { gcraWithDebt } from '../limits/gcra.ts';
import { RateLimiter, type RateLimiterOptions, type RateLimiterStatus } from '../limits/rate-limiter.ts';
import { resultOf, type RateLimitResult, type RateLimitState } from '../limits/result.ts';

/** Options of {@link DividedRateLimiter}. */
export interface DividedRateLimiterOptions extends Omit<RateLimiterOptions, 'algorithm'>, ReportOptions {
  /** The initial number of members that share the limit. Change it with `setMembers`. @defaultValue 1 */
  readonly members?: number;
  /** The highest member count that `members` and `setMembers` accept. @defaultValue 1000 */
  readonly maxMembers?: number;
}

export const DIVIDED_KEYS = 'limit windowMs burst maxKeys clock members maxMembers onError log';

/**
 * Splits a rate limit evenly among several processes, called members. It makes no network requests, so it works during
 * any outage. Use it when a load balancer spreads calls evenly: a member that gets more calls than others refuses some
 * even though all members together are below the limit.
 *
 * Tell each member how many members there are, for example from a registry of `quorate/coordination`: `for await (const
 * list of registry.watch('api')) limiter.setMembers(list.length)`.
 *
 * A member keeps its old share until it learns of a change. For example, if 4 members each assume that there are 3,
 * together they allow 4/3 of the limit. With more members than `burst`, each still has a burst of one call. A call that
 * costs more than the member's share passes only if the whole share is unused, and later calls then wait longer.
 *
 * After an outage the list of servers may be empty; a count of 0 is ignored and reported to `onError`.
 */
export class DividedRateLimiter implements Policy {
  readonly kind = 'rate-limit';
  readonly #limiter: RateLimiter;
  readonly #maxMembers: number;
  readonly #report: Report;
  readonly #clock: Clock;
  #rule: RateRule | undefined;
  /** The rule and algorithm for this member's share of the limit. */
  #share: RateRule & LimitAlgorithm;

  /** @throws InvalidOptionError */
  constructor(options: DividedRateLimiterOptions) {
    checkOptionKeys('DividedRateLimiter', options, DIVIDED_KEYS);
    const { members = 1, maxMembers = 1000 } = options;
    this.#maxMembers = checkNumber('maxMembers', maxMembers, { min: 1 });
    const reporter = new Reporter(options);
    this.#report = reporter.failures('the rate limiter keeps its previous member count');
    const limiterOptions = pickOptions(options, 'limit windowMs burst maxKeys clock');
    this.#limiter = new RateLimiter({ ...limiterOptions, algorithm: (rule) => this.#delegatingAlgorithm(rule) });
    this.#limiter.warner = reporter;
    this.#clock = options.clock ?? systemClock;
    this.#share = this.#shareOf(members);
  }

  /**
   * Sets the current number of members. Each key keeps its usage. A count of 0, which a registry may give after an
   * outage, is reported as an error, and the previous count stays.
   *
   * @throws InvalidOptionError
   */
  setMembers(count: number): void {
    if (count === 0) this.#report(new InvalidOptionError('members', count, 'at least 1; check the registry'));
    else this.#share = this.#shareOf(count);
  }

  /** Like `RateLimiter.allow`, but checks this member's share. */
  allow(key?: string, calls = 1, now?: number): boolean {
    const { limit, windowMs, burst } = this.#share;
    const allowed = this.#limiter.allow(key, calls, now);
    // A call that costs more than this member's share takes several windows to pay off, so keep its key that long even
    // if it goes idle.
    if (allowed && calls > burst) this.#limiter.keepKeysFor((calls * windowMs) / limit);
    return allowed;
  }

  /** Like `RateLimiter.consume`. The result describes this member's share. */
  consume(key?: string, calls?: number): RateLimitResult {
    const now = this.#clock.now();
    const { limit, windowMs } = this.#share;
    return resultOf(this.allow(key, calls, now), this.look(key, now, calls), windowMs / limit);
  }

  /** Like `RateLimiter.look`. The result describes this member's share. */
  look(key?: string, now?: number, calls?: number): RateLimitState {
    return { ...this.#limiter.look(key, now, calls), limit: this.#share.burst };
  }

  /**
   * Runs a task if this member's share of the limit allows another call for `key`. Rejects as `RateLimiter.run` does.
   */
  run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    return this.#limiter.run(task, options);
  }

  /** Like `RateLimiter.charge`. The whole cost counts against this member's share. */
  charge(key: string, calls: number): void {
    this.#limiter.charge(key, calls);
  }

  /** Returns the counters. */
  status(): RateLimiterStatus {
    return this.#limiter.status();
  }

  #shareOf(members: number): RateRule & LimitAlgorithm {
    checkNumber('members', members, { min: 1, max: this.#maxMembers });
    const { limit, windowMs, burst } = this.#rule!;
    const share = { limit, windowMs: windowMs * members, burst: Math.max(1, Math.floor(burst / members)) };
    // Use the variant of the rate algorithm (GCRA) that lets a key borrow from future windows. Otherwise a call that
    // costs more than this member's share could never pass.
    return { ...share, ...gcraWithDebt(share, burst) };
  }

  /** Returns an algorithm that delegates to the current share, which `setMembers` can replace. */
  #delegatingAlgorithm(rule: RateRule): LimitAlgorithm {
    this.#rule = rule;
    return {
      width: 1,
      keepMs: (Math.max(rule.burst, this.#maxMembers) * rule.windowMs) / rule.limit,
      paceMs: () => this.#share.windowMs / this.#share.limit,
      waitMs: (...call) => this.#share.waitMs(...call),
      count: (...call) => this.#share.count(...call),
      remaining: (...call) => this.#share.remaining(...call),
      resetMs: (...call) => this.#share.resetMs(...call),
    };
  }
}
