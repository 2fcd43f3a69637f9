import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { StoreMember } from '../../../services/coordination/embedded/replica.js';
import { etcdGateway } from '../../../services/coordination/etcd-gateway/gateway.js';
import { fetchListener } from '../../../traffic/http/node/fetch-listener.js';

/** On loopback alone: the gateway lets everyone read and write who reaches it. */
export async function serveGateway(member: StoreMember, port: number): Promise<Server> {
  const server = createServer(fetchListener(etcdGateway(member)));
  server.listen(port, '127.0.0.1');
  await once(server, 'listening');
  return server;
}
