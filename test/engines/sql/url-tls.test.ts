import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, it, vi } from 'vitest';
import { readUrlTls, tlsRemedyFor, withoutVerificationFlags } from '../../../src/engines/sql/url-tls.ts';

const folder = mkdtempSync(join(tmpdir(), 'quorate-url-tls-'));
for (const name of 'ABC') writeFileSync(join(folder, name), name);
beforeEach(() => void vi.stubEnv('PGSSLMODE', undefined).stubEnv('PGSSL', undefined));
afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

/** In `query`, `@A` is the path of a file that contains `A`. */
const urlOf = (scheme: string, query: string): string =>
  `${scheme}://db/shop?${query.replaceAll('@', encodeURIComponent(`${folder}/`))}`;

function protectionOf(scheme: string, query: string): string {
  const { ssl = 'default' } = readUrlTls(urlOf(scheme, query), null);
  if (typeof ssl !== 'object') return ssl || 'plaintext';
  expect('checkServerIdentity' in ssl).toBe(!ssl.verifyIdentity);
  if (ssl.rejectUnauthorized) return ssl.verifyIdentity ? 'full' : 'ca';
  expect(ssl.verifyIdentity).toBe(false);
  return 'encrypted';
}

it.each([
  ['', 'default', 'default'],
  ['useSSL=False&ca-file=', 'default', 'default'],
  ['sslmode=disable&ssl=true', 'plaintext', 'plaintext'],
  ['sslmode=&ssl=false', 'plaintext', 'plaintext'],
  ['ssl-mode=DISABLED', 'full', 'plaintext'],
  ['ssl=0', 'full', 'plaintext'],
  ['sslmode=allow', 'allow', 'plaintext'],
  ['sslmode=prefer', 'prefer', 'plaintext'],
  ['sslmode=preferred', 'full', 'plaintext'],
  ['sslmode=prefer&sslrootcert=@A', 'ca', 'plaintext'],
  ['sslmode=require', 'full', 'encrypted'],
  ['sslmode=require&uselibpqcompat=true', 'encrypted', 'encrypted'],
  ['sslmode=require&sslaccept=accept_invalid_certs', 'encrypted', 'encrypted'],
  ['ssl_verify_identity=true', 'full', 'full'],
  ['ssl_check_hostname=true', 'full', 'full'],
  ['ssl_ca=@A&ssl_verify_identity=1', 'full', 'full'],
  ['ssl_verify_cert=True', 'full', 'full'],
  ['ssl_ca=@A&ssl_verify_cert=true', 'ca', 'ca'],
  ['sslmode=verify-full&ssl_ca=@A&ssl_verify_cert=true', 'full', 'full'],
  ['useSSL=true&verifyServerCertificate=true', 'full', 'full'],
  ['ssl_verify_cert=false&gssencmode=prefer&sslcrl=', 'default', 'default'],
  ['sslmode=VERIFY_FULL&sslrootcert=@A', 'full', 'full'],
  ['ssl_mode=required', 'full', 'encrypted'],
  ['sslmode=require&sslrootcert=@A', 'ca', 'ca'],
  ['sslmode=no-verify', 'encrypted', 'encrypted'],
  ['tls=skip-verify', 'full', 'encrypted'],
  ['sslmode=verify-ca', 'full', 'full'],
  ['sslmode=verify-ca&sslcert=@B', 'full', 'full'],
  ['sslmode=verify-ca&sslcert=@B&sslrootcert=@A', 'ca', 'ca'],
  ['sslmode=verify-full&sslrootcert=@A', 'full', 'full'],
  ['sslmode=verifyfull&sslrootcert=@A', 'full', 'full'],
  ['ssl=true&sslrootcert=@A', 'full', 'full'],
  ['sslmode=disable&tls=true', 'full', 'full'],
  ['sslmode=require&sslrootcert=system', 'full', 'full'],
  ['sslmode=disable&ca-file=@A', 'full', 'full'],
  ['cert-file=@B', 'full', 'full'],
  ['key-file=@C', 'full', 'full'],
  ['sslaccept=strict', 'full', 'full'],
  ['sslaccept=strict&sslmode=disable', 'plaintext', 'plaintext'],
  ['sslaccept=accept_invalid_certs', 'prefer', 'encrypted'],
  ['sslnegotiation=direct', 'full', 'full'],
  ['channel_binding=require', 'full', 'encrypted'],
  ['useSSL=true', 'full', 'encrypted'],
  ['requireSSL=true', 'full', 'encrypted'],
  ['sslrootcert=@A', 'ca', 'ca'],
  ['ssl_ca=@A', 'ca', 'ca'],
  ['sslcert=@B', 'full', 'encrypted'],
])('the TLS level of "%s" is %s on PostgreSQL, and %s on MySQL', (query, postgres, mysql) => {
  expect([protectionOf('postgres', query), protectionOf('mysql', query)]).toEqual([postgres, mysql]);
});

