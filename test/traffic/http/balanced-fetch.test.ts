import { getEventListeners } from 'node:events';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  balancedFetch,
  NoAnswerError,
  type BalancedFetch,
  type BalancedFetchOptions,
  type HttpServer,
} from 'quorate/http';
import { RetryBudget } from 'quorate/balancer/layers';
import { seededRandom } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import { ConsistentHashing, headerKey } from 'quorate/balancer';
import { Authority } from '../../transport/certificates.ts';
import { SmallServer } from '../health/node/small-server.ts';
import { connectionError, fakeFetch, refused, reset, type Reply, type FakeFetchRequest } from './fake-fetch.ts';
import { ProxyFixture } from './proxy-fixture.ts';

const servers = ['http://a', 'http://b', 'http://c'];

interface Fixture {
  readonly api: BalancedFetch;
  readonly clock: VirtualClock;
  readonly sent: FakeFetchRequest[];
  /** The concatenated names of the servers that received requests, in order. */
  asked(): string;
}

function setUp(
  reply: (server: string, sent: FakeFetchRequest) => Reply = () => 200,
  options: Partial<BalancedFetchOptions> = {},
): Fixture {
  const clock = new VirtualClock();
  const { fetch, sent } = fakeFetch(reply);
  const api = balancedFetch({ servers, fetch, clock, random: () => 0, ...options });
  onTestFinished(() => api.close());
  return { api, clock, sent, asked: () => sent.map(({ server }) => server).join('') };
}

/** A server source that yields the lists immediately. */
async function* sourceOf(...lists: readonly (readonly HttpServer[])[]): AsyncGenerator<readonly HttpServer[]> {
  yield* lists;
}

async function get(api: BalancedFetch, path = '/'): Promise<string> {
  return await (await api.fetch(path)).text();
}

async function errorOf(call: Promise<unknown>): Promise<unknown> {
  return await call.then(
    () => undefined,
    (error: unknown) => error,
  );
}

describe('server selection', () => {
  it('uses round robin when all servers are idle', async () => {
    const { api, asked } = setUp();
    for (let i = 0; i < 6; i++) await get(api);
    expect(asked()).toBe('abcabc');
  });

  it('respects weights even when all servers are idle', async () => {
    const { api, asked } = setUp(undefined, {
      servers: [{ url: 'http://a', weight: 3 }, { node: 'b:80' }, 'http://c'],
    });
    for (let i = 0; i < 50; i++) await get(api);
    expect([...asked()].filter((server) => server === 'a')).toHaveLength(30);
  });

  it("does not depend on the clock's start time", async () => {
    const { api, asked } = setUp(undefined, { clock: new VirtualClock(-1e6) });
    for (let i = 0; i < 6; i++) await get(api);
    expect(asked()).toBe('abcabc');
  });

  it('prefers servers with fewer requests in flight', async () => {
    const { api, asked } = setUp((server) => (server === 'a' ? 'never' : 200));
    const controller = new AbortController();
    const hanging = errorOf(api.fetch('/', { signal: controller.signal }));
    for (let i = 0; i < 6; i++) await get(api);
    expect(asked()).toBe('abcbcbc');
    controller.abort();
    await hanging;
  });

  it.each([
    ['a list', () => servers],
    ['a source', () => sourceOf(servers)],
  ])('starts at a random server of %s, so that new clients spread their load', async (_, listed) => {
    const firsts = new Set<string>();
    const random = seededRandom(1);
    for (let i = 0; i < 20; i++) {
      const { api, asked } = setUp(undefined, { random, servers: listed() });
      await get(api);
      firsts.add(asked());
    }
    expect([...firsts].sort()).toEqual(['a', 'b', 'c']);
  });

  it('sticks to one server for each value of a sticky header', async () => {
    const { api } = setUp(undefined, { sticky: { header: 'X-User' } });
    const by = async (user: string): Promise<string> =>
      await (await api.fetch('/', { headers: { 'x-user': user } })).text();
    const [first, second] = [await by('1'), await by('2')];
    for (let i = 0; i < 5; i++) expect([await by('1'), await by('2')]).toEqual([first, second]);
  });

  it('sticks to one server for each value of a sticky cookie', async () => {
    const { api } = setUp(undefined, { sticky: { cookie: 'session' } });
    const answers = new Set<string>();
    for (let i = 0; i < 5; i++)
      answers.add(await (await api.fetch('/', { headers: [['cookie', `theme=${i}; session=42`]] })).text());
    expect(answers.size).toBe(1);
  });

  it('moves a sticky session when its server fails, and does not move it back', async () => {
    let down = '';
    const { api } = setUp((server) => (`by ${server}` === down ? refused : 200), { sticky: { header: 'x-user' } });
    const ask = async (): Promise<string> => await (await api.fetch('/', { headers: { 'x-user': '1' } })).text();
    down = await ask();
    const moved = await ask();
    expect(moved).not.toBe(down);
    down = '';
    expect(await ask()).toBe(moved);
  });
});

