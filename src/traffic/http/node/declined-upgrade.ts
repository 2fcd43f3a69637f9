/**
 * Node.js sends every request with an `Upgrade` header to the server's `upgrade` listener. If the reverse proxy cannot
 * upgrade such a request, this module hands it back to the HTTP server as an ordinary request.
 */
import { ServerResponse, type IncomingMessage } from 'node:http';
import type { Server } from 'node:net';
import type { Duplex } from 'node:stream';
import { Server as TlsServer } from 'node:tls';
import { filterFields, formatFields } from './fields.ts';
import { awaitsContinue } from './response-head.ts';

/** From this major version on, Node.js parses the body of an upgrade request, instead of leaving it on the socket. */
const PARSES_BODY_SINCE = 26;

function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) !== 0;
}

/** Whether a request is of the only kind that the proxy upgrades. */
export function isBodylessGet(request: IncomingMessage): boolean {
  return request.method === 'GET' && !hasBody(request);
}

/**
 * Hands a request that cannot be upgraded back to its HTTP server, without the `Upgrade` header. Returns whether the
 * request was handed back. Forwarding it directly would let any client send a POST past the application's middleware.
 */
export function returnToServer(request: IncomingMessage, socket: Duplex, initialData: Buffer): boolean {
  if (isBodylessGet(request) || request.method === 'CONNECT' || !socket.readable) return false;
  // There is no public API for a socket's server, or for an earlier response that still occupies the socket.
  const { server, _httpMessage: earlierResponse } = request.socket as { server?: Server; _httpMessage?: unknown };
  if (!server?.listenerCount('request') || earlierResponse) return false;
  if (hasBody(request) && parseInt(process.versions.node, 10) >= PARSES_BODY_SINCE)
    emitRequest(server, request, socket);
  else parseAgain(server, request, socket, initialData);
  return true;
}

/**
 * Pushes the request back onto the socket without `Upgrade`, and gives the socket to the server as a new connection.
 */
function parseAgain(server: Server, request: IncomingMessage, socket: Duplex, initialData: Buffer): void {
  const { method, url, httpVersion, rawHeaders } = request;
  // Close the connection after the response. Otherwise the server's connection listeners would run again for each
  // further upgrade request on it.
  const fields = ['Connection', 'close', ...filterFields(rawHeaders, (name) => name !== 'upgrade')];
  const head = Buffer.from(`${method} ${url} HTTP/${httpVersion}\r\n${formatFields(fields)}`, 'latin1');
  socket.unshift(Buffer.concat([head, initialData]));
  server.emit(server instanceof TlsServer ? 'secureConnection' : 'connection', socket);
  socket.resume();
}

/**
 * Emits `request` on the server, for an upgrade request whose body Node.js is already parsing. The connection closes
 * after the response.
 *
 * @param stream - the socket, or a wrapper if the body was incomplete. Reading the wrapper would discard the body
 */
function emitRequest(server: Server, request: IncomingMessage, stream: Duplex): void {
  const { socket, headers } = request;
  delete headers.upgrade;
  Object.assign(request, { upgrade: false }); // body parsers skip a request with this flag
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket);
  response.on('finish', () => socket.destroySoon());
  stream.on('error', () => socket.destroy());
  socket.on('drain', () => response.emit('drain')).on('end', () => socket.destroySoon());
  socket.on('close', () => response.writableFinished || request.destroy());
  if (request.complete) socket.resume(); // to notice a disconnect
  if (awaitsContinue(response)) {
    if (server.emit('checkContinue', request, response)) return;
    response.writeContinue();
  }
  server.emit('request', request, response);
}