it.each([
  ['PGSSLMODE', 'verify-full', 'useSSL=true', 'full'],
  ['PGSSL', 'true', 'sslcert=@B', 'full'],
  ['PGSSLMODE', 'disable', 'sslcert=@B', 'plaintext'],
  ['PGSSLMODE', 'disable', 'useSSL=true', 'full'],
  ['PGSSLMODE', 'prefer', 'useSSL=true', 'full'],
  ['PGSSLMODE', 'verify-full', 'sslmode=require&uselibpqcompat=true', 'encrypted'],
])('with %s=%s, the TLS level of "%s" is %s on PostgreSQL, and unchanged on MySQL', (name, value, query, level) => {
  vi.stubEnv(name, value);
  expect([protectionOf('postgres', query), protectionOf('mysql', query)]).toEqual([level, 'encrypted']);
});

it.each([
  ['ca-file=@A&cert-file=@B&key-file=@C&sslrootcert=@C&sslcert=@A&sslkey=@B', { ca: 'A', cert: 'B', key: 'C' }],
  ['sslaccept=strict&sslcert=@B&sslkey=@C', { cert: 'B', key: 'C' }],
  ['sslaccept=strict&sslcert=@A', { ca: 'A' }],
])('"%s" loads the files %j', (query, files) => {
  const ssl = { ...files, rejectUnauthorized: true, verifyIdentity: true };
  expect(readUrlTls(urlOf('postgres', query), null)).toEqual({ url: 'postgres://db/shop', ssl });
});

it("the TLS option overrides a URL's mode and files", () => {
  const { ssl } = readUrlTls(urlOf('postgres', 'sslmode=disable&sslrootcert=@A&sslcert=@B'), { ca: 'own' });
  expect(ssl).toEqual({ ca: 'own', cert: 'B', rejectUnauthorized: true, verifyIdentity: true });
});

it('a URL with a missing TLS file is refused', () => {
  expect(() => protectionOf('mysql', 'ssl_ca=@missing')).toThrow(expect.objectContaining({ code: 'invalid-option' }));
});

it.each([
  ['?a=%20+&ssl-mode=require&&sslnegotiation=direct&useSSL=1&tls=1&ssl=1', '?a=%20+&sslnegotiation=direct'],
  ['?uselibpqcompat=true', ''],
  ['', ''],
])('only the TLS parameters are removed from "%s"', (query, rest) => {
  expect(readUrlTls(`postgres://a:1,b:2/shop${query}`, null).url).toBe(`postgres://a:1,b:2/shop${rest}`);
});

it.each([
  ['The server does not support SSL connections', 'disable'],
  ['self-signed certificate', 'verify-full'],
  ['unable to verify the first certificate', 'verify-full'],
  ['connection refused', undefined],
])('the error "%s" suggests the sslmode %s', (message, mode) => {
  expect(tlsRemedyFor(new Error(message))?.match(/sslmode=([\w-]+)/)?.[1]).toBe(mode);
});

it('PGSSLMODE=require verifies the server of a URL without TLS parameters', () => {
  vi.stubEnv('PGSSLMODE', 'require');
  expect(protectionOf('postgres', '')).toBe('full');
});

it('`withoutVerificationFlags` keeps the other parameters', () => {
  const query = 'ssl_verify_cert=1&ssl=true&ssl_verify_identity=1&verifyServerCertificate=1';
  expect(withoutVerificationFlags(urlOf('mysql', query))).toBe(urlOf('mysql', 'ssl=true'));
});
