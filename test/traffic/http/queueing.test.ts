import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { ConnectionLimits } from 'quorate/balancer/layers';
import { balancedFetch } from 'quorate/http';
import { reverseProxy } from 'quorate/http/node';
import { VirtualClock } from 'quorate/testing';
import { listen, send, serveListener } from './serve-listener.ts';
import { nextTurn } from '../../support/next-turn.ts';

function busyFetch(queueTimeoutMs = 5000) {
  const clock = new VirtualClock();
  const answer = Promise.withResolvers<Response>();
  const balancer = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, queueTimeoutMs, clock });
  const api = balancedFetch({ servers: ['a.test'], balancer, clock, timeoutMs: 1000, fetch: () => answer.promise });
  return { api, answer, balancer, clock };
}

it.each([300, 5000])(
  'a queued fetch times out after `timeoutMs` or a queue timeout of %d, whichever is shorter',
  async (ms) => {
    const { api, balancer, clock } = busyFetch(ms);
    balancer.pick();
    const failed = api.fetch('/').catch((error: unknown) => error);
    await clock.run(Math.min(ms, 1000) - 1);
    expect(balancer.queued).toBe(1);
    await clock.run(2);
    expect(await failed).toMatchObject({ code: 'timeout', outcome: 'failed' });
  },
);

it('`close` rejects a queued fetch with `closed`', async () => {
  const { api, balancer } = busyFetch();
  balancer.pick();
  await Promise.all([expect(api.fetch('/')).rejects.toMatchObject({ code: 'closed' }), api.close()]);
});

it('`close` waits for an in-flight request to a removed server', async () => {
  const { api, answer } = busyFetch();
  const open = api.fetch('/');
  api.setServers(['b.test']);
  const onClosed = vi.fn();
  const closed = api.close().then(onClosed);
  await nextTurn();
  expect(onClosed).not.toHaveBeenCalled();
  answer.resolve(new Response(null));
  await Promise.all([open, closed]);
});

it('the proxy queues requests while its only live server is full, and drops those that disconnect', async () => {
  const live = await serveListener((request, response) => void text(request).then((body) => response.end(body)));
  const dead = createServer();
  const balancer = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock: new VirtualClock() });
  const proxy = reverseProxy({ servers: [live, `127.0.0.1:${await listen(dead)}`], balancer });
  onTestFinished(() => proxy.close());
  const url = await serveListener(proxy);
  dead.close();
  const lease = balancer.pickNode(live)!;
  const answers = ['a', 'b', 'c'].map(async (body) => (await fetch(url, { method: 'POST', body })).text());
  const leaving = send(url, 'GET / HTTP/1.1\r\nHost: x\r\n\r\n');
  await expect.poll(() => balancer.queued).toBe(4);
  leaving.destroy();
  await expect.poll(() => balancer.queued).toBe(3);
  lease.done();
  expect(await Promise.all(answers)).toEqual(['a', 'b', 'c']);
});

/** Creates a client whose only server never responds, and is full until `held.done()` is called. */
function silentFetch() {
  const clock = new VirtualClock();
  const balancer = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock });
  const fetch = vi.fn(
    (_url: unknown, init?: RequestInit) =>
      new Promise<Response>((_, reject) => {
        const signal = init!.signal!;
        signal.throwIfAborted();
        signal.addEventListener('abort', () => reject(signal.reason as Error));
      }),
  );
  const api = balancedFetch({ servers: ['a.test'], balancer, clock, timeoutMs: 1000, attemptTimeoutMs: 200, fetch });
  return { api, balancer, clock, fetch, held: balancer.pick(), onError: vi.fn(), caller: new AbortController() };
}

it('a fetch that is aborted just as it is assigned a server rejects and releases the server', async () => {
  const { api, balancer, held, onError, caller } = silentFetch();
  held.done();
  api.fetch('/', { method: 'POST', signal: caller.signal }).catch(onError);
  caller.abort();
  await nextTurn();
  expect(onError).toHaveBeenCalledWith(caller.signal.reason);
  expect(balancer.inFlight(held.node)).toBe(0);
});

it("time spent in the queue counts towards a fetch's `timeoutMs`", async () => {
  const { api, clock, held, onError } = silentFetch();
  api.fetch('/', { method: 'POST' }).catch(onError);
  await clock.run(600);
  held.done();
  await clock.run(399);
  expect(onError).not.toHaveBeenCalled();
  await clock.run(2);
  expect(onError).toHaveBeenCalledOnce();
});

it('a fetch whose attempt timed out is not queued for the same server again', async () => {
  const { api, clock, fetch, held, onError } = silentFetch();
  held.done();
  api.fetch('/').catch(onError);
  await clock.run(1000);
  expect(fetch).toHaveBeenCalledOnce();
});

it.each(['aborted', 'no-answer'])('a queued retry that never gets a server rejects with `%s`', async (code) => {
  const { api, balancer, clock, fetch, onError, caller } = silentFetch();
  api.setServers(['a.test', 'b.test']);
  fetch.mockRejectedValueOnce(Object.assign(new Error('refused'), { code: 'ECONNREFUSED', syscall: 'connect' }));
  api.fetch('/', { signal: caller.signal }).catch(onError);
  await clock.run(990);
  expect(balancer.queued).toBe(1);
  if (code === 'aborted') caller.abort({ code });
  await clock.run(code === 'aborted' ? 1 : 11);
  expect(onError.mock.calls).toMatchObject([[{ code }]]);
});
