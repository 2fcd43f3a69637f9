import { expect, it, vi } from 'vitest';
import { deferred } from '../../../src/base/waiting/index.js';
import { QuorateError } from '../../../src/entries/core.js';
import { Endpoints } from '../../../src/services/coordination/requests/endpoints.js';

const { signal } = new AbortController();
const unavailable = new QuorateError('unavailable', 'no route', { outcome: 'unknown' });

it('a late failure of an old endpoint does not switch away from the working endpoint', async () => {
  const endpoints = new Endpoints(['a', 'b', 'c']);
  const late = deferred();
  const asking = endpoints.send(false, signal, () => late.promise);
  await endpoints.send(true, signal, async (url) => url === 'c' || Promise.reject(unavailable));
  late.reject(unavailable);
  await expect(asking).rejects.toBe(unavailable);
  expect(await endpoints.send(true, signal, async (url) => url)).toBe('c');
});

it.each([
  ['timeout', ['a', 'b', 'c'], [true, false, false]],
  ['closed', ['a', 'b', 'c'], [false, false, false]],
  ['timeout', ['a'], [false]],
])('a request aborted with %s is not retried (endpoints %j, watches aborted: %j)', async (code, urls, ended) => {
  const endpoints = new Endpoints(urls);
  const watches = urls.map((url) => endpoints.unresponsiveSignal(url));
  const attempt = vi.fn(() => Promise.reject(unavailable));
  await expect(endpoints.send(true, AbortSignal.abort(new QuorateError(code, '')), attempt)).rejects.toBe(unavailable);
  expect(attempt).toHaveBeenCalledOnce();
  expect(watches.map(({ aborted }) => aborted)).toEqual(ended);
  expect(endpoints.unresponsiveSignal('a').aborted).toBe(false);
});
