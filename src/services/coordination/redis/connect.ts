import { InvalidOptionError } from '../../../base/core/errors.js';
import { loadOptional } from '../../../base/core/optional-package.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { checkUrl } from '../checks.js';
import { checkServerOptions, SERVER_KEYS, startStore, type ServerStoreOptions } from '../server.js';
import type { CoordinationStore } from '../store.js';
import { RedisEngine } from './engine.js';

/** Options of {@link connectRedis}. */
export interface RedisOptions extends ServerStoreOptions {
  /** Where the server is, such as `redis://user:password@host:6379/0`, or `rediss://` for TLS. */
  readonly url: string;
  /** What the names of all keys in Redis begin with. Stores with different ones have nothing in common. @defaultValue `'quorate:'` */
  readonly keyPrefix?: string;
  /**
   * The pause between two looks for changes while something is watched, in milliseconds: watches and locks are told of changes by the server at
   * once, and when that fails after this time.
   *
   * @defaultValue 1000
   */
  readonly pollMs?: number;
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
  const { url, keyPrefix = 'quorate:', pollMs = 1000 } = checkOptions('options', options);
  checkOptionKeys('connectRedis', options, `url keyPrefix pollMs ${SERVER_KEYS}`);
  const settings = checkServerOptions(options);
  if (typeof keyPrefix !== 'string') throw new InvalidOptionError('keyPrefix', keyPrefix, 'a text');
  checkUrl(url, ['redis', 'rediss']);
  checkNumber('pollMs', pollMs, { min: 1 });
  const { Redis } = await loadOptional('ioredis', 'coordination on Redis', async () => ({
    Redis: (await import('ioredis')).default.Redis,
  }));
  const engine = new RedisEngine(Redis, { ...settings, url, keyPrefix, pollMs });
  return startStore(engine, options, () => engine.look());
}
