import { expect, it, vi } from 'vitest';
import { rpcClient, rpcServer } from 'quorate/rpc';
import { MemoryNetwork } from 'quorate/transport/memory';
import { QuorateError } from '../../../src/entries/core.ts';
import type { RequestContext } from '../../../src/host/requests/serve.ts';
import { Endpoint } from '../../../src/traffic/rpc/endpoint.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { math, services } from './math-service.ts';

it('a closing server waits for a high-latency client even after hundreds of other callers', async () => {
  const time = new VirtualTime();
  const { clock } = time;
  const network = new MemoryNetwork({ clock, latencyMs: 300 });
  const transport = network.transport('server');
  const server = rpcServer({ services, clock });
  server.listen(transport);
  const client = rpcClient({ transport: network.transport('client'), servers: ['server'], clock }).service(math);
  await time.settled(client.echo(1));
  const endpoint = Endpoint.of(transport, clock);
  for (let i = 0; i < 260; i++) {
    const caller = { from: `gone-${i}` } as RequestContext;
    expect(() => server.answerRequest(['math/none', null, 100], caller, endpoint)).toThrow('has no method');
  }

  const closed = server.close();
  await clock.run(200);
  expect(await time.settled(client.echo(2))).toBe(2);
  await time.settled(closed);
});

it('a client uses a server again as soon as it has restarted', async () => {
  const time = new VirtualTime();
  const { clock } = time;
  const network = new MemoryNetwork({ clock });
  const start = () => {
    const [transport, server] = [network.transport('a'), rpcServer({ services, clock })];
    server.listen(transport);
    return () => server.close().then(() => transport.close());
  };
  const stop = start();
  const client = rpcClient({ transport: network.transport('client'), servers: ['a'], clock });
  await time.settled(client.service(math).echo(1));
  await time.settled(stop());
  expect(client.status().servers).toEqual([{ id: 'a', isAvoided: true }]);
  start();
  await clock.run(100);
  expect(client.status().servers).toEqual([{ id: 'a', isAvoided: false }]);
});

it('a client avoids a restarted server until it listens', async () => {
  const time = new VirtualTime();
  const { clock } = time;
  const network = new MemoryNetwork({ clock });
  const [first, server] = [network.transport('a'), rpcServer({ services, clock })];
  server.listen(first);
  const client = rpcClient({ transport: network.transport('client'), servers: ['a'], clock });
  await time.settled(client.service(math).echo(1));
  await time.settled(server.close().then(() => first.close()));
  const second = network.transport('a');
  await clock.run(1500);
  expect(client.status().servers).toEqual([{ id: 'a', isAvoided: true }]);
  rpcServer({ services, clock }).listen(second);
  await clock.run(2500);
  expect(client.status().servers).toEqual([{ id: 'a', isAvoided: false }]);
});

/** Closes a server with one caller, and counts the notices. The notices fail with `code`, if it is given. */
async function countNotices(code: string | undefined): Promise<number> {
  const time = new VirtualTime();
  const { clock } = time;
  const network = new MemoryNetwork({ clock });
  const transport = network.transport('server');
  const server = rpcServer({ services, clock });
  server.listen(transport);
  const client = rpcClient({ transport: network.transport('client'), servers: ['server'], clock }).service(math);
  await time.settled(client.echo(1));
  const request = vi.spyOn(Endpoint.of(transport, clock).requests, 'request');
  if (code !== undefined) request.mockRejectedValue(new QuorateError(code, 'no'));
  await time.settled(server.close());
  return request.mock.calls.length;
}

it('a closing server repeats its notice to a caller that acknowledged it', async () => {
  expect(await countNotices(undefined)).toBe(2);
});

it('a closing server repeats a notice that a full send queue refused', async () => {
  expect(await countNotices('overloaded')).toBe(2);
});

it('a closing server does not repeat a notice that timed out', async () => {
  expect(await countNotices('timeout')).toBe(1);
});
