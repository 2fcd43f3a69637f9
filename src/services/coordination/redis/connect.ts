import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { checkServerOptions } from '../../../engines/client/settings.ts';
import { ACCESS_KEYS, parseRedisAddress, withHashTag, type RedisAccess } from '../../../engines/redis/address.ts';
import { loadRedis } from '../../../engines/redis/connection.ts';
import { SERVER_KEYS, startStore, type ServerStoreOptions } from '../server.ts';
import type { CoordinationStore } from '../store.ts';
import { RedisEngine } from './engine.ts';

/** Options of {@link connectRedis}. */
export interface RedisOptions extends RedisAccess, ServerStoreOptions {
  /**
   * The prefix of all keys in Redis. Stores with different prefixes share no data. In a cluster a hash tag is appended,
   * unless the prefix has one.
   *
   * @defaultValue `'quorate:'`
   */
  readonly keyPrefix?: string;
  /**
   * The polling interval while something is watched, in milliseconds. The server notifies watches and locks of changes
   * at once; polling is the fallback.
   *
   * @defaultValue 1000
   */
  readonly pollMs?: number;
}

/**
 * Opens a store in Redis 7.0 or newer.
 *
 * Use it only for locks that merely avoid duplicate work. A failover loses writes that the replica has not received,
 * and a lock can then have two owners that cannot be told apart. For that reason a `Mutex` on this store needs
 * `unsafe: true`. Set `maxmemory-policy noeviction`, because otherwise a full server evicts the keys of locks.
 *
 * In a cluster, the store follows redirects, and remembers up to five nodes besides those in the URL.
 *
 * With Sentinel, the store uses the primary that most sentinels name, and checks its role. It leaves the old primary as
 * soon as a sentinel announces a failover.
 *
 * Each call is one round trip. A process with watches polls once per `pollMs`, and lists a prefix again only after a
 * change under it or a missed notification.
 *
 * A process has one connection, a second one once it waits for a change, and one to each sentinel.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized`, `wrong-server` or `missing-package`
 */
export async function connectRedis(options: RedisOptions): Promise<CoordinationStore> {
  const { url, keyPrefix = 'quorate:', pollMs = 1000 } = options;
  checkOptionKeys('connectRedis', options, `${ACCESS_KEYS} keyPrefix pollMs lazyConnect ${SERVER_KEYS}`);
  const settings = checkServerOptions(options);
  const address = parseRedisAddress(url, options);
  const prefix = address.kind === 'cluster' ? withHashTag(keyPrefix) : keyPrefix;
  checkNumber('pollMs', pollMs, { min: 1 });
  const engine = new RedisEngine(await loadRedis('coordination on Redis'), {
    ...settings,
    address,
    keyPrefix: prefix,
    pollMs,
  });
  return startStore(engine, options, async () => {
    await engine.readRevision();
    if (await engine.isReplica())
      settings.reporter.warn(
        'unsafe-setting',
        'this Redis is a replica, so reads and watches may get old data; connect to the primary',
      );
    const policy = await engine.evictionPolicy();
    if (policy === null) return;
    const problem = `Redis has maxmemory-policy ${policy}, so it throws away locks and entries when it is full`;
    settings.reporter.warn('unsafe-setting', `${problem}; set it to noeviction`);
  });
}
