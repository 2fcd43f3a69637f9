import { describe, expect, it } from 'vitest';
import { readAddress, withHashTag } from '../../../src/io/redis/address.js';

describe('the address of Redis', () => {
  it('gives user and database to the primary, and tries sentinels without a user first', () => {
    const address = readAddress('rediss+sentinel://me:secret@one,[::1]:5/main/2', {});
    expect(address).toMatchObject({ kind: 'sentinel', hosts: ['one:26379', '[::1]:5'], name: 'main' });
    expect(address.urlOf('two:1')).toBe('rediss://me:secret@two:1/2');
    expect(address.sentinelUrlsOf('one:1')).toEqual(['rediss://one:1', 'rediss://me:secret@one:1']);
  });

  it.each(['redis+sentinel://me:secret@one', 'redis+cluster://me:secret@one/1', 'redis+cluster://me:secret/x@one'])(
    'refuses %s, and does not show the password',
    (url) => expect(() => readAddress(url, {})).toThrow(/^(?!.*secret).*url/s),
  );

  it('leaves keys that have a hash tag where they are', () => {
    expect(['{q}:', 'shop:'].map((prefix) => withHashTag(prefix))).toEqual(['{q}:', 'shop:{shop:}']);
    expect(() => withHashTag('{}')).toThrow(/keyPrefix/);
  });

  it('has a hash tag also for an empty prefix', () => {
    expect(withHashTag('')).toBe('{quorate}');
  });

  it('gives each node the parameters of the url', () => {
    expect(readAddress('redis+cluster://one?family=6', {}).urlOf('two:1')).toBe('redis://two:1?family=6');
  });

  it('refuses a user in both url and options, and a password that is not a string', () => {
    expect(() => readAddress('redis://me:a@one', { password: 'b' })).toThrow(/without a user/);
    expect(() => readAddress('redis://one', { password: null as never })).toThrow(/password/);
  });
});
