import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { balancedFetch, type Fetch } from '../../../src/entries/http.ts';
import { refused } from './fake-fetch.ts';

const ORIGIN = 'http://shop.test';
const request = (init?: RequestInit) => new Request(`${ORIGIN}/other`, init);
const post = (init?: RequestInit) =>
  new Request(`${ORIGIN}/orders`, { method: 'POST', body: 'old', headers: { old: '1' }, ...init });

async function summarize(sent: Request) {
  const { method, headers, redirect, url } = sent;
  const fields = ['user', 'old', 'content-type'].map((name) => headers.get(name));
  return { path: new URL(url).pathname, method, fields, redirect, body: await sent.text() };
}

/** A balancer whose first attempt is refused. */
function setUp() {
  const sent: unknown[] = [];
  vi.stubGlobal('fetch', async (...args: Parameters<Fetch>) => {
    if (sent.push(await summarize(new Request(...args))) === 1) throw new TypeError('fetch failed', { cause: refused });
    return new Response(null);
  });
  onTestFinished(() => void vi.unstubAllGlobals());
  return { api: balancedFetch({ servers: ['http://a.test', 'http://b.test'], origin: ORIGIN, log() {} }), sent };
}

describe.each<[string, (init: RequestInit) => RequestInit]>([
  ['a Request', request],
  ['inherited properties', (init) => Object.create(init) as RequestInit],
  ['getters', (init) => new Proxy({}, { get: (_, key): unknown => Reflect.get(init, key) })],
])('balancedFetch with %s as init', (_, wrap) => {
  it.each([
    ['a URL', 'DELETE', null, () => `${ORIGIN}/orders`],
    ['a URL', 'POST', 'tea', () => `${ORIGIN}/orders`],
    ['a Request', 'PUT', null, post],
    ['a Request', 'PATCH', 'tea', post],
  ])(
    'sends the same request as `fetch` in each attempt (input: %s, method: %s, body: %s)',
    async (_, method, body, input) => {
      const { api, sent } = setUp();
      const init = () => wrap({ method, body, headers: { user: 'ann' }, redirect: 'error' });
      await api.fetch(input(), init());
      const expected = await summarize(new Request(input(), init()));
      expect(sent).toEqual([expected, expected]);
    },
  );

  it('obeys the signal of init', async () => {
    const init = wrap({ method: 'POST', body: 'tea', signal: AbortSignal.abort('stop') });
    await expect(setUp().api.fetch(post(), init)).rejects.toBe('stop');
  });

  it('rejects with a TypeError if init makes a Request with a body a GET', async () => {
    await expect(setUp().api.fetch(post(), wrap({ method: 'GET' }))).rejects.toBeInstanceOf(TypeError);
  });

  it("ignores the input's signal if the signal of init is null", async () => {
    const input = post({ signal: AbortSignal.abort() });
    expect((await setUp().api.fetch(input, wrap({ method: 'PUT', signal: null }))).ok).toBe(true);
  });
});

it('balancedFetch rejects with a TypeError if init is a Request whose body was read', async () => {
  const init = post();
  await init.text();
  await expect(setUp().api.fetch('/', init)).rejects.toBeInstanceOf(TypeError);
});

it('balancedFetch sends a Request whose body was read only if init has another body', async () => {
  const { api, sent } = setUp();
  const input = post();
  await input.text();
  await expect(api.fetch(input)).rejects.toBeInstanceOf(TypeError);
  await api.fetch(input, { body: 'tea' });
  expect(sent).toMatchObject([{ body: 'tea' }, { body: 'tea' }]);
});

it('balancedFetch forwards non-standard `fetch` options, such as `next` in Next.js', async () => {
  const fetch = vi.fn<Fetch>(async () => new Response(null));
  await balancedFetch({ servers: ['http://a.test'], fetch }).fetch('/', { next: { revalidate: 5 } } as RequestInit);
  expect(fetch.mock.lastCall![1]).toMatchObject({ next: { revalidate: 5 } });
});
