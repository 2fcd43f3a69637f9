/** Creates an app's PostgreSQL pool with the `pg` driver, and supports URL features that the driver lacks. */
import type Pg from 'pg';
import { reasonOf } from '../../../core/reason.ts';
import type { EngineTls } from '../../../engines/client/tls.ts';
import { isRefusedLogin } from '../../../engines/sql/errors.ts';
import { splitHosts } from '../../../engines/sql/postgres-url.ts';
import {
  forcesVerification,
  hasVerificationFlag,
  parametersOf,
  readUrlTls,
  unenforcedError,
  type SecuredUrl,
} from '../../../engines/sql/url-tls.ts';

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
 *
 * @throws QuorateError with code `invalid-option` for a security parameter that `pg` would ignore
 */
export function readPgTls(url: string, tls: EngineTls | null): SecuredUrl {
  const secured = readUrlTls(url, tls);
  const { require_auth, channel_binding, sslaccept } = Object.fromEntries(parametersOf(url));
  if (require_auth) throw unenforcedError('require_auth', 'remove it, or install postgres@4');
  // Channel binding protects against a man in the middle, as a verified certificate does.
  if (channel_binding === 'require' && !(typeof secured.ssl === 'object' && secured.ssl.rejectUnauthorized))
    throw unenforcedError('channel_binding', 'add tls=true or ca-file=FILE, or install postgres@4');
  const needsConversion = tls !== null || forcesVerification(url) || hasVerificationFlag(url);
  const isForDriver = !needsConversion && sslaccept !== 'accept_invalid_certs';
  return isForDriver && hasDriverTls(url) ? { url, ssl: undefined } : secured;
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
