import type Pg from 'pg';
import { reasonOf } from '../../../base/core/reason.js';
import { isRefusedLogin } from '../../../io/sql/errors.js';
import { splitHosts } from '../../../io/sql/postgres-url.js';
import type { SecuredUrl } from '../../../io/sql/url-tls.js';

/** Creates a pool of `pg`, with two things that this driver lacks: several hosts, and `sslmode=prefer`. */
export function createPgPool(pg: typeof Pg, { url, ssl }: SecuredUrl, config: Pg.PoolConfig): Pg.Pool {
  const { before, hosts, after } = splitHosts(url);
  const urls = hosts.map((host) => `${before}${host}${after}`);
  const options = { ...config, connectionString: urls[0], ssl: ssl === 'prefer' ? { rejectUnauthorized: false } : ssl };
  if (urls.length === 1 && ssl !== 'prefer') return new pg.Pool(options);

  /** New connections, including those that listen, are made from `this.options`. */
  class FailoverPool extends pg.Pool {
    override async connect(): Promise<Pg.PoolClient> {
      for (let failures = 0; ;) {
        const at = urls.indexOf(this.options.connectionString!);
        try {
          const client = await super.connect();
          if (urls.length > 1) await requirePrimary(client);
          return client;
        } catch (error) {
          const lacksTls = ssl === 'prefer' && reasonOf(error).includes('does not support SSL');
          this.options.ssl = lacksTls ? false : options.ssl;
          if (lacksTls) continue;
          this.options.connectionString = urls[(at + 1) % urls.length];
          if (++failures === urls.length || isRefusedLogin(error)) throw error;
        }
      }
    }
  }
  return new FailoverPool(options);
}

/** Connections that have been checked. One whose server is demoted later is closed by its next write. */
const onPrimary = new WeakSet<Pg.PoolClient>();

async function requirePrimary(client: Pg.PoolClient): Promise<void> {
  if (onPrimary.has(client)) return;
  client.on('error', () => {}); // the query rejects too
  try {
    const { rowCount } = await client.query('SELECT 1 WHERE pg_is_in_recovery()');
    if (rowCount !== 0) throw new Error('no host in the URL is a reachable primary');
    onPrimary.add(client);
  } catch (error) {
    client.release(true);
    throw error;
  }
}
