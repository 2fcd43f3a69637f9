import { pickOptions } from '../../../core/options.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import { loadRedis, type RedisClient } from '../../../engines/redis/connection.ts';
import { checkScriptOptions, ScriptClient, type ScriptSettings } from '../../../engines/redis/script-client.ts';
import { RedisRateLimiter } from '../../../traffic/resilience/fleet/redis-rate-limiter.ts';
import { connectRedis } from '../../coordination/redis/connect.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { connectRedisJobs } from '../../jobs/redis/connect.ts';
import { connectRedisStreams } from '../../stream/redis/connect.ts';
import { COMMON_KEYS, type AppEngine } from '../app.ts';
import { createEngineCloser } from '../closer.ts';
import type { ServerLocation } from './location.ts';
import type { AppOptions } from './options.ts';

/** Opens all parts that Redis supports. */
export async function openRedis(location: ServerLocation, options: AppOptions): Promise<AppEngine> {
  const { url, prefix = 'quorate:', tls = false } = location;
  const engineOptions = { ...pickOptions(options, LINK_KEYS), url, prefix, tls };
  const settings = checkScriptOptions(engineOptions);
  const limits = createLimiters(await loadRedis('an app on Redis'), settings);
  const lifetime = new Lifetime('the app');
  return lifetime.open(async () => {
    const store = await connectRedis({
      ...pickOptions(options, `${COMMON_KEYS} callTimeoutMs pollMs`),
      url,
      tls,
      keyPrefix: prefix,
    });
    lifetime.own(store);
    const jobs = lifetime.own(await connectRedisJobs(engineOptions));
    const parts = { store, jobs, streams: await connectRedisStreams(engineOptions) };
    return { ...parts, rateLimiter: limits.rateLimiter, close: createEngineCloser(parts, () => limits.close()) };
  });
}

/** Creates the app's rate limiter factory. All named limiters run the same script, so they share one client. */
function createLimiters(Redis: RedisClient, settings: ScriptSettings): Pick<AppEngine, 'rateLimiter' | 'close'> {
  const keyPrefix = `${settings.prefix}limit:`;
  let client: ScriptClient | undefined;
  const lifetime = new Lifetime('the app');
  const redis = {
    async eval(script: string, keyCount: number, ...args: (string | number)[]): Promise<unknown> {
      lifetime.requireOpen();
      // The client prepends its own key for routing in Redis Cluster, so the script drops the first key.
      client ??= new ScriptClient(Redis, settings, `local KEYS = {unpack(KEYS, 2)}\n${script}`, [keyPrefix]);
      return client.run(args.slice(keyCount), undefined, args.slice(0, keyCount).map(String));
    },
  };
  return {
    rateLimiter: (name, rule) => new RedisRateLimiter({ ...rule, name, redis, keyPrefix }),
    close: () => lifetime.close(() => client?.close()),
  };
}
