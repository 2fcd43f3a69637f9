import { expect, it, onTestFinished, vi } from 'vitest';
import { rpcClient, type Middleware, type OutgoingCall } from '../../../src/entries/rpc.ts';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { echo, scene } from './connect/scene.ts';

it.each(['rpcClient', 'httpClient'])('%s uses middleware that is added before `service` is called', async (kind) => {
  const [{ server }, network] = [scene(), new MemoryNetwork()];
  server.listen(network.transport('server'));
  onTestFinished(() => server.close());
  const middleware: Middleware<OutgoingCall>[] = [];
  const fetch = (path: unknown, init?: RequestInit) =>
    httpHandler(server)(new Request(`http://api${path as string}`, init));
  await using direct = rpcClient({ transport: network.transport('client'), servers: ['server'], middleware });
  const client = kind === 'rpcClient' ? direct : httpClient({ fetch, middleware });
  const onCall = vi.fn();
  middleware.push((next) => (input, call) => (onCall(), next(input, call)));
  await client.service(echo).one(1);
  expect(onCall).toHaveBeenCalledOnce();
});