describe('an attempt that fails', () => {
  const post = { method: 'POST', body: '{}' };

  it.each([
    ['GET, for any reason', reset, {}],
    ['DELETE, for any reason', reset, { method: 'delete' }],
    ['POST that reached no server', refused, post],
    ['POST to an unresolvable host name', connectionError('ENOTFOUND', 'getaddrinfo'), post],
  ])('is retried on another server: %s', async (_, error, init) => {
    const { api, asked } = setUp((server) => (server === 'a' ? error : 200));
    expect(await (await api.fetch('/', init)).text()).toBe('by b');
    expect(asked()).toBe('ab');
  });

  it('is not retried for a POST that may have arrived', async () => {
    const { api, asked } = setUp(() => reset);
    expect(await errorOf(api.fetch('/orders', post))).toMatchObject({ code: 'no-answer', outcome: 'unknown' });
    expect(asked()).toBe('a');
  });

  it('is not retried if the body is a stream, even if it reached no server', async () => {
    const { api, asked } = setUp(() => refused);
    const body = new Blob(['x']).stream();
    const error = await errorOf(api.fetch('/', { method: 'PUT', body, duplex: 'half' } as RequestInit));
    expect(error).toMatchObject({ code: 'no-answer', outcome: 'failed' });
    expect(asked()).toBe('a');
  });

  it.each([
    ['at most twice if it reached a server', reset, 'abc'],
    ['on every other server if it reached none', refused, 'abcd'],
  ])('is retried %s', async (_, error, expected) => {
    const { api, asked } = setUp(() => error, { servers: [...servers, 'http://d'] });
    await errorOf(api.fetch('/'));
    expect(asked()).toBe(expected);
  });

  it('is not retried once `budget` is exhausted', async () => {
    const budget = new RetryBudget({ ratio: 0, minPerSecond: 0.1, now: () => 0 }); // one retry per ten seconds
    const { api, asked } = setUp(() => refused, { budget });
    await errorOf(api.fetch('/'));
    expect(asked()).toBe('ab');
  });

  it('is retried on the same server when there is no other', async () => {
    let failures = 1;
    const { api, asked } = setUp(() => (failures-- > 0 ? reset : 200), { servers: ['http://a'] });
    expect(await get(api)).toBe('by a');
    expect(asked()).toBe('aa');
  });

  it('is listed with its server and cause in the final error, which omits the query string', async () => {
    const { api } = setUp((server) => (server === 'a' ? reset : refused), { maxAttempts: 2 });
    const error = await errorOf(api.fetch('/users/1?full'));
    expect(error).toBeInstanceOf(NoAnswerError);
    expect(error).toMatchObject({
      message: 'no answer to GET /users/1 from http://a: read ECONNRESET; http://b: connect ECONNREFUSED',
      outcome: 'unknown',
      attempts: [{ server: 'http://a' }, { server: 'http://b' }],
    });
  });

  it('has the outcome `failed` when no server was reached', async () => {
    const { api } = setUp(() => refused);
    expect(await errorOf(api.fetch('/', post))).toMatchObject({ code: 'no-answer', outcome: 'failed' });
  });
});

describe('an error response', () => {
  it.each([502, 503, 504])('is retried on another server if its status is %i', async (status) => {
    const { api } = setUp((server) => (server === 'a' ? status : 200));
    expect(await get(api)).toBe('by b');
  });

  it.each([
    ['500 to a GET', 500, 'GET'],
    ['503 to a POST', 503, 'POST'],
    ['404', 404, 'GET'],
  ])('is returned without a retry: %s', async (_, status, method) => {
    const { api, asked } = setUp(() => status);
    expect((await api.fetch('/', { method })).status).toBe(status);
    expect(asked()).toBe('a');
  });

  it('is returned without a retry when there is only one server', async () => {
    const { api, asked } = setUp(() => 503, { servers: ['http://a'] });
    expect((await api.fetch('/')).status).toBe(503);
    expect(asked()).toBe('a');
  });

  it('has its body cancelled when the request is retried', async () => {
    let cancelled = false;
    const body = new ReadableStream({ cancel: () => void (cancelled = true) });
    const { api } = setUp((server) => (server === 'a' ? new Response(body, { status: 503 }) : 200));
    await get(api);
    expect(cancelled).toBe(true);
  });
});

