import { crc32 } from '../../../base/core/crc32.ts';
import { describeValue } from '../../../base/core/errors.ts';
import { reasonOf } from '../../../base/core/reason.ts';
import { warn } from '../../../base/core/report.ts';
import { encoder } from '../../../base/core/utf8.ts';
import type { RateRule } from '../limits/algorithm.ts';
import { escapeKey, isValidName, prefixOf, VALID_NAME, type Charge } from './limit-store.ts';
import type { RedisRateLimiterOptions } from './redis-rate-limiter.ts';
import { parseDebt, DEFAULT_PREFIX, RedisStore } from './redis-store.ts';

/*
 * Compatibility: the Redis store of a rate limiter without a `name` (deprecated), which must share its counts with
 * older releases. A count is stored as a "debt": the time until the key's full limit is available again.
 *
 * With default options, version 0.1 counts under a short key, such as `quorate:limit:ann`. Version 0.2 counts under a
 * long key that also contains the rule (limit, window and burst). To work with both, this store counts under the long
 * key, and mirrors the count to the short key. If a limiter that does not mirror wrote the short key last, that debt is
 * a lower bound for the long key.
 *
 * Limiters with different rules can collide on a short key. To tell them apart, its value ends with a marker: `.00`, a
 * digit for the key's role (count or copy), and a checksum of the rule. Older releases read the marker as a fraction of
 * a microsecond, and never write it.
 */

/** The digit that tells the script to store a key's count without the marker described above. */
const UNMARKED_ROLE = '0';
/** The marker digit of a short key that holds the authoritative count. */
const COUNT_ROLE = '1';
/** The marker digit of a short key that only mirrors the count of a long key. */
const COPY_ROLE = '2';

/**
 * Where a count is kept: under the limiter's own prefix, under the short key, or both. A limiter with default options
 * tries these in order, and keeps the first whose keys the Redis ACL lets it write.
 */
const LAYOUTS = ['both', 'own', 'short'] as const;
type Layout = (typeof LAYOUTS)[number];

/** Matches a caller's key whose short form would collide with another limiter's long key. */
const LIKE_LONG_KEY = /^[\w./-]{1,64}:[\d.]+\/[\d.]+\/[\d.]+:/;

/**
 * Implements {@link LimitStore.charge}. A key's value and expiry are always set together. The arguments are the
 * capacity, the rule's checksum and the first key's minimum debt, then cost, times and role for each key. A copy
 * directly precedes its count. If only a copy is passed, the script returns the minimum debt for its count.
 */
const scriptOf = (ceiling: number): string => `local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local capacity, rule, least, debts = tonumber(ARGV[1]), ARGV[2], tonumber(ARGV[3]), {}
local function read(key)
  local text = key and redis.call('GET', key) or ''
  return math.max(0, (tonumber(text) or 0) - now), string.match(text, '%.00(%d)(%d+)$')
end
for i, key in ipairs(KEYS) do
  local cost, times, role = tonumber(ARGV[3 * i + 1]), tonumber(ARGV[3 * i + 2]), ARGV[3 * i + 3]
  local stored, storedRole, storedRule = read(key)
  local hasOtherRule = storedRule and storedRule ~= rule
  local function charge(atLeast)
    local debt = math.min(math.max(stored, atLeast), math.max(math.floor(capacity), ${ceiling}))
    if cost > 0 then times = math.min(times, math.floor(math.max(0, capacity - debt) / cost)) end
    local after = math.max(0, math.floor(debt + cost * times))
    local value = string.format('%.0f', now + after) .. (role == '${UNMARKED_ROLE}' and '' or '.00' .. role .. rule)
    if after ~= stored then redis.call('SET', key, value, 'PX', math.floor(after / 1000) + 1) end
    return debt
  end
  if role ~= '${COPY_ROLE}' then
    if hasOtherRule and storedRole == '${COPY_ROLE}' then stored = 0 end
    debts[#debts + 1] = charge(least)
    least = 0
  elseif not hasOtherRule and stored <= capacity then
    charge(read(KEYS[i + 1]))
    if storedRole ~= '${COPY_ROLE}' then least = stored end
  end
end
return #debts > 0 and debts or least`;

/** A charge of one key in Redis. */
interface KeyCharge extends Charge {
  readonly role: typeof UNMARKED_ROLE | typeof COUNT_ROLE | typeof COPY_ROLE;
}

