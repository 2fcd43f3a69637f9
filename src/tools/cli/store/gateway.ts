import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { StoreMember } from '../../../services/coordination/embedded/replica.js';
import { etcdGateway } from '../../../services/coordination/etcd-gateway/gateway.js';
import type { GatewayOptions } from '../../../services/coordination/etcd-gateway/guard.js';
import { fetchListener } from '../../../traffic/http/node/fetch-listener.js';

/** On loopback alone, and for no other host name than those given: without a token, every program that reaches it may read and write. */
export async function serveGateway(
  member: StoreMember,
  port: number,
  { hosts = [], token }: GatewayOptions = {},
): Promise<Server> {
  const server = createServer(fetchListener(etcdGateway(member, { hosts, token })));
  server.listen(port, '127.0.0.1');
  await once(server, 'listening');
  return server;
}