describe('timeouts', () => {
  it('`timeoutMs` covers all attempts of a request', async () => {
    const { api, clock } = setUp(() => 'never', { timeoutMs: 1000, attemptTimeoutMs: 400 });
    const error = errorOf(get(api));
    await clock.run(2000);
    expect(await error).toMatchObject({
      message:
        'no answer to GET / from http://a: http://a had no answer within 400 ms; ' +
        'http://b: http://b had no answer within 400 ms; http://c: http://c had no answer within 200 ms',
    });
  });

  it('a request that exceeds `timeoutMs` fails without a retry', async () => {
    const { api, clock, asked } = setUp(() => 'never', { timeoutMs: 1000 });
    const error = errorOf(get(api));
    await clock.run(1000);
    expect(await error).toMatchObject({ code: 'no-answer', attempts: [{ server: 'http://a' }] });
    expect(asked()).toBe('a');
  });

  it('a server that timed out gets no second attempt', async () => {
    const { api, clock, asked } = setUp(() => 'never', { servers: ['http://a'], attemptTimeoutMs: 1000 });
    const error = errorOf(get(api));
    await clock.run(3000); // long enough for every possible attempt
    expect(asked()).toBe('a');
    expect(await error).toMatchObject({ code: 'no-answer' });
  });

  it('a server that timed out gets no second attempt even after another server fails', async () => {
    const servers = ['http://a', 'http://b'];
    const { api, clock, asked } = setUp((server) => (server === 'a' ? 'never' : reset), {
      servers,
      attemptTimeoutMs: 1000,
    });
    const error = errorOf(get(api));
    await clock.run(3000);
    expect(await error).toMatchObject({ code: 'no-answer' });
    expect(asked()).toBe('abb');
  });

  it('`attemptTimeoutMs` does not apply to a request that cannot be retried', async () => {
    const { api, clock } = setUp(() => 'never', { timeoutMs: 1000, attemptTimeoutMs: 100 });
    let isOver = false;
    const error = errorOf(api.fetch('/', { method: 'POST' })).finally(() => (isOver = true));
    await clock.run(999);
    expect(isOver).toBe(false);
    await clock.run(1);
    expect(await error).toMatchObject({ code: 'no-answer' });
  });

  it('`attemptTimeoutMs` aborts an attempt and retries on another server', async () => {
    const { api, clock, sent } = setUp((server) => (server === 'a' ? 'never' : 200), { attemptTimeoutMs: 1000 });
    const answer = get(api);
    await clock.run(999);
    expect(sent).toHaveLength(1);
    await clock.run(1);
    expect(await answer).toBe('by b');
    expect(sent[0]!.init.signal?.aborted).toBe(true);
  });

  it('a POST that times out has the outcome `unknown`', async () => {
    const { api, clock } = setUp(() => 'never', { timeoutMs: 1000 });
    const error = errorOf(api.fetch('/', { method: 'POST' }));
    await clock.run(1000);
    expect(await error).toMatchObject({
      outcome: 'unknown',
      message: 'no answer to POST / from http://a: http://a had no answer within 1000 ms',
    });
  });

  it('a request times out even if the server answered earlier, and the late response is discarded', async () => {
    let cancelled = false;
    const late = new Response(new ReadableStream({ cancel: () => void (cancelled = true) }));
    const clock = new VirtualClock();
    let answer = (_: Response): void => {};
    const replies = [Promise.resolve(new Response('first')), new Promise<Response>((resolve) => (answer = resolve))];
    const signals: unknown[] = [];
    const fetch = (_: unknown, init?: RequestInit): Promise<Response> => {
      signals.push(init?.signal);
      return replies.shift()!;
    };
    await using api = balancedFetch({ servers: ['http://a'], clock, fetch, timeoutMs: 1000, maxAttempts: 1 });
    expect(await get(api)).toBe('first');
    const error = errorOf(api.fetch('/'));
    await clock.run(1000);
    expect(await error).toMatchObject({ code: 'no-answer' });
    answer(late);
    await clock.run(0);
    expect(cancelled).toBe(true);
    expect(signals).toMatchObject([{ aborted: false }, { aborted: true }]);
  });
});

