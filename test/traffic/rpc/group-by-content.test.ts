import { describe, expect, it } from 'vitest';
import { groupByContent } from '../../../src/entries/rpc/http.js';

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
  ])('gives %s with %j to %s', (url, headers, group) => {
    expect(groupOf(new Request(url, { headers }))).toBe(group);
  });

  it('takes requests of Node.js, whose path may begin with two slashes', () => {
    expect(groupOf({ url: '/v2/x', headers: { host: 'a.beta.example:8080' } })).toBe('beta');
    expect(groupOf({ url: '//v2/x', headers: { host: 'shop.example' } })).toBe('others');
  });
});
