import type { Socket } from 'node:dgram';
import { openUdpTransport, type UdpTransport, type UdpTransportOptions } from '../../src/entries/transport/udp.ts';

export const LOOPBACK = { host: '127.0.0.1', port: 0 };
export let open: UdpTransport[] = [];
export let sockets: Socket[] = [];

export async function openNode(id: string, options: Partial<UdpTransportOptions> = {}): Promise<UdpTransport> {
  const transport = await openUdpTransport({ id, cluster: 'test', listen: LOOPBACK, ...options });
  open.push(transport);
  return transport;
}

export async function reset(): Promise<void> {
  await Promise.all(open.map((transport) => transport.close()));
  for (const socket of sockets) socket.close();
  [open, sockets] = [[], []];
}
