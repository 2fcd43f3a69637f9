import type { Clock } from '../../../base/core/clock.js';
import { InvalidOptionError } from '../../../base/core/errors.js';
import { checkNumber, checkOptionKeys, checkOptions, pickOptions } from '../../../base/core/options.js';
import { reporter, type Report } from '../../../base/core/report.js';
import { checkClock } from '../../../base/core/system.js';
import { Deadlines, deferred, waitAtMost, type Deferred } from '../../../base/waiting/index.js';
import { KeyedNumbers } from '../limits/keyed-numbers.js';
import { RefusedError, signalOf, type CallOptions, type Policy, type Task } from '../policy.js';
import { DIVIDED_KEYS, DividedRateLimiter, type DividedRateLimiterOptions } from './divided-rate-limiter.js';

/** What is needed of a client of Redis; `ioredis` has it. */
export interface ScriptClient {
  /** Runs a Lua script. The first `keyCount` of `args` are the keys. */
  eval(script: string, keyCount: number, ...args: (string | number)[]): Promise<unknown>;
}

/** Options of {@link RedisRateLimiter}. */
export interface RedisRateLimiterOptions extends DividedRateLimiterOptions {
  /** A client of `ioredis`, or an object with the same `eval`. */
  readonly redis: ScriptClient;
  /** What the names of keys in Redis begin with. Limits with different ones have nothing in common. @defaultValue `'quorate:limit:'` */
  readonly keyPrefix?: string;
  /** Redis counts as away when it does not answer in this time. @defaultValue 50: a limit must not slow down what it protects */
  readonly timeoutMs?: number;
  /** While it is away it is asked again after this time. @defaultValue 1000 */
  readonly retryMs?: number;
  /**
   * What happens while Redis is away. `share`: each member allows its part by `members`. `allow`: all calls pass. `refuse`: none does.
   *
   * @defaultValue `'share'`
   */
  readonly whenAway?: 'share' | 'allow' | 'refuse';
}

const KEYS = `${DIVIDED_KEYS} redis keyPrefix timeoutMs retryMs whenAway` as const;

/** What {@link RedisRateLimiter.status} returns. */
export interface RedisRateLimiterStatus {
  readonly allowed: number;
  readonly refused: number;
  readonly isAway: boolean;
  /** What Redis said, or did not say, when it was last away. */
  readonly lastError: unknown;
}

/**
 * GCRA in one atomic step, by the clock of the server. A key is when its bucket will be full, in microseconds, and expires then: value and
 * expiry are always set together. Returns how long to wait.
 */
const SCRIPT = `
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local pace, burst, calls = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
local full = math.max(tonumber(redis.call('GET', KEYS[1]) or '0'), now)
full = math.min(full, now + burst * pace) + calls * pace
local wait = full - burst * pace - now
if wait > 1 + pace / 1000 then return math.ceil(wait) end
if calls > 0 then redis.call('SET', KEYS[1], string.format('%.0f', full), 'PX', math.ceil((full - now) / 1000)) end
return 0`;

/**
 * A limit that a fleet shares through Redis: exact, however calls are spread, for one request to Redis a call. Keys that are over their limit
 * are remembered here, and refused without asking.
 *
 * While Redis is away each member allows its share as `DividedRateLimiter`: with `members` right, the fleet allows the limit, and in the
 * window in which Redis goes up to twice of it, since members do not know what it had counted.
 * The start of each outage is reported.
 */
export class RedisRateLimiter implements Policy {
  readonly kind = 'rate-limit';
  readonly #redis: ScriptClient;
  readonly #keyPrefix: string;
  readonly #paceMs: number;
  readonly #burst: number;
  readonly #timeoutMs: number;
  readonly #retryMs: number;
  readonly #whenAway: 'share' | 'allow' | 'refuse';
  readonly #standIn: DividedRateLimiter;
  /** Until when Redis refuses a key. */
  readonly #refusedUntil: KeyedNumbers;
  readonly #clock: Clock;
  /** The questions that Redis has not answered. */
  readonly #open = new Set<Deferred<unknown>>();
  readonly #deadlines: Deadlines<Deferred<unknown>>;
  readonly #report: Report;
  #awayUntil = -Infinity;
  #isAway = false;
  #lastError: unknown;
  #allowed = 0;
  #refused = 0;