describe('the signal of a call', () => {
  it('rejects the call with its reason, without counting a server failure', async () => {
    const { api } = setUp(() => 'never');
    const controller = new AbortController();
    const error = errorOf(api.fetch('/', { signal: controller.signal }));
    controller.abort(new Error('enough'));
    expect(await error).toEqual(new Error('enough'));
    expect(api.status()[0]).toMatchObject({ url: 'http://a', inFlight: 0, failures: 0 });
  });

  it('counts a server failure when it aborts with a TimeoutError', async () => {
    const { api } = setUp(() => 'never');
    const controller = new AbortController();
    const error = errorOf(api.fetch('/', { signal: controller.signal }));
    controller.abort(new DOMException('late', 'TimeoutError'));
    expect(await error).toMatchObject({ name: 'TimeoutError' });
    expect(api.status()[0]).toMatchObject({ failures: 1 });
  });

  it('prevents the request from being sent if it is already aborted', async () => {
    const { api, sent } = setUp();
    expect(await errorOf(api.fetch('/', { signal: AbortSignal.abort('no') }))).toBe('no');
    expect(sent).toEqual([]);
  });
});

describe('an invalid call', () => {
  it.each(['users', 'http://elsewhere/', '@elsewhere/', ':80@elsewhere/', '', '\\elsewhere'])(
    'is refused when the URL %j is not a path',
    async (url) => {
      const { api, sent } = setUp();
      expect(await errorOf(api.fetch(url))).toMatchObject({ code: 'invalid-option' });
      expect(sent).toEqual([]);
    },
  );

  it('is not counted against a server', async () => {
    await using api = balancedFetch({ servers: ['http://127.0.0.1:9'], maxAttempts: 1 });
    const error = await errorOf(api.fetch('/', { method: 'GET', body: 'none may be here' }));
    expect(error).toBeInstanceOf(TypeError);
    expect(api.status()[0]).toMatchObject({ failures: 0, inFlight: 0 });
  });

  it.each<[string, unknown]>([
    ['servers is undefined', {}],
    ['servers is "http://a"', { servers: 'http://a' }],
    ['servers[0] is "http://a/v1"', { servers: ['http://a/v1'] }],
    ['servers[1] is "ftp://b"', { servers: ['http://a', 'ftp://b'] }],
    ['servers[0] is an object', { servers: [{ weight: 1 }] }],
    ['weight of http://a is -1', { servers: [{ url: 'http://a', weight: -1 }] }],
    ['timeoutMs is 0', { servers, timeoutMs: 0 }],
    ['attemptTimeoutMs is 0', { servers, attemptTimeoutMs: 0 }],
    ['maxAttempts is 0', { servers, maxAttempts: 0 }],
    ['path of checks is "health"', { servers, checks: 'health' }],
    ['sticky is an object', { servers, sticky: {} }],
    [`sticky is "session"; it must be { header: 'x-user' } or`, { servers, sticky: 'session' }],
    ['origin is "api/v1"', { servers, origin: 'api/v1' }],
  ])('throws for invalid options: %s', (message, options) => {
    expect(() => balancedFetch(options as BalancedFetchOptions)).toThrow(message);
  });
});

describe('URLs', () => {
  it('may be absolute when they match `origin`', async () => {
    const { api, sent } = setUp(undefined, { origin: 'http://api' });
    for (const url of ['http://api/users?x=1', new URL('http://api'), new Request('http://api/c'), 'http://api?q'])
      await (await api.fetch(url)).text();
    expect(sent.map(({ path }) => path)).toEqual(['/users?x=1', '/', '/c', '/?q']);
  });

  it('are refused if they merely share a prefix with `origin`', async () => {
    const { api } = setUp(undefined, { origin: 'http://api' });
    for (const url of ['http://api.elsewhere/', 'http://api:81/', 'http://api@elsewhere/'])
      expect(await errorOf(api.fetch(url))).toMatchObject({ code: 'invalid-option' });
  });

  it('a detached `fetch` function still accepts paths', async () => {
    const { fetch } = setUp().api;
    expect(await (await fetch('/')).text()).toBe('by a');
  });
});

