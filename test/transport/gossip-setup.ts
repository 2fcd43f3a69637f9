import type { Socket } from 'node:net';
import {
  openGossipTransport,
  type GossipTransport,
  type GossipTransportOptions,
} from '../../src/entries/transport/gossip.ts';

export const LOOPBACK = { host: '127.0.0.1', port: 0 };
export let open: GossipTransport[] = [];
export let sockets: Socket[] = [];

export async function openNode(id: string, options: Partial<GossipTransportOptions> = {}): Promise<GossipTransport> {
  const transport = await openGossipTransport({ id, cluster: 'test', listen: LOOPBACK, ...options });
  open.push(transport);
  return transport;
}

export async function reset(): Promise<void> {
  for (const socket of sockets) socket.destroy();
  await Promise.all(open.map((transport) => transport.close()));
  [open, sockets] = [[], []];
}
