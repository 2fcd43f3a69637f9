// Servers on the loopback interface that record what a client sends.
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket } from 'node:tls';
import { onTestFinished } from 'vitest';
import { startListener } from '../../traffic/tcp/loopback.ts';
import { authority } from '../../transport/tls-setup.ts';

/** A certificate for every name under which the tests call a server. */
export const identity = await authority.issue('server', {
  names: [
    { type: 'dns', value: 'localhost' },
    { type: 'dns', value: 'stock.test' },
    { type: 'ip', value: '127.0.0.1' },
  ],
});

/** The parts of a protocol that a server must speak around the TLS handshake. */
export interface Protocol {
  /** The plaintext exchange of a protocol that upgrades to TLS. */
  readonly startTls?: (socket: Socket) => unknown;
  /** The message that makes a client give up. */
  readonly refusal?: string;
}

/** Starts a TLS server that closes each connection after its handshake. `hello` is what the first client asked for. */
export async function tlsPeer({ startTls, refusal = '' }: Protocol = {}) {
  const { server, port } = await startListener();
  const secure = createTlsServer({ cert: identity.cert, key: identity.key, ALPNProtocols: ['h2', 'http/1.1'] });
  server.on(
    'connection',
    (socket) => void Promise.resolve(startTls?.(socket)).then(() => secure.emit('connection', socket)),
  );
  const hello = new Promise<{ readonly name: unknown; readonly protocol: unknown }>((resolve) => {
    secure.on('secureConnection', (socket: TLSSocket) => {
      resolve({ name: socket.servername, protocol: socket.alpnProtocol });
      socket
        .on('error', () => {})
        .resume()
        .end(refusal);
    });
  });
  return { port, hello };
}

/** Starts an HTTP server. `requests` are those that it has received. */
export async function httpPeer(listener: RequestListener = (_, response) => response.end('{}')) {
  const requests: IncomingMessage[] = [];
  const server = createServer(listener).on('request', (request) => requests.push(request));
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { host, url: `http://${host}`, requests };
}
