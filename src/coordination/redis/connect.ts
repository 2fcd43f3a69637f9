import {
  checkClock,
  checkNumber,
  checkOptionKeys,
  checkOptions,
  InvalidOptionError,
  loadOptional,
  type Clock,
} from '../../core/index.js';
import { driverReporter, type StoreOptions } from '../background.js';
import { checkUrl } from '../checks.js';
import { startStore, STORE_KEYS } from '../create-store.js';
import type { CoordinationStore } from '../store.js';
import { RedisConnections } from './connections.js';
import { RedisEngine } from './engine.js';

/** Options of {@link connectRedis}. */
export interface RedisOptions extends StoreOptions {
  /** Where the server is, such as `redis://user:password@host:6379/0`, or `rediss://` for TLS. */
  readonly url: string;
  /** What the names of all keys in Redis begin with. Stores with different ones have nothing in common. @defaultValue `'quorate:'` */
  readonly keyPrefix?: string;
  /** How long a call may take, in milliseconds. @defaultValue 5000: longer than a failover should take */
  readonly callTimeoutMs?: number;
  /**
   * The pause between two looks for changes while something is watched, in milliseconds: watches and locks are told of changes by the server at
   * once, and when that fails after this time.
   *
   * @defaultValue 1000
   */
  readonly pollMs?: number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/**
 * Opens a store in Redis 7.0 or newer.
 *
 * For locks that only save work: a failover loses what the replica did not have yet, and then a lock has two owners that nothing tells apart.
 * So a `Mutex` needs `unsafe: true`. Set `maxmemory-policy noeviction`, since a server that is full throws away locks otherwise.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized`, `wrong-server` or `missing-package`
 */
export async function connectRedis(options: RedisOptions): Promise<CoordinationStore> {
  const { url, keyPrefix = 'quorate:', callTimeoutMs = 5000, pollMs = 1000 } = checkOptions('options', options);
  checkOptionKeys('connectRedis', options, `url keyPrefix pollMs callTimeoutMs clock ${STORE_KEYS}`);
  if (typeof keyPrefix !== 'string') throw new InvalidOptionError('keyPrefix', keyPrefix, 'a text');
  checkUrl(url, ['redis', 'rediss']);
  checkNumber('callTimeoutMs', callTimeoutMs, { min: 1 });
  checkNumber('pollMs', pollMs, { min: 1 });
  const clock = checkClock(options.clock);
  const report = driverReporter(options, clock);
  const { Redis } = await loadOptional('ioredis', 'coordination on Redis', async () => ({
    Redis: (await import('ioredis')).default.Redis,
  }));
  const connections = new RedisConnections(Redis, {
    report,
    url,
    keyPrefix,
    hint: (message) => engine.hint(message),
  });
  const engine: RedisEngine = new RedisEngine({
    clock,
    callTimeoutMs,
    pollMs,
    run: (args, signal) => connections.run(args, signal),
    listen: () => connections.listen(),
    close: () => connections.close(),
  });
  return startStore(engine, options, () => engine.look());
}
