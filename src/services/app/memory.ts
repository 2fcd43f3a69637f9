import { checkOptionKeys, pickOptions } from '../../core/options.ts';
import { systemClock } from '../../core/system.ts';
import { debtAfter, prefixOf, type Charge } from '../../traffic/resilience/fleet/limit-store.ts';
import {
  SHARED_KEYS,
  SharedRateLimiter,
  type SharedRateLimiterOptions,
} from '../../traffic/resilience/fleet/shared-rate-limiter.ts';
import { KeyedNumbers } from '../../traffic/resilience/limits/keyed-numbers.ts';
import { memoryStore } from '../coordination/memory-engine.ts';
import { LINK_KEYS, type LinkOptions } from '../engine-client/link.ts';
import { memoryJobs } from '../jobs/embedded/memory.ts';
import { memoryStreams } from '../stream/memory.ts';
import { MemoryTransactionStore } from '../transaction/store/memory.ts';
import { COMMON_KEYS, type AppEngine } from './app.ts';
import { createEngineCloser } from './closer.ts';

/** Creates the engine for `memory:` when the app has no `state` option, and so needs no Raft log. */
export function memoryEngine(options: LinkOptions): AppEngine {
  const parts = {
    jobs: memoryJobs(pickOptions(options, `${LINK_KEYS} maxBytes`)),
    store: memoryStore(pickOptions(options, COMMON_KEYS)),
    streams: memoryStreams(pickOptions(options, LINK_KEYS)),
  };
  return {
    ...parts,
    transactions: new MemoryTransactionStore(pickOptions(options, 'clock')),
    rateLimiter: (name, rule) => new MemoryRateLimiter({ ...rule, name }),
    close: createEngineCloser(parts),
  };
}

/**
 * Token buckets in memory. For each key it stores when the bucket is full again; the time left until then is the key's
 * debt, in microseconds.
 */
class MemoryRateLimiter extends SharedRateLimiter {
  constructor(options: SharedRateLimiterOptions) {
    const clock = options.clock ?? systemClock;
    super(checkOptionKeys('rateLimiter', options, SHARED_KEYS), (rule) => {
      const fullAt = new KeyedNumbers(1, (rule.windowMs * rule.burst) / rule.limit, options.maxKeys ?? 1_000_000);
      const chargeKey = (charge: Charge, capacity: number): number => {
        const now = Math.floor(clock.now() * 1000);
        const offset = fullAt.offsetOf(charge.key, clock.now());
        const debt = fullAt.numbers[offset]! > now ? fullAt.numbers[offset]! - now : 0;
        fullAt.numbers[offset] = now + Math.floor(debtAfter(debt, charge, capacity));
        fullAt.keepFor((fullAt.numbers[offset] - now) / 1000);
        return debt;
      };
      return {
        name: 'memory',
        prefix: prefixOf(rule, options.name),
        timeoutMs: 1000,
        batchSize: 1000,
        isPooled: false,
        charge: async (charges, capacity) => charges.map((charge) => chargeKey(charge, capacity)),
      };
    });
  }
}
