/**
 * Node.js sends every request with an `Upgrade` header to the server's `upgrade` listener. If the reverse proxy cannot
 * upgrade such a request, this module hands it back to the HTTP server as an ordinary request. The server's
 * `shouldUpgradeCallback` cannot do that job: the proxy first sees the server when such a request has already arrived.
 */
import { ServerResponse, type IncomingMessage } from 'node:http';
import type { Server } from 'node:net';
import type { Duplex } from 'node:stream';
import { awaitsContinue } from './response-head.ts';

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
export function returnToServer(request: IncomingMessage, socket: Duplex): boolean {
  if (isBodylessGet(request) || request.method === 'CONNECT' || !socket.readable) return false;
  // There is no public API for a socket's server, or for an earlier response that still occupies the socket.
  const { server, _httpMessage: earlierResponse } = request.socket as { server?: Server; _httpMessage?: unknown };
  if (!server?.listenerCount('request') || earlierResponse) return false;
  emitRequest(server, request, socket);
  return true;
}

/**
 * Emits `request` on the server, while Node.js continues to parse the body. The connection closes after the response.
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
