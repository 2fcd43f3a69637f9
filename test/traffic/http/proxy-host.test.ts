import { expect, it, vi } from 'vitest';
import { reverseProxy } from 'quorate/http/node';

it.each([
  [['a.test:443'], 1],
  [['a.test:80', 'https://b.test'], 0],
  [[], 0],
])('a proxy with `tls` and the servers %j warns %i times', async (servers, count) => {
  const log = vi.fn();
  await using proxy = reverseProxy({ servers, tls: {}, log });
  expect(log).toHaveBeenCalledTimes(count);
  proxy.setServers(['c.test:443']);
  expect(log).toHaveBeenCalledTimes(1);
});