/** The counts of a `RedisRateLimiter` without a `name`. */
export class UnnamedRedisStore extends RedisStore {
  readonly #checksum: number;
  /** Whether keys are stored unescaped, as all releases do when `keyPrefix` is set. */
  readonly #isVerbatim: boolean;
  #layout: Layout;
  /** Whether the Redis user is known to have access to both a copy and its count. */
  #mayWriteBoth = false;

  constructor(options: RedisRateLimiterOptions, rule: RateRule) {
    const isVerbatim = options.keyPrefix !== undefined;
    // Compatibility: the default batch size is 1. A program written for version 0.1 may run behind a sharding proxy,
    // which breaks multi-key scripts and cannot be detected.
    super(options, isVerbatim ? '' : prefixOf(rule), 1, scriptOf);
    this.#checksum = crc32(encoder.encode(prefixOf(rule)));
    this.#isVerbatim = isVerbatim;
    this.#layout = isVerbatim ? 'own' : 'both';
  }

  override async charge(charges: readonly Charge[], capacity: number): Promise<readonly number[]> {
    const layouts = this.#layout === 'both' ? LAYOUTS : [this.#layout];
    let refusal: unknown;
    for (const layout of layouts) {
      const groups = charges.map((charge) => this.#keysOf(charge, layout));
      try {
        const debts = await this.#runAll(groups, capacity);
        this.#layout = layout;
        return debts;
      } catch (error) {
        if (!isKeyForbidden(error)) throw error;
        refusal ??= error;
      }
    }
    throw refusal;
  }

  #keysOf({ key, cost, times }: Charge, layout: Layout): readonly KeyCharge[] {
    const role = this.prefix === DEFAULT_PREFIX ? COUNT_ROLE : UNMARKED_ROLE;
    const count: KeyCharge = { key: this.prefix + (this.#isVerbatim ? key : escapeKey(key)), cost, times, role };
    if (layout === 'own' || LIKE_LONG_KEY.test(key)) return [count];
    const short = { key: DEFAULT_PREFIX + key, cost, times };
    return layout === 'short' ? [{ ...short, role: COUNT_ROLE }] : [{ ...short, role: COPY_ROLE }, count];
  }

  async #runAll(groups: readonly (readonly KeyCharge[])[], capacity: number): Promise<readonly number[]> {
    const answers = await this.tryMultiKey(() => this.#run(groups.flat(), capacity, 0));
    if (answers !== undefined) return groups.map((_, at) => parseDebt(answers[at]));
    if (!this.#mayWriteBoth && groups.some((keys) => keys.length > 1))
      await this.#checkPermissions(groups.flat(), capacity);
    return Promise.all(groups.map((keys) => this.#runSequentially(keys, capacity)));
  }

  /**
   * Checks that the Redis ACL allows all keys, without charging them. If one key were denied after another had been
   * charged, the retry with the next layout would count the call twice.
   */
  async #checkPermissions(keys: readonly KeyCharge[], capacity: number): Promise<void> {
    await Promise.all(keys.map((key) => this.#run([{ ...key, times: 0 }], capacity, 0)));
    this.#mayWriteBoth = true;
  }

  async #runSequentially(keys: readonly KeyCharge[], capacity: number): Promise<number> {
    let debt = 0;
    for (const key of keys) debt = parseDebt((await this.#run([key], capacity, debt))[0]);
    return debt;
  }

  #run(charges: readonly KeyCharge[], capacity: number, minDebt: number): Promise<readonly unknown[]> {
    const keys = charges.map(({ key }) => key);
    const values = charges.flatMap(({ cost, times, role }) => [cost, times, role]);
    return this.eval(keys, [capacity, this.#checksum, minDebt, ...values]);
  }
}

/**
 * Returns the `name` option if it is valid. Compatibility: an invalid name is ignored with a warning instead of
 * throwing, because version 0.1 accepted any value.
 */
export function validNameOf(options: RedisRateLimiterOptions): string | undefined {
  const { name } = options;
  if (name === undefined || isValidName(name)) return name;
  const problem = `name is ${describeValue(name)}; it must be ${VALID_NAME}`;
  warn(options, 'invalid-option', `${problem}. It is ignored, so this limiter shares its counts with unnamed ones`);
  return undefined;
}

function isKeyForbidden(error: unknown): boolean {
  return /NOPERM.*\bkeys?\b/.test(reasonOf(error));
}
