import { describe, expect, it } from 'vitest';
import { checkUrl } from '../../../src/engines/client/url.ts';
import { checkName, checkUser } from '../../../src/services/coordination/checks.ts';
import { checkHttpOptions } from '../../../src/services/coordination/requests/settings.ts';

describe('an engine URL', () => {
  it.each(['sec/ret', 'sec?ret', 'se:c/ret'])(
    'is rejected if the unescaped password %s would be parsed as a host',
    (password) => {
      const check = (): string => checkUrl(`postgres://me:${password}@host/db`, ['postgres']);
      expect(check).toThrow(/"\.\.\.@host\/db".*encodeURIComponent/);
    },
  );

  it.each([
    'postgres://me:sec%2Fret@host/db',
    'postgres://me:secret@host:1/db?application_name=a@b',
    'postgres://host:1/db?user=a@b',
    'postgres://one:1,two:2/db?user=a@b',
    'postgres://[::1]:1/db?user=a@b',
  ])('passes validation: %s', (url) => {
    expect(checkUrl(url, ['postgres'])).toBe(url);
  });

  it('is rejected as an HTTP endpoint if it has a password, which the error hides', () => {
    expect(() => checkHttpOptions({ endpoints: 'http://me:secret@host' }, '')).toThrow('"...@host"');
  });
});

it.each<[string, () => unknown]>([
  ['a URL with the wrong scheme', () => checkUrl('http://host', ['redis'])],
  ['a url without a scheme', () => checkUrl('host:1', ['redis'])],
  ['a missing name', () => checkName(undefined as never)],
  ['a name with a lone surrogate', () => checkName('\ud800')],
  ['an empty user name', () => checkUser({ username: '', password: 'p' })],
])('%s is an invalid option', (_, check) => {
  expect(check).toThrow(expect.objectContaining({ code: 'invalid-option' }));
});
