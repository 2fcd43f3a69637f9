import { describe, expect, it, vi } from 'vitest';
import { unlessAborted } from '../../../src/core/waiting/index.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Endpoints } from '../../../src/services/coordination/requests/endpoints.ts';

const { signal } = new AbortController();
const unavailable = new QuorateError('unavailable', 'no route', { outcome: 'unknown' });

it('a late failure of an old endpoint does not switch away from the working endpoint', async () => {
  const endpoints = new Endpoints(['a', 'b', 'c']);
  const late = Promise.withResolvers<void>();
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

describe('a request that its caller aborts', () => {
  function start() {
    const clock = new VirtualClock();
    const endpoints = new Endpoints(['a', 'b', 'c'], { clock, callTimeoutMs: 5000 });
    /** Sends a request that gets no response. Returns a function that aborts it. */
    const hang = (holdMs = 0) => {
      const controller = new AbortController();
      const never = () => unlessAborted(Promise.withResolvers<void>().promise, controller.signal);
      const sending = endpoints.send(true, controller.signal, never, holdMs).catch(() => {});
      return () => (controller.abort(new QuorateError('timeout', '')), sending);
    };
    const abortAfter = async (ms: number, holdMs = 0): Promise<void> => {
      const abort = hang(holdMs);
      await clock.run(ms);
      await abort();
    };
    return { clock, endpoints, hang, abortAfter, current: () => endpoints.send(true, signal, async (url) => url) };
  }

  it.each([
    [249, 0, 'a'],
    [250, 0, 'b'],
    [30_000, 60_000, 'a'],
    [60_250, 60_000, 'b'],
  ])('after %i ms, of which the server may take %i, leaves the store on %s', async (ms, holdMs, url) => {
    const { endpoints, abortAfter, current } = start();
    const watch = endpoints.unresponsiveSignal('a');
    await abortAfter(ms, holdMs);
    expect([await current(), watch.aborted]).toEqual([url, url !== 'a']);
  });

  it('does not count against a server that responds in between', async () => {
    const { abortAfter, current } = start();
    for (let count = 0; count < 5; count++) expect(await abortAfter(100).then(current)).toBe('a');
  });

  it('moves the store off a frozen server although each timeout is short, and gives the next its own time', async () => {
    const { abortAfter, current } = start();
    for (let count = 0; count < 5; count++) await abortAfter(100);
    expect(await current()).toBe('b');
  });

  it('counts against a server that answers only other requests', async () => {
    const { clock, hang, current } = start();
    const abort = hang();
    await clock.run(5000);
    await current();
    expect(await abort().then(current)).toBe('b');
  });
});
