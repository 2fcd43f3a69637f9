/**
 * A transport over message ports, for nodes in worker threads and web workers. Runs anywhere.
 *
 * @module transport/worker
 */
export { ConnectionRefusedError, type RefusalReason } from '../../transport/stream/refusal.ts';
export type { MessagePortLike } from '../../transport/worker/message-port.ts';
export type { PortTransportOptions } from '../../transport/worker/options.ts';
export type { PortTransport } from '../../transport/worker/transport.ts';
export { openPortTransport } from '../../transport/worker.ts';
export type { Transport } from '../../core/transport.ts';
