/**
 * A transport over message ports, for nodes in worker threads and web workers. Runs anywhere.
 *
 * @module transport/worker
 */
export { ConnectionRefusedError, type RefusalReason } from '../../io/transport/stream/refusal.js';
export type { MessagePortLike } from '../../io/transport/worker/message-port.js';
export type { PortTransportOptions } from '../../io/transport/worker/options.js';
export type { PortTransport } from '../../io/transport/worker/transport.js';
export { openPortTransport } from '../../io/transport/worker.js';
export type { Transport } from '../../base/core/transport.js';
