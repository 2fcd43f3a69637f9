import {
  openWebSocketTransport,
  type WebSocketNodeTransportOptions,
} from '../../src/entries/transport/websocket/node.ts';
import { Authority } from './certificates.ts';
import { StreamBench } from './stream-bench.ts';
import { ws } from './websocket-kinds.ts';

export const authority = await Authority.create('an authority');

export const bench = new StreamBench({ ...ws(), open: (options) => openWebSocketTransport(options) });

/** Type-checks WebSocket-specific options, and widens them for `StreamBench`. */
export function wsOptions(options: Partial<WebSocketNodeTransportOptions>): object {
  return options;
}
