import { checkOptionKeys, pickOptions } from '../../base/core/options.js';
import { checkClock } from '../../base/core/system.js';
import { debtAfter, prefixOf, type Charge } from '../../traffic/resilience/fleet/limit-store.js';
import {
  SHARED_KEYS,
  SharedRateLimiter,
  type SharedRateLimiterOptions,
} from '../../traffic/resilience/fleet/shared-rate-limiter.js';
import { KeyedNumbers } from '../../traffic/resilience/limits/keyed-numbers.js';
import { memoryStore } from '../coordination/memory-engine.js';
import { LINK_KEYS, type LinkOptions } from '../engine-client/link.js';
import { memoryJobs } from '../jobs/embedded/memory.js';
import { memoryStreams } from '../stream/memory.js';
import { MemoryTransactionStore } from '../transaction/store/memory.js';
import { COMMON_KEYS, type AppEngine } from './app.js';
import { createEngineCloser } from './closer.js';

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
    const clock = checkClock(options.clock);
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