describe('a changing server list', () => {
  it("requests wait for a source's first list, then follow its latest valid list", async () => {
    const lists: ((list: HttpServer[]) => void)[] = [];
    async function* source(): AsyncGenerator<HttpServer[]> {
      for (;;) yield await new Promise<HttpServer[]>((resolve) => lists.push(resolve));
    }
    const errors: unknown[] = [];
    const { api, asked, clock } = setUp(undefined, { servers: source(), onError: (error) => errors.push(error) });
    const first = get(api);
    await clock.run(0);
    expect(asked()).toBe('');
    lists[0]!(['a:80']);
    expect(await first).toBe('by a');
    await clock.run(0);
    lists[1]!(['ftp://b']);
    await clock.run(0);
    lists[2]!([]);
    await clock.run(0);
    expect(errors).toHaveLength(2);
    expect(await get(api)).toBe('by a');
    lists[3]!([{ url: 'http://b', weight: 2 }]);
    await clock.run(0);
    expect(await get(api)).toBe('by b');
    expect(api.status()).toMatchObject([{ url: 'http://b', weight: 2 }]);
  });

  it.each([
    ['a list', () => servers],
    ['the last list of a source', () => sourceOf(['c:80', 'a:80'], servers)],
  ])('status() lists servers in the order of %s', async (_, listed) => {
    const { api, clock } = setUp(undefined, { random: () => 0.5, servers: listed() });
    await clock.run(0);
    expect(api.status().map(({ url }) => url)).toEqual(servers);
  });

  it('setServers() replaces the servers, and responses from removed servers stay readable', async () => {
    const { api, asked } = setUp();
    const response = await api.fetch('/');
    api.setServers(['http://c', { url: 'http://d', weight: 3 }]);
    expect(api.status()).toMatchObject([{ url: 'http://c' }, { url: 'http://d', weight: 3 }]);
    for (let i = 0; i < 4; i++) await get(api);
    expect([...asked()].sort().join('')).toBe('acddd');
    expect(await response.text()).toBe('by a');
  });

  it('setServers() throws and keeps the servers if the list is invalid, and throws after close()', async () => {
    const { api } = setUp();
    expect(() => api.setServers(['http://d', 'ftp://c'])).toThrow('servers[1] is "ftp://c"');
    expect(api.status()).toHaveLength(3);
    await api.close();
    expect(() => api.setServers(['http://d'])).toThrow('is closed');
  });

  it('a request fails with `no-server` if the first list does not arrive in time', async () => {
    async function* source(): AsyncGenerator<HttpServer[]> {
      yield await new Promise<never>(() => {});
    }
    const { api, clock } = setUp(undefined, { servers: source(), timeoutMs: 1000 });
    const error = errorOf(api.fetch('/'));
    await clock.run(1000);
    expect(await error).toMatchObject({ code: 'no-server', message: expect.stringContaining('has not come yet') });
  });

  it('a draining server gets no requests until it is resumed', async () => {
    const { api, asked } = setUp();
    const response = await api.fetch('/');
    let drained = false;
    const draining = api.drain('http://a').then(() => (drained = true));
    for (let i = 0; i < 4; i++) await get(api);
    expect(asked()).toBe('abcbc');
    expect(drained).toBe(false);
    await response.text();
    await draining;
    expect(api.status()[0]).toMatchObject({ state: 'draining', inFlight: 0 });
    api.resume('a');
    for (let i = 0; i < 3; i++) await get(api);
    expect(asked().slice(5)).toContain('a');
    await expect(api.drain('http://z')).rejects.toThrow('it must be one of http://a, http://b, http://c');
  });
});

describe('unhealthy servers', () => {
  it('are ejected after five consecutive failures, and return after 30 s', async () => {
    let isDown = true;
    const { api, clock, sent } = setUp((server) => (server === 'a' && isDown ? refused : 200));
    for (let i = 0; i < 30; i++) await get(api);
    expect(sent.filter(({ server }) => server === 'a')).toHaveLength(5);
    expect(api.status()[0]).toMatchObject({ state: 'ejected', failures: 5, lastError: { cause: refused } });
    isDown = false;
    await clock.run(30_000);
    for (let i = 0; i < 3; i++) await get(api);
    expect(api.status()[0]!.state).toBe('up');
  });

  it.each(['a', 'b'])(
    'receive requests despite ejection when all other servers fail (server %s recovers first)',
    async (first) => {
      let isBack = false;
      const reply = (server: string): Reply => (isBack && server === first ? 200 : refused);
      const { api } = setUp(reply, { servers: ['http://a', 'http://b'] });
      for (let i = 0; i < 10; i++) await errorOf(get(api));
      isBack = true;
      for (let i = 0; i < 10; i++) expect(await get(api)).toBe(`by ${first}`);
    },
  );

  it('are detected by health checks, and listed with their reasons in the `no-server` error', async () => {
    const { api, clock } = setUp((_, { path }) => (path === '/health' ? 500 : 200), {
      servers: ['http://a'],
      checks: { path: '/health', intervalMs: 1000 },
    });
    expect(await get(api)).toBe('by a');
    await clock.run(4000);
    expect(api.status()[0]!.state).toBe('down');
    expect(await errorOf(api.fetch('/'))).toMatchObject({
      code: 'no-server',
      outcome: 'failed',
      message: 'no server is available: http://a is down (answered GET /health with 500)',
    });
  });

  it('are reported with the underlying network error instead of "fetch failed"', async () => {
    const refused = new Error('connect ECONNREFUSED');
    const { api, clock } = setUp(() => refused, { servers: ['http://a'], checks: { path: '/', intervalMs: 1000 } });
    await clock.run(4000);
    const message = 'no server is available: http://a is down (connect ECONNREFUSED)';
    expect(await errorOf(api.fetch('/'))).toMatchObject({ message });
  });
});

