import { describe, expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { ConnectionLimits } from 'quorate/balancer/layers';
import { balancedFetch, type Fetch } from 'quorate/http';
import { VirtualClock } from 'quorate/testing';
import { spinUntil } from '../../support/until.js';
import { fakeFetch } from './fake-fetch.js';
import { ProxyFixture } from './proxy-fixture.js';

it.each([
  ['PUT', 'a string', 2, () => 'tea'],
  ['PUT', 'a short stream', 2, () => new Blob(['tea']).stream()],
  ['POST', 'a string', 1, () => 'tea'],
])('a %s Request with %s has had %i attempts after `attemptTimeoutMs`', async (method, _, count, body) => {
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
});

describe.each([
  { queuedMs: 900, attemptTimeoutMs: 5000, failures: 0 },
  { queuedMs: 100, attemptTimeoutMs: 5000, failures: 1 },
  { queuedMs: 900, attemptTimeoutMs: 50, failures: 1 },
])('a timeout after $queuedMs of 1000 ms in the queue, with attempts of $attemptTimeoutMs ms', (scenario) => {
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
      const api = balancedFetch({ ...options, timeoutMs, servers: ['a.test'], fetch: fakeFetch(() => 'never').fetch });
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
});
