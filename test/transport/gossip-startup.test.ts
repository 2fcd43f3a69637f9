import dns from 'node:dns/promises';
import { syncBuiltinESMExports } from 'node:module';
import { connect, isIP, type Socket } from 'node:net';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { freePorts } from '../e2e/process/free-ports.ts';
import { nextTurn } from '../support/next-turn.ts';
import { openNode, reset, sockets } from './gossip-setup.ts';

afterEach(reset);

async function connectOnceListening(port: number): Promise<Socket> {
  for (;;) {
    const socket = connect(port, 'localhost');
    sockets.push(socket);
    const isConnected = new Promise((resolve) =>
      socket.on('connect', () => resolve(true)).on('error', () => resolve(false)),
    );
    if (await isConnected) return socket;
  }
}

it('reads a connection that arrives while a transport on a host name is still opening', async () => {
  const [port] = (await freePorts(1)) as [number];
  const connecting = connectOnceListening(port);
  const { lookup } = dns;
  const slowLookup = vi.spyOn(dns, 'lookup').mockImplementation((async (host: string) => {
    if (!isIP(host)) await connecting.then(() => nextTurn()).then(() => nextTurn());
    return lookup(host);
  }) as never);
  syncBuiltinESMExports();
  onTestFinished(() => {
    slowLookup.mockRestore();
    syncBuiltinESMExports();
  });

  const node = await openNode('a', { listen: { host: 'localhost', port } });
  (await connecting).write(Buffer.alloc(8, 0xff));
  await expect.poll(() => node.status().refused).toEqual({ 'bad-frame-length': 1 });
});
