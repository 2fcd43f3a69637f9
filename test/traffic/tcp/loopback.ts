import { on, once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { tcpProxy, type TcpProxyOptions } from 'quorate/balancer/node';
import { VirtualClock } from 'quorate/testing';

function destroyAfterTest(socket: Socket): Socket {
  onTestFinished(() => void socket.destroy());
  return socket.on('error', () => {});
}

/** Starts a server. `next` returns its accepted connections one by one. */
export async function startListener(host = '127.0.0.1', allowHalfOpen = true) {
  const server = createServer({ allowHalfOpen }, destroyAfterTest).listen(0, host);
  const accepted = on(server, 'connection');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const address = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
  return { server, port, address, next: async () => (await accepted.next()).value![0] as Socket };
}

export function dial(port: number, host = '127.0.0.1', localAddress = host): Socket {
  return destroyAfterTest(connect({ port, host, localAddress, allowHalfOpen: true }));
}

/**
 * Returns an address that refuses connections. It is the local end of an open connection, so no other test can take its
 * port.
 */
export async function refusingAddress(): Promise<string> {
  const { port, next } = await startListener();
  dial(port);
  return `127.0.0.1:${(await next()).remotePort}`;
}

/** Starts a proxy on a virtual clock. Servers are picked in turn, starting with the first. */
export async function startProxy(options: TcpProxyOptions, host?: string) {
  const clock = new VirtualClock();
  const errors: unknown[] = [];
  const proxy = tcpProxy({ clock, random: () => 0, onError: (error) => errors.push(error), ...options });
  const front = await startListener(host, false);
  front.server.on('connection', proxy);
  onTestFinished(async () => {
    const closed = proxy.close();
    clock.advance(5000);
    await closed;
  });
  return { proxy, clock, errors, front, port: front.port, open: () => proxy.status().map(({ inFlight }) => inFlight) };
}

/** Sends a byte, and waits until it has arrived. */
export async function sendByte(from: Socket, to: Socket): Promise<void> {
  from.write('.');
  await once(to, 'data');
}

/** Both ends of an open connection through a proxy. */
export async function tunnel(options: Partial<TcpProxyOptions> = {}) {
  const back = await startListener();
  const scene = await startProxy({ servers: [back.address], ...options });
  const client = dial(scene.port);
  const server = await back.next();
  await sendByte(server, client);
  return { ...scene, back, client, server };
}

/** Reads a socket to its end. Returns the data, or the error code if it fails. */
export async function readToEnd(socket: Socket): Promise<string> {
  const chunks: Buffer[] = [];
  try {
    if (socket.errored) throw socket.errored;
    await once(socket.on('data', (chunk: Buffer) => chunks.push(chunk)).resume(), 'end');
    return Buffer.concat(chunks).toString('latin1');
  } catch (error) {
    return (error as NodeJS.ErrnoException).code!;
  }
}
