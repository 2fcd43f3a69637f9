import { InvalidOptionError } from '../core/errors.ts';
import { checkOptionKeys } from '../core/options.ts';
import { DialingNode, type StreamTransport } from './stream/node.ts';
import { checkStreamOptions, STREAM_KEYS, type StreamTransportOptions } from './stream/options.ts';
import { checkUrl, PING_INTERVAL_MS } from './websocket/address.ts';
import { dialPlatform, type WebSocketConstructor } from './websocket/platform-stream.ts';

/** Options of {@link openWebSocketTransport}. */
export interface WebSocketTransportOptions extends StreamTransportOptions {
  /**
   * The `WebSocket` class to connect with, instead of the platform's.
   *
   * @defaultValue `globalThis.WebSocket`
   */
  readonly WebSocket?: WebSocketConstructor;
}

/**
 * Opens a WebSocket client transport, which does not listen. It starts connecting to the peers that have an address: a
 * URL `ws://host:port/path` or `wss://...`. If a peer does not answer, `close` may finish before its WebSocket has
 * closed, because the platform cannot force that.
 *
 * `id` defaults to a random one.
 *
 * @throws InvalidOptionError
 */
export async function openWebSocketTransport(
  options: Omit<WebSocketTransportOptions, 'id'> & Partial<Pick<WebSocketTransportOptions, 'id'>>,
): Promise<StreamTransport> {
  checkOptionKeys('openWebSocketTransport', options, `${STREAM_KEYS} WebSocket`);
  // Pages without HTTPS have no `randomUUID`.
  const { id = `client-${crypto.getRandomValues(new Uint32Array(4)).join('-')}` } = options;
  const checked = checkStreamOptions({ ...options, id }, checkUrl, PING_INTERVAL_MS);
  const WebSocket = options.WebSocket ?? globalThis.WebSocket;
  if (typeof WebSocket !== 'function') throw new InvalidOptionError('WebSocket', WebSocket, 'a WebSocket class');
  return new DialingNode(checked, {
    address: null,
    checkAddress: checkUrl,
    dial: (url) => dialPlatform(WebSocket, url),
    listen: () => {},
    close: async () => {},
  });
}
