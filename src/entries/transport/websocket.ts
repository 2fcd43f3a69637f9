/**
 * A transport over WebSockets that runs anywhere, also in browsers, and only dials: a client of nodes that listen by
 * `quorate/transport/websocket/node`. What is sent is as over TCP: the same frames, in binary messages.
 *
 * @module transport/websocket
 */
export type { StreamTransport } from '../../io/transport/stream/node.js';
export type { StreamTransportOptions } from '../../io/transport/stream/options.js';
export type { Secret } from '../../io/transport/stream/prover.js';
export { ConnectionRefusedError, type RefusalReason } from '../../io/transport/stream/refusal.js';
export type { PlatformWebSocket, WebSocketConstructor } from '../../io/transport/websocket/platform-stream.js';
export { openWebSocketTransport, type WebSocketTransportOptions } from '../../io/transport/websocket.js';
