import { describe, expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { ConnectionLimits } from 'quorate/balancer/layers';
import { balancedFetch, type Fetch } from 'quorate/http';
import { VirtualClock } from 'quorate/testing';
import { spinUntil } from '../../support/until.ts';
import { fakeFetch, refused, reset } from './fake-fetch.ts';
import { ProxyFixture } from './proxy-fixture.ts';

it.each([
  ['PUT', 'a string', 2, () => 'tea'],
  ['PUT', 'a short stream', 2, () => new Blob(['tea']).stream()],
  ['POST', 'a string', 1, () => 'tea'],
])(
  'a hanging %s Request with %s as its body gets %i attempts when `attemptTimeoutMs` expires',
  async (method, _, count, body) => {
    const clock = new VirtualClock();
    const bodies: string[] = [];
    const fetch: Fetch = async (input) => {
      bodies.push(await (input as Request).text());
      return await new Promise(() => {});
    };
    const api = balancedFetch({
      servers: ['a.test', 'b.test'],
      origin: 'http://api',
      attemptTimeoutMs: 100,
      clock,
      fetch,
    });
    api.fetch(new Request('http://api/', { method, body: body(), duplex: 'half' } as RequestInit)).catch(() => {});
    await spinUntil(() => bodies.length === 1);
    await clock.run(101);
    expect(api.status().filter(({ requests }) => requests > 0)).toHaveLength(count);
  },
);

describe.each([
  { queuedMs: 900, attemptTimeoutMs: 5000, failures: 0 },
  { queuedMs: 100, attemptTimeoutMs: 5000, failures: 1 },
  { queuedMs: 900, attemptTimeoutMs: 50, failures: 1 },
])(
  'a 1000 ms timeout, of which $queuedMs ms are spent in the queue (`attemptTimeoutMs`: $attemptTimeoutMs)',
  (scenario) => {
    const { queuedMs, attemptTimeoutMs, failures } = scenario;

    function setUp() {
      const clock = new VirtualClock();
      const balancer = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock });
      async function timeOut(send: () => Promise<unknown>): Promise<void> {
        const held = balancer.pick();
        const ended = Promise.allSettled([send()]);
        await spinUntil(() => balancer.queued === 1);
        await clock.run(queuedMs);
        held.done();
        await clock.run(1001 - queuedMs);
        await ended;
      }
      return { options: { clock, balancer, attemptTimeoutMs, timeoutMs: 1000 }, timeOut };
    }

    it.each([1000, 30_000])(
      `counts ${failures} failures in a fetch with a signal and \`timeoutMs\` %i`,
      async (timeoutMs) => {
        const { options, timeOut } = setUp();
        const api = balancedFetch({
          ...options,
          timeoutMs,
          servers: ['a.test'],
          fetch: fakeFetch(() => 'never').fetch,
        });
        const caller = new AbortController();
        options.clock.after(1001, () => caller.abort(new DOMException('late', 'TimeoutError')));
        await timeOut(() => api.fetch('/', { signal: caller.signal }));
        expect(api.status()).toMatchObject([{ requests: 1, failures }]);
      },
    );

    it(`counts ${failures} failures in the proxy`, async () => {
      const { options, timeOut } = setUp();
      const bench = await ProxyFixture.inFrontOf(() => {}, { ...options, maxAttempts: 1, connectTimeoutMs: 5000 });
      await timeOut(() => bench.ask());
      expect(bench.proxy.status()).toMatchObject([{ requests: 1, failures }]);
    });
  },
);

describe('a Request with a streamed body', () => {
  function upload(respond = () => new Promise<Response>(() => {})) {
    const clock = new VirtualClock();
    const signals: AbortSignal[] = [];
    const fetch: Fetch = (input, init) => {
      signals.push(init?.signal ?? (input as Request).signal);
      (input as Request).text().catch(() => {});
      return respond();
    };
    const servers = ['a.test', 'b.test', 'c.test'];
    const api = balancedFetch({ servers, origin: 'http://api', attemptTimeoutMs: 100, timeoutMs: 1000, clock, fetch });
    const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
    const request = new Request('http://api/', { method: 'PUT', body: readable, duplex: 'half' } as RequestInit);
    api.fetch(request).catch(() => {});
    async function abortedAfter(ms: number): Promise<boolean[]> {
      await clock.run(ms);
      return signals.map(({ aborted }) => aborted);
    }
    return { abortedAfter, endBody: () => writable.close() };
  }

  it('gets `attemptTimeoutMs` from the end of the body, and again for each retry', async () => {
    const { abortedAfter, endBody } = upload();
    await abortedAfter(500);
    await endBody();
    expect(await abortedAfter(90)).toEqual([false]);
    expect(await abortedAfter(150)).toEqual([true, true, false]);
  });

  it('times out if the body never ends', async () => {
    expect(await upload().abortedAfter(1010)).toEqual([true]);
  });

  it('is not aborted if the response began before the body ended', async () => {
    const { abortedAfter, endBody } = upload(() => Promise.resolve(new Response('early')));
    await abortedAfter(10);
    await endBody();
    expect(await abortedAfter(200)).toEqual([false]);
  });
});

describe('after a long wait in the queue', () => {
  /** Server `a` is full for 900 ms, and the caller gives up after 1000 ms. */
  async function statusOfA(servers: string[], fetch: Fetch) {
    const clock = new VirtualClock();
    const balancer = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock });
    const api = balancedFetch({ servers, balancer, clock, fetch });
    const caller = new AbortController();
    clock.after(900, balancer.pickNode('http://a.test')!.done);
    clock.after(1000, () => caller.abort(new DOMException('late', 'TimeoutError')));
    const ended = Promise.allSettled([api.fetch('/', { signal: caller.signal }).then((response) => response.text())]);
    await clock.run(1001);
    await ended;
    return api.status().find(({ url }) => url === 'http://a.test')!;
  }

  it('a connection reset counts against the server', async () => {
    expect((await statusOfA(['a.test'], fakeFetch(() => reset).fetch)).failures).toBeGreaterThan(0);
  });

  it('a timeout during the response body does not count against the server', async () => {
    const { fetch } = fakeFetch((_, { init }) => {
      const signal = init.signal!;
      return new Response(
        new ReadableStream({ start: (body) => signal.addEventListener('abort', () => body.error(signal.reason)) }),
      );
    });
    expect(await statusOfA(['a.test'], fetch)).toMatchObject({ requests: 1, failures: 0 });
  });
});

it('the timeout of a retry that spent most of its time in the queue does not count against the server', async () => {
  const clock = new VirtualClock();
  const balancer = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock });
  const { fetch } = fakeFetch((server) => (server === 'a.test' ? 'never' : refused));
  const api = balancedFetch({ servers: ['a.test', 'b.test'], timeoutMs: 1000, balancer, clock, fetch });
  clock.after(900, balancer.pickNode('http://a.test')!.done);
  await Promise.allSettled([api.fetch('/'), clock.run(1001)]);
  expect(api.status().find(({ url }) => url === 'http://a.test')).toMatchObject({ requests: 1, failures: 0 });
});
