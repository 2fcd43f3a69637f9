/**
 * A transport over message ports, for nodes in worker threads and web workers. Runs anywhere.
 *
 * @module transport/worker
 */
export { ConnectionRefusedError, type RefusalReason } from '../../io/transport/stream/refusal.ts';
export type { MessagePortLike } from '../../io/transport/worker/message-port.ts';
export type { PortTransportOptions } from '../../io/transport/worker/options.ts';
export type { PortTransport } from '../../io/transport/worker/transport.ts';
export { openPortTransport } from '../../io/transport/worker.ts';
export type { Transport } from '../../base/core/transport.ts';
