/**
 * A WebSocket transport that both listens and connects. Use it where only HTTP gets through, or where nodes talk to
 * browsers. Between nodes, TCP is faster. Needs Node.js and the package `ws`, an optional peer dependency.
 *
 * @module transport/websocket/node
 */
export type { StreamTransport } from '../../../io/transport/stream/node.ts';
export type { StreamTransportOptions } from '../../../io/transport/stream/options.ts';
export type { Secret } from '../../../io/transport/secrets.ts';
export { ConnectionRefusedError, type RefusalReason } from '../../../io/transport/stream/refusal.ts';
export type { HostPort } from '../../../base/core/address.ts';
export type { SecureTransport } from '../../../io/transport/tcp/secure-node.ts';
export type { Pem, TlsOptions } from '../../../io/transport/tcp/tls-options.ts';
export type { WebSocketTransportOptions } from '../../../io/transport/websocket.ts';
export type { WebSocketListen, WebSocketNodeTransportOptions } from '../../../io/transport/websocket/node/options.ts';
export type { WebSocketTransport } from '../../../io/transport/websocket/node/transport.ts';
export type { PlatformWebSocket, WebSocketConstructor } from '../../../io/transport/websocket/platform-stream.ts';
export { openWebSocketTransport } from '../../../io/transport/websocket/node.ts';
export type { Transport } from '../../../base/core/transport.ts';
