import {
  openWebSocketTransport,
  type WebSocketNodeTransportOptions,
} from '../../../src/entries/transport/websocket/node.js';
import { Authority } from './certificates.js';
import { StreamBench } from './stream-bench.js';
import { ws } from './websocket-kinds.js';

export const authority = await Authority.create('an authority');

export const bench = new StreamBench({ ...ws(), open: (options) => openWebSocketTransport(options) });

/** Type-checks WebSocket-specific options, and widens them for `StreamBench`. */
export function wsOptions(options: Partial<WebSocketNodeTransportOptions>): object {
  return options;
}
