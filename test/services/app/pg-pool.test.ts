import { EventEmitter } from 'node:events';
import { afterEach, expect, it, vi } from 'vitest';
import type { SecuredUrl } from '../../../src/engines/sql/url-tls.ts';
import { createPgPool, readPgTls } from '../../../src/services/app/node/pg-pool.ts';

afterEach(() => void vi.unstubAllEnvs());

it.each([
  ...['sslmode=require', 'sslrootcert=LICENSE', 'sslcert=LICENSE', 'sslkey=LICENSE', 'sslnegotiation=direct'].map(
    (query) => [query, ''],
  ),
  ...['true', '1', '0', 'no-verify'].map((value) => [`ssl=${value}`, '']),
  ...['prefer', 'require', 'verify-ca', 'verify-full', 'no-verify'].map((mode) => ['useSSL=true', mode]),
])('the URL parameter %s with PGSSLMODE=%s is passed to `pg` unchanged', (query, mode) => {
  vi.stubEnv('PGSSLMODE', mode);
  const url = `postgres://db/shop?${query}`;
  expect(readPgTls(url, null)).toEqual({ url, ssl: undefined });
});

it.each([
  ['ssl=require', null, true],
  ['useSSL=true', null, true],
  ['sslmode=disable&ssl_verify_cert=true', null, true],
  ['sslmode=require&sslaccept=accept_invalid_certs', null, false],
  ['sslmode=disable&tls=true', null, true],
  ['sslmode=disable', {}, true],
])('the URL parameter %s with the TLS option %j is translated for `pg`', (query, tls, rejectUnauthorized) => {
  vi.stubEnv('PGSSLMODE', undefined).stubEnv('PGSSL', undefined);
  const url = 'postgres://db/shop';
  expect(readPgTls(`${url}?${query}`, tls)).toMatchObject({ url, ssl: { rejectUnauthorized } });
});

type Server = 'primary' | 'standby' | 'down' | 'denies' | 'plaintext';

/** A pool on a fake driver, which logs each attempt to connect and each destroyed connection. */
function poolOn(servers: Record<string, Server>, ssl: SecuredUrl['ssl'] = false) {
  const log: string[] = [];
  const clients: Record<string, EventEmitter> = {};
  class Pool {
    readonly options: { connectionString: string; ssl: unknown };
    constructor(options: Pool['options']) {
      this.options = { ...options };
    }
    async connect() {
      const { host } = new URL(this.options.connectionString);
      if (log.push(this.options.ssl ? `${host} with TLS` : host) > 20) servers[host] = 'primary'; // ends an endless loop
      if (servers[host] === 'down') throw new Error('down');
      if (servers[host] === 'denies') throw Object.assign(new Error('denied'), { code: '28P01' });
      if (servers[host] === 'plaintext' && this.options.ssl) throw new Error('The server does not support SSL');
      return (clients[host] ??= Object.assign(new EventEmitter(), {
        query: async () => ({ rowCount: Number(servers[host] === 'standby') }),
        release: (destroys: boolean) => destroys && log.push(`destroy ${host}`),
      }));
    }
  }
  const url = `postgres://ann@${Object.keys(servers).join()}/shop`;
  const pool = createPgPool({ Pool } as never, { url, ssl }, { max: 7 });
  const connect = async (): Promise<string> => {
    await pool.connect().catch(() => log.push('failed'));
    return log.splice(0).join(', ');
  };
  return { pool, connect };
}

const VERIFIED = { rejectUnauthorized: true, verifyIdentity: true };

it.each<[string, Record<string, Server>, SecuredUrl['ssl'], string]>([
  ['finds the primary', { a: 'down', b: 'standby', c: 'primary' }, false, 'a, b, destroy b, c'],
  ['tries each host once', { a: 'down', b: 'down', c: 'down' }, false, 'a, b, c, failed'],
  ['stops at a refused login', { a: 'denies', b: 'primary' }, false, 'a, failed'],
  ['accepts a standby that is the only host', { a: 'standby' }, 'prefer', 'a with TLS'],
  ['drops optional TLS if the server lacks it', { a: 'plaintext' }, 'prefer', 'a with TLS, a'],
  ['keeps optional TLS after another error', { a: 'down' }, 'prefer', 'a with TLS, failed'],
  ['never drops required TLS', { a: 'plaintext', b: 'primary' }, VERIFIED, 'a with TLS, b with TLS'],
])('a `pg` pool %s', async (_, servers, ssl, steps) => {
  expect(await poolOn(servers, ssl).connect()).toBe(steps);
});

it('a `pg` pool returns to the first host, with TLS, when the last host fails', async () => {
  const servers: Record<string, Server> = { a: 'down', b: 'plaintext' };
  const { connect } = poolOn(servers, 'prefer');
  await connect();
  Object.assign(servers, { a: 'primary', b: 'down' });
  expect(await connect()).toBe('b, a with TLS');
});

it('a `pg` pool adds one error listener to a connection that it reuses', async () => {
  const { pool } = poolOn({ a: 'primary', b: 'standby' });
  await pool.connect();
  expect((await pool.connect()).listenerCount('error')).toBe(1);
});

it.each([
  ['prefer', { rejectUnauthorized: false }],
  [VERIFIED, VERIFIED],
] as const)('a `pg` pool with the TLS setting %j passes its options to the driver', (setting, ssl) => {
  const { options } = poolOn({ a: 'primary' }, setting).pool;
  expect(options).toEqual({ max: 7, connectionString: 'postgres://ann@a/shop', ssl });
});
