import { INTERNALS } from '../../../core/copies.ts';
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import type { EngineTlsOptions } from '../../../engines/client/tls.ts';
import type { RedisAccess } from '../../../engines/redis/address.ts';
import { loadRedis } from '../../../engines/redis/connection.ts';
import { checkScriptOptions, SCRIPT_OPTION_KEYS } from '../../../engines/redis/script-client.ts';
import { createStore, STORE_KEYS } from '../../coordination/create-store.ts';
import { RedisEngine } from '../../coordination/redis/engine.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { Streams, type StreamsOptions } from '../streams.ts';
import { RedisStreamEngine } from './engine.ts';

/** Options of {@link connectRedisStreams}. */
export interface RedisStreamsOptions extends RedisAccess, StreamsOptions {
  /**
   * The prefix of all keys in Redis. Streams with different prefixes share no data. In a cluster a hash tag is
   * appended, unless the prefix has one.
   *
   * @defaultValue `'quorate:'`
   */
  readonly prefix?: string;
  /**
   * Encrypts the connections. `true` trusts the platform's certificate authorities.
   *
   * @defaultValue `true` if the scheme of `url` is `rediss`, otherwise `false`
   */
  readonly tls?: boolean | EngineTlsOptions;
}

/** How often group members poll for changes that cause no notification, such as an expired lease, in milliseconds. */
const GROUPS_POLL_MS = 1000;

/**
 * Opens the streams in Redis 7.0 or newer: one server, Sentinel or Cluster.
 *
 * A failover loses writes that the replica has not received, so appended records can vanish and new records can reuse
 * their offsets. Set `appendonly yes`, `appendfsync always` and `maxmemory-policy noeviction`. This function warns if
 * the server has no append-only file, or evicts keys.
 *
 * Each record with your own id takes up to about 200 bytes for seven days. A stream remembers the last 262,144, in
 * about 50 MiB: three hours at 24 per second. With a lower `maxBytes` it remembers one per 200 bytes of that limit, and
 * at `maxmemory` it evicts more, but it always keeps the last 16,384. `deduplicationWindowMs` in `stream.status()` is
 * the current deduplication window.
 *
 * The keys, after the prefix:
 *
 * - `stream:NAME:PARTITION`: a Redis stream with the records.
 * - `stream:NAME`: a hash with `format` (1), the options, the bounds of each partition, the index of versions, and
 *   hashes of records with your own ids.
 * - `stream:NAME:ids:0`, `stream:NAME:ids:1`: hashes with recent ids.
 * - `streams`: a sorted set of the names. Appends are announced on the channel with this name.
 * - The store's keys under `stream/` and `shards/` hold the groups. Redis's own consumer groups are not used.
 *
 * `XRANGE quorate:stream:orders:0 - +` shows the fields `time`, `bytes`, `id` and `data` (JSON), and `key`, `version`
 * and `headers` (JSON) where a record has them. The id of an entry is its offset, a hyphen, and the bytes of the
 * partition up to it. Other programs may read these keys. They must not add entries: appends then fail with
 * `wrong-server`.
 *
 * A process has one connection, a second one once it follows a stream, and two more for groups; with Sentinel also two
 * to each sentinel. They do not keep the process alive.
 *
 * Timestamps come from the server's clock, and never decrease within a partition.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized`, `wrong-server` or `missing-package`
 */
export async function connectRedisStreams(options: RedisStreamsOptions): Promise<Streams> {
  checkOptionKeys('connectRedisStreams', options, `${SCRIPT_OPTION_KEYS} ${LINK_KEYS}`);
  const settings = checkScriptOptions(options);
  const Redis = await loadRedis('streams on Redis');
  const storeSettings = {
    ...settings,
    keyPrefix: settings.prefix,
    pollMs: GROUPS_POLL_MS,
    letsProcessExit: true,
    ignoresMaxmemory: true,
  };
  const store = createStore(new RedisEngine(Redis, storeSettings), pickOptions(options, STORE_KEYS));
  const engine = new RedisStreamEngine(Redis, settings, store);
  return Lifetime.closeOnFailure(engine, async () => {
    const streams = new Streams(engine, pickOptions(options, LINK_KEYS));
    for (const risk of await engine.findRisks()) streams[INTERNALS].reporter.warn('unsafe-setting', risk);
    return streams;
  });
}
