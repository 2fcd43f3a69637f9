import { Socket } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { ConnectionLimits } from 'quorate/balancer/layers';
import { VirtualClock } from 'quorate/testing';
import { dial, sendByte, readToEnd, refusingAddress, tunnel } from './loopback.ts';

/** A proxy whose only server is full. */
async function full() {
  const queueClock = new VirtualClock();
  const balancer = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock: queueClock });
  const scene = await tunnel({ balancer, timeoutMs: 500 });
  const queued = (count: number) => expect.poll(() => balancer.queued, { timeout: 4000 }).toBe(count);
  return { ...scene, queueClock, queued };
}

it('the TCP proxy connects queued clients in order, and forwards the data they sent while queued', async () => {
  const { port, back, client, queued, errors } = await full();
  const texts = ['a', 'b', 'c'];
  for (const [i, text] of texts.entries()) {
    dial(port).end(text);
    await queued(i + 1);
  }
  client.resetAndDestroy();
  for (const text of texts) expect(await readToEnd((await back.next()).end())).toBe(text);
  expect(errors).toEqual([]);
});

it('the TCP proxy removes a disconnected client from its queue', async () => {
  const { port, queued, errors } = await full();
  const waiting = dial(port);
  await queued(1);
  waiting.resetAndDestroy();
  await queued(0);
  expect(errors).toEqual([]);
});

it("the TCP proxy resets a client's connection after `timeoutMs` in the queue", async () => {
  const { port, queued, queueClock, errors } = await full();
  const waiting = dial(port);
  await queued(1);
  queueClock.advance(500);
  expect(await readToEnd(waiting)).toBe('ECONNRESET');
  expect(errors).toMatchObject([{ code: 'timeout' }]);
});

it('the TCP proxy keeps a client queued when the server that refused the client is drained', async () => {
  const { proxy, port, back, client, clock, queued } = await full();
  const dead = await refusingAddress();
  proxy.setServers([back.address, dead]);
  const waiting = dial(port);
  await queued(1);
  const drained = proxy.drain(dead, { timeoutMs: 1 });
  clock.advance(1);
  await drained;
  client.resetAndDestroy();
  await sendByte(waiting, await back.next());
});

it('closing the proxy resets the connections of queued clients', async () => {
  const { proxy, port, clock, queued, open } = await full();
  const waiting = dial(port);
  await queued(1);
  const closed = proxy.close();
  clock.advance(5000);
  await closed;
  expect(await readToEnd(waiting)).toBe('ECONNRESET');
  expect(open()).toEqual([0]);
});

it.each([
  [450, 0],
  [50, 1],
])('a connect timeout after %i of 500 ms in the queue counts as %i server failures', async (queuedMs, failures) => {
  const { proxy, port, client, clock, queued } = await full();
  const waiting = dial(port);
  await queued(1);
  clock.advance(queuedMs);
  const hangingConnect = vi.spyOn(Socket.prototype, 'connect').mockReturnThis();
  onTestFinished(() => hangingConnect.mockRestore());
  client.resetAndDestroy();
  await queued(0);
  clock.advance(500 - queuedMs);
  await readToEnd(waiting);
  expect(proxy.status()).toMatchObject([{ requests: 2, failures }]);
});
