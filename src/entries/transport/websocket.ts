/**
 * A WebSocket transport for clients. It connects to nodes that listen with `quorate/transport/websocket/node`, and
 * cannot listen itself. It sends the same frames as the TCP transport, in binary messages. Runs anywhere, including
 * browsers.
 *
 * @module transport/websocket
 */
export type { StreamTransport } from '../../io/transport/stream/node.ts';
export type { StreamTransportOptions } from '../../io/transport/stream/options.ts';
export type { Secret } from '../../io/transport/secrets.ts';
export { ConnectionRefusedError, type RefusalReason } from '../../io/transport/stream/refusal.ts';
export type { PlatformWebSocket, WebSocketConstructor } from '../../io/transport/websocket/platform-stream.ts';
export { openWebSocketTransport, type WebSocketTransportOptions } from '../../io/transport/websocket.ts';
export type { Transport } from '../../base/core/transport.ts';
