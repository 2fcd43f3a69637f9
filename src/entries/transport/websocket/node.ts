/**
 * A WebSocket transport that both listens and connects. Use it where only HTTP gets through, or where nodes talk to
 * browsers. Between nodes, TCP is faster. Needs Node.js and the package `ws`, an optional peer dependency.
 *
 * @module transport/websocket/node
 */
export type { StreamTransport } from '../../../transport/stream/node.ts';
export type { StreamTransportOptions } from '../../../transport/stream/options.ts';
export type { Secret } from '../../../transport/secrets.ts';
export { ConnectionRefusedError, type RefusalReason } from '../../../transport/stream/refusal.ts';
export type { HostPort } from '../../../core/address.ts';
export type { SecureTransport } from '../../../transport/tcp/secure-node.ts';
export type { Pem, TlsOptions } from '../../../transport/tcp/tls-options.ts';
export type { WebSocketTransportOptions } from '../../../transport/websocket.ts';
export type { WebSocketListen, WebSocketNodeTransportOptions } from '../../../transport/websocket/node/options.ts';
export type { WebSocketTransport } from '../../../transport/websocket/node/transport.ts';
export type { PlatformWebSocket, WebSocketConstructor } from '../../../transport/websocket/platform-stream.ts';
export { openWebSocketTransport } from '../../../transport/websocket/node.ts';
export type { Transport } from '../../../core/transport.ts';
