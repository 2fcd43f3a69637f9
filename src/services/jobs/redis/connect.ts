import { INTERNALS } from '../../../core/copies.ts';
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import type { EngineTlsOptions } from '../../../engines/client/tls.ts';
import type { RedisAccess } from '../../../engines/redis/address.ts';
import { loadRedis } from '../../../engines/redis/connection.ts';
import { checkScriptOptions, SCRIPT_OPTION_KEYS } from '../../../engines/redis/script-client.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { Jobs } from '../jobs.ts';
import type { JobsOptions } from '../link.ts';
import { RedisJobEngine } from './engine.ts';

/** Options of {@link connectRedisJobs}. */
export interface RedisJobsOptions extends RedisAccess, JobsOptions {
  /**
   * The prefix of all keys in Redis. Queues with different prefixes share no data. In a cluster a hash tag is appended,
   * unless the prefix has one.
   *
   * @defaultValue `'quorate:'`
   */
  readonly prefix?: string;
  /**
   * Encrypts the connections. `true` trusts the platform's certificate authorities.
   *
   * @defaultValue none: `url` decides whether TLS is used
   */
  readonly tls?: boolean | EngineTlsOptions;
}

/**
 * Opens the queues in Redis 7.0 or newer: one server, Sentinel or Cluster.
 *
 * A failover loses writes that the replica has not received, so added jobs can vanish and finished ones can run again.
 * Set `appendonly yes`, `appendfsync always` and `maxmemory-policy noeviction`. This function warns if the server has
 * no append-only file or may evict keys.
 *
 * At `maxmemory`, `add` evicts done jobs. If there are three times as many cancelled jobs, it evicts those instead,
 * from a sample of each queue's oldest 50,000 dead jobs.
 *
 * Cancelled jobs are evicted only after a worker without `keep.dead` has polled their queue.
 *
 * - A claim costs one more lookup for each priority that has only delayed jobs.
 * - A request that gets no response within 5 s is retried on a new connection, until `timeoutMs` expires. The wait
 *   doubles with each retry, so that a large request can get through a slow link.
 *
 * A process has one connection, a second one once it has a worker or awaits a result, and one to each sentinel. They do
 * not keep the process alive.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized`, `wrong-server` or `missing-package`
 */
export async function connectRedisJobs(options: RedisJobsOptions): Promise<Jobs> {
  checkOptionKeys('connectRedisJobs', options, `${SCRIPT_OPTION_KEYS} ${LINK_KEYS}`);
  const settings = checkScriptOptions(options);
  const engine = new RedisJobEngine(await loadRedis('jobs on Redis'), settings);
  return Lifetime.closeOnFailure(engine, async () => {
    const jobs = new Jobs(engine, pickOptions(options, LINK_KEYS));
    for (const risk of await engine.findRisks()) jobs[INTERNALS].reporter.warn('unsafe-setting', risk);
    return jobs;
  });
}
