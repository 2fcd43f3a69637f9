import { describe, expect, it } from 'vitest';
import { parseRedisAddress, withHashTag } from '../../../src/engines/redis/address.ts';

describe('Redis address parsing', () => {
  it('applies credentials and database to the primary, and tries sentinels anonymously first', () => {
    const address = parseRedisAddress('rediss+sentinel://me:secret@one,[::1]:5/main/2', {});
    expect(address).toMatchObject({ kind: 'sentinel', hosts: ['one:26379', '[::1]:5'], name: 'main' });
    expect(address.urlOf('two:1')).toBe('rediss://me:secret@two:1/2');
    expect(address.sentinelUrlsOf('one:1')).toEqual(['rediss://one:1', 'rediss://me:secret@one:1']);
  });

  it.each(['redis+sentinel://me:secret@one', 'redis+cluster://me:secret@one/1', 'redis+cluster://me:secret/x@one'])(
    'rejects %s without leaking the password',
    (url) => expect(() => parseRedisAddress(url, {})).toThrow(/^(?!.*secret).*url/s),
  );

  it('adds a hash tag only to a prefix that has none, and rejects an empty tag', () => {
    expect(['{q}:', 'shop:'].map((prefix) => withHashTag(prefix))).toEqual(['{q}:', 'shop:{shop:}']);
    expect(() => withHashTag('{}')).toThrow(/keyPrefix/);
  });

  it('uses a default hash tag for an empty prefix', () => {
    expect(withHashTag('')).toBe('{quorate}');
  });

  it("applies the URL's query parameters to every cluster node", () => {
    expect(parseRedisAddress('redis+cluster://one?family=6', {}).urlOf('two:1')).toBe('redis://two:1?family=6');
  });

  it('rejects credentials in both URL and options, and a non-string password', () => {
    expect(() => parseRedisAddress('redis://me:a@one', { password: 'b' })).toThrow(/without a user/);
    expect(() => parseRedisAddress('redis://one', { password: null as never })).toThrow(/password/);
  });
});

it.each([
  ['redis://a:1?ssl=true', 'rediss://a:1?'],
  ['redis://a:1?ssl_cert_reqs=required', 'rediss://a:1?'],
  ['redis://a:1?tls=true&family=4', 'rediss://a:1?family=4'],
  ['redis://a:1?ssl=false', 'redis://a:1?ssl=false'],
  ['redis+cluster://a:1?ssl=True', 'rediss://a:1?'],
])('the URL %s connects to %s', (url, expected) => {
  expect(parseRedisAddress(url, {}).urlOf('a:1')).toBe(expected);
});

it('`tls=true` in a URL also applies to the sentinels', () => {
  expect(parseRedisAddress('redis+sentinel://a:1/main?tls=true', {}).sentinelUrlsOf('a:1')).toEqual(['rediss://a:1']);
});
