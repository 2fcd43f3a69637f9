import type { ServerResponse } from 'node:http';
import type { Http2ServerResponse, ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { unlessThrown } from '../../../base/core/returned.js';

/** What the middleware `compression` makes of a response. It holds back what is written, and cannot remove a listener for `drain`. */
export interface Flushable {
  readonly flush?: () => void;
}

/** For each connection, the listeners of responses that wait behind another one. */
const pipelined = new WeakMap<Socket, Set<() => void>>();

/** The stream of a client that speaks HTTP/2. */
export function http2StreamOf(response: ServerResponse): ServerHttp2Stream | undefined {
  return response.req.httpVersionMajor === 2 ? (response as unknown as Http2ServerResponse).stream : undefined;
}

/** Whether the client has left already, as while a middleware had its request. */
export function hasLeft(response: ServerResponse): boolean {
  const stream = http2StreamOf(response);
  if (stream !== undefined) return stream.closed || stream.destroyed;
  return response.destroyed || response.req.socket.destroyed;
}

/**
 * Ends a response so that its client does not take it for a whole one, for which HTTP/2 needs an error. A stream is reset in a later turn:
 * Node.js 20 spins for ever if that happens while it handles the reset of another that has unsent data.
 */
export function cutShort(response: ServerResponse, cause?: unknown): void {
  // In HTTP/1.0, closing is the normal end of a body. Only plain TCP can be reset: other sockets throw.
  if (response.req.httpVersion === '1.0') unlessThrown(() => response.socket?.resetAndDestroy());
  if (http2StreamOf(response) === undefined) response.destroy();
  else setImmediate(() => response.destroy(new Error('the response was cut off', { cause })));
}

/**
 * Calls a listener, maybe more than once, when a response takes nothing more: it was ended, by whichever part of the program, or its
 * client has left. Its own `close` does not come for a HEAD of HTTP/2, nor for one that waits behind another.
 */
export function onOver(response: ServerResponse, listener: () => void): void {
  response.on('close', listener).on('error', listener);
  const stream = http2StreamOf(response);
  if (stream !== undefined) stream.on('aborted', listener).on('close', listener);
  else if (response.socket === null) {
    const listeners = waitingOn(response.req.socket).add(listener);
    response.on('close', () => listeners.delete(listener));
  }
}

function waitingOn(socket: Socket): Set<() => void> {
  if (!pipelined.has(socket)) {
    pipelined.set(socket, new Set());
    socket.once('close', () => pipelined.get(socket)!.forEach((listener) => listener()));
  }
  return pipelined.get(socket)!;
}
