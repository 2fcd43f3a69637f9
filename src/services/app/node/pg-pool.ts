/** Creates an app's PostgreSQL pool with the `pg` driver, and supports URL features that the driver lacks. */
import type Pg from 'pg';
import { reasonOf } from '../../../base/core/reason.ts';
import type { EngineTls } from '../../../io/client/tls.ts';
import { isRefusedLogin } from '../../../io/sql/errors.ts';
import { splitHosts } from '../../../io/sql/postgres-url.ts';
import { forcesVerification, parametersOf, readUrlTls, type SecuredUrl } from '../../../io/sql/url-tls.ts';

/**
 * Whether the URL or environment has TLS settings that `pg` interprets itself. These are left to `pg`: it verifies
 * certificates in more `sslmode`s than libpq does, and programs rely on that.
 */
function hasDriverTls(url: string): boolean {
  const { ssl, sslmode, sslrootcert, sslcert, sslkey, sslnegotiation } = Object.fromEntries(parametersOf(url));
  if ([sslmode, sslrootcert, sslcert, sslkey].some(Boolean)) return true;
  if (ssl !== undefined) return /^(true|1|0|no-verify)$/.test(ssl); // `pg` cannot connect with other values
  return (
    sslnegotiation === 'direct' || /^(prefer|require|verify-(ca|full)|no-verify)$/.test(process.env['PGSSLMODE'] ?? '')
  );
}

/**
 * Determines the TLS settings for a URL. Parameters that `pg` understands are normally left to it. Those that only
 * other clients use are converted to its `ssl` option.
 */
export function readPgTls(url: string, tls: EngineTls | null): SecuredUrl {
  const isForDriver = tls === null && !forcesVerification(url) && hasDriverTls(url);
  return isForDriver ? { url, ssl: undefined } : readUrlTls(url, tls);
}

/** Creates a `pg` pool, and adds two features that the driver lacks: multi-host URLs, and optional TLS. */
export function createPgPool(pg: typeof Pg, { url, ssl }: SecuredUrl, config: Pg.PoolConfig): Pg.Pool {
  const isOptional = typeof ssl === 'string';
  const { before, hosts, after } = splitHosts(url);
  const urls = hosts.map((host) => `${before}${host}${after}`);
  const options = { ...config, connectionString: urls[0], ssl: isOptional ? { rejectUnauthorized: false } : ssl };
  if (urls.length === 1 && !isOptional) return new pg.Pool(options);

  /**
   * A pool that tries the hosts in turn, and falls back to plaintext if TLS is optional. It switches by changing
   * `this.options`, from which all new connections are made, including those for LISTEN.
   */
  class FailoverPool extends pg.Pool {
    override async connect(): Promise<Pg.PoolClient> {
      for (let failures = 0; ;) {
        const hostIndex = urls.indexOf(this.options.connectionString!);
        try {
          const client = await super.connect();
          if (urls.length > 1) await requirePrimary(client);
          return client;
        } catch (error) {
          const lacksTls = isOptional && reasonOf(error).includes('does not support SSL');
          this.options.ssl = lacksTls ? false : options.ssl;
          if (lacksTls) continue;
          this.options.connectionString = urls[(hostIndex + 1) % urls.length];
          if (++failures === urls.length || isRefusedLogin(error)) throw error;
        }
      }
    }
  }
  return new FailoverPool(options);
}

/** Connections known to be on a primary. If its server is demoted later, a connection is closed by its next write. */
const onPrimary = new WeakSet<Pg.PoolClient>();

async function requirePrimary(client: Pg.PoolClient): Promise<void> {
  if (onPrimary.has(client)) return;
  client.on('error', () => {}); // avoid an uncaught error; the query below rejects with it
  try {
    const { rowCount } = await client.query('SELECT 1 WHERE pg_is_in_recovery()');
    if (rowCount !== 0) throw new Error('no host in the URL is a reachable primary');
    onPrimary.add(client);
  } catch (error) {
    client.release(true);
    throw error;
  }
}
