import { describe, expect, it } from 'vitest';
import { groupByContent } from '../../../src/entries/rpc/http.ts';

const groupOf = groupByContent(
  [
    { host: '*.beta.example', group: 'beta' },
    { path: '/v2/', headers: { 'X-Plan': 'gold' }, group: 'gold' },
    { path: '/v2/', group: 'v2' },
    { language: 'de', group: 'german' },
    { language: 'en', group: 'english' },
  ],
  'others',
);

describe('groupByContent', () => {
  it.each([
    ['http://a.beta.example/v2/x', {}, 'beta'],
    ['http://beta.example/', {}, 'others'],
    ['http://shop.example/v2/x', { 'x-plan': 'gold' }, 'gold'],
    ['http://shop.example/v2/x', { 'x-plan': 'golden' }, 'v2'],
    ['http://shop.example/', { 'accept-language': 'en-GB, de;q=0.5' }, 'english'],
    ['http://shop.example/', { 'accept-language': 'en;q=0.1, fr, de-CH;q=0.5' }, 'german'],
    ['http://shop.example/', { 'accept-language': 'de;q=0, *' }, 'others'],
    ['http://shop.example/', {}, 'others'],
  ])('routes %s with %j to the group %s', (url, headers, group) => {
    expect(groupOf(new Request(url, { headers }))).toBe(group);
  });

  it('accepts Node.js requests, whose path may begin with two slashes', () => {
    expect(groupOf({ url: '/v2/x', headers: { host: 'a.beta.example:8080' } })).toBe('beta');
    expect(groupOf({ url: '//v2/x', headers: { host: 'shop.example' } })).toBe('others');
  });

  it.each(['*', 'shop.example:443', 'http://[bad/x', 'http://', '', '/%', '/%ff'])(
    'uses the default group for the unusual target %j',
    (url) => {
      expect(groupOf({ url, headers: {} })).toBe('others');
      expect(groupOf({ url, headers: { host: '[ /' } })).toBe('others');
    },
  );

  it.each([
    ['/café/', '/caf%C3%A9/x', true],
    ['/café/', '/caf%c3%a9/x', true],
    ['/café/', '/caf\xc3\xa9/x', true],
    ['/caf%C3%A9/', '/café/x', true],
    ['/admin/', '/%61dmin/', true],
    ['/admin/', '/public/%2e%2e/admin/', true],
    ['/admin/', 'http://shop.example/admin/', true],
    ['/admin/', '/admin/../public', false],
    ['/admin/', '/admin%2F', false],
    ['/admin/', '/%2561dmin/', false],
    ['/a%2fb', '/a%2Fb', true],
    ['/.', '/.git', true],
    ['/.', '/a', false],
    ['/find?q=', '/find?q=a', true],
  ])('matching the path rule %s against %s returns %s', (path, url, fits) => {
    expect(groupByContent([{ path, group: true }], false)({ url, headers: {} })).toBe(fits);
  });

  it('reads the host from an absolute target or :authority, and ignores a trailing dot', () => {
    expect(groupOf({ url: 'http://a.beta.example/', headers: { host: 'shop.example' } })).toBe('beta');
    expect(groupOf({ url: '/', headers: { ':authority': 'a.beta.example' } })).toBe('beta');
    expect(groupOf({ url: '/', headers: { host: 'A.beta.example.:80' } })).toBe('beta');
  });
});

it.each([
  [{ host: 'Shop.example' }, { host: 'shop.example:80' }, true],
  [{ host: 'shop.example' }, { host: 'a.shop.example' }, false],
  [{ language: 'DE' }, { 'accept-language': 'de' }, true],
  [{ language: 'de' }, { 'accept-language': 'den' }, false],
])('`groupByContent` matches the rule %j against the headers %j: %s', (rule, headers, matches) => {
  expect(groupByContent([{ ...rule, group: true }], false)(new Request('http://inner.example', { headers }))).toBe(
    matches,
  );
});
