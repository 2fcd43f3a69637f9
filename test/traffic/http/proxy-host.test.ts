import { expect, it } from 'vitest';
import { reverseProxy } from 'quorate/http/node';

it.each([
  [{ tls: {} }, ['https://a.test:8443', 'http://b.test']],
  [{}, ['http://a.test:8443', 'http://b.test']],
])('a proxy with %j reaches a bare address and an http URL as %j', async (options, urls) => {
  const servers = ['a.test:8443', 'http://b.test'];
  const source = (async function* () {
    yield servers;
  })();
  for (const list of [servers, source]) {
    await using proxy = reverseProxy({ servers: list, ...options });
    await proxy.ready();
    expect(proxy.status().map(({ url }) => url)).toEqual(urls);
  }
});

it('a proxy refuses a cookie of its own without a secret', () => {
  expect(() => reverseProxy({ servers: [], sticky: { cookie: 'SRV', secret: undefined! } })).toThrow('secret');
});

it('a proxy refuses `whenUnavailable` beside a header without `learn`', () => {
  const sticky = { header: 'x-user', whenUnavailable: 'refuse' } as const;
  expect(() => reverseProxy({ servers: [], sticky })).toThrow('unless learn is true');
});