  /** @throws InvalidOptionError */
  constructor(options: RedisRateLimiterOptions) {
    checkOptions('options', options, 'an object with redis, limit and windowMs');
    checkOptionKeys('RedisRateLimiter', options, KEYS);
    const { redis, keyPrefix = 'quorate:limit:', timeoutMs = 50, retryMs = 1000, whenAway = 'share' } = options;
    if (typeof (redis as Partial<ScriptClient> | undefined)?.eval !== 'function')
      throw new InvalidOptionError('redis', redis, 'a client of Redis with eval, such as that of ioredis');
    if (!['share', 'allow', 'refuse'].includes(whenAway))
      throw new InvalidOptionError('whenAway', whenAway, "'share', 'allow' or 'refuse'");
    if (typeof keyPrefix !== 'string') throw new InvalidOptionError('keyPrefix', keyPrefix, 'a text');
    this.#standIn = new DividedRateLimiter(pickOptions(options, DIVIDED_KEYS));
    this.#redis = redis;
    this.#keyPrefix = keyPrefix;
    this.#paceMs = options.windowMs / options.limit;
    this.#burst = options.burst ?? options.limit;
    this.#timeoutMs = checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false });
    this.#retryMs = checkNumber('retryMs', retryMs, { min: 0, integer: false });
    this.#whenAway = whenAway;
    this.#refusedUntil = new KeyedNumbers(1, this.#burst * this.#paceMs, options.maxKeys ?? 1_000_000);
    this.#clock = checkClock(options.clock);
    this.#report = reporter(options, `Redis is away, and its rate limit applies whenAway: '${whenAway}'`);
    this.#deadlines = new Deadlines({
      clock: this.#clock,
      count: () => this.#open.size,
      isOpen: (answer) => this.#open.has(answer),
      expire: ({ reject }) =>
        reject(new RefusedError('limit-unavailable', `Redis had no answer within ${timeoutMs} ms`)),
    });
  }

  /** Says how many members share the limit while Redis is away. */
  setMembers(count: number): void {
    this.#standIn.setMembers(count);
  }

  /**
   * Whether calls may pass; if so they are counted.
   *
   * @throws RefusedError with code `limit-unavailable` while Redis is away, with `whenAway: 'refuse'`; InvalidOptionError
   */
  async allow(key = '', calls = 1): Promise<boolean> {
    return (await this.#waitMs(key, calls)) === 0;
  }

  /**
   * Runs a task if a call of `key` may pass.
   *
   * @throws RefusedError with code `rate-limited`, and as {@link RedisRateLimiter.allow}; what the task throws
   */
  async run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    const signal = signalOf(options);
    const { key = '' } = options ?? {};
    const waitMs = await this.#waitMs(key, 1, signal);
    if (waitMs > 0) throw new RefusedError('rate-limited', 'there are too many calls', waitMs);
    signal?.throwIfAborted();
    return await task(signal);
  }

  /** Counts since it was made, and whether Redis answers. */
  status(): RedisRateLimiterStatus {
    return { allowed: this.#allowed, refused: this.#refused, isAway: this.#isAway, lastError: this.#lastError };
  }

  async #waitMs(key: string, calls: number, signal?: AbortSignal): Promise<number> {
    checkNumber('calls', calls, { min: 0, max: this.#burst });
    const waitMs = this.#knownWaitMs(key) || ((await this.#ask(key, calls, signal)) ?? this.#standInWaitMs(key, calls));
    if (waitMs > 0) this.#refused++;
    else this.#allowed++;
    return waitMs;
  }

  #knownWaitMs(key: string): number {
    const now = this.#clock.now();
    return Math.max(0, this.#refusedUntil.get(key, now) - now);
  }

  /** How long to wait by Redis; undefined while it is away. */
  async #ask(key: string, calls: number, signal: AbortSignal | undefined): Promise<number | undefined> {
    if (this.#clock.now() < this.#awayUntil) return undefined;
    try {
      const asked = this.#redis.eval(SCRIPT, 1, this.#keyPrefix + key, this.#paceMs * 1000, this.#burst, calls);
      const answer = await this.#inTime(asked, signal);
      const waitMs = checkNumber('the answer of Redis', Number(answer), { min: 0 }) / 1000;
      this.#isAway = false;
      const now = this.#clock.now();
      // What one call must wait for, all must.
      if (waitMs > 0 && calls === 1) this.#refusedUntil.set(key, now + waitMs, now);
      return waitMs;
    } catch (error) {
      signal?.throwIfAborted();
      if (!this.#isAway) this.#report(error);
      this.#lastError = error;
      this.#isAway = true;
      this.#awayUntil = this.#clock.now() + this.#retryMs;
      return undefined;
    }
  }

  async #inTime(asked: Promise<unknown>, signal: AbortSignal | undefined): Promise<unknown> {
    const answer = deferred<unknown>();
    asked.then(answer.resolve, answer.reject);
    this.#open.add(answer);
    this.#deadlines.add(answer, this.#clock.now() + this.#timeoutMs);
    try {
      return await waitAtMost({ clock: this.#clock, signal }, answer.promise);
    } finally {
      this.#open.delete(answer);
    }
  }

  #standInWaitMs(key: string, calls: number): number {
    if (this.#whenAway === 'allow') return 0;
    if (this.#whenAway === 'refuse')
      throw new RefusedError('limit-unavailable', 'Redis, which has the limit, is away', this.#retryMs);
    const now = this.#clock.now();
    return this.#standIn.allow(key, calls, now) ? 0 : Math.max(1, this.#standIn.look(key, now).retryAfterMs);
  }
}