describe('close', () => {
  it('refuses new requests and stops health checks', async () => {
    const { api, clock, sent } = setUp(undefined, { checks: '/health' });
    await api.close();
    await clock.run(10_000);
    expect(await errorOf(api.fetch('/'))).toMatchObject({ code: 'closed' });
    expect(sent).toEqual([]);
  });

  it('waits for responses that are still being read', async () => {
    let push = (): void => {};
    const body = new ReadableStream({
      start: (controller) => {
        push = () => {
          controller.enqueue(new TextEncoder().encode('all'));
          controller.close();
        };
      },
    });
    const { api } = setUp(() => new Response(body));
    const text = (await api.fetch('/')).text();
    let closed = false;
    const closing = api.close().then(() => (closed = true));
    await Promise.resolve();
    expect(closed).toBe(false);
    push();
    expect(await text).toBe('all');
    await closing;
  });

  it('waits at most `timeoutMs` for a response that never ends', async () => {
    const { api, clock } = setUp(() => new Response(new ReadableStream()), { timeoutMs: 1000 });
    void (await api.fetch('/')).text();
    let closed = false;
    const closing = api.close().then(() => (closed = true));
    await clock.run(999);
    expect(closed).toBe(false);
    await clock.run(1);
    await closing;
  });

  it('is triggered by aborting the `signal` option', async () => {
    const controller = new AbortController();
    const { api } = setUp(undefined, { signal: controller.signal });
    controller.abort();
    expect(await errorOf(api.fetch('/'))).toMatchObject({ code: 'closed' });
  });
});

it('balancedFetch sends the method, query, headers and body with each attempt', async () => {
  const { api, sent } = setUp((server) => ({ a: reset, b: 503 })[server] ?? 200);
  const init = { method: 'put', headers: { 'if-match': '7' }, body: 'new', redirect: 'manual' } as const;
  await (await api.fetch('/x?y=1', init)).text();
  expect(sent).toMatchObject([...'abc'].map((server) => ({ server, path: '/x?y=1', init })));
});

it.each([
  ...['GET', 'HEAD', 'OPTIONS', 'PUT', 'DELETE'].map((method) => [method, 'abc']),
  ...['POST', 'PATCH', 'LOCK'].map((method) => [method, 'a']),
])('when every connection is reset, a %s request is attempted on the servers %s', async (method, expected) => {
  const fleet = setUp(() => reset);
  await errorOf(fleet.api.fetch('/', { method }));
  expect(fleet.asked()).toBe(expected);
});

it.each(['a', 'b', 'c'])(
  'the outcome is `unknown` if only server %s of three may have received the request',
  async (one) => {
    const { api } = setUp((server) => (server === one ? reset : refused));
    expect(await errorOf(api.fetch('/'))).toMatchObject({ outcome: 'unknown' });
  },
);

it("every drain() waits until the server's last response has been read", async () => {
  const { api, clock } = setUp(() => 200, { servers: ['http://a'] });
  for (let round = 0; round < 2; round++) {
    const answers = await Promise.all([1, 2, 3].map(() => api.fetch('/')));
    const unread = api.drain('http://a').then(() => answers.length);
    while (answers.length > 0) {
      await clock.run(0);
      await answers.pop()!.text();
    }
    expect(await unread).toBe(0);
    api.resume('http://a');
  }
});

it('balancedFetch runs health checks only on the servers of the latest list', async () => {
  const { api, clock, sent } = setUp(() => 200, { checks: '/health' });
  api.setServers(['http://b', 'http://d']);
  await clock.run(1000);
  expect(sent.map(({ server, path }) => server + path)).toEqual(['b/health', 'd/health']);
});

describe('a custom balancer', () => {
  it('receives the request headers', async () => {
    const { api, asked } = setUp(undefined, { balancer: new ConsistentHashing([], { key: headerKey('user') }) });
    for (let i = 0; i < 3; i++) await api.fetch('/', { headers: { user: 'ann' } });
    expect(asked()).toMatch(/^(.)\1\1$/);
  });

  it('can reject a request with `overloaded` when all servers are full', async () => {
    const { api } = setUp(undefined, {
      balancer: new ConsistentHashing([], { key: headerKey('user'), maxInFlight: 1 }),
    });
    for (let i = 0; i < 3; i++) await api.fetch('/');
    await expect(api.fetch('/')).rejects.toMatchObject({ code: 'overloaded' });
  });
});

