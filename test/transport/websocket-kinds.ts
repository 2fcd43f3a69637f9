import { WebSocket } from 'ws';
import { openWebSocketTransport, type WebSocketConstructor } from '../../src/entries/transport/websocket/node.ts';
import type { Authority, Identity } from './certificates.ts';
import type { RawConnection, StreamKind } from './stream-bench.ts';

/** WebSockets without TLS; `constructor` dials in place of `ws`. */
export function ws(constructor?: WebSocketConstructor): StreamKind {
  return {
    open: (options) =>
      openWebSocketTransport({ ...options, ...(constructor === undefined ? {} : { WebSocket: constructor }) }),
    address: (hostPort) => `ws://${hostPort}/`,
    dial: (address) => dialWebSocket(address),
  };
}

/** WebSockets with mutual TLS, using node certificates issued by `authority`. */
export function wss(authority: Authority): StreamKind {
  return {
    open: async (options) => openWebSocketTransport({ ...options, tls: await authority.identity(options.id) }),
    address: (hostPort) => `wss://${hostPort}/`,
    dial: async (address, id) => dialWebSocket(address, await authority.identity(id)),
  };
}

/** Dials a raw WebSocket, and resolves once it has opened or closed. */
export function dialWebSocket(
  address: string,
  options: Partial<Identity> & { origin?: string } = {},
): Promise<RawConnection> {
  const unchecked = { rejectUnauthorized: false, perMessageDeflate: false };
  return wrapRawWebSocket(new WebSocket(address, { ...unchecked, ...options }));
}

async function wrapRawWebSocket(socket: WebSocket): Promise<RawConnection> {
  const received: Buffer[] = [];
  socket.on('message', (data: Buffer) => received.push(data));
  socket.on('error', () => {});
  const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()));
  await Promise.race([closed, new Promise((resolve) => socket.once('open', resolve))]);
  return {
    received,
    closed,
    write: (bytes) => socket.send(bytes, () => {}),
    end: (bytes) => {
      socket.send(bytes, () => {});
      socket.close();
    },
    reset: () => socket.terminate(),
    pause: () => socket.pause(),
  };
}

/** The browser-style WebSocket implementations to test. */
export const platformWebSockets: readonly [string, WebSocketConstructor][] = [
  ['of the package ws, used as that of a browser', WebSocket],
  ['of this platform', globalThis.WebSocket],
];
