/**
 * The shared rate limits of an embedded app, as token buckets in replicated state. A bucket is stored as the time at
 * which it will be full again, so a full bucket needs no entry.
 */
import { QuorateError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { sha256 } from '../../../core/system.ts';
import type { Usage } from '../../../replication/state/capacity.ts';
import { counter } from '../../../replication/state/collections/counter.ts';
import { map } from '../../../replication/state/collections/map.ts';
import { orderedMap } from '../../../replication/state/collections/ordered-map.ts';
import {
  defineState,
  type Calls,
  type CommandState,
  type QueryState,
  type StateDefinition,
} from '../../../replication/state/define.ts';
import { debtAfter, escapeKey, prefixOf, type Charge } from '../../../traffic/resilience/fleet/limit-store.ts';
import {
  SHARED_KEYS,
  SharedRateLimiter,
  type SharedRateLimiterOptions,
} from '../../../traffic/resilience/fleet/shared-rate-limiter.ts';
import { fitsReserve } from '../../engine-client/reserve.ts';

const collections = {
  /** When the bucket of each key is full again, in microseconds. */
  fullAt: /* @__PURE__ */ map<string, number>(),
  /**
   * The keys ordered by `fullAt`. The `charge` command deletes old keys, because expiry by TTL would make an idle
   * member write to its log.
   */
  byTime: /* @__PURE__ */ orderedMap<[fullAt: number, key: string], true>(),
  bytes: /* @__PURE__ */ counter(),
  /** The bytes used by each limiter. Stored format: it lacks the keys that release 0.3 wrote, until they expire. */
  bytesByName: /* @__PURE__ */ orderedMap<string, number>(),
};

type Buckets = CommandState<typeof collections>;

/** The counts of all shared rate limits. */
export type LimitsState = StateDefinition<
  typeof collections,
  { charge(state: Buckets, charges: readonly Charge[], capacity: number): number[] },
  object
>;

/** The approximate memory overhead of a key. */
const KEY_OVERHEAD_BYTES = 200;

/** Longer keys are stored as their hash. They may come from a request, and must not fill a command or the memory. */
const MAX_KEY_LENGTH = 255;

/** The maximum number of charges per command. A command also deletes up to twice as many full buckets. */
const BATCH_SIZE = 250;

/**
 * Defines the replicated state of rate limits. A command that would exceed `maxBytes` is refused, and the limiter then
 * applies `whenAway`, its policy for an unavailable store.
 */
export function limitsState(maxBytes: number): LimitsState {
  const remedy = 'use fewer keys or shorter windows, or raise maxBytes';
  const usage = (state: QueryState<typeof collections>): Usage => ({
    resource: 'rate-limits',
    used: liveBytes(state),
    limit: maxBytes,
    remedy,
  });
  const commands = {
    charge(state: Buckets, charges: readonly Charge[], capacity: number): number[] {
      const now = state.context.time * 1000;
      const names = [...new Set(charges.map(({ key }) => limiterPrefixOf(key)))];
      const limiterBytes = (): number => names.reduce((sum, name) => sum + (state.bytesByName.get(name) ?? 0), 0);
      const bytesBefore = limiterBytes();
      deleteFullBuckets(state, now);
      const debts = charges.map((charge) => chargeKey(state, charge, capacity, now));
      if (
        state.bytes.value <= maxBytes ||
        limiterBytes() <= bytesBefore ||
        fitsReserve(maxBytes, state.bytes.value, limiterBytes())
      )
        return debts;
      throw new QuorateError('store-full', `the keys of rate limits exceed their ${maxBytes} bytes; ${remedy}`);
    },
  };
  return { ...defineState(collections, commands, { usage }), queryReadSets: new Map([['usage', ['bytes', 'byTime']]]) };
}

/**
 * The bytes used by the buckets that have not expired. Scans from the oldest and the newest bucket at once, and stops
 * when either scan reaches the expiry cutoff. That is fast, because usually very few or nearly all have expired.
 */
function liveBytes({ bytes, byTime, context }: QueryState<typeof collections>): number {
  const now = context.time * 1000;
  const newest = byTime.keys({ reverse: true })[Symbol.iterator]();
  let [expired, live] = [0, 0];
  try {
    for (const [fullAt, key] of byTime.keys()) {
      if (fullAt > now) break;
      expired += KEY_OVERHEAD_BYTES + key.length;
      const [lastFullAt, lastKey] = newest.next().value as [number, string];
      if (lastFullAt <= now) return live;
      live += KEY_OVERHEAD_BYTES + lastKey.length;
    }
    return bytes.value - expired;
  } finally {
    newest.return?.();
  }
}

/**
 * Charges a key's token bucket, and returns its previous debt: the time until the bucket is full again, in
 * microseconds.
 */
function chargeKey(state: Buckets, charge: Charge, capacity: number, now: number): number {
  const { key } = charge;
  const debt = Math.max((state.fullAt.get(key) ?? now) - now, 0);
  const newDebt = Math.floor(debtAfter(debt, charge, capacity));
  if (newDebt === debt) return debt;
  deleteBucket(state, key);
  state.fullAt.set(key, now + newDebt);
  state.byTime.set([now + newDebt, key], true);
  countBytes(state, key, 1);
  return debt;
}

function deleteFullBuckets(state: Buckets, now: number): void {
  let remaining = 2 * BATCH_SIZE;
  for (const [fullAt, key] of state.byTime.keys()) {
    if (fullAt > now || remaining-- === 0) return;
    deleteBucket(state, key);
  }
}

function deleteBucket(state: Buckets, key: string): void {
  const { fullAt, byTime } = state;
  const time = fullAt.get(key);
  if (time === undefined) return;
  fullAt.delete(key);
  byTime.delete([time, key]);
  countBytes(state, key, -1);
}

function countBytes({ bytes, bytesByName }: Buckets, key: string, sign: number): void {
  const [name, change] = [limiterPrefixOf(key), sign * (KEY_OVERHEAD_BYTES + key.length)];
  bytes.add(change);
  const sum = (bytesByName.get(name) ?? 0) + change;
  if (sum > 0) bytesByName.set(name, sum);
  else bytesByName.delete(name);
}

/**
 * The prefix of a stored key, which identifies its limiter. Hashed keys have no prefix, so they are counted together.
 */
function limiterPrefixOf(key: string): string {
  return key.slice(0, key.indexOf('/') + 1);
}

/** Replaces the key of each charge with its stored form: prefixed and escaped, or hashed if it is too long. */
async function withStoredKeys(prefix: string, charges: readonly Charge[]): Promise<Charge[]> {
  const stored: Charge[] = [];
  for (const { key, cost, times } of charges) {
    const fullKey = prefix + escapeKey(key);
    stored.push({ key: fullKey.length <= MAX_KEY_LENGTH ? fullKey : `#${await sha256(fullKey)}`, cost, times });
  }
  return stored;
}

/** A shared rate limit whose counts are in the log of an application. */
export class EmbeddedRateLimiter extends SharedRateLimiter {
  /** @throws InvalidOptionError */
  constructor(calls: (signal: AbortSignal | undefined) => Calls<LimitsState>, options: SharedRateLimiterOptions) {
    checkOptionKeys('rateLimiter', options, SHARED_KEYS);
    super(options, (rule) => {
      const prefix = prefixOf(rule, options.name);
      return {
        name: 'the cluster',
        prefix,
        timeoutMs: 5000, // longer than an election
        batchSize: BATCH_SIZE,
        isPooled: true, // one request at a time, which is aborted when the limiter abandons it
        charge: async (charges, capacity, signal) =>
          calls(signal).charge(await withStoredKeys(prefix, charges), capacity),
      };
    });
  }

  /** @throws QuorateError with code `not-supported` */
  override charge(): Promise<void> {
    const problem = 'the rate limiter of an embedded app does not support charge; use Redis or a database for debt';
    return Promise.reject(new QuorateError('not-supported', problem));
  }
}
