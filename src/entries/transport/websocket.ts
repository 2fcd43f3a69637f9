/**
 * A WebSocket transport for clients. It connects to nodes that listen with `quorate/transport/websocket/node`, and
 * cannot listen itself. It sends the same frames as the TCP transport, in binary messages. Runs anywhere, including
 * browsers.
 *
 * @module transport/websocket
 */
export type { StreamTransport } from '../../transport/stream/node.ts';
export type { StreamTransportOptions } from '../../transport/stream/options.ts';
export type { Secret } from '../../transport/secrets.ts';
export { ConnectionRefusedError, type RefusalReason } from '../../transport/stream/refusal.ts';
export type { PlatformWebSocket, WebSocketConstructor } from '../../transport/websocket/platform-stream.ts';
export { openWebSocketTransport, type WebSocketTransportOptions } from '../../transport/websocket.ts';
export type { Transport } from '../../core/transport.ts';
