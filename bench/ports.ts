import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';

/** Returns distinct free loopback ports, for peers that cannot choose their own. */
export async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}

/** Returns a free loopback port. */
export async function freePort(): Promise<number> {
  return (await freePorts(1))[0]!;
}
