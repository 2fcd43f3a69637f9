import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, it, vi } from 'vitest';
import { securityWarningOf, warnOfSecurity, withoutVerificationFlags } from '../../../src/io/sql/url-security.ts';
import { readUrlTls, tlsRemedyFor } from '../../../src/io/sql/url-tls.ts';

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
  ['sslmode=require', 'encrypted', 'encrypted'],
  ['ssl_mode=required', 'full', 'encrypted'],
  ['sslmode=require&sslrootcert=@A', 'ca', 'ca'],
  ['sslmode=no-verify', 'full', 'encrypted'],
  ['tls=skip-verify', 'full', 'encrypted'],
  ['sslmode=verify-ca', 'full', 'full'],
  ['sslmode=verify-ca&sslcert=@B', 'encrypted', 'full'],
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
  ['channel_binding=require', 'encrypted', 'encrypted'],
  ['useSSL=true', 'encrypted', 'encrypted'],
  ['requireSSL=true', 'encrypted', 'encrypted'],
  ['sslrootcert=@A', 'ca', 'ca'],
  ['ssl_ca=@A', 'ca', 'ca'],
  ['sslcert=@B', 'encrypted', 'encrypted'],
])('the TLS level of "%s" is %s on PostgreSQL, and %s on MySQL', (query, postgres, mysql) => {
  expect([protectionOf('postgres', query), protectionOf('mysql', query)]).toEqual([postgres, mysql]);
});

it.each([
  ['PGSSLMODE', 'verify-full', 'useSSL=true', 'full'],
  ['PGSSL', 'true', 'sslcert=@B', 'full'],
  ['PGSSLMODE', 'disable', 'sslcert=@B', 'plaintext'],
  ['PGSSLMODE', 'disable', 'useSSL=true', 'encrypted'],
  ['PGSSLMODE', 'prefer', 'useSSL=true', 'encrypted'],
  ['PGSSLMODE', 'verify-full', 'sslmode=require', 'encrypted'],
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

it.each([
  ['sslmode=require&ssl_verify_cert=false&gssencmode=prefer&sslcrl=', []],
  ['sslmode=verify-ca', ['plaintext', 'prefer', 'encrypted']],
  ['ssl_verify_cert=true', ['plaintext', 'prefer', 'encrypted']],
  ['verifyServerCertificate=true', ['plaintext', 'prefer', 'encrypted']],
  ['ssl=verify-full', ['plaintext', 'prefer', 'encrypted', 'ca']],
  ['tls=VERIFY_IDENTITY', ['plaintext', 'prefer', 'encrypted', 'ca']],
  ['ssl_verify_identity=1', ['plaintext', 'prefer', 'encrypted', 'ca']],
])('the URL query "%s" causes a security warning at the TLS levels %j', (query, expected) => {
  const ca = { rejectUnauthorized: true };
  const levels = {
    default: undefined,
    plaintext: false,
    prefer: 'prefer',
    encrypted: {},
    ca,
    full: { ...ca, verifyIdentity: true },
  } as const;
  const warned = Object.entries(levels).filter(
    ([, ssl]) => securityWarningOf(urlOf('mysql', query), ssl) !== undefined,
  );
  expect(warned.map(([level]) => level)).toEqual(expected);
});

it.each(['PGSSLMODE', 'PGSSL'])('%s causes a security warning only for a PostgreSQL URL without a mode', (name) => {
  vi.stubEnv(name, 'verify-full');
  const urls = [urlOf('postgres', ''), urlOf('postgres', 'sslmode=require'), urlOf('mysql', '')];
  expect(urls.map((url) => securityWarningOf(url, {}) !== undefined)).toEqual([true, false, false]);
});

it.each([
  ['channel_binding', true],
  ['require_auth', true],
  ['gssencmode', false],
  ['requirepeer', false],
  ['sslcrl', false],
  ['sslcrldir', false],
])('a security warning names %s (enforced by the package postgres: %s)', (name, isEnforced) => {
  const url = urlOf('postgres', `${name}=require`);
  expect(securityWarningOf(url, undefined)).toContain(name);
  expect(securityWarningOf(url, undefined, true) === undefined).toBe(isEnforced);
});

it('`warnOfSecurity` logs only if there is a warning', () => {
  const log = vi.fn();
  for (const warning of [undefined, 'text']) warnOfSecurity({ log }, warning);
  expect(log.mock.calls).toEqual([['warn', 'text', { code: 'unsafe-setting' }]]);
});

it('`withoutVerificationFlags` keeps the other parameters', () => {
  const query = 'ssl_verify_cert=1&ssl=true&ssl_verify_identity=1&verifyServerCertificate=1';
  expect(withoutVerificationFlags(urlOf('mysql', query))).toBe(urlOf('mysql', 'ssl=true'));
});