it('balancedFetch ejects no server with `ejection: false`', async () => {
  const { api, asked } = setUp((server) => (server === 'a' ? 500 : 200), { ejection: false });
  for (let i = 0; i < 21; i++) await get(api);
  expect(asked()).toBe('abc'.repeat(7));
});

it('balancedFetch starts closed if its signal is already aborted', async () => {
  await expect(setUp(undefined, { signal: AbortSignal.abort() }).api.fetch('/')).rejects.toMatchObject({
    code: 'closed',
  });
});

it('a GET is retried on another server after a certificate error', async () => {
  const expired = Object.assign(new Error('certificate has expired'), { code: 'CERT_HAS_EXPIRED' });
  const { api, asked } = setUp((server) => (server === 'a' ? expired : 200), { servers: ['https://a', 'https://b'] });
  expect([await get(api), asked()]).toEqual(['by b', 'ab']);
});

describe('a server that fails five times in a row', () => {
  /** How long each of the first ejections of a server lasts, in seconds. */
  async function ejectionsAfter(failure: Reply, ejection = {}): Promise<number[]> {
    const seconds: number[] = [];
    const onEjection = (_node: string, _reason: string, forMs: number) => seconds.push(forMs / 1000);
    const { api, clock } = setUpHttps((server) => (server === 'a' ? failure : 200), {
      ejection: { ...ejection, onEjection },
    });
    while (seconds.length < 6) {
      await (await api.fetch('/')).text();
      await clock.run(500);
    }
    return seconds;
  }

  it.each([
    ['refuses connections', refused, [1, 2, 3, 4, 5, 5]],
    ['resets connections', reset, [1, 30, 60, 90, 120, 150]],
    ['answers 500', 500, [30, 60, 90, 120, 150, 180]],
  ])('is ejected for longer each time if it %s', async (_, failure, seconds) => {
    expect(await ejectionsAfter(failure)).toEqual(seconds);
  });

  it('is ejected for `baseEjectionMs` if that is set, even if it refuses connections', async () => {
    expect(await ejectionsAfter(refused, { baseEjectionMs: 10_000 })).toEqual([10, 20, 30, 40, 50, 60]);
  });

  it('costs one attempt for each further ejection while it refuses connections', async () => {
    const { api, clock, asked } = setUpHttps((server) => (server === 'a' ? refused : 200));
    for (let i = 0; i < 20; i++) await (await api.fetch('/')).text();
    await clock.run(1000);
    for (let i = 0; i < 20; i++) await (await api.fetch('/')).text();
    expect(asked().filter((request) => request === 'GET a')).toHaveLength(6);
  });
});

function setUpHttps(
  reply: (server: string, sent: FakeFetchRequest) => Reply,
  options: Partial<BalancedFetchOptions> = {},
) {
  const clock = new VirtualClock();
  const { fetch, sent } = fakeFetch(reply);
  const api = balancedFetch({ servers: ['https://a', 'https://b'], fetch, clock, random: () => 0, ...options });
  onTestFinished(() => api.close());
  return { api, clock, sent, asked: () => sent.map(({ server, init }) => `${init.method ?? 'GET'} ${server}`) };
}

const post = { method: 'POST', body: '{}' };

describe('a POST that hits an untrusted certificate', () => {
  const bad = Object.assign(new Error('self-signed certificate'), { code: 'DEPTH_ZERO_SELF_SIGNED_CERT' });

  it.each(['follow', 'manual'] as const)('goes to another server, with redirect: %s', async (redirect) => {
    const { api, asked } = setUpHttps((server) => (server === 'a' ? bad : 200));
    expect(await (await api.fetch('/', { ...post, redirect })).text()).toBe('by b');
    expect(asked()).toEqual(['POST a', 'POST b']);
  });

  it('is retried on another server by the reverse proxy', async () => {
    const identity = await (await Authority.create('nobody')).issue('server');
    const untrusted = await SmallServer.https(identity, (_, response) => response.end('untrusted'));
    const good = await SmallServer.http((request, response) => request.pipe(response));
    const proxy = await ProxyFixture.start([`https://${untrusted.node}`, good]);
    expect(await proxy.ask({ method: 'POST' }, 'body')).toMatchObject({ status: 200, body: 'body' });
    expect(proxy.proxy.status().map(({ failures }) => failures)).toEqual([1, 0]);
  });
});

