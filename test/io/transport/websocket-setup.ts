import {
  openWebSocketTransport,
  type WebSocketNodeTransportOptions,
} from '../../../src/entries/transport/websocket/node.js';
import { Authority } from './certificates.js';
import { StreamBench } from './stream-bench.js';
import { ws } from './websocket-kinds.js';

export const authority = await Authority.create('an authority');

export const bench = new StreamBench({ ...ws(), open: (options) => openWebSocketTransport(options) });

/** Options that only this transport has. */
export function only(options: Partial<WebSocketNodeTransportOptions>): object {
  return options;
}
