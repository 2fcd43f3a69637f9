/** Detects client disconnects and aborts responses, hiding the differences between HTTP/1 and HTTP/2 in Node.js. */
import type { ServerResponse } from 'node:http';
import type { Http2ServerResponse, ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { tryOrUndefined } from '../../../core/callback-results.ts';

/**
 * A response patched by the `compression` middleware. It buffers writes until `flush`, and cannot remove `drain`
 * listeners.
 */
export interface Flushable {
  readonly flush?: () => void;
}

/** For each connection, the close listeners of its queued pipelined responses. */
const pipelined = new WeakMap<Socket, Set<() => void>>();

/** The stream of a client that speaks HTTP/2. */
export function http2StreamOf(response: ServerResponse): ServerHttp2Stream | undefined {
  return response.req.httpVersionMajor === 2 ? (response as unknown as Http2ServerResponse).stream : undefined;
}

/** Whether the client has already disconnected, for example while middleware was running. */
export function hasDisconnected(response: ServerResponse): boolean {
  const stream = http2StreamOf(response);
  if (stream !== undefined) return stream.closed || stream.destroyed;
  return response.destroyed || response.req.socket.destroyed;
}

/**
 * Aborts a response so that the client cannot mistake it for a complete one. In HTTP/2, the stream must be destroyed
 * with an error, which resets it. That reset is deferred, so that it never runs inside nghttp2, which may be resetting
 * another stream.
 */
export function abortResponse(response: ServerResponse, cause?: unknown): void {
  // An HTTP/1.0 client takes a normal close for the end of the body, so send a TCP reset. This throws for sockets other
  // than plain TCP.
  if (response.req.httpVersion === '1.0' && response.socket)
    tryOrUndefined(() => response.req.socket.resetAndDestroy());
  if (http2StreamOf(response) === undefined) response.destroy();
  else setImmediate(() => response.destroy(new Error('the response was cut off', { cause })));
}

/**
 * Calls a listener, possibly more than once, when a response has ended or its client has disconnected. The `close`
 * event alone is not enough: it does not fire for HEAD in HTTP/2, or for a queued pipelined response.
 */
export function onResponseClosed(response: ServerResponse, listener: () => void): void {
  response.on('close', listener).on('error', listener);
  const stream = http2StreamOf(response);
  if (stream !== undefined) stream.on('aborted', listener).on('close', listener);
  else if (response.socket === null) {
    const listeners = pipelinedListenersOf(response.req.socket).add(listener);
    response.on('close', () => listeners.delete(listener));
  }
}

function pipelinedListenersOf(socket: Socket): Set<() => void> {
  if (!pipelined.has(socket)) {
    pipelined.set(socket, new Set());
    socket.once('close', () => pipelined.get(socket)!.forEach((listener) => listener()));
  }
  return pipelined.get(socket)!;
}