describe('balancedFetch', () => {
  it('does not retry a POST when the redirect target refuses the connection', async () => {
    const elsewhere = Object.assign(new Error('connect'), { code: 'ECONNREFUSED', syscall: 'connect', port: 81 });
    const { api, asked } = setUpHttps(() => elsewhere);
    await expect(api.fetch('/', post)).rejects.toMatchObject({ outcome: 'unknown' });
    expect(asked()).toEqual(['POST a']);
  });

  it('reports an unknown outcome when a 504 is followed by refused connections', async () => {
    const replies: Reply[] = [504];
    const { api } = setUpHttps(() => replies.shift() ?? refused);
    await expect(api.fetch('/', { method: 'DELETE' })).rejects.toMatchObject({ code: 'no-answer', outcome: 'unknown' });
  });

  it('does not retry a request whose body is an async iterable', async () => {
    const { api, asked } = setUpHttps(() => refused);
    const init = { method: 'PUT', body: (async function* () {})(), duplex: 'half' };
    await expect(api.fetch('/', init as never)).rejects.toMatchObject({ code: 'no-answer' });
    expect(asked()).toEqual(['PUT a']);
  });

  it('makes no further attempt once it is closed', async () => {
    const { api, asked } = setUpHttps(() => (void api.close(), refused));
    await expect(api.fetch('/')).rejects.toMatchObject({ code: 'no-answer' });
    expect(asked()).toEqual(['GET a']);
  });

  it('honours the signal of a call that waits for the first list of servers', async () => {
    const { api } = setUpHttps(() => 200, {
      servers: { [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => {}) }) },
    });
    const controller = new AbortController();
    const call = api.fetch('/', { signal: controller.signal });
    controller.abort('enough');
    await expect(call).rejects.toBe('enough');
  });

  it("skips an invalid registry entry, and reports both the entry and the source's failure", async () => {
    async function* source(): AsyncGenerator<HttpServer[]> {
      yield ['ftp://a', 'http://b'];
      throw new Error('the registry is away');
    }
    const onError = vi.fn();
    const { api } = setUpHttps(() => 200, { servers: Object.assign(source(), { skipInvalid: true }), onError });
    expect(await (await api.fetch('/')).text()).toBe('by b');
    await expect
      .poll(() => onError.mock.calls)
      .toMatchObject([[{ code: 'invalid-option' }], [{ message: 'the registry is away' }]]);
  });

  it('leaks no listeners on a signal shared by many calls, however they end', async () => {
    const replies: Reply[] = [200, 200, 503, refused, 500, new Response(null, { status: 204 })];
    const { api, clock } = setUpHttps(() => replies.shift()!);
    const { signal } = new AbortController();
    await (await api.fetch('/', { signal })).text();
    for (let i = 0; i < 3; i++) await api.fetch('/', { signal }); // these responses are never read
    await clock.run(10_000);
    expect([replies, getEventListeners(signal, 'abort')]).toEqual([[], []]);
  });

  it.each([
    ['is read after a long time', 200, false],
    ['has been stalled for a long time', 200, true],
    ['belongs to an error response', 500, false],
  ])('lets the signal abort a body that %s', async (_, status, readsAtOnce) => {
    const clock = new VirtualClock();
    const server = await SmallServer.http((_request, response) => response.writeHead(status).flushHeaders());
    await using api = balancedFetch({ servers: [server.node], clock });
    const controller = new AbortController();
    const response = await api.fetch('/', { signal: controller.signal });
    const early = readsAtOnce ? response.body!.getReader().read() : undefined;
    await clock.run(20_000);
    const read = early ?? response.text();
    controller.abort(new Error('enough'));
    await expect(read).rejects.toThrow('enough');
  });

  it('lets the signal abort a body whose reader has paused for a long time', async () => {
    const body = new ReadableStream({ start: (stream) => stream.enqueue(Uint8Array.of(1)) });
    const { api, clock, sent } = setUpHttps(() => new Response(body));
    const controller = new AbortController();
    const response = await api.fetch('/', { signal: controller.signal });
    await response.body!.getReader().read();
    await clock.run(20_000);
    controller.abort('enough');
    expect(sent[0]!.init.signal!.reason).toBe('enough');
  });
});

it('`balancedFetch` calls a custom `fetch` without `this`, as browsers require', async () => {
  const receivers: unknown[] = [];
  function fetch(this: unknown): Promise<Response> {
    receivers.push(this);
    return Promise.resolve(new Response(null));
  }
  await balancedFetch({ servers: ['http://a'], fetch }).fetch('/');
  expect(receivers).toEqual([undefined]);
});
