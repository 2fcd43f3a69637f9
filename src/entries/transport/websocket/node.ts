/**
 * A WebSocket transport that both listens and connects. Use it where only HTTP gets through, or where nodes talk to
 * browsers. Between nodes, TCP is faster. Needs Node.js and the package `ws`, an optional peer dependency.
 *
 * @module transport/websocket/node
 */
export type { StreamTransport } from '../../../io/transport/stream/node.js';
export type { StreamTransportOptions } from '../../../io/transport/stream/options.js';
export type { Secret } from '../../../io/transport/stream/prover.js';
export { ConnectionRefusedError, type RefusalReason } from '../../../io/transport/stream/refusal.js';
export type { HostPort } from '../../../base/core/address.js';
export type { SecureTransport } from '../../../io/transport/tcp/secure-node.js';
export type { Pem, TlsOptions } from '../../../io/transport/tcp/tls-options.js';
export type { WebSocketTransportOptions } from '../../../io/transport/websocket.js';
export type { WebSocketListen, WebSocketNodeTransportOptions } from '../../../io/transport/websocket/node/options.js';
export type { WebSocketTransport } from '../../../io/transport/websocket/node/transport.js';
export type { PlatformWebSocket, WebSocketConstructor } from '../../../io/transport/websocket/platform-stream.js';
export { openWebSocketTransport } from '../../../io/transport/websocket/node.js';
export type { Transport } from '../../../base/core/transport.js';
