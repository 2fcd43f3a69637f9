/**
 * A WebSocket transport for clients. It connects to nodes that listen with `quorate/transport/websocket/node`, and
 * cannot listen itself. It sends the same frames as the TCP transport, in binary messages. Runs anywhere, including
 * browsers.
 *
 * @module transport/websocket
 */
export type { StreamTransport } from '../../io/transport/stream/node.js';
export type { StreamTransportOptions } from '../../io/transport/stream/options.js';
export type { Secret } from '../../io/transport/stream/prover.js';
export { ConnectionRefusedError, type RefusalReason } from '../../io/transport/stream/refusal.js';
export type { PlatformWebSocket, WebSocketConstructor } from '../../io/transport/websocket/platform-stream.js';
export { openWebSocketTransport, type WebSocketTransportOptions } from '../../io/transport/websocket.js';
export type { Transport } from '../../base/core/transport.js';
