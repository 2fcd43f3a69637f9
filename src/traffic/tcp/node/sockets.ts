import type { Socket } from 'node:net';
import { formatProxyHeader } from '../../../balancer/keys/proxy-header.ts';
import { canonicalIp } from '../../../id/ip.ts';
import { KEEP_ALIVE_MS } from '../../http/node/keep-alive.ts';

/** Enables half-open connections, `TCP_NODELAY` and keep-alive on a client or server socket. */
export function prepare(socket: Socket): void {
  socket.allowHalfOpen = true;
  socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS);
}

/** Closes a socket so that its peer sees an error, and cannot mistake a truncated stream for a complete one. */
export function reset(socket: Socket): void {
  // Use a plain `destroy` where a reset does not work: Node.js delays it while the socket is connecting, and it fails
  // while the socket is sending its FIN.
  const hasSentAll = socket.writableEnded && socket.writableLength === 0;
  if (socket.destroyed || socket.connecting || hasSentAll) return void socket.destroy();
  try {
    socket.resetAndDestroy();
  } catch {
    socket.destroy(); // TLS and UNIX sockets have no reset
  }
}

/** Whether a client disconnected before it was accepted. Its data may still be readable, but its address is lost. */
export function hasDisconnected(client: Socket): boolean {
  return client.destroyed || (client.remoteAddress === undefined && client.localAddress !== undefined);
}

/**
 * Normalises a socket address: removes the IPv6 zone, and unwraps mapped IPv4. Returns `undefined` for a UNIX socket.
 */
export function plainIp(address = ''): string | undefined {
  return canonicalIp(address.split('%', 1)[0]!) ?? undefined;
}

/** The PROXY header that describes a client's connection. */
export function proxyHeaderFor(client: Socket, version: 1 | 2): Uint8Array {
  const remote = plainIp(client.remoteAddress);
  const local = plainIp(client.localAddress);
  if (remote === undefined || local === undefined) return formatProxyHeader(version);
  return formatProxyHeader(version, [
    { address: remote, port: client.remotePort! },
    { address: local, port: client.localPort! },
  ]);
}
