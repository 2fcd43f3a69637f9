import { ClosedError } from '../../../base/core/errors.ts';
import { pickOptions } from '../../../base/core/options.ts';
import { loadRedis, type RedisClient } from '../../../io/redis/connection.ts';
import { checkScriptOptions, ScriptClient, type ScriptSettings } from '../../../io/redis/script-client.ts';
import { RedisRateLimiter } from '../../../traffic/resilience/fleet/redis-rate-limiter.ts';
import { connectRedis } from '../../coordination/redis/connect.ts';
import { LINK_KEYS, type Part } from '../../engine-client/link.ts';
import { connectRedisJobs } from '../../jobs/redis/connect.ts';
import { connectRedisStreams } from '../../stream/redis/connect.ts';
import { COMMON_KEYS, type AppEngine } from '../app.ts';
import { createEngineCloser } from '../closer.ts';
import type { AppOptions } from './options.ts';
import type { ServerLocation } from './location.ts';

/** Opens all parts that Redis supports. */
export async function openRedis(location: ServerLocation, options: AppOptions): Promise<AppEngine> {
  const { url, prefix = 'quorate:', tls = false } = location;
  const engineOptions = { ...pickOptions(options, LINK_KEYS), url, prefix, tls };
  const settings = checkScriptOptions(engineOptions);
  const limits = createLimiters(await loadRedis('an app on Redis'), settings);
  const opened: Part[] = [];
  try {
    const store = await connectRedis({
      ...pickOptions(options, `${COMMON_KEYS} callTimeoutMs pollMs`),
      url,
      tls,
      keyPrefix: prefix,
    });
    opened.push(store);
    const jobs = await connectRedisJobs(engineOptions);
    opened.push(jobs);
    const parts = { store, jobs, streams: await connectRedisStreams(engineOptions) };
    return { ...parts, rateLimiter: limits.rateLimiter, close: createEngineCloser(parts, () => limits.close()) };
  } catch (error) {
    await Promise.all(opened.map((part) => part.close()));
    throw error;
  }
}

/** Creates the app's rate limiter factory. All named limiters run the same script, so they share one client. */
function createLimiters(Redis: RedisClient, settings: ScriptSettings): Pick<AppEngine, 'rateLimiter' | 'close'> {
  const keyPrefix = `${settings.prefix}limit:`;
  let client: ScriptClient | undefined;
  let isClosed = false;
  const redis = {
    async eval(script: string, keyCount: number, ...args: (string | number)[]): Promise<unknown> {
      if (isClosed) throw new ClosedError('the app');
      // The client prepends its own key for routing in Redis Cluster, so the script drops the first key.
      client ??= new ScriptClient(Redis, settings, `local KEYS = {unpack(KEYS, 2)}\n${script}`, [keyPrefix]);
      return client.run(args.slice(keyCount), undefined, args.slice(0, keyCount).map(String));
    },
  };
  return {
    rateLimiter: (name, rule) => new RedisRateLimiter({ ...rule, name, redis, keyPrefix }),
    async close() {
      isClosed = true;
      client?.close();
    },
  };
}
