import { expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { retrying } from 'quorate/balancer/layers';
import { VirtualClock } from 'quorate/testing';

/** Forty servers that refuse connections after `connectMs`. */
function setUp(connectMs = 0) {
  const clock = new VirtualClock();
  const balancer = new RoundRobin(Array.from({ length: 40 }, (_, i) => `127.0.0.1:${1000 + i}`));
  const countConnects = async (backoffMs = 0): Promise<number> => {
    let connects = 0;
    const send = (node: string): never => {
      connects++;
      if (connectMs > 0) clock.advance(connectMs);
      const port = Number(node.slice(-4));
      throw Object.assign(new Error('refused'), {
        code: 'ECONNREFUSED',
        syscall: 'connect',
        address: '127.0.0.1',
        port,
      });
    };
    await expect(retrying(balancer, send, { idempotent: true, backoffMs, clock })).rejects.toMatchObject({
      code: 'ECONNREFUSED',
    });
    return connects;
  };
  return { clock, balancer, countConnects };
}

it('when all servers are unreachable, one request every 10 s tries all of them, and other requests try only ten', async () => {
  const { clock, countConnects } = setUp();
  expect([await countConnects(), await countConnects()]).toEqual([40, 10]);
  clock.advance(10_000);
  expect(await countConnects()).toBe(40);
});

it('a second request tries fewer servers than the first in an outage that begins after a long uptime', async () => {
  const { clock, countConnects } = setUp();
  clock.advance(60_000);
  expect([await countConnects(), await countConnects()]).toEqual([40, 10]);
});

it('a request stops searching once it has tried every server of a small fleet', async () => {
  const { balancer, countConnects } = setUp();
  for (const node of balancer.nodes.slice(5)) balancer.remove(node);
  expect(await countConnects()).toBe(5);
});

it('a request stops searching for a reachable server after 10 s', async () => {
  expect(await setUp(500).countConnects()).toBe(20);
});

it('a request stops searching when the untried servers are down', async () => {
  const { balancer, countConnects } = setUp();
  for (const node of balancer.nodes.slice(15)) balancer.setAvailable(node, false);
  expect(await countConnects()).toBe(15);
});

it('a request backs off after a failed connect within `maxAttempts`', async () => {
  const { clock, countConnects } = setUp();
  const [endedAt] = await Promise.all([countConnects(1000).then(() => clock.now()), clock.run(100_000)]);
  expect(endedAt).toBeGreaterThan(0);
});

it('a request searches without a backoff beyond `maxAttempts`', async () => {
  const { clock, countConnects } = setUp();
  const [endedAt] = await Promise.all([countConnects(50).then(() => clock.now()), clock.run(100_000)]);
  expect(endedAt).toBeLessThanOrEqual(150);
});
