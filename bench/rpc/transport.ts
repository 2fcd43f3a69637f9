import { setTimeout } from 'node:timers/promises';
import type { Transport } from 'quorate/core';
import { openTcpTransport } from 'quorate/transport/tcp';

const cluster = 'bench';

/** Opens the server's transport on a free port. */
export async function openServer(): Promise<{ readonly transport: Transport; readonly address: string }> {
  const transport = await openTcpTransport({ id: 'server', cluster, listen: { host: '127.0.0.1', port: 0 } });
  return { transport, address: transport.status().address! };
}

/** Opens a client's transport, and waits until it is connected. */
export async function openClient(address: string): Promise<Transport> {
  const transport = await openTcpTransport({ id: 'client', cluster, listen: null, addresses: { server: address } });
  while (!transport.status().peers.some(({ connected }) => connected)) await setTimeout(10);
  return transport;
}
