import { expect, it, vi } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { retrying } from 'quorate/balancer/layers';
import { balancedFetch } from 'quorate/http';

const failure = (fields: object): Error =>
  new TypeError('fetch failed', { cause: Object.assign(new Error('no'), fields) });
const REFUSED = { code: 'ECONNREFUSED', syscall: 'connect', address: '127.0.0.1', port: 81 };
const UNKNOWN = { code: 'ENOTFOUND', syscall: 'getaddrinfo', hostname: 'a.test' };
const TIMEOUT = { code: 'UND_ERR_CONNECT_TIMEOUT', message: '(attempted address: a.test:81, timeout: 10ms)' };

it.each([
  [3, '127.0.0.1:81', REFUSED],
  [3, 'http://localhost:81/orders', REFUSED],
  [3, '[::1]:81', { ...REFUSED, address: '::1' }],
  [3, 'a.test:81', UNKNOWN],
  [3, 'a.test:81', TIMEOUT],
  [1, '127.0.0.1:82', REFUSED],
  [1, '127.0.0.2:81', REFUSED],
  [1, 'a.test:81', REFUSED],
  [1, 'the first', REFUSED],
  [1, 'b.test:81', UNKNOWN],
  [1, 'b.test:81', TIMEOUT],
  [1, 'https://a.test', { code: 'CERT_HAS_EXPIRED' }],
])('retrying makes %d attempts on %s after %j', async (attempts, node, fields) => {
  const send = vi.fn(() => Promise.reject(failure(fields)));
  await expect(retrying(new RoundRobin([node]), send)).rejects.toThrow('fetch failed');
  expect(send).toHaveBeenCalledTimes(attempts);
});

it('retrying does not repeat a send with idempotent: false, whose first request may have had an effect', async () => {
  const send = vi.fn(() => Promise.reject(failure(REFUSED)));
  await expect(retrying(new RoundRobin(['127.0.0.1:81']), send, { idempotent: false })).rejects.toThrow();
  expect(send).toHaveBeenCalledOnce();
});

it('wasNotDone replaces the rule of retrying about connections', async () => {
  const send = vi.fn(() => Promise.reject(failure(REFUSED)));
  await expect(retrying(new RoundRobin(['127.0.0.1:81']), send, { wasNotDone: () => false })).rejects.toThrow();
  expect(send).toHaveBeenCalledOnce();
});

it.each([
  [3, 'its server refuses', REFUSED, false],
  [1, 'the target of a redirect refuses, on the same port', REFUSED, true],
  [1, 'a read runs out of buffers', { code: 'ENOBUFS', syscall: 'read' }, true],
])('balancedFetch sends a POST %d times if %s', async (expected, _, fields, isUp) => {
  let posts = 0;
  const api = balancedFetch({
    servers: ['a.test:81'],
    fetch(_url, init) {
      if (init?.method === 'POST') posts++;
      else if (isUp) return Promise.resolve(new Response(null));
      return Promise.reject(failure(fields));
    },
  });
  await expect(api.fetch('/', { method: 'POST' })).rejects.toMatchObject({ outcome: isUp ? 'unknown' : 'failed' });
  expect(posts).toBe(expected);
});
