import { expect, it, vi } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { retrying } from 'quorate/balancer/layers';
import { balancedFetch } from 'quorate/http';
import { wasNotSent, wasNotSentTo } from '../../../src/core/error-meaning.ts';
import { withUnknownOutcome } from '../../../src/core/outcome.ts';
import { resetWarnings } from '../../../src/core/report.ts';
import { catchWarnings } from '../../support/warnings.ts';

const failure = (fields: object): Error =>
  new TypeError('fetch failed', { cause: Object.assign(new Error('no'), fields) });
const REFUSED = { code: 'ECONNREFUSED', syscall: 'connect', address: '127.0.0.1', port: 81 };
const UNKNOWN = { code: 'ENOTFOUND', syscall: 'getaddrinfo', hostname: 'a.test' };
const TIMEOUT = { code: 'UND_ERR_CONNECT_TIMEOUT', message: '(attempted address: a.test:81, timeout: 10ms)' };

it.each([
  [true, '127.0.0.1:81', REFUSED],
  [true, 'http://localhost:81/orders', REFUSED],
  [true, '[::1]:81', { ...REFUSED, address: '::1' }],
  [true, 'localhost:81', { ...REFUSED, address: '::1' }],
  [true, 'a.test:81', UNKNOWN],
  [true, 'a.test:81', TIMEOUT],
  [false, '127.0.0.1:82', REFUSED],
  [false, '127.0.0.2:81', REFUSED],
  [false, 'localhost:81', { ...REFUSED, address: '127.0.0.2' }],
  [false, 'a.test:81', REFUSED],
  [false, 'the first', REFUSED],
  [false, 'b.test:81', UNKNOWN],
  [false, 'b.test:81', TIMEOUT],
  [false, 'https://a.test', { code: 'CERT_HAS_EXPIRED' }],
])('wasNotSentTo() returns %s for the server %s and an error with %j', (expected, node, fields) => {
  expect(wasNotSentTo(failure(fields), node)).toBe(expected);
});

it.each([
  [{}, 1, 1],
  [{ idempotent: false }, 1, 0],
  [{ wasNotDone: wasNotSent }, 3, 0],
])(
  'after a refused connection, retrying with %o makes %d attempts and warns %d times',
  async (options, attempts, count) => {
    resetWarnings();
    const warnings = catchWarnings();
    const send = vi.fn(() => Promise.reject(failure(REFUSED)));
    await expect(retrying(new RoundRobin(['127.0.0.1:81']), send, options)).rejects.toThrow('fetch failed');
    expect([send.mock.calls.length, warnings.length]).toEqual([attempts, count]);
  },
);

it.each([
  [3, 'its server refuses', REFUSED, false],
  [1, 'a read runs out of buffers', { code: 'ENOBUFS', syscall: 'read' }, true],
])('balancedFetch sends a POST %d times if %s', async (expected, _, fields, isUp) => {
  let posts = 0;
  const api = balancedFetch({
    servers: ['a.test:81'],
    fetch() {
      posts++;
      return Promise.reject(failure(fields));
    },
  });
  await expect(api.fetch('/', { method: 'POST' })).rejects.toMatchObject({ outcome: isUp ? 'unknown' : 'failed' });
  expect(posts).toBe(expected);
});

it('wasNotSentTo() returns false for a refused connection if an earlier attempt may have had an effect', () => {
  expect(wasNotSentTo(withUnknownOutcome(failure(REFUSED)), '127.0.0.1:81')).toBe(false);
});
