import { expect, it } from 'vitest';
import { rpcClient, rpcServer } from 'quorate/rpc';
import { MemoryNetwork } from 'quorate/transport/memory';
import type { RequestContext } from '../../../src/io/requests/serve.js';
import { Endpoint } from '../../../src/traffic/rpc/endpoint.js';
import { VirtualTime } from '../../support/virtual-time.js';
import { math, services } from './math-service.js';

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
